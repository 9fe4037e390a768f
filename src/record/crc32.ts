/**
 * CRC32 of a range of bytes, and of two ranges joined. For a head or a short record, calling zlib and creating the view
 * that it needs cost more than computing the CRC here.
 */
import {crc32} from 'node:zlib'

const LOOP_BYTES_MAX = 256
/** Its highest power (x^32) is left out. As in the CRC itself the highest bit is x^0. */
const POLYNOMIAL = 0xedb88320 | 0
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

const ONE = 0x80000000 | 0
/** x^8: one zero byte. */
const X8 = 0x00800000

/** `powers[place][digit]` is x^8n for n = digit * 256^place. Filled when it is first needed. */
const powers: Int32Array[] = []

/**
 * Returns the CRC32 of `a + b`. So no byte is summed twice, and a sum can start before the bytes in front of it are
 * known. `crcOfB` must have been computed without a seed, and `bytesOfB` is the length of `b`. Appending n zero bytes
 * multiplies a CRC by x^8n, modulo the polynomial. That takes one multiplication for each byte of n.
 */
export function joinCrc32(crcOfA: number, crcOfB: number, bytesOfB: number): number {
  let crc = crcOfA | 0
  for (let place = 0, n = bytesOfB; n > 0; place++, n = Math.floor(n / 256)) {
    if (place === powers.length) addPowers()
    crc = multiply(powers[place]![n % 256]!, crc)
  }
  return (crc ^ crcOfB) >>> 0
}

function addPowers(): void {
  const below = powers.at(-1)
  const step = below ? multiply(below[255]!, below[1]!) : X8
  const row = new Int32Array(256)
  for (let digit = 0, power = ONE; digit < row.length; digit++, power = multiply(power, step)) row[digit] = power
  powers.push(row)
}

function multiply(a: number, b: number): number {
  let product = 0
  for (let bits = a, factor = b; bits !== 0; bits <<= 1) {
    product ^= factor & (bits >> 31)
    factor = (factor >>> 1) ^ (POLYNOMIAL & -(factor & 1))
  }
  return product
}
