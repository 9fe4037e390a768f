/**
 * Reads a stream. Its entries are in listpacks, each preceded by the base id to which its entries' ids are relative:
 *
 *   live entries, deleted entries, number of fields, those fields, 0
 *   for each entry: flags, ms and sequence as differences, [number of fields], its values or its fields and values, its
 *   own number of items
 *
 * Revision 2 adds the counts from which a group's lag follows, 3 a consumer's last delivery, 4 idempotent producers,
 * and 5 pending entries without a consumer.
 */
import {VALUE_BYTES_MAX} from '../constants.ts'
import {RdbError, damaged} from './format.ts'
import {PackedReader} from './packed.ts'
import {Span} from './span.ts'
import {STEP_ELEMENTS} from './value-sink.ts'
import type {RdbInput} from './input.ts'
import type {PendingEntry, Reading, StreamFacts, StreamId, ValueSink} from './value-sink.ts'

export const ENTRY_DELETED = 1
/** The entry has the fields that its listpack begins with. */
export const ENTRY_SAME_FIELDS = 2
export const ID_BYTES = 16
/** The most bytes that kv adds to each string of an entry. */
const STRING_HEAD_BYTES = 5

interface Entries {
  count: bigint
  firstId: StreamId
  topId: StreamId
}

export function* readStream(input: RdbInput, sink: ValueSink, revision: number): Reading {
  const entries: Entries = {count: 0n, firstId: 0n, topId: 0n}
  for (let left = input.count(); left > 0; left--) yield* readListpack(input, sink, entries)
  // The stated length is wrong in some files.
  input.length()
  const lastId = readId(input)
  if (lastId < entries.topId) damaged('a stream has an entry above its last id')
  if (revision >= 2) readId(input)
  const facts =
    revision >= 2
      ? {lastId, deletedId: readId(input), added: input.length64()}
      : {lastId, deletedId: 0n, added: entries.count}
  sink.streamFacts(facts)
  for (let left = input.count(); left > 0; left--) {
    const name = input.string(input.value).copy()
    const id = readId(input)
    const entriesRead = revision >= 2 ? BigInt.asIntN(64, input.length64()) : entriesUpTo(id, entries, facts)
    sink.group({name, lastId: id, entriesRead})
    yield* readConsumers(input, sink, revision)
  }
  if (revision >= 4) yield* skipProducers(input, sink)
}

function readId(input: RdbInput): StreamId {
  return (input.length64() << 64n) | input.length64()
}

function idIn({buf, off, len}: Span): StreamId {
  if (len !== ID_BYTES) damaged(`an id of a stream has ${len} bytes`)
  return (buf.readBigUInt64BE(off) << 64n) | buf.readBigUInt64BE(off + 8)
}

const readRawId = (input: RdbInput): StreamId => idIn(input.raw(input.value, ID_BYTES))

/** Derives a group's entries-read from its last id, for revision 1, which does not store it. -1 if unknown. */
function entriesUpTo(id: StreamId, {count, firstId}: Entries, {lastId}: StreamFacts): bigint {
  if (count === 0n || id === lastId) return count
  if (id > lastId || id > firstId) return -1n
  return id === firstId ? 1n : 0n
}

function integerIn(reader: PackedReader): bigint {
  const text = reader.next(new Span()).text()
  return /^-?\d{1,19}$/.test(text) ? BigInt(text) : damaged('a stream has text in place of a number')
}

function stringsIn(reader: PackedReader, count: bigint): Buffer[] {
  const strings: Buffer[] = []
  for (let left = Number(count); left > 0; left--) strings.push(reader.next(new Span()).copy())
  return strings
}

function* readListpack(input: RdbInput, sink: ValueSink, entries: Entries): Reading {
  const base = idIn(input.string(input.name))
  const reader = new PackedReader('listpack', input.string(input.value))
  integerIn(reader)
  integerIn(reader)
  const names = stringsIn(reader, integerIn(reader))
  integerIn(reader)
  while (!reader.isAtEnd) {
    const flags = Number(integerIn(reader))
    const ms = BigInt.asUintN(64, (base >> 64n) + integerIn(reader))
    const id = (ms << 64n) | BigInt.asUintN(64, base + integerIn(reader))
    const strings =
      (flags & ENTRY_SAME_FIELDS) === 0
        ? stringsIn(reader, 2n * integerIn(reader))
        : names.flatMap((name) => [name, reader.next(new Span()).copy()])
    integerIn(reader)
    if ((flags & ENTRY_DELETED) === 0) {
      if (id <= entries.topId) damaged("a stream's entries are out of order")
      if (strings.reduce((sum, {length}) => sum + length + STRING_HEAD_BYTES, STRING_HEAD_BYTES) > VALUE_BYTES_MAX)
        throw new RdbError(
          'unsupported',
          `an entry of a stream has more than the ${VALUE_BYTES_MAX} bytes that kv allows`,
        )
      if (entries.count++ === 0n) entries.firstId = id
      entries.topId = id
      sink.entry(id, strings)
    }
    yield 1 + strings.length
  }
}

/** A group lists its pending entries, and then each consumer names its own. */
function* readConsumers(input: RdbInput, sink: ValueSink, revision: number): Reading {
  const unowned = new Map<string, PendingEntry>()
  for (let left = input.count(); left > 0; left--) {
    const id = readRawId(input)
    unowned.set(id.toString(32), {id, time: input.timeMs(), deliveries: input.length64()})
    if (left % STEP_ELEMENTS === 0) yield STEP_ELEMENTS
  }
  function* readOwned(count: number): Reading {
    for (let left = count; left > 0; left--) {
      const name = readRawId(input).toString(32)
      sink.pending(unowned.get(name) ?? damaged('a consumer has a pending entry that its group lacks'))
      unowned.delete(name)
      if (left % STEP_ELEMENTS === 0) yield STEP_ELEMENTS
    }
  }
  for (let left = input.count(); left > 0; left--) {
    const name = input.string(input.value).copy()
    const seen = input.timeMs()
    sink.consumer({name, seen, active: revision >= 3 ? input.timeMs() : seen})
    yield* readOwned(input.count())
    yield 1
  }
  const returned = revision >= 5 ? input.count() : 0
  if (returned > 0) {
    sink.consumer(null)
    yield* readOwned(returned)
  }
  if (unowned.size > 0) damaged('a pending entry has no consumer')
  yield 1
}

function* skipProducers(input: RdbInput, sink: ValueSink): Reading {
  // How long ids are remembered, and how many.
  input.length()
  input.length()
  const producers = input.count()
  if (producers > 0) sink.loss("The ids by which XADD IDMP finds a producer's repeated entries are left out.")
  for (let left = producers; left > 0; left--) {
    input.string(input.value)
    for (let ids = input.count(); ids > 0; ids--) {
      input.string(input.value)
      readId(input)
      yield 1
    }
  }
  // Two counters.
  input.length()
  input.length()
}
