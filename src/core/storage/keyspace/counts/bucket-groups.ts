/**
 * Counts the keys in each group of 128 buckets. A random key, or the next bucket with keys, can then be found without
 * visiting all 16,384 buckets.
 */
import {BUCKET_COUNT} from '../../../../constants.ts'

const GROUP_SHIFT = 7
const GROUP_BUCKETS = 1 << GROUP_SHIFT

export class BucketGroups {
  readonly #counts = new Int32Array(BUCKET_COUNT >> GROUP_SHIFT)
  readonly #keysIn: (bucket: number) => number

  constructor(keysIn: (bucket: number) => number) {
    this.#keysIn = keysIn
  }

  add(bucket: number, change: number): void {
    this.#counts[bucket >> GROUP_SHIFT]! += change
  }

  /** The first bucket at or after `from` that has keys, or -1. */
  nextBucket(from: number): number {
    for (let bucket = from; bucket < BUCKET_COUNT; bucket++) {
      if ((bucket & (GROUP_BUCKETS - 1)) === 0) {
        while (bucket < BUCKET_COUNT && this.#counts[bucket >> GROUP_SHIFT] === 0) bucket += GROUP_BUCKETS
        if (bucket >= BUCKET_COUNT) return -1
      }
      if (this.#keysIn(bucket) > 0) return bucket
    }
    return -1
  }

  /** Returns the bucket that holds key number `index`, when all keys are numbered in bucket order. */
  bucketAt(index: number): number {
    let left = index
    let group = 0
    while (left >= this.#counts[group]!) left -= this.#counts[group++]!
    let bucket = group << GROUP_SHIFT
    for (; left >= this.#keysIn(bucket); bucket++) left -= this.#keysIn(bucket)
    return bucket
  }
}
