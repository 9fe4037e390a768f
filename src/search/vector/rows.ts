/**
 * The vectors in one kernel's memory (layout.ts), which grows without copying. The first few MB of them are in an
 * ordinary buffer with the same layout (kernel-memory.ts).
 *
 *   | scale, bias, error, length | codes | owner | the graph's words | the exact vector, if it came from JSON |
 *
 * A hash has its exact vector in place already. Hot path: `npm run bench -- vectors`.
 */
import {latin1, writeLatin1} from '../../base/latin1.ts'
import {ELEMENT_BYTES, type VectorOptions} from '../schema/schema.ts'
import {KernelMemory, gather, type MeasureName} from './kernel-memory.ts'
import {BATCH_ROWS, KERNEL_BYTES_MAX, QUERY_AT, ROW_HEAD_BYTES} from './layout.ts'
import type {Coded, Quantizer} from './quantizer.ts'

export const NO_OWNER = -1
/** Bounds the rounding of 32-bit floats, relative to the numbers that are added. */
const ROUNDING = 4e-6
/** Rows get a kernel of their own when they outgrow this. */
const SMALL_BYTES_MAX = 4 * 1024 * 1024

export class VectorRows {
  /** The input and output of `measure`. */
  readonly ids = new Int32Array(BATCH_ROWS)
  readonly similarities = new Float32Array(BATCH_ROWS)
  readonly stride: number
  /** The number of rows that the memory can hold. */
  readonly capacity: number
  /** The cost of measuring one row. */
  readonly rowCost: number
  count = 0
  /** How many rows were ever measured. */
  measured = 0
  /** The whole memory. These views are replaced when it grows. */
  words!: Int32Array
  #floats!: Float32Array
  #bytes: Buffer = Buffer.alloc(0)
  #own: KernelMemory | null = null
  readonly #measure: MeasureName
  readonly #metric: VectorOptions['metric']
  readonly #isCoded: boolean
  readonly #codeBytes: number
  readonly #exactBytes: number
  readonly #first: number
  #scale = 1
  #bias = 0

  constructor(
    {metric, dimensions, type}: VectorOptions,
    {isCoded, rowBytes}: Quantizer,
    graphWords: number,
    keepsExact: boolean,
  ) {
    this.#metric = metric
    this.#isCoded = isCoded
    this.#measure = isCoded ? 'codeProducts' : metric === 'L2' ? 'floatDistances' : 'floatProducts'
    this.#codeBytes = rowBytes
    this.#exactBytes = keepsExact ? dimensions * ELEMENT_BYTES[type] : 0
    this.#first = QUERY_AT + 2 * rowBytes
    this.stride = 16 * Math.ceil((ROW_HEAD_BYTES + rowBytes + 4 * (1 + graphWords) + this.#exactBytes) / 16)
    this.capacity = Math.floor((KERNEL_BYTES_MAX - this.#first) / this.stride)
    this.rowCost = 0.05 + rowBytes / 4000
    this.#growTo(this.#first)
  }

  #growTo(length: number): void {
    const own = this.#own ?? (length > SMALL_BYTES_MAX ? new KernelMemory() : null)
    own?.growTo(length)
    const bytes = own?.bytes ?? Buffer.from(new ArrayBuffer(16 * Math.ceil(length / 16)))
    if (this.#own === null) bytes.set(this.#bytes)
    this.#own = own
    this.#bytes = bytes
    this.words = new Int32Array(bytes.buffer)
    this.#floats = new Float32Array(bytes.buffer)
  }

  #addressOf(row: number): number {
    return this.#first + row * this.stride
  }

  /** Returns a new row, which has no owner. */
  append(): number {
    const end = this.#addressOf(this.count + 1)
    if (end > this.#bytes.length) this.#growTo(Math.min(KERNEL_BYTES_MAX, 1.25 * end))
    this.setOwner(this.count, NO_OWNER)
    return this.count++
  }

  /** Where in `words` the graph's words of the row begin. */
  graphAt(row: number): number {
    return ((this.#addressOf(row) + ROW_HEAD_BYTES + this.#codeBytes) >> 2) + 1
  }

  /** The number of the document that has this vector. */
  ownerOf(row: number): number {
    return this.words[this.graphAt(row) - 1]!
  }

  setOwner(row: number, owner: number): void {
    this.words[this.graphAt(row) - 1] = owner
  }

  write(row: number, {bytes, scale, bias, error, length}: Coded, vector: string): void {
    const at = this.#addressOf(row)
    this.#floats.set([scale, bias, error, length], at >> 2)
    this.#bytes.set(bytes, at + ROW_HEAD_BYTES)
    if (this.#exactBytes > 0) writeLatin1(this.#bytes, at + this.stride - this.#exactBytes, vector)
  }

  /** True if `write` would change nothing. */
  holds(row: number, {bytes, scale, bias, error, length}: Coded, vector: string): boolean {
    if (this.#exactBytes > 0) return this.exactOf(row) === vector
    const at = this.#addressOf(row)
    const hasHead = [scale, bias, error, length].every(
      (number, i) => this.#floats[(at >> 2) + i] === Math.fround(number),
    )
    return hasHead && this.#bytes.subarray(at + ROW_HEAD_BYTES, at + ROW_HEAD_BYTES + bytes.length).equals(bytes)
  }

  exactOf(row: number): string {
    return latin1(this.#bytes, this.#addressOf(row + 1) - this.#exactBytes, this.#exactBytes)
  }

  /** Sets the query of `measure`. Other work changes it, so call this again after each yield. */
  aim({bytes, scale, bias}: Coded): void {
    this.#bytes.set(bytes, QUERY_AT)
    this.#scale = scale
    this.#bias = bias
  }

  aimAtRow(row: number): void {
    const at = this.#addressOf(row)
    const [{buffer}, from, length] = [this.#bytes, at + ROW_HEAD_BYTES, this.#codeBytes]
    if (!this.#isCoded) this.#bytes.copyWithin(QUERY_AT, from, from + length)
    else if (this.#own !== null) this.#own.kernel.widen(from, length)
    else new Int16Array(buffer, QUERY_AT, length).set(new Int8Array(buffer, from, length))
    this.#scale = this.#floats[at >> 2]!
    this.#bias = this.#floats[(at >> 2) + 1]!
  }

  /** Fills `similarities` for the first `count` of `ids`. */
  measure(count: number): void {
    const {ids} = this
    let padded = count
    while ((padded & 3) !== 0) ids[padded++] = ids[0]!
    this.measured += padded
    if (padded === 0) return
    const [own, first, rowBytes] = [this.#own, this.#first, ROW_HEAD_BYTES + this.#codeBytes]
    const memory = own ?? gather(this.#bytes, ids, padded, {first, stride: this.stride, rowBytes})
    if (own !== null) for (let i = 0; i < padded; i++) own.ids[i] = ids[i]!
    memory.kernel[this.#measure](padded, first, own ? this.stride : rowBytes, this.#codeBytes, this.#scale, this.#bias)
    for (let i = 0; i < count; i++) this.similarities[i] = memory.similarities[i]!
  }

  /**
   * The lowest distance that the row can have, by the triangle inequality, or for IP by Cauchy-Schwarz. A `share` below
   * 1 counts only that part of the codes' worst error.
   */
  lowestDistance(row: number, similarity: number, query: Coded, share: number): number {
    const at = this.#addressOf(row) >> 2
    const error = this.#floats[at + 2]!
    const length = this.#floats[at + 3]!
    const rounding = ROUNDING * (query.length * length + query.bias + this.#floats[at + 1]!)
    if (this.#metric === 'IP')
      return 1 - similarity - share * (query.length * error + (length + error) * query.error) - rounding - ROUNDING
    const square = Math.max(0, -2 * (similarity + rounding))
    const errors = error + query.error
    const lowest = square - errors * (errors + 2 * share * Math.sqrt(square)) - 1e-30
    return this.#metric === 'L2' ? lowest : lowest / 2
  }
}
