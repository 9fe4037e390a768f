/** Updates a hash or a set when one of its parts is removed, by a command or by expiry. */
import {EVENT_GENERIC} from '../changes/events.ts'
import type {ExpiryEffects} from './expiry-effects.ts'

/** The store of a type whose parts can expire. */
export interface ExpiringParts {
  /** The op and the type of the record that deletes a part. */
  readonly deletion: {readonly op: number; readonly type: number}
  /** The notification for an expired part: its EVENT_* and its name. */
  readonly expired: {readonly kind: number; readonly event: string}
  count(node: number): number
}

/**
 * Deletes a part, which must exist. Returns the key's node, or 0 if that was the last part. In that case the record is
 * a DELETE of the key, so that a key that is created again starts without an expiry wherever the records are replayed.
 */
export function deletePart(
  effects: ExpiryEffects,
  store: ExpiringParts,
  bucket: number,
  node: number,
  name: Buffer,
  from: number,
  length: number,
): number {
  const {keyspace, own} = effects
  if (store.count(node) === 1) {
    effects.delete(bucket, node)
    return 0
  }
  keyspace.aim(own, bucket, node)
  own.op = store.deletion.op
  own.type = store.deletion.type
  own.setPart(name, from, length)
  const left = effects.apply(own)
  own.letGo()
  return left
}

/** Deletes an expired part, if this node may do so. Returns the key's node, or 0 if that was its last part. */
export function expirePart(
  effects: ExpiryEffects,
  store: ExpiringParts,
  bucket: number,
  node: number,
  name: Buffer,
  from: number,
  length: number,
): number {
  if (!effects.mayExpire(bucket, node)) return node
  effects.countExpiredFields(bucket, 1)
  const key = effects.keyFor(store.expired.kind | EVENT_GENERIC, node)
  effects.watches.isOfNode = true
  const left = deletePart(effects, store, bucket, node, name, from, length)
  effects.watches.isOfNode = false
  if (key !== null) tellExpired(effects, store, key, left === 0)
  return left
}

/** Deletes a key whose parts have all expired, if this node may do so. */
export function expireAllParts(effects: ExpiryEffects, store: ExpiringParts, bucket: number, node: number): void {
  if (!effects.mayExpire(bucket, node)) return
  effects.countExpiredFields(bucket, store.count(node))
  const key = effects.keyFor(store.expired.kind | EVENT_GENERIC, node)
  effects.deleteOfNode(bucket, node)
  if (key !== null) tellExpired(effects, store, key, true)
}

function tellExpired({events}: ExpiryEffects, {expired}: ExpiringParts, key: Buffer, isLast: boolean): void {
  if ((events.mask & expired.kind) !== 0) events.emit(expired.kind, expired.event, key, 0, key.length)
  if (isLast && (events.mask & EVENT_GENERIC) !== 0) events.emit(EVENT_GENERIC, 'del', key, 0, key.length)
}
