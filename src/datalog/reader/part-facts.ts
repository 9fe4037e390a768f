/**
 * Decodes a record of a type with parts into named fields, for `kv log tail`. Its part and value are in a format that
 * only the type knows.
 */
import {viewOf} from '../../base/bytes.ts'
import {PART_OF_LIST, readLabel} from '../../core/storage/types/list/list-labels.ts'
import {PART_TYPE as PART_OF_SORTED_SET, scoreIn} from '../../core/storage/types/sorted-set/member-record.ts'
import {eachField} from '../../core/storage/types/stream/fields.ts'
import {formatId, readId, readWideId} from '../../core/storage/types/stream/id.ts'
import * as names from '../../core/storage/types/stream/part-name.ts'
import {CONSUMER_BYTES, GROUP_BYTES, PART_OF_STREAM, isPart} from '../../core/storage/types/stream/part-value.ts'
import {Change, type RecordCursor} from '../../record/codec.ts'
import {
  OP_PART_CUT,
  OP_PART_DELETE,
  OP_PART_SET,
  PART_TYPES,
  PART_OF_BLOOM,
  PART_OF_JSON,
  PART_OF_SUGGESTIONS,
} from '../../record/op.ts'
import {HEAD_BYTES} from '../../json/text/pieces.ts'
import {decodeHead, readCount, totalOf} from '../../rdb/bloom-head.ts'
import {HEAD_ID, ID_BYTES, ITEM_BYTES_AT, LAYER_SHIFT, isItem} from '../../core/storage/types/bloom/bloom-parts.ts'
import {suggestionIn} from '../../search/suggest/entry.ts'

/** A Buffer holds the user's bytes, and is valid as long as the record is. A string is text that kv generates. */
export type Fact = string | number | Buffer | readonly Buffer[]
export type Facts = Readonly<Record<string, Fact>>

export function isPartOp(op: number): boolean {
  return op === OP_PART_SET || op === OP_PART_DELETE || op === OP_PART_CUT
}

export function partFacts(record: RecordCursor): Facts {
  const change = new Change()
  change.read(record)
  const {op, type, partOff, partLen, valueOff, valueLen} = change
  const part = change.part.subarray(partOff, partOff + partLen)
  const value = change.value.subarray(valueOff, valueOff + valueLen)
  const facts = op === OP_PART_CUT ? cutFacts(type, part, value) : nameFacts(type, part)
  return {type: PART_TYPES[type] ?? type, ...facts, ...(op === OP_PART_SET && valueFacts(change, part, value))}
}

function nameFacts(type: number, part: Buffer): Facts {
  if (type === PART_OF_BLOOM) return {}
  if (type === PART_OF_SUGGESTIONS) return {...suggestionIn(part)}
  if (type === PART_OF_LIST || type === PART_OF_JSON) return {label: readLabel(part, 0, part.length)}
  if (type !== PART_OF_STREAM) return {member: part}
  if (!names.isPartName(part, 0, part.length) || part[0] === names.HEAD) return {}
  if (part[0] === names.ENTRY) return {id: formatId(readId(part, names.ENTRY_ID_AT))}
  const group = part.readUInt32BE(names.GROUP_AT)
  if (part[names.KIND_AT] === names.OF_PENDING) return {group, pending: formatId(readId(part, names.PENDING_ID_AT))}
  return part[names.KIND_AT] === names.OF_CONSUMER ? {group, consumer: part.readUInt32BE(names.CONSUMER_AT)} : {group}
}

/** Describes the range of a cut. An open end is left out. */
function cutFacts(type: number, first: Buffer, end: Buffer): Facts {
  const isGroup = type === PART_OF_STREAM && first[0] === names.GROUPS && first.length === names.KIND_AT
  if (isGroup) return {group: first.readUInt32BE(names.GROUP_AT)}
  const [from, below] = [first, end].map((name) =>
    name.length > 0 ? Object.values(nameFacts(type, name)).at(-1) : undefined,
  )
  return {...(from !== undefined && {from}), ...(below !== undefined && {below})}
}

function valueFacts(change: Change, part: Buffer, value: Buffer): Facts {
  if (change.type === PART_OF_LIST) return {value}
  if (change.type === PART_OF_JSON) return {value: value.subarray(HEAD_BYTES)}
  if (change.type === PART_OF_BLOOM) return filterFacts(change, part, value)
  if (change.type === PART_OF_STREAM) return isPart(change) ? streamFacts(part, value) : {value}
  if (change.type !== PART_OF_SORTED_SET) return {}
  const score = scoreIn(change)
  return {score: Number.isFinite(score) ? score : score > 0 ? 'inf' : '-inf'}
}

/** A filter keeps no items, so the record of an add shows only its counts. */
function filterFacts(change: Change, part: Buffer, value: Buffer): Facts {
  if (isItem(change))
    return {layer: part.readUInt16LE(), items: readCount(viewOf(value), 0), bytes: value.length - ITEM_BYTES_AT}
  const id = part.length === ID_BYTES ? part.readInt32LE() : HEAD_ID
  if (id !== HEAD_ID) return {layer: id >> LAYER_SHIFT, page: id % 2 ** LAYER_SHIFT, bytes: value.length}
  const head = decodeHead(value)
  return head === null
    ? {}
    : {layers: head.layers.length, capacity: totalOf(head, 'capacity'), items: totalOf(head, 'items')}
}

function streamFacts(part: Buffer, value: Buffer): Facts {
  const idAt = (at: number): string => formatId(readWideId(viewOf(value), at))
  if (part[0] === names.HEAD) return {lastId: idAt(0)}
  if (part[0] === names.ENTRY) {
    const fields: Buffer[] = []
    eachField(value, 0, (off, length) => fields.push(value.subarray(off, off + length)))
    return {fields}
  }
  if (part[names.KIND_AT] === names.OF_PENDING) return {consumer: value.readUInt32BE(0)}
  if (part[names.KIND_AT] === names.OF_CONSUMER) return {name: value.subarray(CONSUMER_BYTES)}
  // The id follows the count of entries that the group has read.
  return {name: value.subarray(GROUP_BYTES), lastId: idAt(BigInt64Array.BYTES_PER_ELEMENT)}
}
