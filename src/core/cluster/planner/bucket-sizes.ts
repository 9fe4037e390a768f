/**
 * Estimates how much memory buckets take, in small steps, so that no command has to count anything.
 *
 * A sample would miss one large queue among a million small keys. So every key is visited, but in a bucket with many
 * keys only a portion at a time. The estimate is then the size of the large keys found, plus the mean size of the small
 * keys for all the rest.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {SAMPLES_DEFAULT} from '../../storage/types/type.ts'
import type {Effects} from '../../storage/changes/effects.ts'

/** The number of keys of one bucket that are visited before other buckets get their turn. */
const PORTION_KEYS = 16_384
/**
 * A key of at least this size is counted exactly and not extrapolated. A node cannot hold many portions of such keys.
 */
const LARGE_KEY_BYTES = 1024 * 1024

/** One scan over all keys of a bucket. */
interface Walk {
  cursor: number
  /** The number of keys left in the current portion. */
  left: number
  smallKeys: number
  smallBytes: number
  largeKeys: number
  largeBytes: number
  /** The bucket's `#version` when the walk began. */
  readonly version: number
}

export class BucketSizes {
  /** The last estimate of each bucket. */
  readonly bytes = new Float64Array(BUCKET_COUNT)
  /** The number of keys and hash-table lines visited, which measures the cost of the steps. */
  looks = 0
  readonly #effects: Effects
  readonly #walks = new Map<number, Walk>()
  /** For each bucket, the total size of the large keys that its last complete walk found. */
  readonly #largeBytes = new Float64Array(BUCKET_COUNT)
  /** Keys that each bucket had at its last estimate. */
  readonly #keys = new Uint32Array(BUCKET_COUNT)
  readonly #walked = new Float64Array(BUCKET_COUNT).fill(-1)

  constructor(effects: Effects) {
    this.#effects = effects
  }

  /**
   * Visits a few keys of the bucket. Returns true if its estimate was updated, or if the bucket is unchanged since the
   * last walk.
   */
  step(bucket: number): boolean {
    if (this.#walked[bucket] === this.#version(bucket)) return true
    const {keyspace} = this.#effects
    const walk = this.#walks.get(bucket) ?? this.#begin(bucket)
    this.looks++
    walk.cursor = keyspace.dict.scan(keyspace.table(bucket), walk.cursor, (node) => this.#count(walk, node))
    if (walk.cursor === 0) {
      this.#walks.delete(bucket)
      this.#walked[bucket] = walk.version
      this.#largeBytes[bucket] = walk.largeBytes
    } else if (walk.left > 0) return false
    walk.left = PORTION_KEYS
    const smallKeys = Math.max(0, keyspace.bucketCount(bucket) - walk.largeKeys)
    const smallBytes = Math.round((smallKeys * walk.smallBytes) / Math.max(1, walk.smallKeys))
    this.bytes[bucket] = smallBytes + Math.max(walk.largeBytes, this.#largeBytes[bucket]!)
    this.#keys[bucket] = keyspace.bucketCount(bucket)
    return true
  }

  /**
   * Returns the last estimate, scaled to the bucket's current key count, plus the size of its hash table. Returns null
   * if there is no estimate or the bucket was empty at the time.
   */
  presentBytes(bucket: number): number | null {
    const {keyspace} = this.#effects
    if (this.#keys[bucket] === 0) return null
    const scaled = (this.bytes[bucket]! * keyspace.bucketCount(bucket)) / this.#keys[bucket]!
    return scaled + keyspace.dict.tableBytes(keyspace.table(bucket))
  }

  /** Returns a number that rises with each change of the bucket, each new master and each compressed value. */
  #version(bucket: number): number {
    const {epoch, seq, keyspace} = this.#effects
    return epoch[bucket]! + seq[bucket]! + (keyspace.compressed.versions.get(bucket) ?? 0)
  }

  #begin(bucket: number): Walk {
    const nothing = {smallKeys: 0, smallBytes: 0, largeKeys: 0, largeBytes: 0}
    const walk = {cursor: 0, left: PORTION_KEYS, version: this.#version(bucket), ...nothing}
    this.#walks.set(bucket, walk)
    return walk
  }

  #count(walk: Walk, node: number): void {
    const bytes = this.#effects.keyspace.bytesWithIndexes(node, SAMPLES_DEFAULT)
    this.looks++
    walk.left--
    if (bytes < LARGE_KEY_BYTES) {
      walk.smallKeys++
      walk.smallBytes += bytes
    } else {
      walk.largeKeys++
      walk.largeBytes += bytes
    }
  }
}
