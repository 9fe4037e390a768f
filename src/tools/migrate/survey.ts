/** Reads facts about the source, without changing it. */
import {parseBuckets} from '../../base/bucket-ranges.ts'
import {isError, isList, replyText} from '../../client/protocol/reply.ts'
import {OWN_CLIENT_NAME} from '../../protocol/migration.ts'
import {printable, type Info, type Shard, type Source} from './source.ts'
import type {Address} from '../../base/address.ts'

const SHOWN_HOSTS = 8

export interface MasterFacts {
  readonly shard: Shard
  /** `Redis 7.0.15`, `Valkey 9.1.0`. */
  readonly product: string
  /** The major version of Redis, or of the Redis that the server is compatible with. */
  readonly major: number
  /** The number of keys in each database. */
  readonly keys: readonly number[]
  /** The memory that the master's keys take. */
  readonly bytes: number
  readonly info: Info
}

export interface DirectClient {
  readonly address: string
  readonly name: string
  readonly user: string
  readonly lastCommand: string
}

export async function surveyMaster(source: Source, shard: Shard): Promise<MasterFacts> {
  const info = await source.info(shard.master)
  const [redis = '0', valkey] = [info.get('redis_version'), info.get('valkey_version')]
  const keys: number[] = []
  for (const [name, value] of info)
    if (/^db\d{1,5}$/.test(name)) keys[Number(name.slice(2))] = Number(/\d+/.exec(value))
  const number = (name: string): number => Number(info.get(name) ?? 0)
  const buffers = ['used_memory_startup', 'mem_replication_backlog', 'mem_clients_slaves', 'mem_clients_normal']
  const bytes = buffers.reduce((left, name) => left - number(name), number('used_memory') - number('mem_aof_buffer'))
  return {
    shard,
    product: valkey ? `Valkey ${valkey}` : `Redis ${redis}`,
    major: Number.parseInt(redis),
    keys: Array.from(keys, (count: number | undefined) => count ?? 0),
    bytes: keys.length === 0 ? 0 : Math.max(0, bytes),
    info,
  }
}

export function bucketsOfShards(shards: readonly Shard[]): number[] {
  return shards.flatMap(({slots}) => parseBuckets(slots)!).sort((a, b) => a - b)
}

/** True if a slot is being moved. All masters are asked, because each lists only its own open slots. */
export async function hasOpenSlots(source: Source, shards: readonly Shard[]): Promise<boolean> {
  const lists = await Promise.all(shards.map(({master}) => source.call(master, ['CLUSTER', 'NODES'])))
  return lists.some((list) => / \[\d+-[<>]-/.test(replyText(list) ?? ''))
}

/**
 * From Redis 7 on, an offset that is no number is refused after the permissions are checked, and before a snapshot
 * begins.
 */
export async function allowsPsync(source: Source, {shard, major}: MasterFacts): Promise<boolean> {
  if (major < 7) {
    const described = await source.send(shard.master, ['COMMAND', 'INFO', 'psync'])
    return !isList(described) || described[0] !== null
  }
  const connection = await source.open(shard.master)
  const reply = await connection.send(['PSYNC', '?', 'none']).finally(() => connection.close())
  return isError(reply) && !/^NOPERM|unknown|disabled|not (allowed|supported)|unsupported/i.test(reply.text)
}

/**
 * The clients of masters and replicas, except kv's own connections, sentinels and replication links. Null if a server
 * does not list its clients.
 */
export async function directClients(source: Source, shards: readonly Shard[]): Promise<DirectClient[] | null> {
  const servers: Address[] = shards.flatMap(({master, replicas}) => [master, ...replicas])
  const lists = await Promise.all(servers.map((server) => source.send(server, ['CLIENT', 'LIST']).catch(() => '')))
  if (lists.some(isError)) return null
  return lists
    .flatMap((list) => replyText(list)!.split('\n'))
    .flatMap((line) => {
      const field = (name: string): string => printable(new RegExp(`(?:^| )${name}=(\\S*)`).exec(line)?.[1] ?? '')
      const [address, name] = [field('addr'), field('name')]
      const isOwn = name.startsWith(OWN_CLIENT_NAME) || name.startsWith('sentinel-') || /[SM]/.test(field('flags'))
      return address === '' || isOwn ? [] : [{address, name, user: field('user'), lastCommand: field('cmd')}]
    })
}

/** `10.0.0.7 (3), 10.0.0.8 worker (1)` */
export function clientsInWords(clients: readonly DirectClient[]): string {
  const groups = [...Map.groupBy(clients, ({address, name}) => `${address.replace(/:\d+$/, '')} ${name}`.trim())]
  const shown = groups.slice(0, SHOWN_HOSTS).map(([host, {length}]) => `${host} (${length})`)
  return [...shown, ...(groups.length > SHOWN_HOSTS ? [`and ${groups.length - SHOWN_HOSTS} more`] : [])].join(', ')
}
