/** CRC-64 with Jones' polynomial, reflected and without a final XOR, as RDB has it. Eight bytes at a time, in halves of 32 bits. */
import {viewOf} from '../base/bytes.ts'
import {CRC_BYTES} from './format.ts'

const POLYNOMIAL_LOW = 0xac4bc9b5 | 0
const POLYNOMIAL_HIGH = 0x95ac9329 | 0
/** Numbers in the table for one byte position: a low and a high half for each value. */
const ROW = 512

function makeTable(): Int32Array {
  const table = new Int32Array(8 * ROW)
  for (let byte = 0; byte < 256; byte++) {
    let [low, high] = [byte, 0]
    for (let bit = 1; bit <= 64; bit++) {
      const mask = -(low & 1)
      low = ((low >>> 1) | (high << 31)) ^ (POLYNOMIAL_LOW & mask)
      high = (high >>> 1) ^ (POLYNOMIAL_HIGH & mask)
      if (bit % 8 === 0) table.set([low, high], (bit / 8 - 1) * ROW + 2 * byte)
    }
  }
  return table
}

const TABLE = makeTable()

export class Crc64 {
  readonly #halves = new Int32Array(2)

  add(bytes: Buffer, from = 0, end = bytes.length): this {
    const t = TABLE
    const view = viewOf(bytes)
    let low = this.#halves[0]!
    let high = this.#halves[1]!
    let at = from
    for (; at + 8 <= end; at += 8) {
      const first = low ^ view.getInt32(at, true)
      const second = high ^ view.getInt32(at + 4, true)
      const a = 7 * ROW + ((first << 1) & 510)
      const b = 6 * ROW + ((first >>> 7) & 510)
      const c = 5 * ROW + ((first >>> 15) & 510)
      const d = 4 * ROW + ((first >>> 23) & 510)
      const e = 3 * ROW + ((second << 1) & 510)
      const f = 2 * ROW + ((second >>> 7) & 510)
      const g = ROW + ((second >>> 15) & 510)
      const h = (second >>> 23) & 510
      low = t[a]! ^ t[b]! ^ t[c]! ^ t[d]! ^ t[e]! ^ t[f]! ^ t[g]! ^ t[h]!
      high = t[a + 1]! ^ t[b + 1]! ^ t[c + 1]! ^ t[d + 1]! ^ t[e + 1]! ^ t[f + 1]! ^ t[g + 1]! ^ t[h + 1]!
    }
    for (; at < end; at++) {
      const i = ((low ^ bytes[at]!) << 1) & 510
      low = ((low >>> 8) | (high << 24)) ^ t[i]!
      high = (high >>> 8) ^ t[i + 1]!
    }
    this.#halves[0] = low
    this.#halves[1] = high
    return this
  }

  /** As it is stored: little-endian. */
  digest(): Buffer {
    const bytes = Buffer.allocUnsafe(CRC_BYTES)
    bytes.writeInt32LE(this.#halves[0]!, 0)
    bytes.writeInt32LE(this.#halves[1]!, 4)
    return bytes
  }
}
