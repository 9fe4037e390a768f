/** Updates a hash when a field is removed, by a command or by expiry. */
import {EVENT_GENERIC, EVENT_HASH} from '../../changes/events.ts'
import {OP_MAP_DELETE} from '../../../../record/op.ts'
import type {ExpiryEffects} from '../expiry-effects.ts'
import type {HashStore} from './hash-store.ts'

/**
 * Deletes a field, which must exist. Returns the hash's node, or 0 if that was the last field. In that case the record
 * is a DELETE of the key, so that a hash that is created again starts without an expiry wherever the records are
 * replayed.
 */
export function deleteField(
  effects: ExpiryEffects,
  hashes: HashStore,
  bucket: number,
  node: number,
  field: Buffer,
  from: number,
  length: number,
): number {
  const {keyspace, own} = effects
  if (hashes.count(node) === 1) {
    effects.delete(bucket, node)
    return 0
  }
  keyspace.aim(own, bucket, node)
  own.op = OP_MAP_DELETE
  own.setPart(field, from, length)
  const hash = effects.apply(own)
  own.letGo()
  return hash
}

/** Deletes an expired field, if this node may do so. Returns the hash's node, or 0 if that was its last field. */
export function expireField(
  effects: ExpiryEffects,
  hashes: HashStore,
  bucket: number,
  node: number,
  field: Buffer,
  from: number,
  length: number,
): number {
  if (!effects.mayExpire(bucket, node)) return node
  effects.countExpiredFields(bucket, 1)
  const key = effects.keyFor(EVENT_HASH | EVENT_GENERIC, node)
  effects.watches.isOfNode = true
  const hash = deleteField(effects, hashes, bucket, node, field, from, length)
  effects.watches.isOfNode = false
  if (key !== null) tellExpired(effects, key, hash === 0)
  return hash
}

/** Deletes a hash whose fields have all expired, if this node may do so. */
export function expireHash(effects: ExpiryEffects, hashes: HashStore, bucket: number, node: number): void {
  if (!effects.mayExpire(bucket, node)) return
  effects.countExpiredFields(bucket, hashes.count(node))
  const key = effects.keyFor(EVENT_HASH | EVENT_GENERIC, node)
  effects.deleteOfNode(bucket, node)
  if (key !== null) tellExpired(effects, key, true)
}

function tellExpired({events}: ExpiryEffects, key: Buffer, isLast: boolean): void {
  if ((events.mask & EVENT_HASH) !== 0) events.emit(EVENT_HASH, 'hexpired', key, 0, key.length)
  if (isLast && (events.mask & EVENT_GENERIC) !== 0) events.emit(EVENT_GENERIC, 'del', key, 0, key.length)
}
