/** The parts of `npm run bench`. Each is imported when it runs, because some load large libraries. */
import {UsageError, type Flag, type PartOptions, type PeerName} from './options.ts'

export type RunPart = (options: PartOptions) => Promise<void>

export interface Part {
  readonly about: string
  readonly flags: readonly Flag[]
  /** The peer that it cannot run without. */
  readonly peer?: PeerName
  readonly load: () => Promise<RunPart>
}

const TABLE_FLAGS = ['quick', 'rounds', 'only', 'peers', 'kv', 'before', 'out'] as const

/** A name of two words belongs to a group. The first word alone runs the whole group. */
export const PARTS: Readonly<Record<string, Part>> = {
  table: {
    about: 'kv as shipped beside Valkey and Redis: memory, disk, restart, CPU and moves (the default)',
    flags: [...TABLE_FLAGS, 'keys'],
    load: async () => (await import('./table/table.ts')).runTable,
  },
  wide: {
    about: 'CPU of 65 ordinary workloads beside Valkey, on one node and through `kv proxy`',
    flags: ['quick', 'rounds', 'only', 'kv', 'before'],
    peer: 'Valkey',
    load: async () => (await import('./wide/wide.ts')).runWide,
  },
  overwrites: {
    about: 'memory, disk and pauses during five minutes of overwrites at full speed',
    flags: ['quick', 'minutes', 'peer-minutes', 'keys', 'peers', 'kv', 'before', 'out'],
    load: async () => (await import('./overwrites.ts')).runOverwrites,
  },
  applications: {
    about:
      'what Django, Celery, Sidekiq, BullMQ, Gitea and valkey-glide notice of 20 kills, beside Valkey with Sentinel',
    flags: ['kills', 'only', 'peers'],
    load: async () => (await import('./applications/applications.ts')).runApplications,
  },
  'compression memory': {
    about: 'memory a key with values from public files, a minute after they were written',
    flags: ['quick', 'keys', 'only', 'peers', 'kv', 'before'],
    load: async () => (await import('./compression.ts')).runMemory,
  },
  'compression cpu': {
    about: 'CPU of hot and of compressed keys, with and without compression',
    flags: ['quick', 'rounds', 'kv'],
    load: async () => (await import('./compression.ts')).runCpu,
  },
  'compression cache': {
    about: 'the hit rate of LRU caches with the same limit',
    flags: ['quick', 'peers', 'kv', 'before'],
    load: async () => (await import('./compression.ts')).runCache,
  },
  rdb: {
    about: 'the time to load an RDB file of 2 GB',
    flags: ['quick', 'rounds', 'size', 'only'],
    peer: 'Valkey',
    load: async () => (await import('./log/rdb.ts')).runRdb,
  },
  follower: {
    about: 'whether kv migrate keeps up with 100,000 writes a second, beside a replica of Valkey',
    flags: ['quick', 'only'],
    peer: 'Valkey',
    load: async () => (await import('./log/follower.ts')).runFollower,
  },
  json: {
    about: "JSON documents and Bloom filters beside kv's own strings, and appends inside a large document",
    flags: ['rounds', 'only', 'kv'],
    load: async () => (await import('./json.ts')).runJson,
  },
  search: {
    about: 'queries for rare terms, unindexed writes, and a writer beside heavy queries',
    flags: ['rounds', 'keys', 'kv'],
    load: async () => (await import('./search.ts')).runSearch,
  },
  vectors: {
    about: "HNSW with 768 dimensions beside Redis' vector sets",
    flags: ['rounds', 'keys', 'kv', 'peers'],
    load: async () => (await import('./search.ts')).runVectors,
  },
  keys: {
    about: "kv keys on 5 M keys: its total beside used_memory, and other clients' p99",
    flags: ['rounds', 'keys'],
    load: async () => (await import('./key-report.ts')).runKeyReport,
  },
  'scripts queue': {
    about: 'BullMQ jobs a second',
    flags: ['rounds'],
    peer: 'Redis',
    load: async () => (await import('./scripts.ts')).runQueue,
  },
  'scripts limits': {
    about: 'how long other clients wait beside scripts that never end',
    flags: ['rounds'],
    load: async () => (await import('./scripts.ts')).runLimits,
  },
  'long requests': {
    about: 'long scripts, large transactions and values of 400 MB on three nodes',
    flags: ['quick', 'rounds', 'size', 'only'],
    peer: 'Valkey',
    load: async () => (await import('./long/requests.ts')).runRequests,
  },
  'long growth': {
    about: "how each command's cost grows with ten times the data",
    flags: ['quick', 'only'],
    peer: 'Valkey',
    load: async () => (await import('./long/growth.ts')).runGrowth,
  },
  'eviction lru': {
    about: 'the hit rate of a full cache with allkeys-lru',
    flags: ['quick'],
    peer: 'Valkey',
    load: async () => (await import('./eviction.ts')).runLru,
  },
  'eviction lfu': {
    about: 'the hit rate of a full cache with allkeys-lfu',
    flags: ['quick'],
    peer: 'Valkey',
    load: async () => (await import('./eviction.ts')).runLfu,
  },
  'cluster failover': {
    about: "the time from a master's kill until writes succeed again",
    flags: ['quick', 'rounds'],
    peer: 'Redis',
    load: async () => (await import('./cluster/failover.ts')).runFailover,
  },
  'cluster indexed': {
    about: 'the same with and without a search index',
    flags: ['keys', 'rounds'],
    load: async () => (await import('./cluster/failover.ts')).runIndexedFailover,
  },
  'cluster busy': {
    about: 'failovers and elections on an overloaded machine, beside another checkout',
    flags: ['quick', 'before'],
    load: async () => (await import('./cluster/busy.ts')).runBusy,
  },
  'standalone hop': {
    about: "CPU of the standalone port, on the database's master and one hop away",
    flags: ['rounds'],
    peer: 'Redis',
    load: async () => (await import('./standalone/hop.ts')).runHop,
  },
  'standalone forwarding': {
    about: 'CPU of forwarded writes with a replica, beside another checkout',
    flags: ['rounds', 'only', 'kv', 'before'],
    load: async () => (await import('./standalone/forwarding.ts')).runForwarding,
  },
  'standalone large': {
    about: 'pauses while a large database moves and its master is killed',
    flags: ['size'],
    load: async () => (await import('./standalone/faults.ts')).runLarge,
  },
  'standalone crowd': {
    about: 'the same with 10,000 clients',
    flags: [],
    load: async () => (await import('./standalone/faults.ts')).runCrowd,
  },
  spread: {
    about: "CPU of a spread database beside twemproxy before three Valkeys, and the busiest node's share",
    flags: ['rounds', 'only', 'before'],
    peer: 'Valkey',
    load: async () => (await import('./standalone/spread.ts')).runSpread,
  },
  route: {
    about: 'CPU and BullMQ jobs a second through `kv proxy` to a spread database, beside one Valkey and its replica',
    flags: ['rounds', 'only', 'before'],
    peer: 'Valkey',
    load: async () => (await import('./standalone/spread.ts')).runRoute,
  },
  zones: {
    about: 'latency through `kv proxy` to a spread database, with 20 ms between the nodes',
    flags: ['before'],
    load: async () => (await import('./standalone/zones.ts')).runZones,
  },
  proxy: {
    about: 'CPU and memory of `kv proxy`, beside twemproxy',
    flags: ['quick', 'rounds', 'only', 'before'],
    load: async () => (await import('./standalone/proxy.ts')).runProxy,
  },
  users: {
    about: 'CPU of a user with key patterns',
    flags: ['rounds'],
    peer: 'Redis',
    load: async () => (await import('./users.ts')).runUsers,
  },
  'rolling-restart': {
    about: 'time, bytes and losses of a rolling restart of three nearly full nodes under writes',
    flags: ['quick', 'size', 'before'],
    load: async () => (await import('./rolling-restart.ts')).runRollingRestart,
  },
  backup: {
    about: 'time, size and longest pause of a backup, and the time of its restore',
    flags: ['size'],
    load: async () => (await import('./backup.ts')).runBackup,
  },
  conversion: {
    about: 'how long writers wait while `kv database spread` copies a million keys',
    flags: ['keys'],
    load: async () => (await import('./standalone/procedures.ts')).runConversion,
  },
  undo: {
    about: 'the time to undo the flush of a million keys, in each kind of database',
    flags: ['keys'],
    load: async () => (await import('./standalone/procedures.ts')).runUndo,
  },
  client: {
    about: 'the client library beside ioredis',
    flags: ['quick', 'rounds'],
    load: async () => (await import('./client/client.ts')).runClient,
  },
  start: {
    about: 'how long commands of the CLI take',
    flags: ['rounds'],
    load: async () => (await import('./start.ts')).runStart,
  },
  checker: {
    about: 'speed and memory of the history checker of `kv chaos`',
    flags: ['quick', 'keys'],
    load: async () => (await import('./checker/checker.ts')).runChecker,
  },
}

/**
 * The names of the parts that these words ask for: `long requests`, `standalone large crowd`, `eviction`. Errors:
 * UsageError.
 */
export function selectParts([first = 'table', ...rest]: readonly string[]): string[] {
  const all = Object.keys(PARTS)
  const group = all.filter((name) => name.split(' ')[0] === first)
  const names = rest.length === 0 ? group : rest.map((word) => `${first} ${word}`)
  const unknown = group.length === 0 ? first : names.find((name) => !all.includes(name))
  if (unknown !== undefined) throw new UsageError(`There is no part "${unknown}". See \`npm run bench -- --list\`.`)
  return names
}
