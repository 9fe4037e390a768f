/**
 * How much each node may still be given, for the planner and for operators' moves. It is built from the nodes' reports
 * (memory/memory-reports.ts).
 *
 *   use of a node   what it reported, plus each bucket that the map gives it and that it did not have when it reported
 *   cost of a copy  the bucket's estimated size; nothing if the node still has an older copy, which its use already
 *                   includes
 *
 * A half-made copy counts twice, and a dropped one until the next report. Both errors are on the safe side, and both
 * end when the cluster is at rest. So only a budget that `isCurrent` proves that something does not fit.
 */
import {BUCKET_COUNT, MEMORY_COPY_SHARE} from '../../../constants.ts'
import {COPIES_MAX, NO_NODE} from '../map/layout.ts'
import type {ClusterMap} from '../map/cluster-map.ts'

export const NOT_HELD = -1

export function noneHeld(): Float32Array {
  return new Float32Array(BUCKET_COUNT).fill(NOT_HELD)
}

/** A node's report about its memory. */
export interface NodeMemory {
  /** The revision of the cluster map that the node had applied. */
  readonly revision: number
  /** The node's memory limit, or 0 if it has none. */
  readonly limitBytes: number
  readonly usedBytes: number
  /** False while `usedBytes` is about to change without any request: dropped copies are being freed. */
  readonly isSteady: boolean
  /** True if the node's eviction policy is one of `allkeys-*`. */
  readonly isCache: boolean
  /** True if the node logs its copies to disk. */
  readonly hasLog: boolean
  /** True if the node has seen replicas missing for longer than the cluster waits for an absent node. */
  readonly isOverdue: boolean
  /**
   * The estimated size of each bucket of which the node has a complete or stale copy, and NOT_HELD for the others. A
   * typed array is used instead of a `Map`, because each node gets many reports a second.
   */
  readonly held: Float32Array
  /** The buckets whose snapshots the node has recently abandoned. */
  readonly refused: ReadonlySet<number>
}

/** The reports by member index. Undefined means that none has arrived yet. */
export type MemoryByMember = readonly (NodeMemory | undefined)[]

export class MemoryBudget {
  /** Estimated bytes of each bucket. */
  readonly sizes = new Float64Array(BUCKET_COUNT)
  /** The memory limit by member index, or Infinity if the member has none. */
  readonly limitBytes = new Float64Array(NO_NODE + 1)
  readonly usedBytes = new Float64Array(NO_NODE + 1)
  /** True if every usable node has sent a steady report since the map last changed. */
  readonly isCurrent: boolean
  /** True if the planner wanted to make a copy that did not fit. */
  isDenied = false
  readonly #map: ClusterMap
  readonly #reports: readonly (NodeMemory | undefined)[]
  readonly #isCache: readonly boolean[]
  readonly #isOverdue: boolean

  constructor(map: ClusterMap, nodes: MemoryByMember) {
    this.#map = map
    this.#reports = nodes
    this.#isCache = nodes.map((report) => report?.isCache ?? false)
    this.#isOverdue = this.#reports.some((report, index) => report?.isOverdue && !map.members[index]!.isDown)
    for (const [index, node] of nodes.entries()) {
      this.limitBytes[index] = node === undefined ? 0 : node.limitBytes || Infinity
      this.usedBytes[index] = this.#reports[index]?.usedBytes ?? 0
    }
    this.isCurrent = nodes.every(
      (node, index) => !map.isUsable(index) || (node?.revision === map.revision && node.isSteady),
    )
    this.#estimateSizes()
    this.#reserve()
  }

  costOf(index: number, bucket: number): number {
    return this.#heldBytes(index, bucket) === NOT_HELD ? this.sizes[bucket]! : 0
  }

  /** The bytes that the node can take before it reaches this share of its limit, or 0 if it is above that. */
  freeBytes(index: number, share = MEMORY_COPY_SHARE): number {
    return Math.max(0, share * this.limitBytes[index]! - this.usedBytes[index]!)
  }

  fits(index: number, bucket: number, share = MEMORY_COPY_SHARE): boolean {
    if (this.limitBytes[index] === 0 || this.#reports[index]?.refused.has(bucket)) return false
    return this.costOf(index, bucket) <= this.freeBytes(index, share)
  }

  /** Counts a copy that is being ordered. */
  take(index: number, bucket: number): void {
    this.usedBytes[index]! += this.costOf(index, bucket)
  }

  /**
   * The two cases in which a copy is made although it does not fit. A cache is always full, and would never get a
   * missing replica back. And a leaving node without a log would take the whole bucket with it.
   */
  mayOverflow(index: number, bucket: number, wanted: number): boolean {
    const map = this.#map
    const master = map.master[bucket]!
    const isCache = this.#isCache[index] === true && this.#isCache[master] === true
    if (this.#isOverdue && isCache && map.copyCount(bucket) < wanted) return true
    return map.copies(bucket).every((copy) => map.members[copy]!.isLeaving && !this.#reports[copy]?.hasLog)
  }

  #heldBytes(index: number, bucket: number): number {
    return this.#reports[index]?.held[bucket] ?? NOT_HELD
  }

  /**
   * Estimates each bucket's size. Only masters weigh their buckets, so the master's report is preferred. A bucket that
   * is only on silent nodes gets the average size.
   */
  #estimateSizes(): void {
    const {inSync, weights} = this.#map
    const unknown: number[] = []
    let count = 0
    let total = 0
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      const start = bucket * COPIES_MAX
      if (inSync[start] === NO_NODE) continue
      let bytes = NOT_HELD
      for (let i = start; bytes === NOT_HELD && i < start + COPIES_MAX && inSync[i] !== NO_NODE; i++)
        bytes = this.#heldBytes(inSync[i]!, bucket)
      const weight = weights.size === 0 ? undefined : weights.get(bucket)
      this.sizes[bucket] = bytes === NOT_HELD ? (weight?.bytes ?? 0) : bytes
      if (weight) continue
      if (bytes === NOT_HELD) unknown.push(bucket)
      else {
        count++
        total += bytes
      }
    }
    for (const bucket of unknown) this.sizes[bucket] = total / Math.max(1, count)
  }

  #reserve(): void {
    const {inSync, syncing} = this.#map
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      if (this.sizes[bucket] === 0) continue
      const start = bucket * COPIES_MAX
      for (let i = start; i < start + COPIES_MAX && inSync[i] !== NO_NODE; i++) this.take(inSync[i]!, bucket)
      if (syncing[bucket] !== NO_NODE) this.take(syncing[bucket]!, bucket)
    }
  }
}
