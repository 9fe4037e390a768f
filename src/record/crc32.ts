/**
 * CRC32 of a range of bytes. For a head or a short record, calling zlib and creating the view that it needs cost more
 * than computing the CRC here.
 */
import {crc32} from 'node:zlib'

const LOOP_BYTES_MAX = 256
const POLYNOMIAL = 0xedb88320
/** Row n has the sum of each byte with n zero bytes behind it, so that a step takes eight bytes. */
const TABLE = new Int32Array(8 * 256)
for (let i = 0; i < TABLE.length; i++) {
  let sum = i < 256 ? i : TABLE[i - 256]!
  for (let bit = 0; bit < 8; bit++) sum = (sum >>> 1) ^ (POLYNOMIAL & -(sum & 1))
  TABLE[i] = sum
}

/** As zlib's `crc32(bytes.subarray(from, to), before)`. */
export function crc32Of(bytes: Buffer, from: number, to: number, before = 0): number {
  if (to - from > LOOP_BYTES_MAX) return crc32(to - from === bytes.length ? bytes : bytes.subarray(from, to), before)
  let sum = ~before
  let at = from
  for (; at + 8 <= to; at += 8)
    sum =
      TABLE[0x700 | ((sum ^ bytes[at]!) & 255)]! ^
      TABLE[0x600 | (((sum >>> 8) ^ bytes[at + 1]!) & 255)]! ^
      TABLE[0x500 | (((sum >>> 16) ^ bytes[at + 2]!) & 255)]! ^
      TABLE[0x400 | ((sum >>> 24) ^ bytes[at + 3]!)]! ^
      TABLE[0x300 | bytes[at + 4]!]! ^
      TABLE[0x200 | bytes[at + 5]!]! ^
      TABLE[0x100 | bytes[at + 6]!]! ^
      TABLE[bytes[at + 7]!]!
  for (; at < to; at++) sum = (sum >>> 8) ^ TABLE[(sum ^ bytes[at]!) & 255]!
  return ~sum >>> 0
}
