/**
 * Combines the CRC32s of two pieces into the CRC32 of both. So no byte is summed twice, and a sum can start before the
 * bytes in front of it are known. Appending n zero bytes multiplies a CRC by x^8n, modulo the polynomial. That takes
 * one multiplication for each byte of n.
 */

/** The polynomial of CRC32, its highest power (x^32) left out. As in the CRC itself the highest bit is x^0. */
const POLYNOMIAL = 0xedb88320 | 0
const ONE = 0x80000000 | 0
/** x^8: one zero byte. */
const X8 = 0x00800000

/** `powers[place][digit]` is x^8n for n = digit * 256^place. Filled when it is first needed. */
const powers: Int32Array[] = []

/** Returns the CRC32 of `a + b`. `crcOfB` must have been computed without a seed. `bytesOfB` is the length of `b`. */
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
