/** Sorted set commands for ranges: ZRANGE with its older forms, and ZRANGESTORE. Long ones run as jobs. */
import {isKeyTooLong} from '../shared/arguments.ts'
import {LockedKey} from '../../execution/running/locked-key.ts'
import {isLarge} from '../../storage/keyspace/node.ts'
import {beginMembers, openSetToRead, replyMember} from './access.ts'
import {rangeFormat, startRange} from './jobs-range.ts'
import {copyOfRanks, startStore} from './jobs-store.ts'
import {BY_LEX, BY_RANK, BY_SCORE, ranksOf, readRange} from './range.ts'
import type {Context} from '../../execution/context.ts'
import type {RangeKind} from './range.ts'

/** More members are returned by a job. */
const DIRECT_MAX = 1000

function giver(by: number | null, isReversed: boolean | null): (c: Context) => void {
  const kind: RangeKind = {by, isReversed, at: 2, isStored: false}
  return (c) => give(c, kind)
}

export const zrange = giver(null, null)
export const zrevrange = giver(BY_RANK, true)
export const zrangebyscore = giver(BY_SCORE, false)
export const zrevrangebyscore = giver(BY_SCORE, true)
export const zrangebylex = giver(BY_LEX, false)
export const zrevrangebylex = giver(BY_LEX, true)

function give(c: Context, kind: RangeKind): void {
  const range = readRange(c, kind)
  if (range === null || !openSetToRead(c)) return
  const {out} = c
  const ranks = ranksOf(c, range)
  const {hasScores} = range
  if (ranks.count > DIRECT_MAX) return startRange(c, ranks, rangeFormat(hasScores))
  beginMembers(out, ranks.count, hasScores)
  if (ranks.count === 0) return
  if (!hasScores && isLarge(c.keyspace.memory, c.node)) {
    return c.types.sortedSets.large.replyNames(c.node, ranks.rank, ranks.count, ranks.step, out)
  }
  c.types.sortedSets.walk(c.node, ranks.rank, ranks.count, ranks.step, (bytes, off, len, score, view) => {
    replyMember(out, bytes, off, len, score, hasScores, view)
  })
}

const STORED: RangeKind = {by: null, isReversed: null, at: 3, isStored: true}

export function zrangestore(c: Context): void {
  const range = readRange(c, STORED)
  if (range === null || isKeyTooLong(c, 1) || !openSetToRead(c, 2)) return
  const ranks = ranksOf(c, range)
  startStore(c, 1, copyOfRanks(new LockedKey(c, 2), [ranks]), 'zrangestore')
}
