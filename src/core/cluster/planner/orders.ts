/** Collects the planner's orders for single buckets into few entries: one for each kind of order and node. */
import {BUCKET_COUNT} from '../../../constants.ts'
import {formatBuckets} from '../../../base/bucket-ranges.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {MapEntry} from '../map/entry.ts'

export type OrderType = 'untarget' | 'unassign' | 'assign' | 'target' | 'drop'

/** The order types, in the sequence in which their entries are applied. */
const TYPES: readonly OrderType[] = ['untarget', 'unassign', 'assign', 'target', 'drop']

export class Orders {
  readonly #map: ClusterMap
  readonly #isOrdered = new Uint8Array(BUCKET_COUNT)
  /** The ordered buckets, by order type and then by member index. */
  readonly #buckets = new Map<OrderType, Map<number, number[]>>()

  constructor(map: ClusterMap) {
    this.#map = map
  }

  hasAny(type: OrderType): boolean {
    return this.#buckets.has(type)
  }

  /**
   * True if the bucket has an order or is reserved. It then gets no other order in this plan, because the next step
   * depends on the outcome of the first.
   */
  has(bucket: number): boolean {
    return this.#isOrdered[bucket] === 1
  }

  /** Keeps the bucket from getting any order in this plan. */
  reserve(bucket: number): void {
    this.#isOrdered[bucket] = 1
  }

  /** Adds an order about member `index`. For `untarget`, that is the target whose handoff is cancelled. */
  add(type: OrderType, index: number, bucket: number): void {
    this.#isOrdered[bucket] = 1
    const byIndex = this.#buckets.getOrInsertComputed(type, () => new Map())
    byIndex.getOrInsert(index, []).push(bucket)
  }

  entries(): MapEntry[] {
    return TYPES.flatMap((type) => {
      const byIndex = [...(this.#buckets.get(type) ?? [])].sort(([a], [b]) => a - b)
      return byIndex.map(([index, list]) => this.#entry(type, index, formatBuckets(list.sort((a, b) => a - b))))
    })
  }

  #entry(type: OrderType, index: number, buckets: string): MapEntry {
    if (type === 'untarget') return {type, buckets}
    return {type, node: this.#map.members[index]!.id, buckets}
  }
}
