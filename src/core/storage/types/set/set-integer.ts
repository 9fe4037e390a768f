/**
 * Integers as members of a packed set: 2, 4 or 8 bytes each, sorted, all of one width. A member counts as an integer
 * only if its text is in canonical form, so that the text can be reproduced.
 */
import {parseInt64, parseSafeInteger} from '../../../../base/numbers.ts'

const TWO_32 = 2 ** 32
const INT16_MAX = 0x7fff
const INT32_MAX = 0x7fffffff
const MINUS = 45
const ZERO = 48
/** The length of the longest 64-bit integer as text, `-9223372036854775808`. */
export const DIGITS_MAX = 20
const SAFE_DIGITS = 15

/** A 64-bit integer, kept as two halves because a JavaScript number cannot hold every such value. */
export class MemberInteger {
  /** The upper 32 bits, signed, and the lower, unsigned. */
  high = 0
  low = 0
  /** The bytes needed to store this integer: 2, 4 or 8. */
  width = 2

  /** Sets this integer from its text. Returns false if the text is not a canonical 64-bit integer. */
  parse(bytes: Buffer, from: number, length: number): boolean {
    const first = bytes[from]!
    if (length === 0 || length > DIGITS_MAX || (first !== MINUS && (first < ZERO || first > ZERO + 9))) return false
    const small = parseSafeInteger(bytes, from, length)
    if (!Number.isNaN(small)) {
      this.#set(Math.floor(small / TWO_32), small >>> 0)
      return true
    }
    if (length <= SAFE_DIGITS) return false
    const large = parseInt64(bytes, from, length)
    if (large === null) return false
    this.#set(Number(large >> 32n), Number(BigInt.asUintN(32, large)))
    return true
  }

  #set(high: number, low: number): void {
    this.high = high
    this.low = low
    const small = low | 0
    if (high !== small >> 31) this.width = 8
    else this.width = small <= INT16_MAX && small >= -INT16_MAX - 1 ? 2 : 4
  }

  read(view: DataView, at: number, width: number): void {
    if (width === 8) return this.#set(view.getInt32(at + 4, true), view.getUint32(at, true))
    const small = width === 2 ? view.getInt16(at, true) : view.getInt32(at, true)
    this.#set(small >> 31, small >>> 0)
  }

  /** Stores this integer in `width` bytes, which must be at least `this.width`. */
  write(view: DataView, at: number, width: number): void {
    if (width === 2) return view.setInt16(at, this.low, true)
    view.setInt32(at, this.low, true)
    if (width === 8) view.setInt32(at + 4, this.high, true)
  }

  /** Writes this integer as decimal text. Returns the offset after it. */
  spell(bytes: Buffer, at: number): number {
    if (this.width < 8 && (this.low | 0) !== -INT32_MAX - 1) return spellSmall(bytes, at, this.low | 0)
    const value = this.high * TWO_32 + this.low
    const text = Number.isSafeInteger(value) ? value : (BigInt(this.high) << 32n) | BigInt(this.low)
    return at + bytes.write(text.toString(), at, 'latin1')
  }

  /**
   * Binary search for this integer among `count` sorted integers of `width` bytes that start at `at`. Returns its
   * index, or -1 minus the insertion index if it is absent.
   */
  placeIn(view: DataView, at: number, width: number, count: number): number {
    if (this.width > width) return this.high < 0 ? -1 : -1 - count
    let from = 0
    let to = count - 1
    while (from <= to) {
      const middle = (from + to) >>> 1
      const order = this.#compare(view, at + middle * width, width)
      if (order === 0) return middle
      if (order > 0) from = middle + 1
      else to = middle - 1
    }
    return -1 - from
  }

  /** Compares this integer with the one stored at `at`. The result is positive if this one is greater. */
  #compare(view: DataView, at: number, width: number): number {
    if (width === 2) return (this.low | 0) - view.getInt16(at, true)
    if (width === 4) return (this.low | 0) - view.getInt32(at, true)
    const high = this.high - view.getInt32(at + 4, true)
    return high !== 0 ? high : this.low - view.getUint32(at, true)
  }
}

function spellSmall(bytes: Buffer, at: number, value: number): number {
  let start = at
  let left = value
  if (value < 0) {
    bytes[start++] = MINUS
    left = -value
  }
  let end = start + 1
  for (let rest = left; rest >= 10; rest = (rest / 10) | 0) end++
  for (let i = end - 1; i >= start; i--) {
    const rest = (left / 10) | 0
    bytes[i] = ZERO + left - rest * 10
    left = rest
  }
  return end
}
