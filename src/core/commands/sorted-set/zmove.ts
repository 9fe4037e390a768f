/** ZMOVE, BZMOVE and ZMOVEMEMBER, which move members with their scores to another sorted set in one step. */
import {ERR_SYNTAX, type Context} from '../../execution/context.ts'
import {readMovedMembers} from '../../../protocol/moved-members.ts'
import {OP_PART_SET} from '../../../record/op.ts'
import {EVENT_SORTED_SET} from '../../storage/changes/events.ts'
import {NO_EXPIRY, TYPE_SORTED_SET} from '../../storage/keyspace/node.ts'
import {PART_TYPE, SCORE_BYTES} from '../../storage/types/sorted-set/member-record.ts'
import {isKeyTooLong} from '../shared/arguments.ts'
import {waitForKeys, waitUntil} from '../shared/wait-for-keys.ts'
import {countOf, deleteMember, findMember, notifyDeleted, openSet} from './access.ts'
import {BY_SCORE, ranksOf, readLimits, type Ranks} from './range.ts'
import {replyScore} from './score.ts'

interface Member {
  readonly name: Buffer
  readonly score: number
}

/** Reads `[COUNT n]` from argument `i` on. NaN if the error is written. */
function readCount(c: Context, i: number, otherwise: number): number {
  if (i === c.argc) return otherwise
  const count = i + 2 === c.argc && c.is(i, 'COUNT') ? Number(c.int64(i + 1) ?? 0) : null
  if (count !== null && count > 0) return count
  c.fail(count === null ? ERR_SYNTAX : 'ERR count should be greater than 0')
  return Number.NaN
}

/** Leaves the source open. False if the reply is written, because of an error or because nothing can move. */
function openBoth(c: Context): boolean {
  if (isKeyTooLong(c, 2) || !openSet(c)) return false
  const source = c.node
  if (source !== 0 && !openSet(c, 2)) return false
  if (c.node !== source) return openSet(c)
  c.out.nullArray()
  return false
}

function move(c: Context, members: readonly Member[], event: string): void {
  if (members.length === 0) return c.out.nullArray()
  c.out.array(members.length)
  for (const {name, score} of members) {
    c.out.array(2)
    c.out.bulkBuffer(name)
    replyScore(c.out, score)
  }
  c.effects.beginGroup()
  openSet(c)
  for (const {name} of members) deleteMember(c, 1, name, 0, name.length)
  notifyDeleted(c, event)
  openSet(c, 2)
  if (members.filter((member) => add(c, member)).length > 0) c.notify(EVENT_SORTED_SET, 'zadd', 2)
  c.effects.endGroup()
}

/** Returns false if the destination has the member with that score already. */
function add(c: Context, {name, score}: Member): boolean {
  const {sortedSets} = c.types
  if (c.node !== 0 && sortedSets.get(c.node, name, 0, name.length) && sortedSets.score === score) return false
  const change = c.changeOf(2, c.node, OP_PART_SET)
  change.type = PART_TYPE
  change.setPart(name, 0, name.length)
  c.scratch.writeDoubleLE(score)
  change.setValue(c.scratch, 0, SCORE_BYTES)
  change.at = NO_EXPIRY
  c.node = c.effects.apply(change)
  return true
}

function moveRanks(c: Context, {rank, count, step}: Ranks, event: string): void {
  const members: Member[] = []
  const copy = (bytes: Buffer, off: number, len: number, score: number): void =>
    void members.push({name: Buffer.from(bytes.subarray(off, off + len)), score})
  if (count > 0) c.types.sortedSets.walk(c.node, rank, count, step, copy)
  move(c, members, event)
}

/** Argument 3 is MIN or MAX. `timeoutAt` is 0 if the command does not block. */
function moveEnd(c: Context, timeoutAt: number): void {
  const isMax = c.is(3, 'MAX')
  if (!isMax && !c.is(3, 'MIN')) return c.fail(ERR_SYNTAX)
  const until = timeoutAt === 0 ? 0 : waitUntil(c, timeoutAt)
  const wanted = Number.isNaN(until) ? until : readCount(c, timeoutAt === 0 ? 4 : 5, 1)
  if (Number.isNaN(wanted)) return
  const mayWait = timeoutAt !== 0 && !c.session.inTransaction && !c.copy(1).equals(c.copy(2))
  if (mayWait && c.lookup(1) === 0) return waitForKeys(c, TYPE_SORTED_SET, until)
  if (!openBoth(c)) return
  const all = countOf(c)
  moveRanks(
    c,
    {rank: isMax ? all - 1 : 0, count: Math.min(all, wanted), step: isMax ? -1 : 1},
    isMax ? 'zpopmax' : 'zpopmin',
  )
}

export function zmove(c: Context): void {
  if (!c.is(3, 'BYSCORE')) return moveEnd(c, 0)
  if (c.argc < 6) return c.fail("ERR wrong number of arguments for 'zmove' command")
  const range = readLimits(c, 4, BY_SCORE)
  const limit = range === null ? Number.NaN : readCount(c, 6, Infinity)
  if (!Number.isNaN(limit) && openBoth(c)) moveRanks(c, ranksOf(c, {...range!, limit}), 'zrem')
}

export function bzmove(c: Context): void {
  moveEnd(c, 4)
}

export function zmovemember(c: Context): void {
  const words = Array.from({length: c.argc}, (_, i) => c.copy(i))
  const named = readMovedMembers(words)
  if (typeof named === 'string') return c.fail(named)
  if (!openBoth(c)) return
  const {places, mustExist} = named
  const found = places.flatMap((i) => (findMember(c, i) ? [{i, name: words[i]!, score: c.types.sortedSets.score}] : []))
  openSet(c, 2)
  move(
    c,
    found.filter(({i}) => mustExist === null || findMember(c, i) === mustExist),
    'zrem',
  )
}
