/** The values of results and expressions, and how they become numbers and text. */
import type {Position} from '../base/geo/distance.ts'

export type Value = null | number | string | Value[]

const DECIMAL = /^\s*[-+]?(\d+(\.\d*)?|\.\d+)(e[-+]?\d+)?$/i
const NUMBER_CHARS_MAX = 400
const SHOWN_DIGITS = 12
/** Roughly the memory that V8 needs for a value, apart from its characters. */
const VALUE_BYTES = 16

/** NaN if the text is no number. */
export function parseDouble(text: string): number {
  if (text.length > NUMBER_CHARS_MAX) return Number.NaN
  if (DECIMAL.test(text)) return Number(text)
  if (!/^[-+]?inf(inity)?$/i.test(text)) return Number.NaN
  return text.startsWith('-') ? -Infinity : Infinity
}

/** Null if the value is no number. As in Redis, the empty string is 0. */
export function toNumber(value: Value): number | null {
  if (typeof value !== 'string') return typeof value === 'number' ? value : null
  const number = value === '' ? 0 : parseDouble(value)
  return Number.isNaN(number) ? null : number
}

/** As Redis prints results: an integer in full, and any other number as C's `%.12g`. */
export function numberText(value: number): string {
  if (!Number.isFinite(value)) return Number.isNaN(value) ? 'nan' : value < 0 ? '-inf' : 'inf'
  if (Number.isInteger(value) && Math.abs(value) < 2 ** 63) return BigInt(value).toString()
  const rounded = Number(value.toPrecision(SHOWN_DIGITS))
  if (Math.abs(rounded) >= 1e-4 && Math.abs(rounded) < 10 ** SHOWN_DIGITS) return String(rounded)
  return rounded.toExponential().replace(/e([-+])(\d)$/, 'e$10$2')
}

export function toText(value: Value): string {
  return typeof value === 'number' ? numberText(value) : typeof value === 'string' ? value : ''
}

export function isTruthy(value: Value): boolean {
  return typeof value === 'number' ? value !== 0 : value !== null && value.length > 0
}

/** A string that identifies the value: only equal values give equal strings. */
export function identityOf(value: Value): string {
  if (Array.isArray(value)) return `[${value.map(identityOf).join()}]`
  return typeof value === 'string' ? `${value.length}:${value}` : String(value)
}

export function sizeOfValue(value: Value): number {
  if (Array.isArray(value)) return value.reduce<number>((sum, one) => sum + sizeOfValue(one), 2 * VALUE_BYTES)
  return VALUE_BYTES + (typeof value === 'string' ? value.length : 0)
}

/** The order of SORTBY, with `direction` 1 or -1. Null and NaN come last in both. A list counts as its first value. */
export function compareValues(a: Value, b: Value, direction = 1): number {
  if (Array.isArray(a)) return compareValues(a[0] ?? null, b, direction)
  if (Array.isArray(b)) return compareValues(a, b[0] ?? null, direction)
  const lacksA = a === null || Number.isNaN(a)
  const lacksB = b === null || Number.isNaN(b)
  if (lacksA || lacksB) return Number(lacksA) - Number(lacksB)
  if (typeof a !== typeof b) return typeof a === 'number' ? -direction : direction
  return a < b ? -direction : a > b ? direction : 0
}

/** Reads `longitude,latitude`. Null if the text is no point on the earth. */
export function parsePoint(text: string): Position | null {
  const parts = text.length > NUMBER_CHARS_MAX ? [] : text.trim().split(/ *, *| +/)
  const [longitude = Number.NaN, latitude = Number.NaN] = parts.map(parseDouble)
  return parts.length === 2 && Math.abs(longitude) <= 180 && Math.abs(latitude) <= 90 ? {longitude, latitude} : null
}
