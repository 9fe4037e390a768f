/**
 * Tracks buckets whose master is new. The old master and the replicas must still confirm that they are at its position
 * (rule R5). If the planner removed one of them before it answered, it might still hold a lease, and the bucket would
 * have to wait until that ends. So surplus copies are dropped a little later.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {parseBuckets, formatBuckets} from '../../../base/bucket-ranges.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {MapEntry} from '../map/entry.ts'

/** A bucket keeps its surplus copies for this long after it gets a new master. */
export const PLAN_DROP_AFTER_MS = 200

export class FreshMasters {
  readonly #epoch = new Uint32Array(BUCKET_COUNT)
  /** When each bucket's current epoch was first seen, in monotonic ms. */
  readonly #since = new Float64Array(BUCKET_COUNT).fill(Number.NEGATIVE_INFINITY)

  /** Records which buckets have a new epoch. Call it often, because a change is timed from the call that sees it. */
  note({epoch}: ClusterMap, now: number): void {
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      if (epoch[bucket] === this.#epoch[bucket]) continue
      this.#epoch[bucket] = epoch[bucket]!
      this.#since[bucket] = now
    }
  }

  /** Returns the entry without the drops that are not due yet, or null if nothing remains. */
  without(entry: MapEntry, now: number): MapEntry | null {
    const isDue = (bucket: number): boolean => now - this.#since[bucket]! >= PLAN_DROP_AFTER_MS
    if (entry.type === 'out-of-sync')
      return entry.groups.every(({buckets}) => parseBuckets(buckets)!.every(isDue)) ? entry : null
    if (entry.type !== 'drop') return entry
    const buckets = parseBuckets(entry.buckets) ?? []
    const due = buckets.filter(isDue)
    return due.length === 0 ? null : {...entry, buckets: formatBuckets(due)}
  }
}
