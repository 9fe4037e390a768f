/**
 * Stores copies of many byte strings, by index, in a few buffers. Millions of objects would cause garbage collection
 * pauses.
 */
import {copyBytes} from '../../../../base/bytes.ts'
import {plainNumber} from '../../sorted-set/score.ts'

const CHUNK_BYTES_MIN = 1024
const CHUNK_BYTES_MAX = 1 << 20
/** Longer rows are compared by a call into the runtime. */
const LOOP_MAX = 64
const NO_VIEW: DataView = new DataView(new ArrayBuffer(0))

export class Rows {
  count = 0
  /** The total size of all rows. */
  bytes = 0
  readonly #chunks: Buffer[] = []
  /** Chunk, offset and length of each row. */
  readonly #places: Uint32Array
  /** The last chunk, and how much of it is used. */
  #view = NO_VIEW
  #used = 0

  constructor(capacity: number) {
    this.#places = new Uint32Array(3 * capacity)
  }

  add(bytes: Buffer, from: number, length: number): void {
    if (this.#used + length > (this.#chunks.at(-1)?.length ?? -1)) {
      const chunk = Buffer.allocUnsafe(Math.max(length, CHUNK_BYTES_MIN, Math.min(this.bytes, CHUNK_BYTES_MAX)))
      this.#chunks.push(chunk)
      this.#view = new DataView(chunk.buffer, chunk.byteOffset, chunk.length)
      this.#used = 0
    }
    copyBytes(this.#chunks.at(-1)!, this.#view, this.#used, bytes, from, length)
    const at = 3 * this.count++
    this.#places[at] = this.#chunks.length - 1
    this.#places[at + 1] = this.#used
    this.#places[at + 2] = length
    this.#used += length
    this.bytes += length
  }

  get(row: number): Buffer {
    const places = this.#places
    const from = places[3 * row + 1]!
    return this.#chunks[places[3 * row]!]!.subarray(from, from + places[3 * row + 2]!)
  }

  /** The row's value if it is a short decimal without a sign, else NaN. */
  plainNumber(row: number): number {
    const places = this.#places
    return plainNumber(this.#chunks[places[3 * row]!]!, places[3 * row + 1]!, places[3 * row + 2]!)
  }

  /** As memcmp, the shorter one first. */
  compare(a: number, b: number): number {
    const places = this.#places
    const length = Math.min(places[3 * a + 2]!, places[3 * b + 2]!)
    if (length > LOOP_MAX) return this.get(a).compare(this.get(b))
    const left = this.#chunks[places[3 * a]!]!
    const right = this.#chunks[places[3 * b]!]!
    for (let i = 0; i < length; i++) {
      const difference = left[places[3 * a + 1]! + i]! - right[places[3 * b + 1]! + i]!
      if (difference !== 0) return difference
    }
    return places[3 * a + 2]! - places[3 * b + 2]!
  }
}
