/**
 * Stops a node remotely. It checks what would be lost, sends SHUTDOWN, and waits until the node's data dir is free. A
 * node that can hand its buckets to others writes no savefile.
 */
import {formatAddress, type Address} from '../../base/address.ts'
import {Connection} from '../../client/connection/connection.ts'
import {isError, replyEntries, replyText, type Reply} from '../../client/protocol/reply.ts'
import {KvError} from '../../errors.ts'
import {parseState, type MemberState} from '../../tools/cluster/cluster-state.ts'
import {keysOf, nodeFigures, parseFigures, type Figures} from './info-fields.ts'
import {portClosed, requestShutdown} from './shutdown-request.ts'
import {watchStop} from './stop-progress.ts'
import {checkRoomToStop} from './stop-room.ts'
import {formatCount} from '../../tools/text/units.ts'
import {fromClusterPort} from '../../tools/cluster/cluster-port.ts'
import type {Access} from '../../client/connection/access.ts'
import type {Departure} from '../../node/cluster/planned-stop.ts'

const OF_CORES = ' Its cores can hold all copies of a bucket, unless each node on a machine has its own --zone.'

export interface StopOptions {
  readonly address: Address
  readonly access: Access
  /** The node stays a member, and will return. */
  readonly isRestart?: boolean
  /** The node's supervisor will start it again, perhaps before this command has seen the port closed. */
  readonly wantsRespawn?: boolean
  /** Stop it even if its data is lost with it, or if its restart stops service. */
  readonly isForced: boolean
  readonly timeoutMs: number
  /** Called now and then while it is stopping, with the work that is left. */
  readonly onWait: (left: string) => void
}

export interface StopResult {
  readonly keys: number
  /** The number of nodes that took over its buckets. 0 if it was the last node with data, or never had any. */
  readonly receivers: number
  /** The savefile with the node's keys, if it wrote one. */
  readonly saveFile: string | undefined
  readonly elapsedMs: number
  /** The outcome for the node's buckets: see `Departure`. */
  readonly outcome: Departure['path']
  /** Why the outcome differs from the request, or why it stops service. */
  readonly note: string | null
  /** The node has left, and the other nodes have no memory for some of its replicas. */
  readonly lacksRoom: boolean
}

interface Others {
  /**
   * The number of nodes that can take its buckets. 0 if it holds none (a voter, a data log), or knows of no cluster.
   */
  readonly receivers: number
  /** Cores that stop with it. */
  readonly siblings: readonly Address[]
  readonly isLogNode: boolean
}

/**
 * Resolves when the node has stopped. Errors: E_REFUSED (its keys would be lost, or its restart would stop service),
 * E_TIMEOUT, E_REPLY (it refused), and those of `Connection.connect`.
 */
export async function stopNode(options: StopOptions): Promise<StopResult> {
  const {address, access, timeoutMs} = options
  const connection = await Connection.connect(address, {...access, replyTimeoutMs: timeoutMs}).catch(explainAbsence)
  try {
    // Use INFO and not DBSIZE, which waits for a leader. A node without a majority must be able to stop too.
    const figures = parseFigures(replyText(await connection.call(['INFO'])) ?? '')
    const others = othersOf(fromClusterPort(await connection.send(['CLUSTER', 'STATE']), address), address)
    const {receivers, siblings} = others
    const shares = await Promise.all(siblings.map((core) => nodeFigures(core, access).then(keysOf, () => 0)))
    const keys = shares.reduce((sum, share) => sum + share, keysOf(figures))
    const isLogged = figures.get('aof_enabled') === '1' && figures.get('aof_last_write_status') === 'ok'
    const saveFile = receivers > 0 ? undefined : readSetting(await connection.call(['CONFIG', 'GET', 'save-file']))
    const isKept = receivers > 0 || keys === 0 || saveFile !== undefined || isLogged
    if (!isKept && !options.isForced) throw lossRefusal(address, keys, figures)
    const lacksRoom = receivers > 0 && (await checkRoomToStop(connection, options, isLogged))
    const startedMs = performance.now()
    let departure: Departure | null
    const endWatch = watchStop(options)
    try {
      departure = await shutDown(connection, others, options)
      for (const one of options.wantsRespawn ? [] : [address, ...siblings]) await portClosed(one, startedMs + timeoutMs)
    } finally {
      endWatch()
    }
    const outcome = (others.isLogNode ? null : departure?.path) ?? (receivers > 0 ? 'left' : 'in-place')
    const elapsedMs = Math.round(performance.now() - startedMs)
    const left = outcome === 'left' ? {receivers, lacksRoom} : {receivers: 0, lacksRoom: false}
    return {keys, ...left, saveFile, elapsedMs, outcome, note: departure?.note ?? null}
  } finally {
    connection.close()
  }
}

/** Adds a hint to a connection error, because the usual cause is that the node has already stopped. */
function explainAbsence(error: unknown): never {
  if (!(error instanceof KvError) || error.code !== 'E_CONNECT') throw error
  throw new KvError('E_CONNECT', error.message, 'Has it stopped already? `kv node list` shows the members.')
}

/**
 * The other cores stop with the first, and each replies when its own folder is free. Errors: E_REFUSED, and those of
 * `requestShutdown`.
 */
async function shutDown(connection: Connection, others: Others, options: StopOptions): Promise<Departure | null> {
  const {address, access, timeoutMs, isRestart, isForced} = options
  const restart = isRestart ? ['RESTART', ...(isForced ? ['FORCE'] : [])] : []
  const words = [...restart, ...(options.wantsRespawn ? ['RESPAWN'] : []), 'REPORT']
  const connect = (core: Address): Promise<Connection[]> =>
    Connection.connect(core, {...access, replyTimeoutMs: timeoutMs}).then(
      (one) => [one],
      () => [],
    )
  const cores = (await Promise.all(others.siblings.map(connect))).flat()
  try {
    const answers = await Promise.all([connection, ...cores].map((one) => requestShutdown(one, words)))
    const [first] = answers
    if (!first || !('refusal' in first)) return first ?? null
    const departure = answers.find((answer): answer is Departure => answer !== null && 'path' in answer)
    if (departure) return departure
    const text = `${formatAddress(address)} was not stopped: ${first.refusal}.${cores.length > 0 && first.refusal.includes('last copy') ? OF_CORES : ''}`
    const hint = 'Wait until `kv cluster check` exits 0. With --yes it stops now and loses no data, but service stops.'
    throw new KvError('E_REFUSED', text, hint)
  } finally {
    for (const core of cores) core.close()
  }
}

function lossRefusal(address: Address, keys: number, figures: Figures): KvError {
  const what = keys === 1 ? '1 key' : `${formatCount(keys)} keys`
  const why =
    figures.get('aof_enabled') === '1'
      ? 'cannot write its journal: stopping it loses their last changes'
      : 'keeps neither a journal nor a savefile: stopping it loses them'
  const text = `${formatAddress(address)} holds ${what} and ${why}.`
  return new KvError('E_REFUSED', text, 'Add --yes to stop it anyway.')
}

function othersOf(reply: Reply, address: Address): Others {
  if (isError(reply)) return {receivers: 0, siblings: [], isLogNode: false}
  const {members, self} = parseState(replyText(reply) ?? '', address)
  const own = members.find(({id}) => id === self)
  const others = members.filter((member) => member !== own && !member.isDown)
  const siblings = others.filter(({core}) => core && core.of === own?.core?.of)
  const canReceive = (member: MemberState): boolean =>
    !siblings.includes(member) && !member.isLeaving && !member.isVoterOnly
  const receivers = own?.isVoterOnly ? 0 : others.filter(canReceive).length
  return {
    receivers,
    siblings,
    isLogNode: own?.log !== undefined,
  }
}

/** The value in a reply to CONFIG GET; undefined if the node does not know the setting or it is empty. */
function readSetting(reply: Reply): string | undefined {
  const value = replyText(replyEntries(reply)?.[0]?.[1])
  return value === '' ? undefined : value
}
