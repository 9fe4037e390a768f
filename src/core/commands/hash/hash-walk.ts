/** Hash commands that return many fields: HGETALL HKEYS HVALS HSCAN. */
import {openHashToRead} from './hash-access.ts'
import {scanValue} from '../shared/scan-value.ts'
import {startFields} from './jobs-hash.ts'
import {Change} from '../../../record/codec.ts'
import {expireAllParts} from '../../storage/types/part-expiry.ts'
import {isLarge} from '../../storage/keyspace/node.ts'
import type {FieldWriter} from './jobs-hash.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Context} from '../../execution/context.ts'

/** Larger hashes are returned by a job. */
const DIRECT_MAX = 1000
const FIELD_NAMES = 1
const FIELD_VALUES = 2
const BOTH = FIELD_NAMES | FIELD_VALUES

export function hgetall(c: Context): void {
  giveAll(c, BOTH)
}

export function hkeys(c: Context): void {
  giveAll(c, FIELD_NAMES)
}

export function hvals(c: Context): void {
  giveAll(c, FIELD_VALUES)
}

function giveAll(c: Context, what: number): void {
  if (!openHashToRead(c)) return
  const {out} = c
  if (c.node !== 0 && isLarge(c.keyspace.memory, c.node) && c.types.hashes.count(c.node) > DIRECT_MAX) {
    return startFields(c, {wanted: Infinity, head: headOf(what), write: fieldWriter(what)})
  }
  const count = c.node === 0 ? 0 : liveCount(c)
  headOf(what)(out, count)
  if (count > 0) eachLive(c, fieldWriter(what))
  else if (c.node !== 0) dropExpired(c)
}

function headOf(what: number): (out: ReplyWriter, count: number) => void {
  return (out, count) => (what === BOTH ? out.map(count) : out.array(count))
}

function fieldWriter(what: number): FieldWriter {
  return (out, field) => {
    if ((what & FIELD_NAMES) !== 0) out.bulk(field.part, field.partOff, field.partLen)
    if ((what & FIELD_VALUES) !== 0) out.bulk(field.value, field.valueOff, field.valueLen)
  }
}

/** Deletes a hash whose fields have all expired. */
export function dropExpired(c: Context): void {
  expireAllParts(c.effects, c.types.hashes, c.bucket, c.node)
  c.node = 0
}

/** Counts the fields that have not expired. */
function liveCount(c: Context): number {
  const count = c.types.hashes.count(c.node)
  if (c.types.hashes.expiring(c.node) === 0) return count
  let live = 0
  c.types.hashes.each(c.node, new Change(), ({at}) => {
    if (at > c.expiredAt) live++
  })
  return live
}

function eachLive(c: Context, write: FieldWriter): void {
  const {out, expiredAt} = c
  c.types.hashes.each(c.node, new Change(), (field) => {
    if (field.at > expiredAt) write(out, field)
  })
}

export function hscan(c: Context): void {
  scanValue(c, openHashToRead, ({value, valueOff, valueLen}) => value.subarray(valueOff, valueOff + valueLen))
}
