/** Parses numbers as Redis does: strict decimal, no sign but `-`, no spaces, no leading zeros. */

const MINUS = 45
const ZERO = 48
const SAFE_DIGITS = 15
const INT64_MAX = 9223372036854775807n
export const INT64_MIN = -9223372036854775808n
export {INT64_MAX}

/** The integer in `bytes[from, from + length)`, or NaN if it is malformed or its magnitude is 2^53 or more. */
export function parseSafeInteger(bytes: Buffer, from: number, length: number): number {
  if (length === 0 || length > 17) return Number.NaN
  let i = from
  const end = from + length
  const isNegative = bytes[i] === MINUS
  if (isNegative) i++
  const digits = end - i
  if (digits === 0 || (bytes[i] === ZERO && (digits > 1 || isNegative))) return Number.NaN
  let value = 0
  for (; i < end; i++) {
    const digit = bytes[i]! - ZERO
    if (digit < 0 || digit > 9) return Number.NaN
    value = value * 10 + digit
  }
  if (digits > SAFE_DIGITS && value > Number.MAX_SAFE_INTEGER) return Number.NaN
  return isNegative ? -value : value
}

/** The signed 64-bit integer in the bytes, or null. */
export function parseInt64(bytes: Buffer, from: number, length: number): bigint | null {
  if (length === 0 || length > 20) return null
  const small = parseSafeInteger(bytes, from, length)
  if (!Number.isNaN(small)) return BigInt(small)
  const text = bytes.toString('latin1', from, from + length)
  if (!/^-?[1-9][0-9]*$/.test(text)) return null
  const value = BigInt(text)
  return value > INT64_MAX || value < INT64_MIN ? null : value
}

export function digitCount(value: number): number {
  let digits = 1
  for (let limit = 10; value >= limit; limit *= 10) digits++
  return digits
}

/** Writes a non-negative safe integer as `digits` digits, nine at a time in 32-bit arithmetic. Returns their end. */
export function writeDigits(buf: Buffer, at: number, value: number, digits: number): number {
  if (digits <= 9) return writeShort(buf, at, value | 0, digits)
  const high = Math.floor(value / 1e9)
  return writeShort(buf, writeShort(buf, at, high | 0, digits - 9), (value - high * 1e9) | 0, 9)
}

function writeShort(buf: Buffer, at: number, value: number, digits: number): number {
  let left = value
  for (let i = at + digits - 1; i >= at; i--) {
    const rest = (left / 10) | 0
    buf[i] = ZERO + (left - rest * 10)
    left = rest
  }
  return at + digits
}

/** Writes any safe integer at the start of `buf`, without making a string; returns its length. */
export function writeInteger(buf: Buffer, value: number): number {
  const size = Math.abs(value)
  if (value < 0) buf[0] = MINUS
  return writeDigits(buf, value < 0 ? 1 : 0, size, digitCount(size))
}
