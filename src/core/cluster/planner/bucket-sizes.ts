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

/** Keys of one bucket that are looked at before other buckets have their turn. */
const PORTION_KEYS = 16_384
/** A key of this size stands for itself alone: a node could not hold many portions of them. */
const LARGE_KEY_BYTES = 1024 * 1024

/** One way through all keys of a bucket. */
interface Walk {
  cursor: number
  /** Keys until the portion ends. */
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
  /** Keys and lines of the index that were looked at: what the steps have cost. */
  looks = 0
  readonly #effects: Effects
  readonly #walks = new Map<number, Walk>()
  /** Of the last walk that has ended. */
  readonly #largeBytes = new Float64Array(BUCKET_COUNT)
  /** Keys that each bucket had at its last estimate. */
  readonly #keys = new Uint32Array(BUCKET_COUNT)
  readonly #walked = new Float64Array(BUCKET_COUNT).fill(-1)

  constructor(effects: Effects) {
    this.#effects = effects
  }

  /** Looks at a few keys of the bucket. True: its estimate is renewed, or it has not changed since the last one. */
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
   * The last estimate, scaled to the keys that the bucket has now, with its index. Null: there is none, or the bucket
   * was empty then.
   */
  presentBytes(bucket: number): number | null {
    const {keyspace} = this.#effects
    if (this.#keys[bucket] === 0) return null
    const scaled = (this.bytes[bucket]! * keyspace.bucketCount(bucket)) / this.#keys[bucket]!
    return scaled + keyspace.dict.tableBytes(keyspace.table(bucket))
  }

  /** Rises with each change and each new master. */
  #version(bucket: number): number {
    return this.#effects.epoch[bucket]! + this.#effects.seq[bucket]!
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
