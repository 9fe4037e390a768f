/**
 * Sorted set commands that read scores, ranks and counts: ZSCORE ZMSCORE ZCARD ZCOUNT ZLEXCOUNT ZRANK ZREVRANK ZSCAN.
 */
import {ERR_SYNTAX} from '../../execution/context.ts'
import {scanValue} from '../shared/scan-value.ts'
import {countOf, findMember, openSetToRead} from './access.ts'
import {Bound} from '../../storage/types/sorted-set/bound.ts'
import {scoreIn} from '../../storage/types/sorted-set/member-record.ts'
import {BY_LEX, BY_SCORE, ranksOf, readLimits} from './range.ts'
import {replyScore} from './score.ts'
import {scoreText} from '../../../resp/double-text.ts'
import type {Context} from '../../execution/context.ts'

export function zcard(c: Context): void {
  if (openSetToRead(c)) c.out.integer(countOf(c))
}

export function zscore(c: Context): void {
  if (openSetToRead(c)) replyScoreOf(c, 2)
}

export function zmscore(c: Context): void {
  if (!openSetToRead(c)) return
  c.out.array(c.argc - 2)
  for (let i = 2; i < c.argc; i++) replyScoreOf(c, i)
}

function replyScoreOf(c: Context, i: number): void {
  if (findMember(c, i)) replyScore(c.out, c.types.sortedSets.score)
  else c.out.null()
}

export function zcount(c: Context): void {
  countRange(c, BY_SCORE)
}

export function zlexcount(c: Context): void {
  countRange(c, BY_LEX)
}

function countRange(c: Context, by: number): void {
  const range = readLimits(c, 2, by)
  if (range !== null && openSetToRead(c)) c.out.integer(ranksOf(c, range).count)
}

export function zrank(c: Context): void {
  replyRank(c, false)
}

export function zrevrank(c: Context): void {
  replyRank(c, true)
}

function replyRank(c: Context, isReversed: boolean): void {
  if (c.argc > 4) return c.wrongArity()
  const hasScore = c.argc === 4
  if (hasScore && !c.is(3, 'WITHSCORE')) return c.fail(ERR_SYNTAX)
  if (!openSetToRead(c)) return
  const {out, request, types} = c
  if (!findMember(c, 2)) return hasScore ? out.nullArray() : out.null()
  const {score} = types.sortedSets
  const place = new Bound().atMember(score, request.buf, request.off[2]!, request.len[2]!, false)
  const rank = types.sortedSets.rank(c.node, place)
  if (hasScore) out.array(2)
  out.integer(isReversed ? countOf(c) - 1 - rank : rank)
  if (hasScore) replyScore(out, score)
}

export function zscan(c: Context): void {
  scanValue(c, openSetToRead, (member) => Buffer.from(scoreText(scoreIn(member))))
}
