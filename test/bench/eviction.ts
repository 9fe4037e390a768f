/**
 * The hit rate of a full cache on three nodes with one replica, beside one Valkey that holds the same
 * number of keys. It exits 1 if kv is more than 3 points behind, or refuses a write.
 *
 * A client reads keys by a Zipf distribution, and sets each key that it misses. Every tenth key is in database 1, and
 * the others are in database 0. The master of database 1 has the replica of database 0, so it can keep its hot keys
 * only if the other master evicts for it. The client connects to the third node. Both servers get the same requests at
 * the same rate, because LRU measures time in seconds.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {tagPrefix} from '../../src/base/database-tag.ts'
import {Prng} from '../../src/base/prng.ts'
import {moveDatabase} from '../e2e/support/moves.ts'
import {encodeCommand, rawConnection, withConnection, type Arg, type RawConnection} from '../support/raw-connection.ts'
import {sum} from './processes.ts'
import {requirePeer} from './programs.ts'
import {Server} from './server.ts'
import {withNodes} from './standalone/nodes.ts'
import {zipf} from './zipf.ts'
import type {NodeProcess, ProcessCluster} from '../e2e/support/processes.ts'
import type {PartOptions} from './options.ts'

const KEYS = 200_000
const SMALL_EVERY = 10
const VALUE = 'v'.repeat(200)
const LIMIT = '6mb'
const READS_PER_SECOND = 10_000
const BATCH = 200
/** The first half warms the cache, and the second is measured. */
const SECONDS = 30
const QUICK_SECONDS = 10
const POINTS_BEHIND_MAX = 3

interface Result {
  /** By database. */
  readonly reads: number[]
  readonly hits: number[]
  readonly keys: number[]
  refused: number
  seconds: number
}

async function send(connection: RawConnection, requests: readonly Arg[][]): Promise<string[]> {
  connection.write(Buffer.concat(requests.map(encodeCommand)))
  return (await connection.replies(requests.length, 30_000)).map(String)
}

/** Reads the keys, and sets those that were missing. */
async function useCache(connection: RawConnection, keys: readonly number[]): Promise<{hits: number; refused: number}> {
  const names = keys.map((key) => `key:${String(key).padStart(6, '0')}`)
  const values = await send(
    connection,
    names.map((name) => ['GET', name]),
  )
  const missing = new Set(names.filter((_, i) => !values[i]!.includes(VALUE)))
  const replies = await send(
    connection,
    [...missing].map((name) => ['SET', name, VALUE]),
  )
  return {
    hits: values.filter((value) => value.includes(VALUE)).length,
    refused: replies.filter((reply) => reply !== '+OK\r\n').length,
  }
}

async function runLoad(port: number, seconds: number): Promise<Result> {
  const databases = [await rawConnection(port), await rawConnection(port)]
  await databases[1]!.call('SELECT', 1)
  const result: Result = {reads: [0, 0], hits: [0, 0], keys: [], refused: 0, seconds: 0}
  const next = zipf(KEYS, new Prng(1))
  const batches = (seconds * READS_PER_SECOND) / BATCH
  const began = performance.now()
  for (let batch = 0; batch < batches; batch++) {
    await sleep(Math.max(0, began + (batch * BATCH * 1000) / READS_PER_SECOND - performance.now()))
    const keys = Array.from({length: BATCH}, next)
    const work = databases.map(async (connection, index) => {
      const own = keys.filter((key) => (key % SMALL_EVERY === 0 ? 1 : 0) === index)
      const {hits, refused} = await useCache(connection, own)
      result.refused += refused
      if (batch < batches / 2) return
      result.reads[index]! += own.length
      result.hits[index]! += hits
    })
    await Promise.all(work)
  }
  result.seconds = (performance.now() - began) / 1000
  for (const connection of databases) {
    result.keys.push(Number((await connection.call('DBSIZE')).slice(1)))
    connection.close()
  }
  return result
}

async function replicaOfFirstDatabase({nodes}: ProcessCluster): Promise<NodeProcess> {
  for (const node of nodes.slice(1)) {
    const replies = await withConnection(node.port, (connection) =>
      send(connection, [['READONLY'], ['EXISTS', tagPrefix(0)]]),
    )
    if (replies[1] === ':0\r\n') return node
  }
  throw new Error('database 0 has no replica')
}

async function runKv(policy: string, seconds: number): Promise<Result> {
  let result!: Result
  await withNodes(3, 1, async (cluster) => {
    await cluster.settled(2)
    const replica = await replicaOfFirstDatabase(cluster)
    await moveDatabase(cluster, 1, replica)
    await cluster.settled(2)
    if ((await replicaOfFirstDatabase(cluster)) !== replica) throw new Error('the replica of database 0 has moved')
    for (const {port} of cluster.nodes)
      await withConnection(port, (admin) =>
        admin.call('CONFIG', 'SET', 'maxmemory', LIMIT, 'maxmemory-policy', policy, 'compress-values', 'no'),
      )
    result = await runLoad(cluster.nodes.slice(1).find((node) => node !== replica)!.standalonePort, seconds)
  })
  return result
}

/** Valkey's limit is corrected all the time, so that it holds this many keys. */
async function runValkey(policy: string, seconds: number, keyCount: number): Promise<Result> {
  const server = await Server.start(requirePeer('Valkey'))
  const admin = await rawConnection(server.port)
  const isLoaded = {value: false}
  try {
    await admin.call('CONFIG', 'SET', 'maxmemory-policy', policy, 'maxmemory', LIMIT)
    const load = runLoad(server.port, seconds).finally(() => (isLoaded.value = true))
    while (!isLoaded.value) {
      await sleep(100)
      await aimAt(admin, keyCount)
    }
    return await load
  } finally {
    admin.close()
    await server.stop()
  }
}

async function aimAt(admin: RawConnection, keyCount: number): Promise<void> {
  const info = await admin.call('INFO', 'memory', 'keyspace')
  const keys = sum([...info.matchAll(/:keys=(\d+)/g)].map((match) => Number(match[1])))
  const usedBytes = Number(/used_memory:(\d+)/.exec(info)![1])
  await admin.call('CONFIG', 'SET', 'maxmemory', usedBytes + (keyCount - keys) * (VALUE.length + 50))
}

function hitRate({hits, reads}: Result): number {
  return (100 * sum(hits)) / sum(reads)
}

function row(name: string, result: Result): string {
  const {hits, reads, keys, refused, seconds} = result
  const databases = keys.map((count, i) => `db${i} ${((100 * hits[i]!) / reads[i]!).toFixed(1)} % of ${count} keys`)
  return `  ${name.padEnd(7)}hits ${hitRate(result).toFixed(1)} %  ${sum(keys)} keys  (${databases.join(', ')})  ${refused} writes refused  ${seconds.toFixed(0)} s`
}

async function compare(policy: string, {isQuick}: PartOptions): Promise<void> {
  const seconds = isQuick ? QUICK_SECONDS : SECONDS
  const ours = await runKv(policy, seconds)
  const theirs = await runValkey(policy, seconds, sum(ours.keys))
  console.log([policy, row('kv', ours), row('Valkey', theirs)].join('\n'))
  if (ours.refused > 0 || hitRate(theirs) - hitRate(ours) > POINTS_BEHIND_MAX) process.exitCode = 1
}

export const runLru = (options: PartOptions): Promise<void> => compare('allkeys-lru', options)
export const runLfu = (options: PartOptions): Promise<void> => compare('allkeys-lfu', options)
