/**
 * Claims lost buckets for a node that starts with their content, or whose operator accepts that they are empty. It
 * repeats the request until it has them.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {BUCKET_COUNT} from '../../constants.ts'
import {NO_NODE} from '../../core/cluster/map/layout.ts'
import {bucketsWhere, formatBuckets} from '../../base/bucket-ranges.ts'
import {requireFit} from '../lifecycle/load-content.ts'
import type {Engine} from '../../core/engine.ts'
import type {Cluster} from '../../core/cluster/cluster.ts'
import type {Brought} from '../lifecycle/loaded-data.ts'
import type {NodeLog} from '../log.ts'

const RETRY_MS = 20
const LOGGED_POLL_MS = 2
/** How long the node's startup waits for the lost buckets to be claimed. */
const TIMEOUT_MS = 15_000

export interface Refill {
  /** The data that this process loaded at startup, or null if it loaded none. */
  readonly brought: Brought | null
  /** If true, buckets that are still lost after the loaded data is used start again empty. */
  readonly acceptsLoss: boolean
  readonly engine: Engine
  /** Returns true once the node is stopping. */
  readonly isOver: () => boolean
}

/**
 * Restores the cluster's lost buckets from the data that this node has loaded. Resolves when they are restored and in
 * the node's journal, or after TIMEOUT_MS if the cluster has not agreed, or at once if the node is not admitted yet. In
 * each case the work continues until it is done or the node stops. Errors: E_TARGET, those of `placed`.
 */
export async function refillLost(cluster: Cluster, wanted: Refill, log: NodeLog): Promise<void> {
  if (!wanted.brought && !wanted.acceptsLoss) return
  const refilled = refill(cluster, wanted, log)
  refilled.catch((error: unknown) => log.error({error: String(error)}, 'what was loaded could not be marked as used'))
  await Promise.race([refilled, sleep(cluster.isAdmitted ? TIMEOUT_MS : 0, undefined, {ref: false})])
  // Once the loaded data is being written to the journal, wait for that without a timeout.
  if (cluster.replica.isLoading || cluster.bucketRoles.isFounder) await refilled
}

const NOT_USED =
  'this cluster has lost nothing that was loaded: it is not used. A node that joins serves only the data of its cluster. To add the keys of a file, run kv import FILE or kv restore FILE'

async function refill(cluster: Cluster, wanted: Refill, log: NodeLog): Promise<void> {
  const {brought, acceptsLoss, isOver} = wanted
  // The node knows which buckets are lost only after it is admitted.
  while (!cluster.isAdmitted && !isOver()) await sleep(RETRY_MS)
  const isPartial = brought?.isNamed && !cluster.bucketRoles.isFounder && !isOver()
  const kept = isPartial ? keepOnlyLost(cluster, wanted.engine) : null
  // A bucket that is lost only later has been dropped, and restoring it would make it empty.
  const isOurs = (bucket: number): boolean => (kept?.has(bucket) ?? true) && brought!.mayRestore(bucket, cluster.map)
  if (brought) await restore(cluster, isOurs, log, isOver)
  if (acceptsLoss && (!brought?.isNamed || cluster.bucketRoles.isFounder)) await giveUp(cluster, log, isOver)
  if (isOver() || !brought) return
  noteStillLost(cluster, log)
  const {map, selfIndex, replica} = cluster
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) if (map.master[bucket] !== selfIndex) replica.dropLoaded(bucket)
  while (replica.isLoading && !isOver()) await sleep(LOGGED_POLL_MS)
  if (!isOver()) await brought.placed()
}

/**
 * Drops the loaded buckets that are not lost, and checks that the rest fits in memory. This must precede claiming a
 * bucket, because a master above its memory limit evicts keys. Returns the lost buckets. Errors: E_TARGET.
 */
function keepOnlyLost(cluster: Cluster, engine: Engine): ReadonlySet<number> {
  const {map, replica} = cluster
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) if (map.master[bucket] !== NO_NODE) replica.dropLoaded(bucket)
  requireFit(engine, 'The data of the lost buckets', 'Raise the limit, and start the node again.')
  return new Set(lostBuckets(cluster))
}

async function restore(
  cluster: Cluster,
  isOurs: (bucket: number) => boolean,
  log: NodeLog,
  isOver: () => boolean,
): Promise<void> {
  const {id: node, incarnation} = cluster.self
  const restored = await untilNone(cluster, isOurs, isOver, (buckets) =>
    cluster.propose({type: 'restore', node, incarnation, buckets}),
  )
  if (restored.length > 0) log.info({buckets: restored.length}, 'lost buckets are served again')
  else if (!cluster.bucketRoles.isFounder) log.warn({}, NOT_USED)
}

async function giveUp(cluster: Cluster, log: NodeLog, isOver: () => boolean): Promise<void> {
  const {id: node} = cluster.self
  const given = await untilNone(
    cluster,
    () => true,
    isOver,
    (buckets) => cluster.propose({type: 'accept-loss', node, buckets}),
  )
  if (given.length === 0 || isOver()) return
  const words = 'these buckets were lost and begin empty, as --accept-loss says'
  log.warn({count: given.length, buckets: formatBuckets(given)}, words)
}

function noteStillLost(cluster: Cluster, log: NodeLog): void {
  const lost = lostBuckets(cluster)
  if (lost.length === 0) return
  const why = 'what was loaded does not have them, or only an older state'
  const cure = 'bring them back from another file with --load, or begin them empty with kv buckets accept-loss'
  const words = `these buckets stay lost: ${why}; ${cure}`
  log.warn({count: lost.length, buckets: formatBuckets(lost)}, words)
}

/** Repeats `propose` for the lost buckets that `isWanted` selects, until none is left. Returns all buckets proposed. */
async function untilNone(
  cluster: Cluster,
  isWanted: (bucket: number) => boolean,
  isOver: () => boolean,
  propose: (buckets: string) => void,
): Promise<readonly number[]> {
  const all = new Set<number>()
  const lostOnes = (): number[] => lostBuckets(cluster).filter(isWanted)
  for (let lost = lostOnes(); lost.length > 0 && !isOver(); lost = lostOnes()) {
    for (const bucket of lost) all.add(bucket)
    propose(formatBuckets(lost))
    await sleep(RETRY_MS)
  }
  return [...all].sort((a, b) => a - b)
}

function lostBuckets({map}: Cluster): number[] {
  return bucketsWhere((bucket) => map.master[bucket] === NO_NODE)
}
