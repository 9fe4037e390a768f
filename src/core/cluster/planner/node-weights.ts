/**
 * The weight of heavy buckets (weights.ts) on each node, for the planner's survey, and how many fewer ordinary buckets
 * the node should get for it. The unit is one ordinary bucket. Like all counts of the survey, these include moves in
 * progress.
 */
import {NO_NODE} from '../map/layout.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {Zones} from './zones.ts'

/**
 * A node with heavy buckets keeps at least this fraction of an even share of ordinary buckets, so that it still gets
 * requests.
 */
export const PLAN_SHARE_MIN = 1 / 4
/** Enough bisection steps to find the water level to within one bucket. */
const BISECTIONS = 60

/** The parts of `Survey` that `Burdens` uses. */
interface Surveyed {
  readonly map: ClusterMap
  readonly usable: Uint8Array
  readonly isServed: Uint8Array
  readonly wanted: number
  readonly zones: Zones | null
  futureMaster(bucket: number): number
  homeOf(bucket: number): number
}

export interface HeavyBucket {
  readonly bucket: number
  readonly weight: number
}

export class Burdens {
  /** The heavy buckets that have a live master, heaviest first. */
  readonly buckets: readonly HeavyBucket[]
  /**
   * By member index, the total weight of the heavy buckets that the member holds (`copies`) or is master of
   * (`masters`).
   */
  readonly copies = new Float64Array(NO_NODE + 1)
  readonly masters = new Float64Array(NO_NODE + 1)
  /** By bucket, the in-sync positions of its surplus copies, in the order in which they are dropped. */
  readonly victims = new Map<number, number[]>()

  constructor(survey: Surveyed) {
    const {map} = survey
    const served = [...map.weights.values()].filter(({bucket}) => survey.isServed[bucket] === 1)
    const unit = served.reduce((sum, {usualBytes}) => sum + usualBytes, 0) / served.length
    this.buckets = served
      .map(({bucket, bytes}) => ({bucket, weight: Math.ceil(bytes / unit)}))
      .sort((a, b) => b.weight - a.weight)
    for (const {bucket, weight} of this.buckets) {
      for (const index of [...map.copies(bucket), map.syncing[bucket]!]) this.copies[index]! += weight
      this.masters[survey.futureMaster(bucket)]! += weight
    }
    for (const heavy of this.buckets) this.victims.set(heavy.bucket, this.#shed(survey, heavy))
  }

  /**
   * Chooses a heavy bucket's surplus copies. The node with the largest burden loses its copy, and on a tie a replica
   * does, because it needs no handoff. Zones and operators' orders apply as for any bucket.
   */
  #shed(survey: Surveyed, {bucket, weight}: HeavyBucket): number[] {
    const {map, usable, zones} = survey
    const holders = map.copies(bucket)
    const master = survey.futureMaster(bucket)
    const count = [...holders, map.syncing[bucket]!].filter((index) => usable[index] === 1).length
    const places: number[] = []
    for (let taken = 0; count - places.length > survey.wanted;) {
      zones?.look(bucket, NO_NODE, taken)
      const [victim] = holders
        .filter((index, at) => usable[index] === 1 && !places.includes(at) && index !== survey.homeOf(bucket))
        .filter((index) => (index !== master || map.isBalancing) && (!zones?.isAnyShared || zones.isShared(index)))
        .sort((a, b) => this.copies[b]! - this.copies[a]! || Number(a === master) - Number(b === master))
      if (victim === undefined) break
      places.push(holders.indexOf(victim))
      taken |= 1 << holders.indexOf(victim)
      this.copies[victim]! -= weight
    }
    return places
  }
}

/**
 * Shares `total` buckets among the nodes so that burden plus buckets is level (water-filling). Each node gets at least
 * PLAN_SHARE_MIN of an even share, and at most `most(index)`. Returns each node's handicap: how many fewer buckets it
 * gets than the node that gets most.
 */
export function handicaps(
  nodes: readonly number[],
  burden: Float64Array,
  total: number,
  most: (index: number) => number,
): number[] {
  const heaviest = Math.max(...nodes.map((index) => burden[index]!))
  if (heaviest === 0) return nodes.map(() => 0)
  const least = (PLAN_SHARE_MIN * total) / nodes.length
  const sharesAt = (level: number): number[] =>
    nodes.map((index) => Math.min(most(index), Math.max(least, level - burden[index]!)))
  let [low, high] = [0, heaviest + total]
  for (let i = 0; i < BISECTIONS; i++) {
    const level = (low + high) / 2
    if (sum(sharesAt(level)) < total) low = level
    else high = level
  }
  const shares = sharesAt(high)
  const largest = Math.max(...shares)
  return shares.map((share) => Math.floor(largest - share))
}

export function sum(numbers: readonly number[]): number {
  return numbers.reduce((all, number) => all + number, 0)
}
