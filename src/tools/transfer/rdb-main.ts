/**
 * The process that makes an RDB for a node's client (node/clients/rdb-transfers.ts). It writes the reply to standard
 * output, or an error to standard error.
 */
import {once} from 'node:events'
import {createReadStream, writeFileSync} from 'node:fs'
import {setPriority} from 'node:os'
import {join} from 'node:path'
import {createInterface} from 'node:readline'
import {pipeline} from 'node:stream/promises'
import {parseBuckets} from '../../base/bucket-ranges.ts'
import {NODE_USER} from '../../base/user-names.ts'
import {databaseBucket} from '../../client/routing/standalone-ports.ts'
import {librariesRdb} from '../../datalog/rebuild/export-rdb.ts'
import {KvError} from '../../errors.ts'
import {ClusterLink} from '../cluster/cluster-link.ts'
import {formatBytes} from '../text/units.ts'
import {exportCluster} from './export.ts'
import {tempFolder} from './temp-folder.ts'
import type {RdbOrder} from '../../rdb/order.ts'
import type {ClusterState} from '../cluster/cluster-state.ts'

const NICE = 10

/** If the machine runs out of memory, the kernel ends this process and not the node. */
function giveWayToNode(): void {
  try {
    setPriority(NICE)
    writeFileSync('/proc/self/oom_score_adj', '1000')
  } catch {
    // Not every system has these.
  }
}

/**
 * An export holds database 0 and the largest other one. A container that passes its limit may be ended as a whole.
 * Errors: E_REFUSED.
 */
function requireMemory(state: ClusterState, {nodeBytes}: RdbOrder): void {
  const first = databaseBucket(state, 0)
  const sizeOf = (isFirst: boolean): number =>
    Math.max(0, ...(state.heavy ?? []).filter(({bucket}) => (bucket === first) === isFirst).map(({bytes}) => bytes))
  const [needed, limit] = [sizeOf(true) + sizeOf(false) + process.memoryUsage.rss(), process.constrainedMemory()]
  if (!limit || nodeBytes + needed <= limit) return
  const text = `It needs ${formatBytes(needed)} of memory, and the node's container has ${formatBytes(Math.max(0, limit - nodeBytes))} left.`
  throw new KvError('E_REFUSED', text, 'Run kv export or kv backup on another machine.')
}

/** The files of all nodes are taken one after another, so a bucket that moves may be in none. Errors: E_REFUSED. */
function requireAtRest({moves, isBalancing}: ClusterState): void {
  if (moves.length === 0 && !isBalancing) return
  const text = "Buckets are moving between nodes, so the files of the nodes would not add up to the cluster's keys."
  throw new KvError('E_REFUSED', text, 'Try again when `kv cluster check` passes, or use kv export or kv backup.')
}

async function send(order: RdbOrder, signal: AbortSignal): Promise<void> {
  const reply = (bytes: number, body: Iterable<Buffer> | AsyncIterable<Buffer>): Promise<void> => {
    process.stdout.write(`$${bytes}\r\n`)
    return pipeline(body, process.stdout, {signal})
  }
  if (order.libraries) {
    const bytes = librariesRdb(order.libraries, Date.now())
    return reply(bytes.length, [bytes])
  }
  const access = {user: NODE_USER, password: order.password, tls: order.tls}
  using link = new ClusterLink([order.node], access)
  const buckets = order.buckets === undefined ? undefined : new Set(parseBuckets(order.buckets))
  await using folder = await tempFolder('rdb')
  const state = await link.state()
  requireMemory(state, order)
  if (buckets) requireAtRest(state)
  const path = join(folder.path, 'dump.rdb')
  const options = {path, buckets, isOfCluster: buckets !== undefined, fieldExpiry: 'as-needed', signal} as const
  const {bytes} = await exportCluster({link, signal, onProgress: () => undefined}, options)
  await reply(bytes, createReadStream(path))
}

giveWayToNode()
const [input, abort] = [createInterface({input: process.stdin}), new AbortController()]
input.on('close', () => abort.abort())
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => abort.abort())
try {
  const [line] = (await once(input, 'line', {signal: abort.signal})) as [string]
  await send(JSON.parse(line) as RdbOrder, abort.signal)
} catch (error) {
  const {message, hint = ''} = error as KvError
  process.stderr.on('error', () => undefined).write(`${message} ${hint}`)
  process.exitCode = 1
}
process.stdin.destroy()
