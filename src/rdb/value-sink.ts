/**
 * The interface through which a reader delivers a value's contents, whatever their encoding. The reader calls the
 * sink's methods in the value's order. A span is valid only during the call.
 */
import type {Span} from './span.ts'
import type {BloomHead} from './bloom-head.ts'
import type {RdbInput} from './input.ts'

/** An id of a stream: its ms in the upper 64 bits, its sequence number in the lower. */
export type StreamId = bigint

export interface StreamFacts {
  readonly lastId: StreamId
  /** The highest id that was deleted. */
  readonly deletedId: StreamId
  /** The number of entries that were ever added. */
  readonly added: bigint
}

export interface StreamGroup {
  readonly name: Buffer
  readonly lastId: StreamId
  /** -1: not known. */
  readonly entriesRead: bigint
}

export interface StreamConsumer {
  readonly name: Buffer
  /** Unix ms; `active` is -1 if it never got an entry. */
  readonly seen: number
  readonly active: number
}

export interface PendingEntry {
  readonly id: StreamId
  /** Unix ms of the last delivery. */
  readonly time: number
  readonly deliveries: bigint
}

export interface ValueSink {
  string(value: Span): void
  /** An element of a list. */
  element(value: Span): void
  /** A member of a set. `expireAt`: unix ms, or Infinity. */
  member(name: Span, expireAt: number): void
  /** A member of a sorted set. */
  scored(name: Span, score: number): void
  /** A field of a hash. `expireAt`: unix ms, or Infinity. */
  field(name: Span, value: Span, expireAt: number): void
  /**
   * A stream is delivered as its entries, then its facts, then its groups. Each group is followed by its consumers, and
   * each consumer by its pending entries.
   */
  entry(id: StreamId, fieldsAndValues: readonly Buffer[]): void
  streamFacts(facts: StreamFacts): void
  group(group: StreamGroup): void
  /** Null: the pending entries that follow were given back with XNACK, and have no consumer. */
  consumer(consumer: StreamConsumer | null): void
  pending(entry: PendingEntry): void
  /** A JSON document's compact text. */
  document(text: Buffer): Reading
  /** A Bloom filter is delivered as the bits of each layer, and then its head. */
  filterBits(layer: number, bits: Buffer): Reading
  filterHead(head: BloomHead): void
  /** An entry of a dictionary of FT.SUGADD. */
  suggestion(text: Buffer, score: number, payload: Buffer): void
  /** Reports that some data was lost in reading. `what` is a sentence for the user. */
  loss(what: string): void
}

export interface ValueForm {
  /** The type's name as TYPE returns it. */
  readonly type: string
  readonly read: (input: RdbInput, sink: ValueSink, version: number) => Reading
}

/** A read that runs in steps. Each step yields the number of elements that it has read. */
export type Reading = Generator<number, void, void>

/** A step ends after this many elements, or once it has consumed STEP_BYTES. */
export const STEP_ELEMENTS = 128
export const STEP_BYTES = 64 * 1024
