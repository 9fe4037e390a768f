/**
 * Helpers that the set commands share. After a command opens its set, `c.node` is the set's node, which any change may
 * move or delete.
 */
import {KEY_BYTES_MAX} from '../../../constants.ts'
import {EVENT_GENERIC} from '../../storage/changes/events.ts'
import {ERR_TOO_LONG, ERR_WRONG_TYPE} from '../../execution/context.ts'
import {NO_EXPIRY, TYPE_SET, typeOf} from '../../storage/keyspace/node.ts'
import {OP_PART_SET} from '../../../record/op.ts'
import {deletePart, expirePart} from '../../storage/types/part-expiry.ts'
import {readMember} from '../../storage/types/set/set-part.ts'
import type {Context} from '../../execution/context.ts'

/** True if the node is a set, or 0; else the error is written. */
export function isSetOrNone(c: Context, node: number): boolean {
  if (node === 0 || typeOf(c.keyspace.memory, node) === TYPE_SET) return true
  c.fail(ERR_WRONG_TYPE)
  return false
}

/**
 * Sets `c.node` to the set that is key argument 1, 0 if there is none. False (and the error is written) for another
 * type.
 */
export function openSet(c: Context): boolean {
  c.node = c.lookup(1)
  return isSetOrNone(c, c.node)
}

/** As `openSet`, counted as a hit or a miss. */
export function openSetToRead(c: Context): boolean {
  c.node = c.lookupRead(1)
  return isSetOrNone(c, c.node)
}

/**
 * True if argument `i` is a member of the set that is open. `c.types.sets.expireAt` is then its expiry. A member that
 * has expired is deleted.
 */
export function hasMember(c: Context, i: number): boolean {
  const {buf, off, len} = c.request
  const {sets} = c.types
  if (c.node === 0 || !sets.has(c.node, buf, off[i]!, len[i]!)) return false
  if (sets.expireAt > c.expiredAt) return true
  c.node = expirePart(c.effects, sets, c.bucket, c.node, buf, off[i]!, len[i]!)
  // The member is still there if this node may not delete it.
  sets.expireAt = 0
  return false
}

/** Like `setMember`, for a member that never expires. `hasMember` must just have returned false for it. */
export function addMember(c: Context, key: number, i: number): void {
  c.types.sets.isNew = c.types.sets.expireAt !== 0
  setMember(c, key, i, NO_EXPIRY)
}

/** Puts argument `i` with this expiry into the set in argument `key`, which must be the key that was looked up last. */
export function setMember(c: Context, key: number, i: number, at: number): void {
  const {buf, off, len} = c.request
  const change = c.changeOf(key, c.node, OP_PART_SET)
  readMember(change, buf, off[i]!, len[i]!, at)
  c.node = c.effects.apply(change)
}

/** Removes a member of the open set, and deletes the set if that was the last one. */
export function removeMember(c: Context, member: Buffer, from: number, length: number): void {
  c.node = deletePart(c.effects, c.types.sets, c.bucket, c.node, member, from, length)
}

/** Sends the `del` notification if the set is now gone. */
export function notifyGone(c: Context): void {
  if (c.node === 0) c.notify(EVENT_GENERIC, 'del')
}

/** True (and the error is written) if the key or a member from argument `first` on is too long. */
export function areNamesTooLong(c: Context, first: number): boolean {
  const {len, argc} = c.request
  let isTooLong = len[1]! > KEY_BYTES_MAX
  for (let i = first; i < argc; i++) isTooLong ||= len[i]! > KEY_BYTES_MAX
  if (isTooLong) c.fail(ERR_TOO_LONG)
  return isTooLong
}
