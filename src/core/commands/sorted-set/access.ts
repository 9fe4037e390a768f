/**
 * Helpers that the sorted set commands share. After a command opens its set, `c.node` is the set's node, which any
 * change may move or delete.
 */
import {KEY_BYTES_MAX} from '../../../constants.ts'
import {EVENT_GENERIC, EVENT_SORTED_SET} from '../../storage/changes/events.ts'
import {ERR_TOO_LONG, ERR_WRONG_TYPE} from '../../execution/context.ts'
import {OP_PART_DELETE, OP_PART_SET} from '../../../record/op.ts'
import {NO_EXPIRY, TYPE_SORTED_SET, typeOf} from '../../storage/keyspace/node.ts'
import {PART_TYPE, SCORE_BYTES} from '../../storage/types/sorted-set/member-record.ts'
import {replyScore} from './score.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Context} from '../../execution/context.ts'

/**
 * Sets `c.node` to the sorted set that is key argument `i`, 0 if there is none. False (and the error is written) for
 * another type.
 */
export function openSet(c: Context, i = 1): boolean {
  return isSortedSet(c, c.lookup(i))
}

/** As `openSet`, counted as a hit or a miss. */
export function openSetToRead(c: Context, i = 1): boolean {
  return isSortedSet(c, c.lookupRead(i))
}

function isSortedSet(c: Context, node: number): boolean {
  c.node = node
  if (node === 0 || typeOf(c.keyspace.memory, node) === TYPE_SORTED_SET) return true
  c.fail(ERR_WRONG_TYPE)
  return false
}

/** The number of members of the open set. */
export function countOf(c: Context): number {
  return c.node === 0 ? 0 : c.types.sortedSets.count(c.node)
}

/** True if argument `i` is a member; then `c.types.sortedSets.score` is its score. */
export function findMember(c: Context, i: number): boolean {
  const {buf, off, len} = c.request
  return c.node !== 0 && c.types.sortedSets.get(c.node, buf, off[i]!, len[i]!)
}

/** The member that is argument `i` gets this score. */
export function setMemberScore(c: Context, i: number, score: number): void {
  const {buf, off, len} = c.request
  const change = c.changeOf(1, c.node, OP_PART_SET)
  change.type = PART_TYPE
  change.setPart(buf, off[i]!, len[i]!)
  c.scratch.writeDoubleLE(score)
  change.setValue(c.scratch, 0, SCORE_BYTES)
  change.at = NO_EXPIRY
  c.node = c.effects.apply(change)
}

/**
 * Deletes a member of the set in argument `i`, which must be the key that was looked up last. Deletes the key with its
 * last member.
 */
export function deleteMember(c: Context, i: number, bytes: Buffer, off: number, len: number): void {
  if (c.types.sortedSets.count(c.node) === 1) {
    c.effects.delete(c.bucket, c.node)
    c.node = 0
    return
  }
  const change = c.changeOf(i, c.node, OP_PART_DELETE)
  change.type = PART_TYPE
  change.setPart(bytes, off, len)
  c.node = c.effects.apply(change)
}

/** Sends `event` for the set in argument `i`, and `del` if the set is now gone. */
export function notifyDeleted(c: Context, event: string, i = 1): void {
  c.notify(EVENT_SORTED_SET, event, i)
  if (c.node === 0) c.notify(EVENT_GENERIC, 'del', i)
}

/**
 * True (and the error is written) if the key or a member is too long. The members are every `step`-th argument from
 * `first`.
 */
export function areNamesTooLong(c: Context, first: number, step: number): boolean {
  const {len, argc} = c.request
  let isTooLong = len[1]! > KEY_BYTES_MAX
  for (let i = first; i < argc; i += step) isTooLong ||= len[i]! > KEY_BYTES_MAX
  if (isTooLong) c.fail(ERR_TOO_LONG)
  return isTooLong
}

/** Writes the header for `count` members. With scores, they are pairs in RESP3 and a flat list in RESP2. */
export function beginMembers(out: ReplyWriter, count: number, hasScores: boolean): void {
  out.array(hasScores && out.proto === 2 ? count * 2 : count)
}

export function replyMember(
  out: ReplyWriter,
  bytes: Buffer,
  off: number,
  len: number,
  score: number,
  hasScores: boolean,
  view?: DataView,
): void {
  if (hasScores && out.proto === 3) out.array(2)
  out.bulk(bytes, off, len, view)
  if (hasScores) replyScore(out, score)
}
