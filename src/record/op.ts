/**
 * The ops of a record. Each is an absolute effect on one key, or on one field of a hash. Applying a record twice
 * changes nothing, and no op depends on the value that it finds. Only effects are replicated, never commands.
 *
 * | op          | uses                     | effect                                                              |
 * |-------------|--------------------------|---------------------------------------------------------------------|
 * | SET         | key, value, [expireAt]   | key becomes this string; its expiry becomes expireAt, or none       |
 * | DELETE      | key                      | key is gone                                                         |
 * | MAP_SET     | key, field, value, [expireAt] | sets the field and its expiry, or none; creates the hash if missing;
 *               the key's own expiry stays |
 * | MAP_DELETE  | key, field               | field is gone; a hash without fields is gone                        |
 * | EXPIRE_AT   | key, expireAt            | key expires then                                                    |
 * | PERSIST     | key                      | key does not expire                                                 |
 * | FIELD_EXPIRE_AT | key, field, expireAt | field expires then                                                  |
 * | FIELD_PERSIST | key, field             | field does not expire                                               |
 * | CLEAR       |                          | the bucket is empty                                                 |
 * | PART_SET    | type, key, part, value, [expireAt] | part of a key of this type becomes value; the key is made, in
 *               place of one of another type; its own expiry stays |
 * | PART_DELETE | type, key, part          | part is gone                                                        |
 * | PART_CUT    | type, key, [part], [end] | all parts from `part` up to but without `end` are gone; absent: from the
 *               first, to the last |
 * | SET_RANGE   | key, offset, value       | writes the bytes at the offset, padding with zeros; replaces a missing or
 *                                          non-string key; the expiry stays |
 * | PARTS       | type, key, pairs, [expireAt] | one MAP_SET (type 0) or PART_SET for each pair, in order; then
 *               EXPIRE_AT, if the record has an expiry |
 * | RECEIPT     | key, value               | no key changes: the bucket keeps the replies of a forwarded batch
 *                                          (receipt.ts), or the state of a transaction (intent.ts) |
 * | BLESS       | key                      | key is never evicted, until UNBLESS, DELETE or CLEAR                |
 * | UNBLESS     | key                      | key may be evicted                                                  |
 *
 * SET_RANGE exists from feature level 5 on, PARTS from level 7 on, RECEIPT from level 8 on, BLESS and UNBLESS from
 * level 10 on. As a change, PARTS takes one seq for each pair and carries the last of them.
 *
 * The PART ops are for types whose values consist of parts, ordered by their bytes. A list's parts are order labels,
 * which leave room between two elements. The parts of a set or sorted set are members, and a sorted set's values are
 * scores. A stream's parts are entries by id, and its groups and consumers. Removing the last part is a DELETE of the
 * key. These ops exist from feature level 2 on, so that files of that level can hold every later type.
 */

export const OP_SET = 1
export const OP_DELETE = 2
export const OP_MAP_SET = 3
export const OP_MAP_DELETE = 4
export const OP_EXPIRE_AT = 5
export const OP_PERSIST = 6
export const OP_FIELD_EXPIRE_AT = 7
export const OP_FIELD_PERSIST = 8
export const OP_CLEAR = 9
export const OP_PART_SET = 10
export const OP_PART_DELETE = 11
export const OP_PART_CUT = 12
export const OP_SET_RANGE = 13
export const OP_PARTS = 14
export const OP_RECEIPT = 15
export const OP_BLESS = 16
export const OP_UNBLESS = 17

export const OP_MAX = OP_UNBLESS

/** The type in a record of PARTS whose pairs are a hash's fields. */
export const PARTS_OF_HASH = 0

/** SET_RANGE stores its offset in place of a field, as a little-endian u32. */
export const RANGE_OFFSET_BYTES = 4

/** The record names a type (PART_TYPES). */
export function isPartOp(op: number): boolean {
  return op >= OP_PART_SET && op <= OP_PART_CUT
}

export const OP_NAMES: readonly string[] = [
  'none',
  'set',
  'delete',
  'map-set',
  'map-delete',
  'expire-at',
  'persist',
  'field-expire-at',
  'field-persist',
  'clear',
  'part-set',
  'part-delete',
  'part-cut',
  'set-range',
  'parts',
  'receipt',
  'bless',
  'unbless',
]

/** Types of keys that consist of parts, by their number in a record. */
export const PART_TYPES: readonly string[] = [
  'none',
  'list',
  'set',
  'sorted-set',
  'stream',
  'json',
  'bloom',
  'suggestions',
]
/** The parts of these types are described in json/text/pieces.ts and core/storage/types/bloom/bloom-parts.ts. */
export const PART_OF_JSON = 5
export const PART_OF_BLOOM = 6
/** From level 10 on. See search/suggest/entry.ts. */
export const PART_OF_SUGGESTIONS = 7
/** The highest type that this version supports. Records of a higher type are refused with an error that says so. */
export const PART_TYPE_KNOWN = PART_OF_SUGGESTIONS
