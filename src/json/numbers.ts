/** JSON numbers. An integer keeps 64 bits, signed or unsigned. Any other number is a double, whose text shows that. */
import {INT64_MIN} from '../base/numbers.ts'

export type JsonNumber = bigint | number

const UINT64_MAX = 2n ** 64n - 1n
const SAFE_DIGITS = 15
const INTEGER = /^(0|-?[1-9]\d{0,19})$/

export function fits64Bits(value: bigint): boolean {
  return value >= INT64_MIN && value <= UINT64_MAX
}

export function parseNumber(text: string): JsonNumber {
  if (!INTEGER.test(text)) return Number(text)
  if (text.length <= SAFE_DIGITS) return BigInt(Number(text))
  const integer = BigInt(text)
  return fits64Bits(integer) ? integer : Number(text)
}

/** The shortest text that reads back the same, with an exponent where Redis writes one. */
export function formatNumber(value: JsonNumber): string {
  if (typeof value === 'bigint') return value.toString()
  if (value === 0) return Object.is(value, -0) ? '-0.0' : '0.0'
  const size = Math.abs(value)
  if (size >= 1e16 || size < 1e-5) return value.toExponential().replace('+', '')
  return Number.isInteger(value) ? `${value}.0` : `${value}`
}
