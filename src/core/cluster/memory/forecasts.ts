/**
 * Answers operators' questions before they act: would these buckets fit that node, and would the others have room if a
 * node were gone?
 */
import {formatAddress} from '../../../base/address.ts'
import {bucketsWhere} from '../../../base/bucket-ranges.ts'
import {MEMORY_NEEDED_SHARE} from '../../../constants.ts'
import {NO_NODE} from '../map/layout.ts'
import {sum} from '../planner/node-weights.ts'
import type {LossForecast} from '../../../base/monitoring/loss-forecast.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {MemoryReports} from './memory-reports.ts'

/** The parts of `Cluster` that a forecast needs. */
export interface BudgetSource {
  readonly map: ClusterMap
  readonly memory: {readonly reports: Pick<MemoryReports, 'budget'>}
}

/**
 * Returns the reason why the member at `index` cannot take these buckets within `share` of its memory limit, or null if
 * it can.
 */
export function moveProblem(
  {map, memory}: BudgetSource,
  index: number,
  buckets: readonly number[],
  share: number,
): string | null {
  const wanted = buckets.filter((bucket) => !map.isInSync(bucket, index) && map.syncing[bucket] !== index)
  const budget = wanted.length > 0 ? memory.reports.budget() : null
  // A node that has not reported yet still guards its own limit.
  if (!budget || budget.limitBytes[index] === 0) return null
  const name = formatAddress(map.members[index]!)
  const [bytes, free] = [sum(wanted.map((bucket) => budget.costOf(index, bucket))), budget.freeBytes(index, share)]
  const limit = `${Math.round(100 * share)}% of its memory limit`
  if (bytes > free)
    return `${name} has no room: the buckets need about ${mb(bytes)}, and it has ${mb(free)} left below ${limit}`
  const refused = wanted.find((bucket) => !budget.fits(index, bucket, share))
  return refused === undefined
    ? null
    : `${name} has no room: it reached its memory limit while it copied bucket ${refused}`
}

/**
 * Returns a forecast for each node, or each supervisor's group of cores, whose copies would not all fit on the others.
 */
export function forecastLosses({map, memory}: BudgetSource): LossForecast[] {
  const usable = map.members.flatMap((member) => (member && map.isUsable(member.index) ? [member] : []))
  return [...Map.groupBy(usable, ({id, core}) => core?.of ?? id).values()].flatMap((group) => {
    const others = usable.filter((member) => !group.includes(member)).map(({index}) => index)
    const lack =
      others.length > 0 && placeElsewhere(map, memory.reports, new Set(group.map(({index}) => index)), others)
    return lack ? [{nodes: group.map(({id}) => id), ...lack}] : []
  })
}

/**
 * Simulates moving the copies of `gone` to `others`, and returns what does not fit, or null if all fits. Last copies go
 * first and large buckets before small ones, each to the node with the most room.
 */
function placeElsewhere(
  map: ClusterMap,
  reports: Pick<MemoryReports, 'budget'>,
  gone: ReadonlySet<number>,
  others: readonly number[],
): Omit<LossForecast, 'nodes'> | null {
  const budget = reports.budget()
  if (!budget || others.some((index) => budget.limitBytes[index] === 0)) return null
  const wanted = Math.min(map.replicas + 1, others.length)
  const held = bucketsWhere((bucket) => map.master[bucket] !== NO_NODE && map.copies(bucket).some((at) => gone.has(at)))
  const lines = held.map((bucket) => {
    const holders = [...map.copies(bucket), map.syncing[bucket]!].filter((index) => others.includes(index))
    return {bucket, holders, bytes: budget.sizes[bucket]!}
  })
  lines.sort((a, b) => b.bytes - a.bytes)
  const free = (index: number): number => budget.freeBytes(index, MEMORY_NEEDED_SHARE)
  for (let count = 0; count < wanted; count++) {
    for (const {bucket, holders} of lines) {
      if (holders.length !== count) continue
      const takers = others.filter((index) => !holders.includes(index) && budget.costOf(index, bucket) <= free(index))
      if (takers.length === 0) continue
      const taker = takers.reduce((best, index) => (free(index) > free(best) ? index : best))
      budget.take(taker, bucket)
      holders.push(taker)
    }
  }
  const lacking = lines.filter(({holders}) => holders.length < wanted)
  if (lacking.length === 0) return null
  return {
    buckets: lacking.length,
    bytes: Math.round(sum(lacking.map(({bytes, holders}) => bytes * (wanted - holders.length)))),
    copiesMin: lacking.reduce((least, {holders}) => Math.min(least, holders.length), wanted),
  }
}

function mb(bytes: number): string {
  return `${(bytes / 2 ** 20).toFixed(1)} MB`
}
