/** Keys whose bucket is chosen, and how a cluster is filled with them. */
import {keyBucket} from '../../../src/base/crc16.ts'
import {BUCKET_COUNT} from '../../../src/constants.ts'
import {bulkLoad, keysUpTo} from '../bulk-load.ts'

/** Equally long for every key, as `bulkLoad` needs. */
const TAG_CHARS = 5
const NUMBER_DIGITS = 6

let tags: readonly string[] | undefined

/** A hash tag for each bucket: the first of "00000", "00001", ... (base 36) that falls there. */
function bucketTags(): readonly string[] {
  if (tags) return tags
  const found = new Array<string>(BUCKET_COUNT)
  for (let number = 0, missing = BUCKET_COUNT; missing > 0; number++) {
    const tag = number.toString(36).padStart(TAG_CHARS, '0')
    const bucket = keyBucket(Buffer.from(tag), 0, TAG_CHARS)
    if (found[bucket] !== undefined) continue
    found[bucket] = tag
    missing--
  }
  return (tags = found)
}

/** The `number`-th key of a bucket. */
export function keyIn(bucket: number, number: number): string {
  return `{${bucketTags()[bucket]!}}${String(number).padStart(NUMBER_DIGITS, '0')}`
}

/** Writes `perBucket` keys of each bucket to the node at `port`, their master, as fast as it takes them. */
export function fill(port: number, buckets: readonly number[], perBucket: number, value: () => string): Promise<void> {
  const keyOf = (index: number): string => keyIn(buckets[index % buckets.length]!, Math.floor(index / buckets.length))
  return bulkLoad(port, () => ['SET', value()], keysUpTo(buckets.length * perBucket, keyOf))
}
