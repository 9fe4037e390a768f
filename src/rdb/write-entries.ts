/** Writes entries of a stream as one listpack, in the form that read-stream.ts describes. */
import {RdbOutput} from './output.ts'
import {PACKED_END, backLengthBytes} from './packed.ts'
import {ENTRY_SAME_FIELDS, ID_BYTES} from './read-stream.ts'
import type {StreamId} from './value-sink.ts'

const HEAD_BYTES = 6
/** Written instead of a count that does not fit in 16 bits. */
const COUNT_UNKNOWN = 0xffff

export interface StreamEntry {
  readonly id: StreamId
  readonly fieldsAndValues: readonly Buffer[]
}

/** `entries`: at least one, in their order. */
export function writeEntries(out: RdbOutput, entries: readonly StreamEntry[]): void {
  const {id: base, fieldsAndValues: first} = entries[0]!
  const list = new Listpack()
  list.integers(entries.length, 0, first.length / 2)
  for (let i = 0; i < first.length; i += 2) list.string(first[i]!)
  list.integers(0)
  for (const {id, fieldsAndValues: strings} of entries) {
    const isSame = strings.length === first.length && strings.every((one, i) => i % 2 === 1 || one.equals(first[i]!))
    const fields = strings.length / 2
    list.integers(isSame ? ENTRY_SAME_FIELDS : 0, (id >> 64n) - (base >> 64n), id - base)
    if (!isSame) list.integers(fields)
    for (let i = isSame ? 1 : 0; i < strings.length; i += isSame ? 2 : 1) list.string(strings[i]!)
    list.integers(isSame ? 3 + fields : 4 + 2 * fields)
  }
  out.length(ID_BYTES)
  out.rawId(base)
  list.writeTo(out)
}

class Listpack {
  readonly #items = new RdbOutput()
  #count = 0

  /** Only the lower 64 bits of each value are written. */
  integers(...values: (number | bigint)[]): void {
    const items = this.#items
    for (const wide of values) {
      const [value, start] = [BigInt.asIntN(64, BigInt(wide)), items.size]
      if (value >= 0 && value < 2 ** 7) items.byte(Number(value))
      else if (value >= 0 && value < 2 ** 23) items.unsigned(0xf2 + Number(value) * 256, 4)
      else {
        items.byte(0xf4)
        items.int64(value)
      }
      this.#endItem(start)
    }
  }

  string(bytes: Buffer): void {
    const [items, start, {length}] = [this.#items, this.#items.size, bytes]
    if (length < 2 ** 6) items.byte(0x80 | length)
    else if (length < 2 ** 12) items.unsigned(0xe0 | (length >> 8) | ((length & 0xff) << 8), 2)
    else items.unsigned(0xf0 + length * 256, 5)
    items.raw(bytes)
    this.#endItem(start)
  }

  #endItem(start: number): void {
    const length = this.#items.size - start
    const bytes = backLengthBytes(length)
    for (let i = bytes - 1; i >= 0; i--) this.#items.byte(((length >> (7 * i)) & 0x7f) | (i === bytes - 1 ? 0 : 0x80))
    this.#count++
  }

  writeTo(out: RdbOutput): void {
    const size = HEAD_BYTES + this.#items.size + 1
    out.length(size)
    out.unsigned(size, 4)
    out.unsigned(Math.min(this.#count, COUNT_UNKNOWN), 2)
    out.raw(this.#items.take())
    out.byte(PACKED_END)
  }
}
