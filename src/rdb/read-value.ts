/**
 * Reads one value of any core type and encoding into a sink, in steps. Everything here throws an RdbError on bad bytes.
 */
import {KEY_BYTES_MAX} from '../constants.ts'
import * as rdb from './format.ts'
import {PackedReader, type Packing} from './packed.ts'
import {readStream} from './read-stream.ts'
import {STEP_BYTES, STEP_ELEMENTS, type Reading, type ValueSink, type ValueForm} from './value-sink.ts'
import {Span} from './span.ts'
import {openModuleValue} from './read-module.ts'
import {skipValue} from './skip.ts'
import {readBitmap} from './roaring.ts'
import {TEMPLATE_FORMS} from './templates.ts'
import type {RdbInput} from './input.ts'

/** Reads one element of a value that is stored element by element, or of one that is packed. */
type Plain = (input: RdbInput, sink: ValueSink) => void
type Packed = (reader: PackedReader, sink: ValueSink) => void

const NODE_OF_ONE_ELEMENT = 1
const NODE_PACKED = 2
/** Scores that are stored as a special value of the length byte, without text. */
const SPECIAL_SCORES: Readonly<Record<number, number>> = {253: Number.NaN, 254: Infinity, 255: -Infinity}
const SCORE_CHARS_MAX = 512

/** For the entries of packed values. */
const [first, second, third] = [new Span(), new Span(), new Span()]

function* plain(input: RdbInput, sink: ValueSink, readOne: Plain): Reading {
  for (let left = input.count(); left > 0;) {
    const [before, until] = [left, input.position + STEP_BYTES]
    do readOne(input, sink)
    while (--left > 0 && before - left < STEP_ELEMENTS && input.position < until)
    yield before - left
  }
}

function* packed(input: RdbInput, sink: ValueSink, packing: Packing, readOne: Packed): Reading {
  const reader = new PackedReader(packing, input.string(input.value))
  while (!reader.isAtEnd) {
    let count = 0
    for (; count < STEP_ELEMENTS && !reader.isAtEnd; count++) readOne(reader, sink)
    yield count
  }
  // The shared spans must not keep a large payload alive.
  first.room(0)
  second.room(0)
}

function requireScore(score: number): number {
  return Number.isNaN(score) ? rdb.damaged('a score is not a number') : score
}

function scoreOf(span: Span): number {
  const text = span.text(SCORE_CHARS_MAX)
  return requireScore(/^[-+]?inf/i.test(text) ? (text.startsWith('-') ? -Infinity : Infinity) : Number.parseFloat(text))
}

function textScore(input: RdbInput): number {
  const length = input.byte()
  const special = SPECIAL_SCORES[length]
  return special === undefined ? scoreOf(input.raw(input.value, length)) : requireScore(special)
}

const nameOf = (input: RdbInput): Span => input.string(input.name, KEY_BYTES_MAX)

function packedName(reader: PackedReader): Span {
  if (reader.next(first).len <= KEY_BYTES_MAX) return first
  throw new rdb.RdbError('unsupported', `a field or member has ${first.len} bytes, where kv allows ${KEY_BYTES_MAX}`)
}

const element: Plain = (input, sink) => sink.element(input.string(input.value))
const member: Plain = (input, sink) => sink.member(nameOf(input), Infinity)
const field: Plain = (input, sink) => sink.field(nameOf(input), input.string(input.value), Infinity)
const scored: Plain = (input, sink) => sink.scored(nameOf(input), requireScore(input.double()))
const scoredByText: Plain = (input, sink) => sink.scored(nameOf(input), textScore(input))
const packedElement: Packed = (reader, sink) => sink.element(reader.next(first))
const packedMember: Packed = (reader, sink) => sink.member(packedName(reader), Infinity)
const packedField: Packed = (reader, sink) => sink.field(packedName(reader), reader.next(second), Infinity)
const packedScored: Packed = (reader, sink) => sink.scored(packedName(reader), scoreOf(reader.next(second)))

function packedExpiry(reader: PackedReader): number {
  const at = Number(reader.next(third).text())
  if (!Number.isSafeInteger(at)) rdb.damaged('an expiry is not a number')
  return at === 0 ? Infinity : at
}

const packedExpiringField: Packed = (reader, sink) =>
  sink.field(packedName(reader), reader.next(second), packedExpiry(reader))
const packedExpiringMember: Packed = (reader, sink) => sink.member(packedName(reader), packedExpiry(reader))

/** Valkey: the time follows the value, and -1 is none. */
const valkeyField: Plain = (input, sink) => {
  const name = nameOf(input)
  const value = input.string(input.value)
  value.point(value.copy(), 0, value.len)
  const at = input.timeMs()
  sink.field(name, value, at === -1 ? Infinity : at)
}

/** Redis: the time comes first, counted from `base`, and 0 is none. */
function expiryAfter(base: number, input: RdbInput): number {
  const time = input.length()
  return time === 0 ? Infinity : Math.min(base + time, Number.MAX_SAFE_INTEGER)
}

function redisField(base: number): Plain {
  return (input, sink) => {
    const at = expiryAfter(base, input)
    sink.field(nameOf(input), input.string(input.value), at)
  }
}

function* string(input: RdbInput, sink: ValueSink): Reading {
  sink.string(input.string(input.value))
  yield 1
}

function* listOfZiplists(input: RdbInput, sink: ValueSink): Reading {
  for (let left = input.count(); left > 0; left--) yield* packed(input, sink, 'ziplist', packedElement)
}

function* listOfListpacks(input: RdbInput, sink: ValueSink): Reading {
  for (let left = input.count(); left > 0; left--) {
    const node = input.length()
    if (node === NODE_PACKED) yield* packed(input, sink, 'listpack', packedElement)
    else if (node !== NODE_OF_ONE_ELEMENT) rdb.damaged(`a node of a list has the kind ${node}`)
    else {
      element(input, sink)
      yield 1
    }
  }
}

function* hashWithEarliestExpiry(input: RdbInput, sink: ValueSink): Reading {
  yield* plain(input, sink, redisField(input.timeMs() - 1))
}

function* packedHashWithEarliestExpiry(input: RdbInput, sink: ValueSink): Reading {
  input.timeMs()
  yield* packed(input, sink, 'listpack', packedExpiringField)
}

function* setWithEarliestExpiry(input: RdbInput, sink: ValueSink): Reading {
  const base = input.timeMs() - 1
  yield* plain(input, sink, () => {
    const at = expiryAfter(base, input)
    sink.member(nameOf(input), at)
  })
}

function* packedSetWithEarliestExpiry(input: RdbInput, sink: ValueSink): Reading {
  input.timeMs()
  yield* packed(input, sink, 'listpack', packedExpiringMember)
}

function hash22(input: RdbInput, sink: ValueSink, version: number): Reading {
  return plain(input, sink, version >= rdb.VERSION_VALKEY ? valkeyField : redisField(0))
}

const plainForm = (type: string, readOne: Plain): ValueForm => ({
  type,
  read: (input, sink) => plain(input, sink, readOne),
})
const packedForm = (type: string, packing: Packing, readOne: Packed): ValueForm => ({
  type,
  read: (input, sink) => packed(input, sink, packing, readOne),
})
const streamForm = (revision: number): ValueForm => ({
  type: 'stream',
  read: (input, sink) => readStream(input, sink, revision),
})

const FORMS: Readonly<Record<number, ValueForm>> = {
  [rdb.TYPE_STRING]: {type: 'string', read: string},
  [rdb.TYPE_BITMAP]: {type: 'string', read: readBitmap},
  [rdb.TYPE_LIST]: plainForm('list', element),
  [rdb.TYPE_LIST_ZIPLIST]: packedForm('list', 'ziplist', packedElement),
  [rdb.TYPE_LIST_ZIPLISTS]: {type: 'list', read: listOfZiplists},
  [rdb.TYPE_LIST_LISTPACKS]: {type: 'list', read: listOfListpacks},
  [rdb.TYPE_SET]: plainForm('set', member),
  [rdb.TYPE_SET_INTSET]: packedForm('set', 'intset', packedMember),
  [rdb.TYPE_SET_LISTPACK]: packedForm('set', 'listpack', packedMember),
  [rdb.TYPE_SET_EXPIRING]: {type: 'set', read: setWithEarliestExpiry},
  [rdb.TYPE_SET_EXPIRING_LISTPACK]: {type: 'set', read: packedSetWithEarliestExpiry},
  [rdb.TYPE_ZSET_TEXT]: plainForm('zset', scoredByText),
  [rdb.TYPE_ZSET]: plainForm('zset', scored),
  [rdb.TYPE_ZSET_ZIPLIST]: packedForm('zset', 'ziplist', packedScored),
  [rdb.TYPE_ZSET_LISTPACK]: packedForm('zset', 'listpack', packedScored),
  [rdb.TYPE_HASH]: plainForm('hash', field),
  [rdb.TYPE_HASH_ZIPMAP]: packedForm('hash', 'zipmap', packedField),
  [rdb.TYPE_HASH_ZIPLIST]: packedForm('hash', 'ziplist', packedField),
  [rdb.TYPE_HASH_LISTPACK]: packedForm('hash', 'listpack', packedField),
  [rdb.TYPE_HASH_EXPIRING_22]: {type: 'hash', read: hash22},
  [rdb.TYPE_HASH_EXPIRING_LISTPACK_RC]: packedForm('hash', 'listpack', packedExpiringField),
  [rdb.TYPE_HASH_EXPIRING]: {type: 'hash', read: hashWithEarliestExpiry},
  [rdb.TYPE_HASH_EXPIRING_LISTPACK]: {type: 'hash', read: packedHashWithEarliestExpiry},
  ...TEMPLATE_FORMS,
  [rdb.TYPE_STREAM_1]: streamForm(1),
  [rdb.TYPE_STREAM_2]: streamForm(2),
  [rdb.TYPE_STREAM_3]: streamForm(3),
  [rdb.TYPE_STREAM_4]: streamForm(4),
  [rdb.TYPE_STREAM_5]: streamForm(5),
}

/**
 * Returns the reader for the value after this type byte. If kv does not support the type, skips the value and returns a
 * description of the type.
 */
export function openValue(input: RdbInput, type: number, version: number): ValueForm | string {
  if (type === rdb.TYPE_MODULE) return openModuleValue(input)
  const form = version >= rdb.VERSION_VALKEY && type > rdb.TYPE_HASH_EXPIRING_22 ? undefined : FORMS[type]
  return form ?? skipValue(input, type, version)
}
