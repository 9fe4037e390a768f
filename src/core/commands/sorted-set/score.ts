/** Scores as text: read as strtod does it, written as Redis 7.2 writes a double. */
import {ERR_NOT_FLOAT} from '../../execution/context.ts'
import {PLAIN_MAX, scoreText} from '../../../resp/double-text.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Context} from '../../execution/context.ts'

const DECIMAL = /^[-+]?(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?$/i
const HEX = /^[-+]?0x([0-9a-f]*)\.?([0-9a-f]*)(?:p([-+]?\d+))?$/i
const INFINITE = /^[-+]?inf(?:inity)?$/i
/** A longer text is not accepted as a number. */
const TEXT_MAX = 5119
const EXACT_DIGITS = 15
const ZERO = 48
const POINT = 46

/** Parses the whole text as a number; NaN if it is not one. Overflow gives an infinity, and underflow gives 0. */
function numberOf(text: string): number {
  if (text.length > TEXT_MAX) return Number.NaN
  if (DECIMAL.test(text)) return Number(text)
  if (INFINITE.test(text)) return text.startsWith('-') ? -Infinity : Infinity
  const hex = HEX.exec(text)
  if (!hex || hex[1]! + hex[2]! === '') return Number.NaN
  const size = Number(BigInt(`0x${hex[1]}${hex[2]}`)) * 2 ** (Number(hex[3] ?? 0) - 4 * hex[2]!.length)
  return text.startsWith('-') ? -size : size
}

/**
 * Digits with at most one point between them, so few that one division gives the nearest double (Clinger 1990); NaN for
 * all else.
 */
export function plainNumber(bytes: Buffer, from: number, length: number): number {
  if (length === 0 || length > EXACT_DIGITS) return Number.NaN
  let value = 0
  let scale = 0
  for (let i = 0; i < length; i++) {
    const byte = bytes[from + i]!
    if (byte >= ZERO && byte <= ZERO + 9) {
      value = value * 10 + (byte - ZERO)
      scale *= 10
    } else if (byte === POINT && i > 0 && scale === 0) scale = 1
    else return Number.NaN
  }
  return scale === 0 ? value : value / scale
}

/** Parses argument `i` as a score. Writes the error and returns NaN if it is invalid. */
export function scoreArgument(c: Context, i: number, error = ERR_NOT_FLOAT): number {
  const plain = plainNumber(c.request.buf, c.request.off[i]!, c.request.len[i]!)
  if (!Number.isNaN(plain)) return plain
  const text = c.latin1(i)
  const score = numberOf(text)
  const isOutOfRange =
    !INFINITE.test(text) && (Math.abs(score) === Infinity || (score === 0 && /^[^ep]*[1-9]/i.test(text)))
  if (!Number.isNaN(score) && !isOutOfRange) return score
  c.fail(error)
  return Number.NaN
}

/**
 * Parses a bound of a range. Unlike a score, it may be empty, have leading blanks or be out of range, and anything
 * after a zero byte is ignored.
 */
export function limitOf(text: string): number {
  const whole = text.split('\0', 1)[0]!
  return whole === '' ? 0 : numberOf(whole.replace(/^[ \t\n\v\f\r]+/, ''))
}

export function replyScore(out: ReplyWriter, score: number): void {
  if (score > 0 && score < PLAIN_MAX && Number.isInteger(score)) out.wholeDouble(score)
  else out.doubleText(scoreText(score))
}
