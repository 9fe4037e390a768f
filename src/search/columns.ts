/** Arrays that only grow, outside the JavaScript heap. */
import {latin1, writeLatin1} from '../base/latin1.ts'

const FIRST_CAPACITY = 8
const NO_BYTES: Buffer = Buffer.alloc(0)

export class Column<Values extends Uint16Array | Int32Array | Float64Array> {
  /** Replaced when the column grows. */
  values: Values
  length = 0
  readonly #Type: new (length: number) => Values

  constructor(Type: new (length: number) => Values) {
    this.#Type = Type
    this.values = new Type(FIRST_CAPACITY)
  }

  push(value: number): void {
    if (this.length === this.values.length) this.#resize(FIRST_CAPACITY + Math.ceil(1.5 * this.length))
    this.values[this.length++] = value
  }

  /** Frees the unused capacity. */
  trim(): void {
    this.#resize(this.length)
  }

  #resize(capacity: number): void {
    const values = new this.#Type(capacity)
    values.set(this.values.subarray(0, this.length))
    this.values = values
  }
}

export class ByteColumn {
  bytes = NO_BYTES
  length = 0

  /** Makes room for this many more bytes. */
  reserve(count: number): void {
    if (this.length + count > this.bytes.length) this.#resize(Math.ceil(1.5 * (this.length + count)) + 64)
  }

  trim(): void {
    this.#resize(this.length)
  }

  #resize(capacity: number): void {
    const bytes = Buffer.allocUnsafeSlow(capacity)
    this.bytes.copy(bytes, 0, 0, this.length)
    this.bytes = bytes
  }
}

export class TextColumn {
  readonly #text = new ByteColumn()
  readonly #starts = new Column(Int32Array)

  constructor() {
    this.#starts.push(0)
  }

  get length(): number {
    return this.#starts.length - 1
  }

  /** Returns the number of bytes added. */
  push(text: string): number {
    const column = this.#text
    column.reserve(text.length)
    writeLatin1(column.bytes, column.length, text)
    this.#starts.push((column.length += text.length))
    return text.length + 4
  }

  /** The text at this place, without its first `skipped` bytes. */
  get(place: number, skipped = 0): string {
    const from = this.#starts.values[place]! + skipped
    return latin1(this.#text.bytes, from, this.#starts.values[place + 1]! - from)
  }

  /** Orders the first `lengthMax` bytes at this place against the text, without making a string. */
  compare(place: number, text: string, lengthMax = 2 ** 30): number {
    const {bytes} = this.#text
    const from = this.#starts.values[place]!
    const length = Math.min(lengthMax, this.#starts.values[place + 1]! - from)
    for (let i = 0, end = Math.min(length, text.length); i < end; i++) {
      const order = bytes[from + i]! - text.charCodeAt(i)
      if (order !== 0) return order
    }
    return length - text.length
  }

  trim(): void {
    this.#text.trim()
    this.#starts.trim()
  }
}

/** A `ListColumn` knows the lowest and highest number of each 2 ** ZONE_BITS rows. */
export const ZONE_BITS = 10

/** A list of numbers for each row. Those of row `r` are `numbers[starts[r], starts[r + 1])`. */
export class ListColumn {
  readonly numbers = new Column(Float64Array)
  readonly starts = new Column(Int32Array)
  readonly lows: number[] = []
  readonly highs: number[] = []

  constructor() {
    this.starts.push(0)
  }

  /** Returns the number of bytes added. */
  push(list: readonly number[]): number {
    const zone = (this.starts.length - 1) >> ZONE_BITS
    let low = this.lows[zone] ?? Infinity
    let high = this.highs[zone] ?? -Infinity
    for (const number of list) {
      this.numbers.push(number)
      low = Math.min(low, number)
      high = Math.max(high, number)
    }
    this.lows[zone] = low
    this.highs[zone] = high
    this.starts.push(this.numbers.length)
    return 8 * list.length + 4
  }

  get(row: number): number[] {
    const list: number[] = []
    for (let at = this.starts.values[row]!; at < this.starts.values[row + 1]!; at++) list.push(this.numbers.values[at]!)
    return list
  }

  first(row: number): number | null {
    const at = this.starts.values[row]!
    return at < this.starts.values[row + 1]! ? this.numbers.values[at]! : null
  }

  trim(): void {
    this.numbers.trim()
    this.starts.trim()
  }
}
