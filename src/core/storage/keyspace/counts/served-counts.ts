/**
 * Running totals of the keys in the buckets that this node serves, receipt keys included. With them INFO and DBSIZE
 * need not visit 16,384 buckets.
 */
import {BUCKET_COUNT} from '../../../../constants.ts'

/**
 * A bucket's share of the checksum of a set of buckets. The numbers are scattered, so that different sets hardly ever
 * have the same sum.
 */
export function checksumOf(bucket: number): number {
  const mixed = Math.imul(bucket + 1, 0x9e3779b1)
  return Math.imul(mixed ^ (mixed >>> 15), 0x85ebca6b) >>> 0
}

function checksumOfAll(): number {
  let sum = 0
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) sum += checksumOf(bucket)
  return sum
}

/** The checksums of all nodes add up to this if each bucket is served exactly once. */
export const ALL_BUCKETS_CHECKSUM = checksumOfAll()

export class ServedCounts {
  keys = 0
  expiring = 0
  buckets = BUCKET_COUNT
  /** A checksum of the set of served buckets. Initially all buckets are served. */
  checksum = ALL_BUCKETS_CHECKSUM
  readonly #isServed = new Uint8Array(BUCKET_COUNT).fill(1)

  has(bucket: number): boolean {
    return this.#isServed[bucket] === 1
  }

  /** Adds a bucket's change in keys, and in keys with an expiry, to the totals if the bucket is served. */
  add(bucket: number, keys: number, expiring: number): void {
    if (this.#isServed[bucket] === 0) return
    this.keys += keys
    this.expiring += expiring
  }

  /** `keys` and `expiring` are the bucket's counts. */
  setServed(bucket: number, isServed: boolean, keys: number, expiring: number): void {
    const sign = Number(isServed) - this.#isServed[bucket]!
    this.#isServed[bucket] = Number(isServed)
    this.buckets += sign
    this.keys += sign * keys
    this.expiring += sign * expiring
    this.checksum += sign * checksumOf(bucket)
  }
}
