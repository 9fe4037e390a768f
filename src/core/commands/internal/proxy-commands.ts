/** The handlers of the KVBATCH subcommands that only `kv proxy` calls (protocol/proxy-talk.ts). */
import {LEVEL_NOTICES} from '../../../base/feature-level.ts'
import {DATABASE_PATIENCE_MS} from '../../../constants.ts'
import {DEFAULT_CLIENT_LIMITS} from '../../../protocol/client-limits.ts'
import {parseCursor} from '../../../protocol/message-ids.ts'
import {MOVE, type Entry, type NodeStatus, type Replay} from '../../../protocol/proxy-talk.ts'
import type {CommandPort, Context} from '../../execution/context.ts'

const TOKEN = /^[\w-]{16,64}$/
const ERR_ONLY_PROXY = 'ERR only kv proxy sends this subcommand of KVBATCH, on a standalone port'

export function statusOf({cluster, host, databases}: CommandPort): NodeStatus {
  return {
    patienceMs: cluster?.stalls.patienceMs(cluster.now) ?? DATABASE_PATIENCE_MS,
    hasNotices: databases.forwarding?.getsNotices ?? false,
    missesMaster: databases.forwarding?.missesMaster ?? false,
    limits: host.clientLimits ?? DEFAULT_CLIENT_LIMITS,
    laneDatabase: databases.forwarding?.laneDatabase ?? null,
  }
}

export function tunnel(c: Context): void {
  if (c.database !== null && c.engine.host.openTunnel?.(c.session)) c.out.ok()
  else c.fail(ERR_ONLY_PROXY)
}

export function attach(c: Context): void {
  const {session, engine} = c
  const token = c.latin1(2)
  if (c.database === null || session.proxyToken !== null || !TOKEN.test(token)) return c.fail(ERR_ONLY_PROXY)
  const user = engine.handedLogins.take(c.latin1(3), c.latin1(4))
  const entry: Entry = user !== null ? 'resumed' : session.isAuthenticated ? 'open' : 'locked'
  session.proxyToken = token
  const move = c.latin1(5)
  session.hasMoved = move !== MOVE.none
  session.isResubscribing = move === MOVE.withSubscriptions
  if (user !== null) {
    session.user = user
    session.isAuthenticated = true
  }
  c.out.simple(entry)
}

/** The session gets only messages of its own subscriptions, so it needs no further permission. */
export function replay(c: Context): void {
  const {session, engine} = c
  const {relay, pubsub, cluster, host} = engine
  if (session.proxyToken === null || session.subscriptions === null) return c.fail(ERR_ONLY_PROXY)
  session.isResubscribing = false
  if (relay === null || cluster === null) return c.out.simple('unsure' satisfies Replay)
  const cursor = parseCursor(c.latin1(2))
  const takenAt = cluster.now - c.integer(3)
  relay.flush()
  const outcome: Replay = !relay.history.reaches(cursor, takenAt)
    ? 'gap'
    : cluster.map.level < LEVEL_NOTICES
      ? 'unsure'
      : 'complete'
  c.out.simple(outcome)
  for (const kept of relay.history.behind(cursor, takenAt, session.subscriptions, cluster.now))
    pubsub.replay(session, kept.message, kept)
  host.push(session, (out) => out.raw(pubsub.cursorNotice))
}

/** After KVBATCH HELLO, the connection's batch receiver takes KVBATCH MESSAGE and ACTIVE before they get here. */
export function strayNote(c: Context): void {
  c.fail(ERR_ONLY_PROXY)
}
