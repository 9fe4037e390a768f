/**
 * Helpers that the hash commands share. After a command opens its hash, `c.node` is the hash's node, which any change
 * may move or delete. Expired fields are treated as missing, and a command that finds one deletes it.
 */
import {copyBytes} from '../../../base/bytes.ts'
import {KEY_BYTES_MAX} from '../../../constants.ts'
import {EVENT_GENERIC, EVENT_HASH} from '../../storage/changes/events.ts'
import {ERR_TOO_LONG, ERR_WRONG_TYPE} from '../../execution/context.ts'
import {OP_MAP_SET, OP_PARTS, PARTS_OF_HASH} from '../../../record/op.ts'
import {MORE, PAIRS_BYTES_MAX} from '../../../record/pairs.ts'
import {NO_EXPIRY, TYPE_HASH, typeOf} from '../../storage/keyspace/node.ts'
import {deletePart, expirePart} from '../../storage/types/part-expiry.ts'
import type {Context} from '../../execution/context.ts'

const pairs = Buffer.alloc(PAIRS_BYTES_MAX)
const pairsView = new DataView(pairs.buffer)

/**
 * Sets `c.node` to the hash that is key argument 1, 0 if there is none. False (and the error is written) for another
 * type.
 */
export function openHash(c: Context): boolean {
  const node = c.lookup(1)
  c.node = node
  if (node === 0 || typeOf(c.keyspace.memory, node) === TYPE_HASH) return true
  c.fail(ERR_WRONG_TYPE)
  return false
}

/** As `openHash`, counted as a hit or a miss. */
export function openHashToRead(c: Context): boolean {
  const node = c.lookupRead(1)
  c.node = node
  if (node === 0 || typeOf(c.keyspace.memory, node) === TYPE_HASH) return true
  c.fail(ERR_WRONG_TYPE)
  return false
}

/** Looks up the field that is argument `i`; true if it is there, and then `c.types.hashes` points at its value. */
export function findField(c: Context, i: number): boolean {
  const {buf, off, len} = c.request
  if (c.node === 0 || !c.types.hashes.get(c.node, buf, off[i]!, len[i]!)) return false
  if (c.types.hashes.expireAt > c.expiredAt) return true
  c.node = expirePart(c.effects, c.types.hashes, c.bucket, c.node, buf, off[i]!, len[i]!)
  return false
}

/** Writes the value of the field that is argument `i`, or null; true if there was one. */
export function replyField(c: Context, i: number): boolean {
  if (!findField(c, i)) {
    c.out.null()
    return false
  }
  const hashes = c.types.hashes
  c.out.bulk(hashes.bytes, hashes.offset, hashes.length, hashes.view)
  return true
}

/** Sets the field in argument `i` to argument `i + 1`, with the expiry `at`. True if the field is new. */
export function setField(c: Context, i: number, at: number): boolean {
  const {buf, off, len} = c.request
  const change = c.changeOf(1, c.node, OP_MAP_SET)
  change.setPart(buf, off[i]!, len[i]!)
  change.setValue(buf, off[i + 1]!, len[i + 1]!)
  change.at = at
  c.node = c.effects.apply(change)
  return c.types.hashes.replacedUntil <= c.expiredAt
}

/** Creates the hash from all pairs from argument 2 on, in one allocation. False if they must be set one by one. */
export function makeHash(c: Context): boolean {
  const {buf, off, len, argc} = c.request
  let used = 0
  for (let i = 2; i < argc; i += 2) {
    const [fieldLen, valueLen] = [len[i]!, len[i + 1]!]
    if (fieldLen >= MORE || valueLen >= MORE || used + 2 + fieldLen + valueLen > pairs.length) return false
    pairs[used++] = fieldLen
    pairs[used++] = valueLen
    copyBytes(pairs, pairsView, used, buf, off[i]!, fieldLen)
    copyBytes(pairs, pairsView, used + fieldLen, buf, off[i + 1]!, valueLen)
    used += fieldLen + valueLen
  }
  const change = c.changeOf(1, 0, OP_PARTS)
  change.type = PARTS_OF_HASH
  change.at = NO_EXPIRY
  change.setValue(pairs, 0, used)
  c.node = c.effects.applyNewHash(change)
  change.letGo()
  return c.node !== 0
}

/** Deletes the field that is argument `i`, which must be there. */
export function deleteField(c: Context, i: number): void {
  const {buf, off, len} = c.request
  c.node = deletePart(c.effects, c.types.hashes, c.bucket, c.node, buf, off[i]!, len[i]!)
}

/** Sends the `hdel` notification, and `del` if the hash is now gone. */
export function notifyDeleted(c: Context): void {
  c.notify(EVENT_HASH, 'hdel')
  if (c.node === 0) c.notify(EVENT_GENERIC, 'del')
}

/**
 * True (and the error is written) if the key or a field is too long. The fields are every `step`-th argument from
 * `first`.
 */
export function areNamesTooLong(c: Context, first: number, step: number): boolean {
  const {len, argc} = c.request
  let isTooLong = len[1]! > KEY_BYTES_MAX
  for (let i = first; i < argc; i += step) isTooLong ||= len[i]! > KEY_BYTES_MAX
  if (isTooLong) c.fail(ERR_TOO_LONG)
  return isTooLong
}
