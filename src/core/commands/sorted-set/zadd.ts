/**
 * Sorted set commands that set scores: ZADD ZINCRBY.
 *
 * Hot path: ZADD of one member, measured by `npm run bench`.
 */
import {EVENT_SORTED_SET} from '../../storage/changes/events.ts'
import {ERR_SYNTAX} from '../../execution/context.ts'
import {areNamesTooLong, findMember, openSet, setMemberScore} from './access.ts'
import {replyScore, scoreArgument} from './score.ts'
import type {Context} from '../../execution/context.ts'

const NX = 1
const XX = 2
const GT = 4
const LT = 8
const CH = 16
const INCR = 32
const OPTIONS: readonly (readonly [word: string, bit: number])[] = [
  ['NX', NX],
  ['XX', XX],
  ['GT', GT],
  ['LT', LT],
  ['CH', CH],
  ['INCR', INCR],
]
const EXCLUSIVE = [GT | NX, LT | NX, GT | LT]
const NINE = 57

/** The results of `put`. */
const UNCHANGED = 0
const SKIPPED = 1
const ADDED = 2
const UPDATED = 3
const NOT_A_NUMBER = 4

export function zadd(c: Context): void {
  // No option begins with a digit or a sign.
  if (c.argc === 4 && c.request.buf[c.request.off[2]!]! <= NINE) return add(c, 2, 0)
  let options = 0
  let first = 2
  for (; first < c.argc; first++) {
    const option = OPTIONS.find(([word]) => c.is(first, word))
    if (!option) break
    options |= option[1]
  }
  const pairs = (c.argc - first) / 2
  if (pairs === 0 || !Number.isInteger(pairs)) return c.fail(ERR_SYNTAX)
  if ((options & (NX | XX)) === (NX | XX)) {
    return c.fail('ERR XX and NX options at the same time are not compatible')
  }
  if (EXCLUSIVE.some((both) => (options & both) === both)) {
    return c.fail('ERR GT, LT, and/or NX options at the same time are not compatible')
  }
  if ((options & INCR) !== 0 && pairs > 1) {
    return c.fail('ERR INCR option supports a single increment-element pair')
  }
  add(c, first, options)
}

export function zincrby(c: Context): void {
  add(c, 2, INCR)
}

/** The pairs of score and member from argument `first` on. */
function add(c: Context, first: number, options: number): void {
  const one = scoreArgument(c, first)
  if (Number.isNaN(one)) return
  const isSingle = c.argc - first === 2
  const scores = isSingle ? null : scoresFrom(c, first)
  if ((!isSingle && scores === null) || areNamesTooLong(c, first + 1, 2) || !openSet(c)) return
  if (scores === null) return addOne(c, first + 1, one, options)
  let [added, updated] = [0, 0]
  c.effects.beginParts(c.bucket)
  for (const [n, score] of scores.entries()) {
    const result = put(c, first + 2 * n + 1, score, options)
    if (result === ADDED) added++
    else if (result === UPDATED) updated++
  }
  c.effects.endParts()
  if (added + updated > 0) c.notify(EVENT_SORTED_SET, 'zadd')
  c.out.integer((options & CH) !== 0 ? added + updated : added)
}

/** Parses all scores before anything is changed. Null if one is invalid. */
function scoresFrom(c: Context, first: number): number[] | null {
  const scores: number[] = []
  for (let i = first; i < c.argc; i += 2) {
    const score = scoreArgument(c, i)
    if (Number.isNaN(score)) return null
    scores.push(score)
  }
  return scores
}

function addOne(c: Context, i: number, score: number, options: number): void {
  const isIncrement = (options & INCR) !== 0
  const result = put(c, i, score, options)
  if (result === NOT_A_NUMBER) return c.fail('ERR resulting score is not a number (NaN)')
  if (result >= ADDED) c.notify(EVENT_SORTED_SET, isIncrement ? 'zincr' : 'zadd')
  if (!isIncrement) c.out.integer(result === ADDED || (result === UPDATED && (options & CH) !== 0) ? 1 : 0)
  else if (result === SKIPPED) c.out.null()
  else replyScore(c.out, c.types.sortedSets.score)
}

/**
 * Gives the member that is argument `i` a score, unless the options forbid it; `sortedSets.score` is the one that it
 * has then.
 */
function put(c: Context, i: number, by: number, options: number): number {
  const {sortedSets} = c.types
  if (!findMember(c, i)) {
    if ((options & XX) !== 0) return SKIPPED
    setMemberScore(c, i, by)
    sortedSets.score = by
    return ADDED
  }
  if ((options & NX) !== 0) return SKIPPED
  const was = sortedSets.score
  const score = (options & INCR) !== 0 ? was + by : by
  if (Number.isNaN(score)) return NOT_A_NUMBER
  if (((options & GT) !== 0 && score <= was) || ((options & LT) !== 0 && score >= was)) return SKIPPED
  if (score === was) return UNCHANGED
  setMemberScore(c, i, score)
  sortedSets.score = score
  return UPDATED
}
