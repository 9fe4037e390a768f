/** The handlers of the KVBATCH subcommands that only `kv proxy` calls (protocol/proxy-talk.ts). */
import {LEVEL_10} from '../../../base/feature-level.ts'
import {DATABASE_PATIENCE_MS, OUT_OF_TOUCH_MS} from '../../../constants.ts'
import {DEFAULT_CLIENT_LIMITS} from '../../../protocol/client-limits.ts'
import {parseCursor, type Cursor} from '../../../protocol/message-ids.ts'
import {MOVE, type Entry, type NodeStatus, type Replay} from '../../../protocol/proxy-talk.ts'
import {userOf} from '../../execution/admission/guard.ts'
import {onAllNodes, procedure} from '../../execution/cluster-wide/whole-cluster.ts'
import type {CommandPort, Context} from '../../execution/context.ts'

const TOKEN = /^[\w-]{16,64}$/
const ERR_ONLY_PROXY = 'ERR only kv proxy sends this subcommand of KVBATCH, on a standalone port'

export function statusOf({cluster, host, databases}: CommandPort): NodeStatus {
  return {
    patienceMs: cluster?.stalls.patienceMs(cluster.now) ?? DATABASE_PATIENCE_MS,
    hasNotices: databases.forwarding?.sendsBatches ?? false,
    missesMaster: databases.forwarding?.missesMaster ?? false,
    isCutOff: cluster !== null && !cluster.isGone && cluster.now > cluster.gate.leaseUntil + OUT_OF_TOUCH_MS,
    limits: host.clientLimits ?? DEFAULT_CLIENT_LIMITS,
    laneDatabase: databases.forwarding?.laneDatabase ?? null,
    hasWideLanes: databases.hasCommits,
    hasCrossingLanes: databases.hasCommits && databases.spreadTransactions === 'atomic',
  }
}

export function tunnel(c: Context): void {
  if (c.database !== null && c.engine.host.openTunnel?.(c.session)) c.out.ok()
  else c.fail(ERR_ONLY_PROXY)
}

export function attach(c: Context): void {
  const {session, engine} = c
  const token = c.latin1(2)
  if (c.database === null || session.proxyToken !== null || session.subscriptions !== null || !TOKEN.test(token))
    return c.fail(ERR_ONLY_PROXY)
  const user = engine.handedLogins.take(c.latin1(3), c.latin1(4))
  const entry: Entry = user !== null ? 'resumed' : session.isAuthenticated ? 'open' : 'locked'
  session.proxyToken = token
  if (engine.relay !== null) engine.relay.isProxied = true
  const move = c.latin1(5)
  session.hasMoved = move !== MOVE.none
  session.isResubscribing = move === MOVE.withSubscriptions
  if (user !== null) {
    session.user = user
    session.isAuthenticated = true
  }
  c.out.simple(entry)
}

/** The session gets only messages of its own subscriptions, and none from before it had them. */
export function replay(c: Context): void {
  const {session, engine} = c
  const {relay, pubsub, cluster, host} = engine
  if (session.proxyToken === null || session.subscriptions === null || c.argc > 5) return c.fail(ERR_ONLY_PROXY)
  const isHandedOver = session.isResubscribing
  session.isResubscribing = false
  if (relay === null || cluster === null) return c.out.simple('gap' satisfies Replay)
  relay.settle()
  const cursor = allowedCursor(c)
  const takenAt = cluster.now - c.integer(3)
  const isWhole = cursor !== null && relay.reaches(cursor, takenAt, isHandedOver)
  const outcome: Replay = isWhole ? 'complete' : 'gap'
  c.out.simple(outcome)
  // With a proof the cursor has every origin that had published, so all messages of the others are later.
  const since = c.argc === 5 ? Number.NEGATIVE_INFINITY : takenAt
  for (const kept of cursor === null ? [] : relay.history.behind(cursor, since, session.subscriptions, cluster.now))
    pubsub.replay(session, kept.message, kept)
  host.push(session, (out) =>
    out.raw(Buffer.concat([pubsub.proxied.cursorNotice, pubsub.proxied.proofNotice(session)])),
  )
}

/**
 * The cursor of a REPLAY, moved up to that of its proof. Null if the proof is missing or wrong. A user with all
 * permissions needs none, so that a proxy of 0.9 goes on working for it.
 */
function allowedCursor(c: Context): Cursor | null {
  const {proxied} = c.engine.pubsub
  const cursor = parseCursor(c.latin1(2))
  if (c.argc === 4) return !proxied.needsProofs || userOf(c.engine, c.session).mayDoAll ? cursor : null
  const proven = proxied.provenCursor(c.session, c.latin1(4))
  for (const [origin, number] of proven ?? []) cursor.set(origin, Math.max(number, cursor.get(origin) ?? 0))
  return proven && cursor
}

export const PUT_BACK = procedure('put-back', ({engine}, [token, checksum]: readonly [string, number]) =>
  engine.databases.forwarding?.putBackLast(token, checksum),
)

/** The connection that the element was popped for may have been to any node. */
export function putBack(c: Context): void {
  if (c.session.proxyToken === null || (c.engine.cluster?.map.level ?? 0) < LEVEL_10) return c.fail(ERR_ONLY_PROXY)
  onAllNodes(c, PUT_BACK, [c.latin1(2), c.integer(3)], (out, results) =>
    results.includes(true) ? out.ok() : out.error('ERR no node remembers that pop'),
  )
}

/** After KVBATCH HELLO, the connection's batch receiver takes KVBATCH MESSAGE and ACTIVE before they get here. */
export function strayNote(c: Context): void {
  c.fail(ERR_ONLY_PROXY)
}
