/** The range of members that a command selects by rank, score or name. Every range is converted to ranks. */
import {ERR_NOT_INTEGER, ERR_SYNTAX} from '../../execution/context.ts'
import {Bound} from '../../storage/types/sorted-set/bound.ts'
import {countOf} from './access.ts'
import {limitOf} from './score.ts'
import type {Context} from '../../execution/context.ts'

export const BY_RANK = 0
export const BY_SCORE = 1
export const BY_LEX = 2

const OPEN = '('.charCodeAt(0)
const CLOSED = '['.charCodeAt(0)
const MINUS = '-'.charCodeAt(0)
const PLUS = '+'.charCodeAt(0)

export interface Range {
  /** BY_RANK, BY_SCORE or BY_LEX. */
  readonly by: number
  readonly isReversed: boolean
  readonly hasScores: boolean
  /** LIMIT's offset and count. A negative offset selects nothing, and a negative limit selects all the rest. */
  readonly offset: number
  readonly limit: number
  /** BY_RANK: the first and the last, from the end if below 0. */
  readonly first: number
  readonly last: number
  /** BY_SCORE and BY_LEX: the lower and the upper bound. */
  readonly from: Bound | null
  readonly to: Bound | null
}

/** `count` members from a rank on, backwards if `step` is -1. */
export interface Ranks {
  readonly rank: number
  readonly count: number
  readonly step: number
}

/** The properties of a range that the command's name fixes. Null: its options decide. */
export interface RangeKind {
  readonly by: number | null
  readonly isReversed: boolean | null
  /** Argument with the first limit; options follow the second one. */
  readonly at: number
  readonly isStored: boolean
}

interface Options {
  by: number | null
  isReversed: boolean | null
  hasScores: boolean
  offset: number
  limit: number
}

/** Reads limits and options; null if an error was written. */
export function readRange(c: Context, kind: RangeKind): Range | null {
  const options = readOptions(c, kind)
  if (options === null) return null
  const by = options.by ?? BY_RANK
  const isReversed = options.isReversed ?? false
  if (options.limit !== -1 && by === BY_RANK) {
    return refuse(c, `${ERR_SYNTAX}, LIMIT is only supported in combination with either BYSCORE or BYLEX`)
  }
  if (options.hasScores && by === BY_LEX) {
    return refuse(c, `${ERR_SYNTAX}, WITHSCORES not supported in combination with BYLEX`)
  }
  const {hasScores, offset, limit} = options
  return readLimits(c, kind.at, by, {isReversed, hasScores, offset, limit})
}

function readOptions(c: Context, kind: RangeKind): Options | null {
  const options: Options = {by: kind.by, isReversed: kind.isReversed, hasScores: false, offset: 0, limit: -1}
  for (let i = kind.at + 2; i < c.argc; i++) {
    if (!kind.isStored && c.is(i, 'WITHSCORES')) options.hasScores = true
    else if (c.is(i, 'LIMIT') && i + 2 < c.argc) {
      const offset = c.int64(i + 1)
      const limit = offset === null ? null : c.int64(i + 2)
      if (offset === null || limit === null) return refuse(c, ERR_NOT_INTEGER)
      options.offset = Number(offset)
      options.limit = Number(limit)
      i += 2
    } else if (options.isReversed === null && c.is(i, 'REV')) options.isReversed = true
    else if (options.by === null && c.is(i, 'BYLEX')) options.by = BY_LEX
    else if (options.by === null && c.is(i, 'BYSCORE')) options.by = BY_SCORE
    else return refuse(c, ERR_SYNTAX)
  }
  return options
}

type Given = Pick<Range, 'isReversed' | 'hasScores' | 'offset' | 'limit'>
const ALL: Given = {isReversed: false, hasScores: false, offset: 0, limit: -1}

/** The two limits from argument `at` on; null if an error was written. */
export function readLimits(c: Context, at: number, by: number, given: Given = ALL): Range | null {
  const {isReversed, hasScores, offset, limit} = given
  if (by === BY_RANK) {
    const first = c.index(at)
    const last = c.index(at + 1)
    if (Number.isNaN(first) || Number.isNaN(last)) return refuse(c, ERR_NOT_INTEGER)
    return {isReversed, hasScores, offset, limit, by, first, last, from: null, to: null}
  }
  const low = isReversed ? at + 1 : at
  const high = isReversed ? at : at + 1
  const read = by === BY_SCORE ? scoreBound : nameBound
  const from = read(c, low, false)
  const to = read(c, high, true)
  if (from === null || to === null) {
    return refuse(c, by === BY_SCORE ? 'ERR min or max is not a float' : 'ERR min or max not valid string range item')
  }
  return {isReversed, hasScores, offset, limit, by, first: 0, last: -1, from, to}
}

/** `(` leaves the limit itself out. `isEnd`: it is the upper one. */
function scoreBound(c: Context, i: number, isEnd: boolean): Bound | null {
  const text = c.latin1(i)
  const isOpen = text.startsWith('(')
  const score = limitOf(isOpen ? text.slice(1) : text)
  return Number.isNaN(score) ? null : new Bound().atScore(score, isEnd !== isOpen)
}

function nameBound(c: Context, i: number, isEnd: boolean): Bound | null {
  const {buf, off, len} = c.request
  const [at, length] = [off[i]!, len[i]!]
  const sign = length === 0 ? 0 : buf[at]!
  if (length === 1 && (sign === MINUS || sign === PLUS)) return new Bound().atEnd(sign === PLUS)
  if (sign !== OPEN && sign !== CLOSED) return null
  // Copy the name, because a job may need it after the request's buffer is reused.
  const name = c.copy(i)
  return new Bound().atName(name, 1, length - 1, isEnd !== (sign === OPEN))
}

/** The ranks of the range in the set that was opened. */
export function ranksOf(c: Context, range: Range): Ranks {
  const count = countOf(c)
  const step = range.isReversed ? -1 : 1
  let start = 0
  let size = 0
  if (range.by === BY_RANK) {
    start = Math.max(0, range.first < 0 ? range.first + count : range.first)
    const last = Math.min(count - 1, range.last < 0 ? range.last + count : range.last)
    size = Math.max(0, last - start + 1)
    return {rank: range.isReversed ? count - 1 - start : start, count: size, step}
  }
  if (count > 0) {
    start = c.types.sortedSets.rank(c.node, range.from!)
    size = Math.max(0, c.types.sortedSets.rank(c.node, range.to!) - start)
  }
  const left = range.offset < 0 ? 0 : Math.max(0, size - range.offset)
  const taken = range.limit < 0 ? left : Math.min(left, range.limit)
  const first = range.isReversed ? start + size - 1 - range.offset : start + range.offset
  return {rank: first, count: taken, step}
}

function refuse(c: Context, error: string): null {
  c.fail(error)
  return null
}
