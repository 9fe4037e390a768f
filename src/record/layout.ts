/**
 * The layout of one record in memory, on the wire and on disk. Little-endian, packed, no padding:
 *
 *   off  size  field
 *     0    1   op          OP_* of op.ts
 *     1    1   flags       bit 0 field, 1 value, 2 expireAt, 3 more in group; 4..7 type of the key, only in records of
 *                          parts
 *     2    2   bucket      0..16383
 *     4    4   epoch       of the bucket
 *     8    6   seq         of the bucket
 *    14    6   time        unix ms at which the master made the change
 *    20    4   keyLen
 *   [      4   fieldLen ]  if flag field
 *   [      4   valueLen ]  if flag value
 *   [      8   expireAt ]  if flag expireAt: unix ms, two's complement; any safe integer, the past too
 *              key, then field (or part), then value (or end of a cut): raw bytes
 *
 * A record has only one encoding: the op (`OP_SHAPE_*`) determines which of field, value and expireAt are present, so
 * equal records are equal bytes. Lengths are fixed u32, not varints. Varints would save 6 bytes and no time, and fixed
 * lengths can be checked all at once.
 *
 * Records have no checksum of their own; batches do (batch.ts).
 */
import {KEY_BYTES_MAX, RECORD_BYTES_MAX, VALUE_BYTES_MAX} from '../constants.ts'
import {assert} from '../base/assert.ts'
import {
  OP_CLEAR,
  OP_DELETE,
  OP_EXPIRE_AT,
  OP_FIELD_EXPIRE_AT,
  OP_FIELD_PERSIST,
  OP_MAP_DELETE,
  OP_MAP_SET,
  OP_MAX,
  OP_PARTS,
  OP_PART_CUT,
  OP_PART_DELETE,
  OP_PART_SET,
  OP_PERSIST,
  OP_RECEIPT,
  OP_SET,
  OP_SET_RANGE,
  OP_BLESS,
  OP_UNBLESS,
} from './op.ts'

/** Bytes of a record before its optional lengths: the smallest record (CLEAR, or DELETE of the empty key). */
export const RECORD_HEAD_BYTES = 24
const RECORD_HEAD_BYTES_MAX = RECORD_HEAD_BYTES + 4 + 4 + 8

export const FLAG_FIELD = 1
export const FLAG_VALUE = 2
export const FLAG_EXPIRE_AT = 4
/** The group goes on with the next record. */
export const FLAG_MORE_IN_GROUP = 8

/** The type of a key that consists of parts: the four highest bits of the flags. */
export const TYPE_SHIFT = 4
export const TYPE_MAX = 15
const FLAGS_OF_TYPE = TYPE_MAX << TYPE_SHIFT

/**
 * The expireAt that means "no expiry". It is not a safe integer, so every real time stays usable, and it compares as
 * later than all of them.
 */
export const NO_EXPIRY = Infinity

/** Flags that a record of each op must have. */
export const OP_SHAPE_MUST = new Uint8Array(OP_MAX + 1)
/** Flags that a record of each op may have, the musts included. */
export const OP_SHAPE_MAY = new Uint8Array(OP_MAX + 1)

function shape(op: number, must: number, optional: number): void {
  OP_SHAPE_MUST[op] = must
  OP_SHAPE_MAY[op] = must | optional | FLAG_MORE_IN_GROUP
}

shape(OP_SET, FLAG_VALUE, FLAG_EXPIRE_AT)
shape(OP_DELETE, 0, 0)
shape(OP_MAP_SET, FLAG_FIELD | FLAG_VALUE, FLAG_EXPIRE_AT)
shape(OP_MAP_DELETE, FLAG_FIELD, 0)
shape(OP_EXPIRE_AT, FLAG_EXPIRE_AT, 0)
shape(OP_PERSIST, 0, 0)
shape(OP_FIELD_EXPIRE_AT, FLAG_FIELD | FLAG_EXPIRE_AT, 0)
shape(OP_FIELD_PERSIST, FLAG_FIELD, 0)
shape(OP_CLEAR, 0, 0)
shape(OP_PART_SET, FLAG_FIELD | FLAG_VALUE, FLAG_EXPIRE_AT | FLAGS_OF_TYPE)
shape(OP_PART_DELETE, FLAG_FIELD, FLAGS_OF_TYPE)
shape(OP_PART_CUT, 0, FLAG_FIELD | FLAG_VALUE | FLAGS_OF_TYPE)
shape(OP_SET_RANGE, FLAG_FIELD | FLAG_VALUE, 0)
shape(OP_PARTS, FLAG_VALUE, FLAG_EXPIRE_AT | FLAGS_OF_TYPE)
shape(OP_RECEIPT, FLAG_VALUE, 0)
shape(OP_BLESS, 0, 0)
shape(OP_UNBLESS, 0, 0)

/**
 * A defect in bytes that came from outside. A fault is returned, never thrown. `offset` counts from the start of the
 * buffer that was read. `words` is a clause for an error message, without the offset.
 */
export interface Fault<Code extends string = string> {
  readonly code: Code
  readonly offset: number
  readonly words: string
}

assert(
  RECORD_HEAD_BYTES_MAX + 2 * KEY_BYTES_MAX + VALUE_BYTES_MAX <= RECORD_BYTES_MAX,
  'the largest key, field and value make a record that may exist',
)
