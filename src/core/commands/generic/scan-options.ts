/** Arguments of SCAN, HSCAN, SSCAN and ZSCAN. */
import {matchesGlobAt} from '../../../base/glob.ts'
import {ERR_NOT_INTEGER, ERR_SYNTAX} from '../../execution/context.ts'
import {ownCursor} from '../database/cursor.ts'
import {MODULE_TYPES} from '../../../base/modules.ts'
import type {Context} from '../../execution/context.ts'

const STAR = 42
const CURSOR_MAX = 2n ** 64n - 1n
const COUNT_DEFAULT = 10
/** COUNT is only a hint, and is capped so that one call does not delay other clients. */
const COUNT_MAX = 4096

/** The TYPE with which BLESS SCAN asks for the protected keys. */
export const BLESSED_TYPE = 'no-evict'

export interface ScanOptions {
  /** Null: everything matches. */
  pattern: Buffer | null
  count: number
  /** As TYPE spells it; null: any type. */
  type: string | null
  /** False with NOVALUES of HSCAN and NOSCORES of ZSCAN. */
  hasValues: boolean
}

/**
 * Parses argument `i` as a cursor. Writes the error and returns NaN if it is invalid. As with strtoul, a sign and an
 * empty string are allowed. A cursor that kv never issued may be mapped to any other.
 */
export function givenCursor(c: Context, i: number): number {
  const small = c.integer(i)
  if (small >= 0) return small
  const text = c.latin1(i)
  if (/^([-+]?\d+)?$/.test(text)) {
    const value = BigInt(text)
    if (value <= CURSOR_MAX && value >= -CURSOR_MAX) return Number(BigInt.asUintN(53, value))
  }
  c.fail('ERR invalid cursor')
  return Number.NaN
}

/** As `givenCursor`, for the table of one bucket or value. */
export function scanCursor(c: Context, i: number): number {
  const given = givenCursor(c, i)
  return Number.isNaN(given) ? given : ownCursor(c, given)
}

/** Reads the options from argument `first` on; null if an error was written. */
export function scanOptions(c: Context, first: number): ScanOptions | null {
  const name = c.command.fullName
  const options: ScanOptions = {pattern: null, count: COUNT_DEFAULT, type: null, hasValues: true}
  for (let i = first; i < c.argc; i++) {
    const hasNext = i + 1 < c.argc
    if (c.is(i, 'COUNT') && hasNext) {
      const count = c.int64(++i)
      if (count === null) return refuse(c, ERR_NOT_INTEGER)
      if (count < 1n) return refuse(c, ERR_SYNTAX)
      options.count = Number(count > COUNT_MAX ? COUNT_MAX : count)
    } else if (c.is(i, 'MATCH') && hasNext) {
      options.pattern = patternOf(c, ++i)
    } else if (c.is(i, 'TYPE') && hasNext && /^(|cluster|db|bless\|)scan$/.test(name)) {
      const type = c.text(++i).toLowerCase()
      options.type = MODULE_TYPES.keys().find((known) => known.toLowerCase() === type) ?? type
    } else if (c.is(i, 'SLOT') && hasNext && name === 'clusterscan') {
      // CLUSTERSCAN parses this option itself.
      i++
    } else if (c.is(i, 'NOVALUES')) {
      if (name !== 'hscan') return refuse(c, 'ERR NOVALUES option can only be used in HSCAN')
      options.hasValues = false
    } else if (c.is(i, 'NOSCORES')) {
      if (name !== 'zscan') return refuse(c, 'ERR NOSCORES option can only be used in ZSCAN')
      options.hasValues = false
    } else return refuse(c, ERR_SYNTAX)
  }
  return options
}

export function isOfType({keyspace}: Context, node: number, {type}: ScanOptions): boolean {
  if (type === BLESSED_TYPE) return keyspace.blessed.has(keyspace.bucketOf(node), node)
  return type === null || type === keyspace.types.of(node).name
}

/** True if these bytes match. As in Redis, the empty string matches only `*` (null here) and the empty pattern. */
export function isMatch(pattern: Buffer | null, bytes: Buffer, from: number, length: number): boolean {
  if (pattern === null) return true
  if (length === 0) return pattern.length === 0
  return matchesGlobAt(pattern, 0, pattern.length, bytes, from, from + length, false)
}

/** Argument `i` as a pattern; null stands for the one that matches everything. */
export function patternOf(c: Context, i: number): Buffer | null {
  const pattern = c.copy(i)
  return pattern.length === 1 && pattern[0] === STAR ? null : pattern
}

function refuse(c: Context, error: string): null {
  c.fail(error)
  return null
}
