/**
 * A master estimates the sizes of its buckets in rounds (bucket-sizes.ts), and proposes the entry `weights` when the
 * map is wrong about a heavy one.
 *
 * The map follows slowly, so that a queue that fills and drains keeps the weight of its peaks. A weight rises when the
 * bucket has grown by a quarter, and falls when it has stayed below half for a while. While the leader balances, only
 * new heavy buckets are reported, so that its goal stays fixed.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {BucketSizes} from './bucket-sizes.ts'
import {type MapEntry} from '../map/entry.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {Weight} from '../map/weights.ts'

/** The minimum size of a heavy bucket. */
const HEAVY_BUCKET_BYTES_MIN = 64 * 1024 * 1024
/** A heavy bucket must also be this many times as large as its master's median bucket. */
const HEAVY_BUCKET_FACTOR = 16
/** Keys that a master weighs in one tick of the cluster. */
const WEIGH_KEYS_PER_TICK = 500
/**
 * The pause between two rounds over the buckets. It grows with the number of keys, because weighing takes time from
 * clients.
 */
const WEIGH_PAUSE_MS = 1_000
const WEIGH_PAUSE_MS_PER_KEY = 0.2
const WEIGH_PAUSE_MS_MAX = 60_000
/** A heavy bucket that has shrunk keeps its weight for this long. */
export const WEIGHT_FALL_MS = 60_000
const RISE = 1.25
const FALL = 0.5
/**
 * An ordinary bucket counts as at least this fraction of the minimum heavy size, because even an empty one gets its
 * share of requests and future data.
 */
const USUAL_SHARE_MIN = 1 / 1024

export interface WeigherContext {
  readonly effects: Effects
  readonly selfId: string
  /** The epoch in which this node is master of each bucket, or 0 if it is not the master. */
  readonly masterEpoch: Uint32Array
  map(): ClusterMap
  propose(entry: MapEntry): void
}

export class Weigher {
  /** The minimum size of a heavy bucket. Simulated clusters, which hold little data, lower it. */
  heavyBytesMin = HEAVY_BUCKET_BYTES_MIN
  /** True if some node has a memory limit, so that the sizes of ordinary buckets matter too. */
  weighsAll = false
  readonly #c: WeigherContext
  #sizes: BucketSizes | null = null
  /** `#next` is the bucket that is being weighed, and `#weighed` lists those that this round has finished. */
  #next = 0
  #weighed: number[] = []
  #pausedUntil = Number.NEGATIVE_INFINITY
  /** Since when each bucket has been much smaller than its weight in the cluster map. */
  #lowSince = new Map<number, number>()

  constructor(context: WeigherContext) {
    this.#c = context
  }

  /** Weighs some keys, and proposes changed weights at the end of a round. `now` is in monotonic ms. */
  tick(now: number): void {
    if (now < this.#pausedUntil || !this.#isNeeded()) return
    const sizes = (this.#sizes ??= new BucketSizes(this.#c.effects))
    const until = sizes.looks + WEIGH_KEYS_PER_TICK
    while (this.#next < BUCKET_COUNT) {
      if (sizes.looks >= until) return
      if (this.#c.masterEpoch[this.#next] === 0) this.#next++
      else if (sizes.step(this.#next)) this.#weighed.push(this.#next++)
    }
    const weights = this.#changes(sizes.bytes, now)
    this.#next = 0
    this.#weighed = []
    const keys = Math.min(sizes.looks, this.#c.effects.keyspace.keyCount)
    sizes.looks = 0
    this.#pausedUntil = now + Math.min(WEIGH_PAUSE_MS_MAX, Math.max(WEIGH_PAUSE_MS, keys * WEIGH_PAUSE_MS_PER_KEY))
    if (weights.length > 0) this.#c.propose({type: 'weights', node: this.#c.selfId, weights})
  }

  /** The estimated size of a bucket of which this node is master; null if it has not been weighed. */
  bytesOf(bucket: number): number | null {
    return this.#c.masterEpoch[bucket] === 0 ? null : (this.#sizes?.presentBytes(bucket) ?? null)
  }

  #isNeeded(): boolean {
    const {weights} = this.#c.map()
    return this.weighsAll || weights.size > 0 || this.#c.effects.keyspace.memory.usedBytes >= this.heavyBytesMin
  }

  /** Returns the weights to propose after this round. A lost proposal is repeated after the next round. */
  #changes(sizes: Float64Array, now: number): Weight[] {
    const {weights, isBalancing} = this.#c.map()
    const lowBefore = this.#lowSince
    this.#lowSince = new Map()
    const candidates = this.#weighed.filter((bucket) => sizes[bucket]! >= this.heavyBytesMin || weights.has(bucket))
    if (candidates.length === 0) return []
    const {heavyBytes, usualBytes} = this.#scale(sizes)
    return candidates.flatMap((bucket) => {
      const bytes = sizes[bucket]!
      const found = {bucket, bytes: bytes >= heavyBytes ? bytes : 0, usualBytes}
      const agreed = weights.get(bucket)
      if (!agreed) return found.bytes > 0 ? [found] : []
      if (bytes < FALL * Math.max(agreed.bytes, heavyBytes)) this.#lowSince.set(bucket, lowBefore.get(bucket) ?? now)
      if (isBalancing) return []
      const hasFallen = now - (this.#lowSince.get(bucket) ?? now) >= WEIGHT_FALL_MS
      if (hasFallen || found.bytes > RISE * agreed.bytes) return [found]
      // While a heavy bucket waits for its data, as before a restore, the others are empty too and their mean is
      // meaningless.
      if (this.#lowSince.has(bucket)) return []
      const drift = usualBytes / agreed.usualBytes
      return drift > RISE || drift < FALL ? [{...agreed, usualBytes}] : []
    })
  }

  /** Returns the size from which a weighed bucket is heavy, and the mean size of the buckets below it. */
  #scale(sizes: Float64Array): {heavyBytes: number; usualBytes: number} {
    const weighed = this.#weighed
    // Sort only the few large buckets. A median below them could not raise the threshold above its minimum.
    const larger = weighed.filter((bucket) => HEAVY_BUCKET_FACTOR * sizes[bucket]! > this.heavyBytesMin)
    const median = larger.map((bucket) => sizes[bucket]!).sort((a, b) => b - a)[weighed.length >> 1] ?? 0
    const heavyBytes = Math.max(this.heavyBytesMin, HEAVY_BUCKET_FACTOR * median)
    const light = weighed.filter((bucket) => sizes[bucket]! < heavyBytes)
    const mean = light.reduce((sum, bucket) => sum + sizes[bucket]!, 0) / light.length
    return {heavyBytes, usualBytes: Math.ceil(Math.max(mean, this.heavyBytesMin * USUAL_SHARE_MIN))}
  }
}
