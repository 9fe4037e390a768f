/**
 * The memory that each bucket takes, for the limits of databases. The allocator does not know whose block it hands out.
 * So whatever is allocated or freed counts for the bucket that was entered last, and everything that works on a key
 * enters its bucket first.
 *
 * Hot path: `enter`, measured by `npm run bench`.
 */
import {BUCKET_COUNT} from '../../../../constants.ts'
import type {Memory} from '../memory.ts'
import type {ServedCounts} from './served-counts.ts'

export class BucketBytes {
  readonly #memory: Memory
  readonly #served: ServedCounts
  readonly #bytes = new Float64Array(BUCKET_COUNT)
  #servedBytes = 0
  #bucket = 0
  /** The memory in use when the bytes were last counted. */
  #mark: number

  constructor(memory: Memory, served: ServedCounts) {
    this.#memory = memory
    this.#served = served
    this.#mark = memory.usedBytes
  }

  get current(): number {
    return this.#bucket
  }

  enter(bucket: number): void {
    if (bucket === this.#bucket) return
    this.#count()
    this.#bucket = bucket
  }

  #count(): void {
    const bytes = this.#memory.usedBytes - this.#mark
    if (bytes === 0) return
    this.#mark += bytes
    this.#bytes[this.#bucket]! += bytes
    if (this.#served.has(this.#bucket)) this.#servedBytes += bytes
  }

  /** Like `Memory.charge`, for this bucket. */
  charge(bucket: number, bytes: number, isDropped = false): void {
    const before = this.#bucket
    this.enter(bucket)
    this.#memory.charge(bytes, isDropped)
    this.enter(before)
  }

  /** With the bucket's deleted values that are not freed yet, and its share of search indexes. */
  of(bucket: number): number {
    this.#count()
    return this.#bytes[bucket]!
  }

  /** The sum over the buckets that this node serves. */
  get served(): number {
    this.#count()
    return this.#servedBytes
  }

  /** Call it before `ServedCounts` learns of the change. */
  willServe(bucket: number, isServed: boolean): void {
    const bytes = this.of(bucket)
    this.#servedBytes += (Number(isServed) - Number(this.#served.has(bucket))) * bytes
  }
}
