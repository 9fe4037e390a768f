/** Updates a hash when a field is removed, by a command or by expiry. */
import {EVENT_GENERIC, EVENT_MAP} from '../../changes/events.ts'
import {OP_MAP_DELETE} from '../../../../record/op.ts'
import type {ExpiryEffects} from '../expiry-effects.ts'
import type {MapStore} from './hash-store.ts'

/**
 * Field of the map, which must be there, is gone, and the map with its last field. Returns the map's node, or 0 if it went: then the
 * record says that the key is deleted, so that a map that is made anew begins without an expiry wherever it is replayed.
 */
export function deleteField(
  effects: ExpiryEffects,
  maps: MapStore,
  bucket: number,
  node: number,
  field: Buffer,
  from: number,
  length: number,
): number {
  const {keyspace, own} = effects
  if (maps.count(node) === 1) {
    effects.delete(bucket, node)
    return 0
  }
  keyspace.aim(own, bucket, node)
  own.op = OP_MAP_DELETE
  own.setPart(field, from, length)
  const map = effects.apply(own)
  own.letGo()
  return map
}

/** The time of a field has come. Returns the map's node, or 0 if it went with the field. */
export function expireField(
  effects: ExpiryEffects,
  maps: MapStore,
  bucket: number,
  node: number,
  field: Buffer,
  from: number,
  length: number,
): number {
  if (!effects.mayExpire(bucket)) return node
  effects.expiredFields++
  const key = effects.keyFor(EVENT_MAP | EVENT_GENERIC, node)
  effects.watches.isOfNode = true
  const map = deleteField(effects, maps, bucket, node, field, from, length)
  effects.watches.isOfNode = false
  if (key !== null) tellExpired(effects, key, map === 0)
  return map
}

/** The time of all fields of a map has come. */
export function expireMap(effects: ExpiryEffects, maps: MapStore, bucket: number, node: number): void {
  if (!effects.mayExpire(bucket)) return
  effects.expiredFields += maps.count(node)
  const key = effects.keyFor(EVENT_MAP | EVENT_GENERIC, node)
  effects.deleteOfNode(bucket, node)
  if (key !== null) tellExpired(effects, key, true)
}

function tellExpired({events}: ExpiryEffects, key: Buffer, isLast: boolean): void {
  if ((events.mask & EVENT_MAP) !== 0) events.emit(EVENT_MAP, 'hexpired', key, 0, key.length)
  if (isLast && (events.mask & EVENT_GENERIC) !== 0) events.emit(EVENT_GENERIC, 'del', key, 0, key.length)
}
