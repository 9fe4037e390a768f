/** Whether a cluster can take data: its number of databases, and the memory of each node that will hold a copy. */
import {formatAddress} from '../../base/address.ts'
import {Connection} from '../../client/connection/connection.ts'
import {isList, replyText, type Reply} from '../../client/protocol/reply.ts'
import {standalonePorts} from '../../client/routing/standalone-ports.ts'
import {bucketsWhere, parseBuckets} from '../../base/bucket-ranges.ts'
import {BUCKET_COUNT} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {formatBytes} from '../text/units.ts'
import type {Address} from '../../base/address.ts'
import type {ClusterState, MemberState} from './cluster-state.ts'
import type {ClusterLink} from './cluster-link.ts'

/** The most buckets per node that are checked for existing keys. */
const ASKED_BUCKETS_MAX = 64

/**
 * Sends the requests to one node. Returns no replies if the node does not answer; error replies are returned as values.
 */
async function ask(
  address: Address,
  {access}: ClusterLink,
  requests: readonly (string | number)[][],
): Promise<Reply[]> {
  const connection = await Connection.connect(address, {...access, resp: 2}).catch(() => null)
  if (connection === null) return []
  return Promise.all(requests.map((request) => connection.send(request)))
    .catch(() => [])
    .finally(() => connection.close())
}

/** `count`: the highest database number that is needed, plus one. Errors: E_TARGET. */
export async function requireDatabases(state: ClusterState, link: ClusterLink, count: number): Promise<void> {
  const [port] = standalonePorts(state, link.address, 0)
  const has = (port && count > 1 && (await databaseCount(port, link))) || Infinity
  if (!(has < count)) return
  const text = `The data has keys in database ${count - 1}, and the cluster has only ${has} databases. Nothing was written.`
  throw new KvError(
    'E_TARGET',
    text,
    state.spread
      ? 'A cluster with a spread database keeps its number of databases. Use a new cluster.'
      : `Restart the nodes, one by one, with --databases ${count}.`,
  )
}

/** True if the cluster's nodes compress values. */
export async function compressesValues(link: ClusterLink): Promise<boolean> {
  const [setting] = await ask(link.address, link, [['CONFIG', 'GET', 'compress-values']])
  return setting !== undefined && isList(setting) && replyText(setting[1]) === 'yes'
}

/** Returns 0 if the node does not report it. */
async function databaseCount(port: Address, link: ClusterLink): Promise<number> {
  const [setting] = await ask(port, link, [['CONFIG', 'GET', 'databases']])
  return setting && isList(setting) ? Number(replyText(setting[1])) : 0
}

/** The number of databases on each standalone port that reports it. */
export async function databaseCounts(state: ClusterState, link: ClusterLink): Promise<number[]> {
  const up = {...state, members: state.members.filter(({isDown}) => !isDown)}
  const counts = await Promise.all(standalonePorts(up, link.address, 0).map((port) => databaseCount(port, link)))
  return counts.filter((count) => count > 0)
}

/**
 * Waits until each node has synced its current data to disk. A change of the cluster map survives a power cut, so the
 * keys that it relies on must too.
 */
export async function syncLogs(link: ClusterLink, timeoutMs: number): Promise<void> {
  const state = await link.state()
  const holders = state.members.filter(({isDown, copies}) => !isDown && copies > 0)
  const request = ['WAITAOF', 1, 0, Number.isFinite(timeoutMs) ? Math.ceil(timeoutMs) : 0]
  await Promise.all(holders.map((member) => askMember(state, member, link, [request])))
}

/** The keys of the spread database on all masters that answer. */
export async function spreadKeyCount(state: ClusterState, link: ClusterLink): Promise<number> {
  return (await spreadCounts(state, link)).reduce((sum, {keys}) => sum + keys, 0)
}

/** The buckets that have keys of the spread database, or were not counted. Old keys count only before a conversion. */
export async function filledBuckets(link: ClusterLink): Promise<Set<number>> {
  const counts = await spreadCounts(await link.state(), link)
  const served = new Set(counts.flatMap((count) => parseBuckets(count.served)!))
  return new Set([
    ...bucketsWhere((bucket) => !served.has(bucket)),
    ...counts.flatMap(({filled}) => parseBuckets(filled)!),
  ])
}

/** A master's reply to DBCOUNT. */
interface SpreadCount {
  readonly served: string
  readonly filled: string
  readonly keys: number
}

/** Leaves out the masters that do not answer. */
async function spreadCounts(state: ClusterState, link: ClusterLink): Promise<SpreadCount[]> {
  const masters = state.members.filter(({isDown, masters: count}) => !isDown && count > 0)
  const replies = await Promise.all(
    masters.map((member) => askMember(state, member, link, [['DBCOUNT', `0-${BUCKET_COUNT - 1}`, 1]])),
  )
  const texts = replies.map(([reply]) => replyText(reply) ?? '')
  return texts.filter((text) => text.startsWith('{')).map((text) => JSON.parse(text) as SpreadCount)
}

/**
 * Like `ask`. The link's own node is reached by the link's address, because the address that it announces may work only
 * for other hosts.
 */
export function askMember(
  state: ClusterState,
  member: MemberState,
  link: ClusterLink,
  requests: readonly (string | number)[][],
): Promise<Reply[]> {
  return ask(member.id === state.self ? link.address : member, link, requests)
}

/** The memory of one node. Its numbers are NaN if it does not answer. */
export interface Room {
  readonly member: MemberState
  /** The bytes that the node needs for its copies of the new data. */
  readonly needed: number
  readonly used: number
  readonly limit: number
  readonly limitName: string
  /** The node's `maxmemory-policy`; '' if it has no `maxmemory`. */
  readonly policy: string
  /** Some of the buckets that get data have keys already. */
  readonly hasKeys: boolean
}

/** The memory of each node that is up and holds buckets. `bytes`: the memory that the data needs, by bucket. */
export function roomsFor(state: ClusterState, link: ClusterLink, bytes: ArrayLike<number>): Promise<Room[]> {
  const holders = state.members.filter(({isDown, copies}) => !isDown && copies > 0)
  return Promise.all(
    holders.map(async (member) => {
      const buckets = state.ranges
        .filter(([, , master, replicas]) => master === member.slot || replicas.includes(member.slot))
        .flatMap(([first, last]) => Array.from({length: last - first + 1}, (_, i) => first + i))
        .filter((bucket) => bytes[bucket]! !== 0)
      const counting = buckets.slice(0, ASKED_BUCKETS_MAX).map((bucket) => ['CLUSTER', 'COUNTKEYSINSLOT', bucket])
      const [info, ...counts] = await askMember(state, member, link, [['INFO', 'memory'], ...counting])
      const field = (name: string): number =>
        Number(new RegExp(`^${name}:(\\d+)`, 'm').exec(replyText(info) ?? '')?.[1])
      return {
        member,
        needed: buckets.reduce((sum, bucket) => sum + bytes[bucket]!, 0),
        used: field('used_memory'),
        limit: field('maxmemory') || field('total_system_memory'),
        limitName: field('maxmemory') > 0 ? 'its maxmemory' : "its machine's memory",
        policy: (field('maxmemory') > 0 && /^maxmemory_policy:(\S+)/m.exec(replyText(info)!)?.[1]) || '',
        hasKeys: counts.some((count) => count !== 0),
      }
    }),
  )
}

/** `bytes`: the memory that the data needs, by bucket. Errors: E_TARGET. */
export async function requireRoom(state: ClusterState, link: ClusterLink, bytes: ArrayLike<number>): Promise<void> {
  for (const {member, needed, used, limit, limitName, hasKeys} of await roomsFor(state, link, bytes)) {
    // Existing keys may be these same keys, from an interrupted import, so their memory is not subtracted.
    const left = hasKeys ? limit : limit - used
    if (needed === 0 || !(needed > left)) continue
    throw new KvError(
      'E_TARGET',
      `${formatAddress(member)} would hold at least ${formatBytes(needed)} of this data, and has ${formatBytes(Math.max(0, left))} left of ${limitName}. Nothing was written.`,
      "Raise the nodes' limit with CONFIG SET maxmemory, or use larger machines. An ordinary database must fit one node: see `kv database spread`.",
    )
  }
}
