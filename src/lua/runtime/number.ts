/** Converts numbers from and to text as the C library does (strtod, printf), and to integers as x86-64 does. */
import {spend} from './budget.ts'
import type {Value} from './value.ts'

const NUMERAL =
  /([+-]?)(?:0x(?=\.?[\da-f])([\da-f]*)(?:\.([\da-f]*))?(?:p([+-]?\d+))?|((?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?)|(inf(?:inity)?)|nan)/iy
const EXACT_DIGITS_MAX = 15
const TEXT_DIGITS = 14
const FORMAT_STEPS = 50
const bits = new DataView(new ArrayBuffer(8))

export function isSpace(code: number): boolean {
  return code === 32 || (code >= 9 && code <= 13)
}

export function isDigit(code: number): boolean {
  return code >= 48 && code <= 57
}

/** The value and end of the longest numeral that begins at `from`; null if there is none. */
export function readNumeral(text: string, from: number): {readonly value: number; readonly end: number} | null {
  NUMERAL.lastIndex = from
  const match = NUMERAL.exec(text)
  if (match === null) return null
  const [, sign, whole, fraction = '', power = '0', decimal, infinite] = match
  let value = infinite === undefined ? Number(decimal) : Infinity
  if (whole !== undefined) value = Number(`0x${whole}${fraction}`) * 2 ** (Number(power) - 4 * fraction.length)
  return {value: sign === '-' ? -value : value, end: NUMERAL.lastIndex}
}

export function parseNumber(text: string): number | undefined {
  const {length} = text
  if (length === 0 || length > EXACT_DIGITS_MAX) return parseNumeral(text)
  let value = 0
  for (let i = 0; i < length; i++) {
    const code = text.charCodeAt(i)
    if (!isDigit(code)) return parseNumeral(text)
    value = value * 10 + (code - 48)
  }
  return value
}

function parseNumeral(text: string): number | undefined {
  spend(text.length + FORMAT_STEPS)
  const numeral = readNumeral(text, skipSpace(text, 0))
  if (numeral === null) return undefined
  const end = skipSpace(text, numeral.end)
  return end === text.length || text.charCodeAt(end) === 0 ? numeral.value : undefined
}

function skipSpace(text: string, from: number): number {
  let at = from
  while (at < text.length && isSpace(text.charCodeAt(at))) at++
  return at
}

export function toNumber(value: Value): number | undefined {
  return typeof value === 'number' ? value : typeof value === 'string' ? parseNumber(value) : undefined
}

/** A string as it is, a number as text; else undefined. */
export function toText(value: Value): string | undefined {
  return typeof value === 'string' ? value : typeof value === 'number' ? numberText(value) : undefined
}

export function numberText(value: number): string {
  if (Number.isInteger(value) && Math.abs(value) < 1e14 && !Object.is(value, -0)) return `${value}`
  return formatFloat(value, 'g', TEXT_DIGITS)
}

/** A value that does not fit becomes the lowest 64-bit integer. */
export function toInt64(value: number): number {
  return Math.abs(value) < 2 ** 63 ? Math.trunc(value) + 0 : -(2 ** 63)
}

export function toUint64(value: number): bigint {
  if (value >= 2 ** 63) return value < 2 ** 64 ? BigInt(value) : 0n
  return BigInt.asUintN(64, BigInt(toInt64(value)))
}

/** `keepsZeros`: printf's flag `#`. NaN has the sign that arithmetic gives it. */
export function formatFloat(value: number, form: 'e' | 'f' | 'g', precision: number, keepsZeros = false): string {
  spend(FORMAT_STEPS)
  if (Number.isNaN(value)) return '-nan'
  if (value < 0 || Object.is(value, -0)) return `-${formatFloat(-value, form, precision, keepsZeros)}`
  if (value === Infinity) return 'inf'
  if (form === 'f') return withPoint(scaled(value, precision), precision, keepsZeros)
  const count = form === 'e' ? precision + 1 : Math.max(precision, 1)
  const {digits, power} = significant(value, count)
  const isPlain = form === 'g' && power >= -4 && power < count
  let text = withPoint(digits, count - 1 - (isPlain ? power : 0), keepsZeros)
  if (form === 'g' && !keepsZeros && text.includes('.')) text = text.replace(/\.?0*$/, '')
  return isPlain ? text : `${text}e${power < 0 ? '-' : '+'}${String(Math.abs(power)).padStart(2, '0')}`
}

function withPoint(digits: string, decimals: number, keepsPoint: boolean): string {
  if (decimals === 0) return keepsPoint ? `${digits}.` : digits
  const padded = digits.padStart(decimals + 1, '0')
  return `${padded.slice(0, -decimals)}.${padded.slice(-decimals)}`
}

/** JavaScript rounds a tie up, C to the even digit: they can differ only where JavaScript's last digit is odd. */
function significant(value: number, count: number): {readonly digits: string; readonly power: number} {
  const text = value.toExponential(count - 1)
  const end = text.indexOf('e')
  const power = Number(text.slice(end + 1))
  const mayBeTie = text.charCodeAt(end - 1) % 2 === 1 && value.toExponential(count).includes('5e')
  return {digits: mayBeTie ? scaled(value, count - 1 - power) : text.slice(0, end).replace('.', ''), power}
}

/** The digits of value * 10^decimals, rounded to the nearest integer, a tie to the even one. */
function scaled(value: number, decimals: number): string {
  bits.setFloat64(0, value)
  const exponent = bits.getUint16(0) >>> 4
  const mantissa = BigInt.asUintN(52, bits.getBigUint64(0)) | (exponent === 0 ? 0n : 1n << 52n)
  const twos = Math.max(exponent, 1) - 1075
  const above = (mantissa << BigInt(Math.max(twos, 0))) * 10n ** BigInt(Math.max(decimals, 0))
  const below = (1n << BigInt(Math.max(-twos, 0))) * 10n ** BigInt(Math.max(-decimals, 0))
  const whole = above / below
  return String((above % below) * 2n + (whole & 1n) > below ? whole + 1n : whole)
}
