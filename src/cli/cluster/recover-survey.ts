/**
 * Finds the remaining members of a cluster without a majority. It asks each member that any of them knows for its own
 * state.
 */
import {formatAddress, type Address} from '../../base/address.ts'
import {Connection} from '../../client/connection/connection.ts'
import {isError, replyText} from '../../client/protocol/reply.ts'
import {KvError, type ErrorCode} from '../../errors.ts'
import {fromClusterPort, referral} from '../../tools/cluster/cluster-port.ts'
import type {MemberState, RangeState} from '../../tools/cluster/cluster-state.ts'
import type {Access} from '../../client/connection/access.ts'

const ASK_TIMEOUT_MS = 2_000
const VERSION = 1
/** The errors which mean that no node is there, as far as this machine can tell. */
const SILENT: ReadonlySet<ErrorCode> = new Set(['E_CONNECT', 'E_CLOSED_UNSENT', 'E_CLOSED_MAYBE', 'E_TIMEOUT'])

/** A node's reply to CLUSTER RECOVER: the cluster according to its whole Raft log. */
export interface Survivor {
  readonly address: Address
  readonly clusterId: string
  readonly self: string
  readonly leader: string | null
  readonly log: {readonly term: number; readonly index: number}
  /** True if the cluster's feature level supports recovery. */
  readonly canRecover: boolean
  readonly members: readonly Pick<
    MemberState,
    'id' | 'host' | 'port' | 'slot' | 'isVoter' | 'isVoterOnly' | 'isConnected'
  >[]
  readonly ranges: readonly RangeState[]
  /** The buckets that the node has loaded completely from its disk, in sync or not, while it waits to be admitted. */
  readonly whole: string
}

/**
 * Returns all nodes that answer, beginning with the named one. Errors: E_CONNECT and related codes if that node does
 * not answer; E_REPLY or E_AUTH if a running node refuses the request.
 */
export async function survey(seeds: readonly Address[], access: Access): Promise<Survivor[]> {
  const first = await firstOf(seeds, access)
  const survivors = [first]
  const asked = new Set([formatAddress(first.address)])
  for (;;) {
    const known = survivors.flatMap(({members}) => members.map(({host, port}) => ({host, port})))
    const next = new Map(known.map((address) => [formatAddress(address), address]))
    for (const name of asked) next.delete(name)
    if (next.size === 0) break
    for (const name of next.keys()) asked.add(name)
    const answers = await Promise.all([...next.values()].map((address) => askIfThere(address, access)))
    survivors.push(...answers.filter((answer) => answer !== null))
  }
  const isFirst = ({self}: Survivor, i: number): boolean => survivors.findIndex((other) => other.self === self) === i
  return survivors.filter(({clusterId}) => clusterId === first.clusterId).filter(isFirst)
}

async function firstOf(seeds: readonly Address[], access: Access): Promise<Survivor> {
  let problem: unknown
  for (const address of seeds) {
    try {
      return await ask(address, access)
    } catch (error) {
      if (!isSilent(error)) throw error
      problem ??= error
    }
  }
  throw problem
}

async function askIfThere(address: Address, access: Access): Promise<Survivor | null> {
  try {
    return await ask(address, access)
  } catch (error) {
    if (isSilent(error)) return null
    throw error
  }
}

function isSilent(error: unknown): boolean {
  return error instanceof KvError && SILENT.has(error.code)
}

async function ask(address: Address, access: Access, isReferred = false): Promise<Survivor> {
  const limits = {connectTimeoutMs: ASK_TIMEOUT_MS, replyTimeoutMs: ASK_TIMEOUT_MS}
  const connection = await Connection.connect(address, {...access, ...limits})
  try {
    const reply = await connection.send(['CLUSTER', 'RECOVER'])
    const clusterPort = isReferred ? null : referral(reply, address)
    if (clusterPort) return await ask(clusterPort, access, true)
    fromClusterPort(reply, address)
    const name = formatAddress(address)
    if (isError(reply))
      throw new KvError('E_REPLY', `${name} is up, but does not report its state: ${reply.text}`, hintOf(reply.text))
    const said = JSON.parse(replyText(reply) ?? 'null') as (Survivor & {readonly version: number}) | null
    if (said?.version === VERSION) return {...said, address}
    throw new KvError('E_PROTOCOL', `${name} describes its cluster in a format that this version of kv cannot read.`)
  } finally {
    connection.close()
  }
}

function hintOf(text: string): string {
  return text.startsWith('LOADING')
    ? 'It is loading its data: wait until it has finished, then run this again.'
    : 'See `kv cluster check`.'
}
