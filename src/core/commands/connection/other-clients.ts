/**
 * CLIENT LIST, KILL, UNBLOCK, PAUSE and UNPAUSE: the subcommands that concern other clients. On the standalone port
 * they reach those of all nodes.
 */
import {userOf} from '../../execution/admission/guard.ts'
import {ERR_NOT_INTEGER, ERR_SYNTAX} from '../../execution/context.ts'
import {subcommandSyntax} from '../../execution/admission/unknown.ts'
import {
  askPeers,
  mayWait,
  onAllNodes,
  peersOf,
  procedure,
  type NodeProcedure,
} from '../../execution/cluster-wide/whole-cluster.ts'
import {describeClient} from '../../execution/admission/client-info.ts'
import {localClient, nodesOfClient} from './find-client.ts'
import {OK, okUnless, type Answer} from '../../execution/waiting/waits.ts'
import type {Session} from '../../execution/session/session.ts'
import type {CommandPort, Context} from '../../execution/context.ts'

const TYPES = ['normal', 'master', 'replica', 'slave', 'pubsub']
/** How long CLIENT KILL waits for the master of a blocked client. This is below the timeout of calls between nodes. */
const RECALL_MS = 1_000

/** The conditions that a client must meet. An absent field matches every client. */
interface Filter {
  ids?: readonly number[]
  exceptId?: number
  address?: string
  localAddress?: string
  type?: string
  user?: string
  /** The minimum age of the connection, in seconds. */
  ageMin?: number
}

/** Masters and replicas are not clients here, so no client has their types. */
function typeOf(session: Session): string {
  return session.subscriptions === null ? 'normal' : 'pubsub'
}

/** A sentinel is another server, so its clients never match. */
function matching(engine: CommandPort, filter: Filter): Session[] {
  const {exceptId, address, localAddress, type, user, ageMin} = filter
  const ids = filter.ids && new Set(filter.ids)
  return [...engine.host.sessions()].filter(
    (session) =>
      !session.isOfSentinelPort &&
      (ids === undefined || ids.has(session.id)) &&
      session.id !== exceptId &&
      (address === undefined || address === session.address) &&
      (localAddress === undefined || localAddress === session.localAddress) &&
      (type === undefined || type === typeOf(session)) &&
      (user === undefined || user === userOf(engine, session).name) &&
      (ageMin === undefined || engine.now - session.createdAt >= ageMin * 1000),
  )
}

const LIST = procedure('client-list', (c, filter: Filter) =>
  matching(c.engine, filter)
    .map((session) => `${describeClient(c, session)}\n`)
    .join(''),
)

export function list(c: Context): void {
  const filter: Filter = {}
  if (c.argc === 4 && c.is(2, 'TYPE')) {
    filter.type = c.text(3).toLowerCase()
    if (!TYPES.includes(filter.type)) return c.fail(`ERR Unknown client type '${c.latin1(3)}'`)
  } else if (c.argc > 3 && c.is(2, 'ID')) {
    filter.ids = Array.from({length: c.argc - 3}, (_, i) => c.integer(i + 3))
    if (filter.ids.some(Number.isNaN)) return c.fail('ERR Invalid client ID')
  } else if (c.argc !== 2) return c.fail(ERR_SYNTAX)
  onAllNodes(c, LIST, filter, (out, texts) => out.verbatim('txt', texts.join('')))
}

/** Returns the killed clients. The caller's connection closes by itself, after its reply. */
function killMatching(engine: CommandPort, filter: Filter, caller: Session): Session[] {
  const victims = matching(engine, filter).filter(({closesAfterReply}) => !closesAfterReply)
  for (const session of victims) {
    // The session counts as closed from now on.
    session.closesAfterReply = true
    session.closeReason = 'CLIENT KILL'
    engine.leave(session)
    if (session !== caller) engine.host.close(session)
  }
  if (filter.user !== undefined) engine.handedLogins.withdraw(filter.user)
  return victims
}

/**
 * Calls `done` when no victim is blocked on another node any more, or after RECALL_MS. Until then a victim could still
 * pop an element.
 */
function afterRecall(engine: CommandPort, victims: readonly Session[], done: () => void): void {
  const since = engine.now
  const look = (): Answer | null => {
    const isPatient = Math.abs(engine.now - since) < RECALL_MS
    if (isPatient && victims.some((one) => engine.databases.forwarding?.isBlocked(one))) return null
    done()
    return OK
  }
  if (look() === null) engine.waits.add(null, {look}, 'turn')
}

const KILL: NodeProcedure<Filter, number> = {
  name: 'client-kill',
  run: ({engine, session}, filter, answer) => {
    const victims = killMatching(engine, filter, session)
    afterRecall(engine, victims, () => answer(victims.length))
  },
}

export function kill(c: Context): void {
  const {engine, session} = c
  const isOldForm = c.argc === 3
  const filter: Filter = isOldForm ? {address: c.latin1(2)} : {exceptId: session.clientId}
  for (let i = 2; i < c.argc && !isOldForm; i += 2) {
    const error = i + 1 < c.argc ? readFilter(c, i, filter) : ERR_SYNTAX
    if (error !== null) return c.fail(error)
  }
  const peers = filter.ids ? nodesOfClient(c, filter.ids[0]!) : peersOf(c)
  const replyFor = (killed: number): Answer => {
    if (!isOldForm) return (out) => out.integer(killed)
    if (killed === 0) engine.stats.countError('ERR')
    return okUnless(killed > 0 ? null : 'ERR No such client')
  }
  if (!mayWait(c) || peersOf(c).length === 0)
    return askPeers(c, peers, KILL, filter, () => replyFor(killMatching(engine, filter, session).length))
  const answer = c.defer()
  engine.calls.call(peers, KILL, filter, ({results, error}) => {
    if (error !== null) return answer(okUnless(error))
    // This node comes last, because the caller may be among the victims.
    const victims = killMatching(engine, filter, session)
    afterRecall(engine, victims, () => answer(replyFor(results.reduce((sum, count) => sum + count, victims.length))))
  })
}

function readFilter(c: Context, i: number, filter: Filter): string | null {
  const value = c.latin1(i + 1)
  if (c.is(i, 'ID')) {
    const id = c.integer(i + 1)
    if (Number.isNaN(id) || id < 1) return 'ERR client-id should be greater than 0'
    filter.ids = [id]
  } else if (c.is(i, 'MAXAGE')) {
    filter.ageMin = c.index(i + 1)
    if (Number.isNaN(filter.ageMin)) return 'ERR maxage is not an integer or out of range'
    if (filter.ageMin < 1) return 'ERR maxage should be greater than 0'
  } else if (c.is(i, 'ADDR')) filter.address = value
  else if (c.is(i, 'LADDR')) filter.localAddress = value
  else if (c.is(i, 'TYPE')) {
    filter.type = value.toLowerCase()
    if (!TYPES.includes(filter.type)) return `ERR Unknown client type '${value}'`
  } else if (c.is(i, 'USER')) {
    if (!c.engine.users.named(value)) return `ERR No such user '${value}'`
    filter.user = value
  } else if (c.is(i, 'SKIPME') && c.is(i + 1, 'YES')) filter.exceptId = c.session.clientId
  else if (c.is(i, 'SKIPME') && c.is(i + 1, 'NO')) delete filter.exceptId
  else return ERR_SYNTAX
  return null
}

const UNBLOCK = procedure('client-unblock', unblockHere)

function unblockHere(c: Context, {id, isError}: {id: number; isError: boolean}): boolean {
  const session = localClient(c, id)
  if (session === null) return false
  const {blocking, databases} = c.engine
  return blocking.unblock(session, isError) || (databases.forwarding?.unblock(session, isError) ?? false)
}

export function unblock(c: Context): void {
  if (c.argc > 4) return c.fail(subcommandSyntax(c))
  if (c.argc === 4 && !c.is(3, 'TIMEOUT') && !c.is(3, 'ERROR')) {
    return c.fail('ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR')
  }
  const order = {id: c.integer(2), isError: c.argc === 4 && c.is(3, 'ERROR')}
  if (Number.isNaN(order.id)) return c.fail(ERR_NOT_INTEGER)
  const wasHere = unblockHere(c, order)
  askPeers(c, nodesOfClient(c, order.id), UNBLOCK, order, (results) => (out) => {
    out.integer(wasHere || results.includes(true) ? 1 : 0)
  })
}

const PAUSE = procedure('client-pause', ({engine, now}, order: {ms: number; isForWritesOnly: boolean}) =>
  engine.pause.begin(now + Math.min(order.ms, Number.MAX_SAFE_INTEGER - now), order.isForWritesOnly),
)
const UNPAUSE = procedure('client-unpause', ({engine}) => engine.unpause())

export function pause(c: Context): void {
  const ms = c.int64(2)
  if (ms === null) return c.fail('ERR timeout is not an integer or out of range')
  if (ms < 0n) return c.fail('ERR timeout is negative')
  if (c.argc > 4) return c.fail(subcommandSyntax(c))
  const isForWritesOnly = c.argc === 4 && c.is(3, 'WRITE')
  if (c.argc === 4 && !isForWritesOnly && !c.is(3, 'ALL')) return c.fail('ERR CLIENT PAUSE mode must be WRITE or ALL')
  onAllNodes(c, PAUSE, {ms: Number(ms), isForWritesOnly})
}

export function unpause(c: Context): void {
  onAllNodes(c, UNPAUSE, null)
}

export const CLIENT_PROCEDURES = [LIST, KILL, UNBLOCK, PAUSE, UNPAUSE]
