/**
 * Stops a node remotely. It checks what would be lost, sends SHUTDOWN, and waits until both its own connection and the node's port have closed. A node keeps
 * that connection open until its savefile is written. A node that can hand its buckets to others writes no savefile.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {formatAddress, type Address} from '../../base/address.ts'
import {Connection} from '../../client/connection/connection.ts'
import {ReplyError} from '../../client/errors.ts'
import {isError, replyEntries, replyText, type Reply} from '../../client/protocol/reply.ts'
import {openSocket} from '../../client/connection/socket.ts'
import {EXIT, KvError} from '../../errors.ts'
import {parseState, type MemberState} from '../cluster/cluster-state.ts'
import {keysOf, nodeFigures, parseFigures, type Figures} from './info-fields.ts'
import {shellAddress} from '../output/shell-quote.ts'
import {formatCount} from '../input/units.ts'
import {fromClusterPort} from '../connection/cluster-port.ts'
import type {Access} from '../../client/connection/access.ts'

const POLL_INTERVAL_MS = 100

export interface StopOptions {
  readonly address: Address
  readonly access: Access
  /** Stop it even if its data is lost with it. */
  readonly isForced: boolean
  readonly timeoutMs: number
  /** Called now and then while it is stopping, with the milliseconds since SHUTDOWN. */
  readonly onWait: (elapsedMs: number) => void
}

export interface StopResult {
  readonly keys: number
  /** Nodes that have its buckets now; 0: it was the last one with data, or never had any. */
  readonly heirs: number
  /** Where its keys are, if it wrote one. */
  readonly saveFile: string | undefined
  readonly elapsedMs: number
}

/**
 * Resolves when the node has stopped. Errors: E_REFUSED (it holds keys that nobody would have), E_TIMEOUT, E_REPLY (it
 * refused), and those of `Connection.connect`.
 */
export async function stopNode(options: StopOptions): Promise<StopResult> {
  const {address, access, timeoutMs} = options
  const connection = await Connection.connect(address, {...access, replyTimeoutMs: timeoutMs}).catch(explainAbsence)
  try {
    // Not DBSIZE: without a majority that waits for a leader, and such nodes must stop, too.
    const figures = parseFigures(replyText(await connection.call(['INFO'])) ?? '')
    const {heirs, siblings} = othersOf(fromClusterPort(await connection.send(['CLUSTER', 'STATE']), address), address)
    const shares = await Promise.all(siblings.map((core) => nodeFigures(core, access).then(keysOf, () => 0)))
    const keys = shares.reduce((sum, share) => sum + share, keysOf(figures))
    const isLogged = figures.get('aof_enabled') === '1' && figures.get('aof_last_write_status') === 'ok'
    const saveFile = heirs > 0 ? undefined : readSetting(await connection.call(['CONFIG', 'GET', 'save-file']))
    const isKept = heirs > 0 || keys === 0 || saveFile !== undefined || isLogged
    if (!isKept && !options.isForced) throw lossRefusal(address, keys, figures)
    const startedMs = performance.now()
    const timer = setInterval(() => options.onWait(performance.now() - startedMs), POLL_INTERVAL_MS)
    try {
      // A node of kv 0.6 would not wait for its log by itself.
      while (heirs === 0 && isLogged && !options.isForced && (await isLogBehind(connection))) {
        if (performance.now() - startedMs > timeoutMs) throw stillLogging(address)
        await sleep(POLL_INTERVAL_MS)
      }
      await shutDown(connection, address)
      for (const one of [address, ...siblings]) await portClosed(one, startedMs + timeoutMs)
    } finally {
      clearInterval(timer)
    }
    return {keys, heirs, saveFile, elapsedMs: Math.round(performance.now() - startedMs)}
  } finally {
    connection.close()
  }
}

async function isLogBehind(connection: Connection): Promise<boolean> {
  return parseFigures(replyText(await connection.call(['INFO', 'persistence'])) ?? '').get('kv_aof_complete') === '0'
}

function stillLogging(address: Address): KvError {
  const text = `${formatAddress(address)} still writes its data to its log, and was not asked to stop.`
  return new KvError('E_TIMEOUT', text, 'Run this again, or give it longer with --timeout.')
}

/** What usually is the matter: it has stopped already. */
function explainAbsence(error: unknown): never {
  if (!(error instanceof KvError) || error.code !== 'E_CONNECT') throw error
  throw new KvError('E_CONNECT', error.message, 'Has it stopped already? `kv node list` shows the members.')
}

/** A node that obeys does not answer: it closes the connection when it is done. */
async function shutDown(connection: Connection, address: Address): Promise<void> {
  let reply: Reply
  try {
    reply = await connection.send(['SHUTDOWN'])
  } catch (error) {
    if (error instanceof KvError && error.code === 'E_CLOSED_MAYBE') return
    throw error instanceof KvError && error.exitCode === EXIT.timeout ? stillThere(address) : error
  }
  if (isError(reply)) throw new ReplyError(reply.text)
}

async function portClosed(address: Address, deadlineMs: number): Promise<void> {
  while (performance.now() < deadlineMs) {
    try {
      const socket = await openSocket(address, {connectTimeoutMs: 1_000})
      socket.destroy()
    } catch {
      return
    }
    await sleep(POLL_INTERVAL_MS)
  }
  throw stillThere(address)
}

/** It gives its buckets away, or waits for a leader who can. */
function stillThere(address: Address): KvError {
  const text = `${formatAddress(address)} was asked to stop, and has not yet.`
  const look = `It will still stop. To see what delays it: \`kv cluster check -n ${shellAddress(address)}\`.`
  return new KvError('E_TIMEOUT', text, look)
}

function lossRefusal(address: Address, keys: number, figures: Figures): KvError {
  const what = keys === 1 ? '1 key' : `${formatCount(keys)} keys`
  const why =
    figures.get('aof_enabled') === '1'
      ? 'cannot write its log: stopping it loses their last changes'
      : 'keeps neither a log nor a savefile: stopping it loses them'
  const text = `${formatAddress(address)} holds ${what} and ${why}.`
  return new KvError('E_REFUSED', text, 'Add --yes to stop it anyway.')
}

/** `heirs`: nodes that can take its buckets; none if it has none (a voter, a data log), or knows of no cluster. `siblings`: cores that stop with it. */
function othersOf(reply: Reply, address: Address): {heirs: number; siblings: readonly Address[]} {
  if (isError(reply)) return {heirs: 0, siblings: []}
  const {members, self} = parseState(replyText(reply) ?? '', address)
  const own = members.find(({id}) => id === self)
  const others = members.filter((member) => member !== own && !member.isDown)
  const siblings = others.filter(({core}) => core && core.of === own?.core?.of)
  const isHeir = (member: MemberState): boolean =>
    !siblings.includes(member) && !member.isLeaving && !member.isVoterOnly
  return {heirs: own?.isVoterOnly ? 0 : others.filter(isHeir).length, siblings}
}

/** The value in a reply to CONFIG GET; undefined if the node does not know the setting or it is empty. */
function readSetting(reply: Reply): string | undefined {
  const value = replyText(replyEntries(reply)?.[0]?.[1])
  return value === '' ? undefined : value
}
