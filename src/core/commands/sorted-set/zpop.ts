/**
 * Sorted set commands that pop the lowest or highest scores, blocking or not: ZPOPMIN ZPOPMAX ZMPOP BZPOPMIN BZPOPMAX
 * BZMPOP.
 */
import {INT64_MAX} from '../../../base/numbers.ts'
import {ERR_SYNTAX} from '../../execution/context.ts'
import {waitForKeys, waitUntil} from '../shared/wait-for-keys.ts'
import {TYPE_SORTED_SET, isLarge, keyLength, keyOffset, pageBytes} from '../../storage/keyspace/node.ts'
import {countOf, deleteMember, notifyDeleted, openSet} from './access.ts'
import {startRemove} from './jobs-remove.ts'
import {replyScore} from './score.ts'
import {DIRECT_MAX, take} from './zremove.ts'
import type {Context} from '../../execution/context.ts'
import type {RangeFormat} from './jobs-range.ts'
import type {Ranks} from './range.ts'

const PAIRS: RangeFormat = {head: (out, taken) => out.array(taken), give: memberGiver(true)}
const FLAT: RangeFormat = {head: (out, taken) => out.array(taken * 2), give: memberGiver(false)}

export function zpopmin(c: Context): void {
  popOne(c, false)
}

export function zpopmax(c: Context): void {
  popOne(c, true)
}

function popOne(c: Context, isMax: boolean): void {
  if (c.argc > 3) return c.fail(ERR_SYNTAX)
  const hasCount = c.argc === 3
  const count = hasCount ? countArgument(c, 2, 0n, 'ERR value is out of range, must be positive') : 1
  if (Number.isNaN(count) || !openSet(c)) return
  pop(c, 1, isMax, count, hasCount && c.out.proto === 3 ? PAIRS : FLAT)
}

/** Writes a member with its score, as a pair or one after the other. */
function memberGiver(isNested: boolean): RangeFormat['give'] {
  return (out, bytes, off, len, score) => {
    if (isNested) out.array(2)
    out.bulk(bytes, off, len)
    replyScore(out, score)
  }
}

/** Argument `i`, which must not be below `least`; NaN if an error was written. */
function countArgument(c: Context, i: number, least: bigint, error: string): number {
  const count = c.int64(i)
  if (count !== null && count >= least && count <= INT64_MAX) return Number(count)
  c.fail(error)
  return Number.NaN
}

/**
 * Pops up to `wanted` of the lowest or highest members, and replies with them. The set is in argument `i`, and must be
 * the one opened last.
 */
function pop(c: Context, i: number, isMax: boolean, wanted: number, format: RangeFormat): void {
  const all = countOf(c)
  const ranks: Ranks = {rank: isMax ? all - 1 : 0, count: Math.min(wanted, all), step: isMax ? -1 : 1}
  const event = isMax ? 'zpopmax' : 'zpopmin'
  if (ranks.count > DIRECT_MAX) return startRemove(c, i, ranks, event, format)
  format.head(c.out, ranks.count)
  if (ranks.count === 0) return
  if (ranks.count === 1 && isLarge(c.keyspace.memory, c.node)) givePicked(c, i, ranks.rank, format)
  else if (ranks.count === 1) giveOne(c, i, ranks.rank, format)
  else for (const {name, score} of take(c, i, ranks)) format.give(c.out, name, 0, name.length, score)
  notifyDeleted(c, event, i)
}

/** Writes the member of this rank to the reply without copying it first, and deletes it. */
function giveOne(c: Context, i: number, rank: number, format: RangeFormat): void {
  let name = c.request.buf
  let at = 0
  let length = 0
  c.types.sortedSets.walk(c.node, rank, 1, 1, (bytes, off, len, score) => {
    format.give(c.out, bytes, off, len, score)
    name = bytes
    at = off
    length = len
  })
  deleteMember(c, i, name, at, length)
}

/** Like `giveOne`, for a large set. */
function givePicked(c: Context, i: number, rank: number, format: RangeFormat): void {
  const {memory} = c.keyspace
  const {large} = c.types.sortedSets
  const member = large.pick(c.node, rank)
  const bytes = pageBytes(memory, member)
  const at = keyOffset(memory, member)
  const length = keyLength(memory, member)
  format.give(c.out, bytes, at, length, large.scoreOf(member))
  deleteMember(c, i, bytes, at, length)
}

export function bzpopmin(c: Context): void {
  popFirst(c, false)
}

export function bzpopmax(c: Context): void {
  popFirst(c, true)
}

/** BZPOPMIN key ... timeout: one member of the first key that has some. */
function popFirst(c: Context, isMax: boolean): void {
  const last = c.argc - 2
  const until = waitUntil(c, last + 1)
  if (Number.isNaN(until)) return
  const i = findSet(c, 1, last)
  if (i < 0) return
  if (i === 0) return c.session.inTransaction ? c.out.nullArray() : waitForKeys(c, TYPE_SORTED_SET, until)
  const head: RangeFormat['head'] = (out) => {
    out.array(3)
    c.replyKey(i)
  }
  pop(c, i, isMax, 1, {head, give: memberGiver(false)})
}

/** Opens the first sorted set among these keys; 0: there is none, -1: the error is written. */
function findSet(c: Context, first: number, last: number): number {
  for (let i = first; i <= last; i++) {
    if (!openSet(c, i)) return -1
    if (c.node !== 0) return i
  }
  return 0
}

export function zmpop(c: Context): void {
  popSome(c, 1, 0)
}

export function bzmpop(c: Context): void {
  popSome(c, 2, 1)
}

/**
 * [timeout] numkeys key ... MIN|MAX [COUNT count]: pops from the first non-empty key. `countAt` is the index of
 * numkeys. `timeout` is the index of the timeout argument, or 0 if the command does not block.
 */
function popSome(c: Context, countAt: number, timeout: number): void {
  const keys = countArgument(c, countAt, 1n, 'ERR numkeys should be greater than 0')
  if (Number.isNaN(keys)) return
  const where = countAt + keys + 1
  if (where >= c.argc || (!c.is(where, 'MIN') && !c.is(where, 'MAX'))) return c.fail(ERR_SYNTAX)
  const isMax = c.is(where, 'MAX')
  let count = 1
  if (c.argc > where + 1) {
    if (!c.is(where + 1, 'COUNT') || c.argc === where + 2) return c.fail(ERR_SYNTAX)
    count = countArgument(c, where + 2, 1n, 'ERR count should be greater than 0')
    if (Number.isNaN(count)) return
    if (c.argc > where + 3) return c.fail(ERR_SYNTAX)
  }
  const until = timeout === 0 ? Number.NaN : waitUntil(c, timeout)
  if (timeout !== 0 && Number.isNaN(until)) return
  const i = findSet(c, countAt + 1, where - 1)
  if (i < 0) return
  if (i === 0) {
    if (timeout === 0 || c.session.inTransaction) return c.out.nullArray()
    return waitForKeys(c, TYPE_SORTED_SET, until)
  }
  const key = c.copy(i).subarray(c.tagBytes)
  const head: RangeFormat['head'] = (out, taken) => {
    out.array(2)
    out.bulkBuffer(key)
    out.array(taken)
  }
  pop(c, i, isMax, count, {head, give: memberGiver(true)})
}
