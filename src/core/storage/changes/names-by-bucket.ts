/**
 * Indexes names by bucket: watched keys and sharded channels. Many buckets can leave the node at once, and each must
 * find only its own names.
 */
import {keyBucket} from '../../../base/crc16.ts'

export class NamesByBucket {
  readonly #names = new Map<number, Set<string>>()

  /** `name` holds the name's bytes as a Latin-1 string. */
  add(name: string): void {
    const bucket = bucketOf(name)
    const names = this.#names.get(bucket)
    if (names) names.add(name)
    else this.#names.set(bucket, new Set([name]))
  }

  delete(name: string): void {
    const bucket = bucketOf(name)
    const names = this.#names.get(bucket)
    names?.delete(name)
    if (names?.size === 0) this.#names.delete(bucket)
  }

  /** Returns a copy of the list of names in this bucket. */
  of(bucket: number): readonly string[] {
    return [...(this.#names.get(bucket) ?? [])]
  }
}

function bucketOf(name: string): number {
  const bytes = Buffer.from(name, 'latin1')
  return keyBucket(bytes, 0, bytes.length)
}
