/** A digest of a value that does not depend on its encoding, nor on the order of a hash's or set's parts. */
import {crc32} from 'node:zlib'
import {hasHeader, registersOf} from '../core/commands/hyperloglog/format.ts'
import {RdbInput} from '../rdb/input.ts'
import {FOOT_BYTES} from '../rdb/payload.ts'
import {openValue} from '../rdb/read-value.ts'
import {Meter} from '../json/meter.ts'
import {digestOfDocument} from '../json/text/digest.ts'
import type {Span} from '../rdb/span.ts'
import type * as rdb from '../rdb/value-sink.ts'
import type {BloomHead} from '../rdb/bloom-head.ts'

export interface Digest {
  readonly type: string
  readonly parts: number
  readonly sum: number
  /**
   * A separate sum over state that servers do not replicate exactly: the delivery counts of pending entries, and
   * consumers without pending entries.
   */
  readonly deliveries: number
}

export class ValueDigest implements rdb.ValueSink {
  #parts = 0
  #sum = 0
  #deliveries = 0
  #group = 0
  #consumer = 0

  /** Returns the digest of the value that was read since the last call, and resets the sums. */
  take(type: string): Digest {
    const digest = {type, parts: this.#parts, sum: this.#sum, deliveries: this.#deliveries}
    this.#parts = this.#sum = this.#deliveries = 0
    return digest
  }

  /** The digest of a DUMP payload. */
  ofPayload(payload: Buffer): Digest {
    const version = payload.readUInt16LE(payload.length - FOOT_BYTES)
    const input = new RdbInput(payload.subarray(0, -FOOT_BYTES))
    const form = openValue(input, input.byte(), version)
    if (typeof form === 'string') return this.take(form)
    for (const reading = form.read(input, this, version); !reading.next().done;);
    return this.take(form.type)
  }

  #add(hash: number): void {
    this.#parts++
    this.#sum = (this.#sum + hash) >>> 0
  }

  /** Equal HyperLogLogs may differ in their encoding and cached estimate, so only their registers are hashed. */
  string(value: Span): void {
    const bytes = value.view()
    const registers = hasHeader(bytes) ? registersOf(bytes) : null
    this.#add(hashOf(0, registers ? Buffer.from(registers.buffer) : bytes))
  }

  element(value: Span): void {
    this.#add(hashOf(this.#parts, value.view()))
  }

  member(name: Span, expireAt: number): void {
    this.#add(hashOf(0, name.view(), ...(expireAt === Infinity ? [] : [String(expireAt)])))
  }

  scored(name: Span, score: number): void {
    this.#add(hashOf(0, name.view(), String(score)))
  }

  field(name: Span, value: Span, expireAt: number): void {
    this.#add(hashOf(0, name.view(), value.view(), String(expireAt)))
  }

  entry(id: rdb.StreamId, fieldsAndValues: readonly Buffer[]): void {
    this.#add(fieldsAndValues.reduce((hash, bytes) => hashOf(hash, bytes), hashOf(0, String(id))))
  }

  streamFacts({lastId}: rdb.StreamFacts): void {
    this.#add(hashOf(0, String(lastId)))
  }

  group({name, lastId}: rdb.StreamGroup): void {
    this.#group = hashOf(0, name)
    this.#add(hashOf(this.#group, String(lastId)))
  }

  /** In kv's own DUMP, the entries without a consumer have one with an empty name. */
  consumer(consumer: rdb.StreamConsumer | null): void {
    this.#consumer = hashOf(this.#group, consumer?.name ?? '')
    this.#deliveries = (this.#deliveries + this.#consumer) >>> 0
  }

  pending({id, deliveries}: rdb.PendingEntry): void {
    this.#add(hashOf(this.#consumer, String(id)))
    this.#deliveries = (this.#deliveries + hashOf(this.#group, String(id), String(deliveries))) >>> 0
  }

  *document(text: Buffer): rdb.Reading {
    this.#add(yield* digestOfDocument(text, new Meter()))
  }

  *filterBits(layer: number, bits: Buffer): rdb.Reading {
    this.#add(hashOf(layer, bits))
    yield 1
  }

  filterHead({options, layers}: BloomHead): void {
    this.#add(hashOf(options, ...layers.map(({items, capacity, hashes}) => `${items} ${capacity} ${hashes}`)))
  }

  suggestion(text: Buffer, score: number, payload: Buffer): void {
    this.#add(hashOf(0, text, String(score), payload))
  }

  loss(): void {}
}

/**
 * A CRC is linear, so it is mixed after each piece. Otherwise two fields that exchange their values could give the same
 * sum.
 */
function hashOf(seed: number, ...pieces: (Buffer | string)[]): number {
  let hash = seed
  for (const piece of pieces) {
    hash = Math.imul((piece.length === 0 ? hash : crc32(piece, hash)) ^ (piece.length + 1), 0x9e3779b1)
    hash = Math.imul(hash ^ (hash >>> 15), 0x85ebca6b)
    hash = (hash ^ (hash >>> 13)) >>> 0
  }
  return hash
}
