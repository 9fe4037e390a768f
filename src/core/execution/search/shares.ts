/**
 * Describes the sets of buckets that a search covers. Results are cached, so that a search loops over all buckets only
 * after a change of masters.
 */
import {formatBuckets, parseBuckets} from '../../../base/bucket-ranges.ts'
import {BUCKET_COUNT} from '../../../constants.ts'
import type {ClusterMap} from '../../cluster/map/cluster-map.ts'
import type {Roles} from '../../cluster/replication/roles.ts'
import type {Upkeep} from '../../storage/search/upkeep.ts'

const KNOWN_MAX = 64

/** Some buckets of one master. */
export interface Share {
  readonly ranges: string
  readonly first: number
  readonly count: number
}

/** The wanted buckets, divided into those that this node answers for and the rest. */
export interface Coverage {
  /** Indexed by bucket: 1 if the bucket is wanted and served here. */
  readonly mask: Uint8Array
  /** The wanted buckets that this node does not answer for, in ascending order. */
  readonly left: readonly number[]
}

export class Shares {
  /** The range of all buckets. A simulated cluster sets a smaller one. */
  allBuckets = `0-${BUCKET_COUNT - 1}`
  readonly #roles: Roles
  readonly #served = new Map<string, Coverage>()
  #all: {readonly revision: number | undefined; readonly shares: Share[]} | null = null

  constructor(roles: Roles) {
    this.#roles = roles
  }

  rangesOf({keys}: Upkeep): string {
    return keys.onlyBucket < 0 ? this.allBuckets : String(keys.onlyBucket)
  }

  /** Groups the buckets by their masters in this cluster map. */
  byMaster(ranges: string, map: ClusterMap | undefined): Share[] {
    if (ranges === this.allBuckets && this.#all && this.#all.revision === map?.revision) return this.#all.shares
    const groups = Map.groupBy(parseBuckets(ranges)!, (bucket) => map?.master[bucket])
    const shares = Array.from(groups.values(), (buckets) => ({
      ranges: formatBuckets(buckets),
      first: buckets[0]!,
      count: buckets.length,
    }))
    if (ranges === this.allBuckets) this.#all = {revision: map?.revision, shares}
    return shares
  }

  /** The buckets that this node serves, without the excluded ones. */
  coverage(ranges: string, excluded: readonly number[]): Coverage {
    const served = this.#served.get(ranges) ?? this.#findServed(ranges)
    const missing = excluded.filter((bucket) => served.mask[bucket] === 1)
    if (missing.length === 0) return served
    const mask = served.mask.slice()
    for (const bucket of missing) mask[bucket] = 0
    return {mask, left: [...served.left, ...missing].sort((a, b) => a - b)}
  }

  forgetRoles(): void {
    if (this.#served.size > 0) this.#served.clear()
  }

  #findServed(ranges: string): Coverage {
    const mask = new Uint8Array(BUCKET_COUNT)
    const left: number[] = []
    for (const bucket of parseBuckets(ranges) ?? []) {
      if (this.#roles.isServing(bucket)) mask[bucket] = 1
      else left.push(bucket)
    }
    if (this.#served.size === KNOWN_MAX) this.forgetRoles()
    this.#served.set(ranges, {mask, left})
    return {mask, left}
  }
}
