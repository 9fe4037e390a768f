/**
 * CRC-64 with Jones' polynomial, reflected and without a final XOR, as RDB uses it. The loop takes eight bytes at a
 * time.
 *
 * Hot path: `npm run bench -- rdb`. V8 keeps a BigInt in a register only while it passes from one typed array to
 * another, so the running CRC is kept in a typed array.
 */
import {viewOf} from '../base/bytes.ts'
import {CRC_BYTES} from './format.ts'

const POLYNOMIAL = 0x95ac9329ac4bc9b5n

/** Row n holds each byte's contribution to the CRC when n more bytes follow that byte. */
function makeTable(): BigUint64Array {
  const table = new BigUint64Array(8 * 256)
  for (let byte = 0; byte < 256; byte++) {
    let sum = BigInt(byte)
    for (let bit = 0; bit < 8; bit++) sum = (sum >> 1n) ^ ((sum & 1n) * POLYNOMIAL)
    table[byte] = sum
  }
  for (let i = 256; i < table.length; i++) table[i] = (table[i - 256]! >> 8n) ^ table[Number(table[i - 256]! & 255n)]!
  return table
}

const TABLE = makeTable()

function addWords(t: BigUint64Array, sum: DataView, words: DataView, from: number, end: number): void {
  for (let at = from; at < end; at += 8) {
    const low = sum.getInt32(0, true) ^ words.getInt32(at, true)
    const high = sum.getInt32(4, true) ^ words.getInt32(at + 4, true)
    sum.setBigUint64(
      0,
      t[1792 | (low & 255)]! ^
        t[1536 | ((low >>> 8) & 255)]! ^
        t[1280 | ((low >>> 16) & 255)]! ^
        t[1024 | (low >>> 24)]! ^
        t[768 | (high & 255)]! ^
        t[512 | ((high >>> 8) & 255)]! ^
        t[256 | ((high >>> 16) & 255)]! ^
        t[high >>> 24]!,
      true,
    )
  }
}

export class Crc64 {
  readonly #bytes = Buffer.allocUnsafe(CRC_BYTES).fill(0)
  readonly #sum = new DataView(this.#bytes.buffer, this.#bytes.byteOffset, CRC_BYTES)

  add(bytes: Buffer, from = 0, end = bytes.length): this {
    const [sum, words, rest] = [this.#sum, viewOf(bytes), end - ((end - from) % 8)]
    // In pieces, because V8 compiles a short function better than the middle of a long loop.
    for (let at = from; at < rest; at += 4096) addWords(TABLE, sum, words, at, Math.min(at + 4096, rest))
    for (let at = rest; at < end; at++)
      sum.setBigUint64(0, (sum.getBigUint64(0, true) >> 8n) ^ TABLE[sum.getUint8(0) ^ bytes[at]!]!, true)
    return this
  }

  /** The checksum in its stored form, little-endian. */
  digest(): Buffer {
    return Buffer.from(this.#bytes)
  }
}
