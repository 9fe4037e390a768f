/** Turns a value that is read from RDB into the changes that build it. */
import {NO_EXPIRY, type Change} from '../../../../record/codec.ts'
import {OP_MAP_SET, OP_PART_SET, OP_SET} from '../../../../record/op.ts'
import {TIME_MS_MAX} from '../../../../constants.ts'
import {RdbError, damaged} from '../../../../rdb/format.ts'
import {STEP} from '../list/list-block.ts'
import {LABEL_BYTES, LABEL_MIDDLE, PART_OF_LIST, writeLabel} from '../list/list-labels.ts'
import {readMember} from '../set/set-part.ts'
import {SCORE_BYTES, aimAtMember} from '../sorted-set/member-record.ts'
import {fieldsValue} from '../stream/fields.ts'
import {recordedHead} from '../stream/head.ts'
import {NOBODY, PartName, firstNumber} from '../stream/part-name.ts'
import {PART_OF_STREAM, consumerValue, groupValue, pendingValue} from '../stream/part-value.ts'
import {SCANNED_BYTES} from '../../../../json/meter.ts'
import {LABEL_GAP, PIECE_BYTES, PieceCutter} from '../../../../json/text/pieces.ts'
import {encodeHead, type BloomHead} from '../../../../rdb/bloom-head.ts'
import {BLOOM_PAGE_BYTES, HEAD_ID, aimAtPage, pageId} from '../bloom/bloom-parts.ts'
import {aimAtPiece} from '../json/json-type.ts'
import {entryOf} from '../../../../search/suggest/entry.ts'
import {aimAtEntry} from '../suggestions/suggestions-type.ts'
import type {Span} from '../../../../rdb/span.ts'
import type * as rdb from '../../../../rdb/value-sink.ts'
import type {PartVisitor} from '../type.ts'

const NAME = new PartName()

/** Gives groups or consumers the numbers that commands would have given them (stream/part-name.ts). */
class Numbers {
  readonly #names = new Set<string>()
  readonly #taken = new Map<number, number>()

  next(name: Buffer): number {
    const [text, first] = [name.toString('latin1', 0, 1024 * 1024), firstNumber(name)]
    const taken = this.#taken.get(first) ?? 0
    if (this.#names.has(text)) damaged('a stream has a group or consumer twice')
    if (taken === NOBODY) throw new RdbError('unsupported', 'a stream has too many groups or consumers')
    this.#names.add(text)
    this.#taken.set(first, taken + 1)
    return first + taken
  }
}

export class ChangeSink implements rdb.ValueSink {
  readonly #change: Change
  readonly #visit: PartVisitor
  readonly #label = Buffer.allocUnsafe(LABEL_BYTES)
  readonly #score = Buffer.allocUnsafe(SCORE_BYTES)
  #elements = 0
  #stream: {readonly groups: Numbers; consumers: Numbers; group: number; consumer: number} | null = null

  /**
   * `visit` is called with `change` for each part in turn. The caller sets the change's key, and handles the key's
   * expiry.
   */
  constructor(change: Change, visit: PartVisitor) {
    this.#change = change
    this.#visit = visit
  }

  /** Prepares the sink for the next value. */
  reset(): void {
    this.#elements = 0
    this.#stream = null
  }

  loss(_what: string): void {}

  string({buf, off, len}: Span): void {
    this.#give(OP_SET, buf, off, len, NO_EXPIRY)
  }

  #give(op: number, value: Buffer, off: number, len: number, at: number): void {
    const change = this.#change
    change.op = op
    change.setValue(value, off, len)
    change.at = at
    this.#visit(change)
  }

  element({buf, off, len}: Span): void {
    writeLabel(this.#label, LABEL_MIDDLE + STEP * this.#elements++)
    this.#change.type = PART_OF_LIST
    this.#change.setPart(this.#label, 0, LABEL_BYTES)
    this.#give(OP_PART_SET, buf, off, len, NO_EXPIRY)
  }

  member({buf, off, len}: Span, expireAt: number): void {
    readMember(this.#change, buf, off, len, expireAt)
    this.#visit(this.#change)
  }

  scored({buf, off, len}: Span, score: number): void {
    aimAtMember(this.#change, buf, off, len)
    this.#score.writeDoubleLE(score)
    this.#give(OP_PART_SET, this.#score, 0, SCORE_BYTES, NO_EXPIRY)
  }

  field(name: Span, {buf, off, len}: Span, expireAt: number): void {
    this.#change.setPart(name.buf, name.off, name.len)
    this.#give(OP_MAP_SET, buf, off, len, expireAt)
  }

  *document(text: Buffer): rdb.Reading {
    const cutter = new PieceCutter(text, PIECE_BYTES)
    for (let label = 0, piece = cutter.next(); piece !== null; label += LABEL_GAP, piece = cutter.next()) {
      this.#visit(aimAtPiece(this.#change, label, piece))
      yield 1 + piece.length / SCANNED_BYTES
    }
  }

  *filterBits(layer: number, bits: Buffer): rdb.Reading {
    for (let from = 0; from < bits.length; from += BLOOM_PAGE_BYTES) {
      const to = Math.min(bits.length, from + BLOOM_PAGE_BYTES)
      this.#visit(aimAtPage(this.#change, pageId(layer, from), bits, from, to))
      yield 1 + (to - from) / SCANNED_BYTES
    }
  }

  filterHead(head: BloomHead): void {
    this.#visit(aimAtPage(this.#change, HEAD_ID, encodeHead(head)))
  }

  suggestion(text: Buffer, score: number, payload: Buffer): void {
    this.#visit(aimAtEntry(this.#change, entryOf({text, score, payload})))
  }

  #giveOfStream({bytes, length}: PartName, value: Buffer): void {
    this.#change.type = PART_OF_STREAM
    this.#change.setPart(bytes, 0, length)
    this.#give(OP_PART_SET, value, 0, value.length, NO_EXPIRY)
  }

  entry(id: rdb.StreamId, fieldsAndValues: readonly Buffer[]): void {
    this.#giveOfStream(NAME.entry(id), fieldsValue(fieldsAndValues))
  }

  /**
   * Writes the stream's head. It comes after the entries, and so overwrites the last id and count that they implied.
   */
  streamFacts({lastId, deletedId, added}: rdb.StreamFacts): void {
    this.#stream = {groups: new Numbers(), consumers: new Numbers(), group: 0, consumer: 0}
    this.#giveOfStream(NAME.head(), recordedHead(lastId, deletedId, added))
  }

  group(group: rdb.StreamGroup): void {
    const stream = this.#stream!
    stream.group = stream.groups.next(group.name)
    stream.consumers = new Numbers()
    this.#giveOfStream(NAME.group(stream.group), groupValue(group))
  }

  consumer(consumer: rdb.StreamConsumer | null): void {
    const stream = this.#stream!
    if (consumer === null) return void (stream.consumer = NOBODY)
    stream.consumer = stream.consumers.next(consumer.name)
    this.#giveOfStream(NAME.consumer(stream.group, stream.consumer), consumerValue(consumer))
  }

  pending({id, time, deliveries}: rdb.PendingEntry): void {
    const {group, consumer} = this.#stream!
    const value = pendingValue({consumer, time: Math.max(0, Math.min(time, TIME_MS_MAX)), deliveries})
    this.#giveOfStream(NAME.pending(group, id), value)
  }
}
