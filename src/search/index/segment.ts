/**
 * A run of documents, one in each row. Rows are only added: an update kills the old row and takes a new one. So the
 * bitmap of live rows is all that a query needs to keep seeing the segment as it was.
 */
import {Column, ListColumn, TextColumn} from '../columns.ts'
import {addRow, type Bitmap} from './bitmap.ts'
import {NAME_ENTRY_BYTES} from './name-table.ts'
import {Postings} from './postings.ts'
import type {RowTerms} from './row-terms.ts'
import type {Analysis} from '../document/analyse.ts'
import type {Failure} from '../document/extract.ts'
import type {Field, Schema} from '../schema/schema.ts'
import type {Value} from '../value.ts'

/** A document's number is its segment's slot and then its row. */
export const ROW_BITS = 15
export const ROW_MASK = (1 << ROW_BITS) - 1
/** The bytes that a document's row takes in the columns of fixed width, and in the table of keys. */
const ROW_BYTES = 14 + NAME_ENTRY_BYTES
const FAILURE_BYTES = 120

/** A document's key and metadata from the keyspace, without its fields. */
export interface DocumentHead {
  readonly key: string
  readonly bucket: number
  /** When the key expires, and when the first of its indexed fields does; Unix ms or Infinity. */
  readonly expiresAt: number
  readonly changesAt: number
}

/** What a document's values have become. */
export interface Row {
  readonly analysis: Analysis
  readonly terms: Pick<RowTerms, 'length' | 'topFrequency'>
  readonly failure: Failure | null
}

export class IndexSegment {
  readonly slot: number
  readonly postings: Postings
  readonly keys = new TextColumn()
  readonly buckets = new Column(Uint16Array)
  readonly digests = new Column(Float64Array)
  /** The memory that each row is charged with. 0: the row is dead. */
  readonly sizes = new Column(Int32Array)
  /** `RowTerms.length` and `topFrequency` of each row. Empty without text fields. */
  readonly wordCounts = new Column(Float64Array)
  /** By field: numbers, points or the ids of vectors. */
  readonly lists: readonly (ListColumn | null)[]
  /** The rows that are neither live nor dead, because their values are invalid. */
  readonly failures = new Map<number, Failure>()
  /** The rows in `failures` that kv has failed to index although they are valid. */
  readonly missedRows = new Set<number>()
  /** `changesAt` of the rows that have one. No entry is earlier than `firstChangeAt`. */
  readonly changeTimes = new Map<number, number>()
  firstChangeAt = Infinity
  live: Bitmap = new Int32Array(1)
  /** A running query reads `live`, so the next change copies it. */
  isShared = false
  /** The bytes of all rows, and of those that are not dead. */
  addedBytes = 0
  heldBytes = 0
  readonly #sortTexts: readonly (TextColumn | null)[]
  /** Ends with the last row that has had an expiry. */
  readonly #expiries = new Column(Float64Array)
  readonly #hasText: boolean

  constructor(slot: number, {fields}: Schema, seed: number) {
    const hasTerms = ({type}: Field): boolean => type === 'TEXT' || type === 'TAG'
    this.slot = slot
    this.postings = new Postings(seed)
    this.lists = fields.map((field) => (hasTerms(field) ? null : new ListColumn()))
    this.#sortTexts = fields.map((field) => (hasTerms(field) && field.flags.has('SORTABLE') ? new TextColumn() : null))
    this.#hasText = fields.some(({type}) => type === 'TEXT')
  }

  get rowCount(): number {
    return this.sizes.length
  }

  /**
   * Adds a row whose terms are in the postings already. `moreBytes`: the row's memory in the postings and in vector
   * stores.
   */
  append(head: DocumentHead, digest: number, {analysis, terms, failure}: Row, moreBytes: number): void {
    const row = this.rowCount
    let bytes = ROW_BYTES + moreBytes + this.keys.push(head.key)
    this.buckets.push(head.bucket)
    this.digests.push(digest)
    if (head.expiresAt < Infinity) bytes += 8
    this.setTimes(row, head)
    for (let field = 0; field < this.lists.length; field++) {
      const text = analysis.sortTexts[field]
      bytes += this.lists[field]?.push(analysis.numbers[field] ?? []) ?? 0
      // The first byte tells an empty text from a missing one.
      bytes += this.#sortTexts[field]?.push(text === undefined ? '' : `=${text}`) ?? 0
    }
    if (this.#hasText) {
      this.wordCounts.push(terms.length)
      this.wordCounts.push(terms.topFrequency)
      bytes += 16
    }
    if (failure === null) addRow(this.#ownLive(row), row)
    else {
      this.failures.set(row, failure)
      if (failure.isOfKv) this.missedRows.add(row)
      bytes += FAILURE_BYTES + failure.message.length
    }
    this.sizes.push(bytes)
    this.addedBytes += bytes
    this.heldBytes += bytes
  }

  setTimes(row: number, {expiresAt, changesAt}: DocumentHead): void {
    const expiries = this.#expiries
    while (expiresAt < Infinity && expiries.length <= row) expiries.push(Infinity)
    if (row < expiries.length) expiries.values[row] = expiresAt
    if (changesAt === Infinity) this.changeTimes.delete(row)
    else this.changeTimes.set(row, changesAt)
    this.firstChangeAt = Math.min(this.firstChangeAt, changesAt)
  }

  kill(row: number): void {
    if (!this.failures.delete(row)) this.#ownLive(row)[row >> 5]! &= ~(1 << row)
    this.missedRows.delete(row)
    this.changeTimes.delete(row)
    this.heldBytes -= this.sizes.values[row]!
    this.sizes.values[row] = 0
  }

  expiryOf(row: number): number {
    return row < this.#expiries.length ? this.#expiries.values[row]! : Infinity
  }

  lengthOf(row: number): number {
    return this.#hasText ? this.wordCounts.values[2 * row]! : 0
  }

  topFrequencyOf(row: number): number {
    return this.#hasText ? this.wordCounts.values[2 * row + 1]! : 1
  }

  /** The row's value of a numeric or sortable field. Undefined if only the document has it. */
  sortValue({number, type}: Field, row: number): Value | undefined {
    if (type === 'NUMERIC') return this.lists[number]!.first(row)
    const text = this.#sortTexts[number]?.get(row)
    return text === '' ? null : text?.slice(1)
  }

  /** Frees the capacity that was reserved for further rows. */
  trim(): void {
    const {postings, keys, buckets, digests, sizes, wordCounts, lists} = this
    for (const part of [
      postings,
      keys,
      buckets,
      this.#expiries,
      digests,
      sizes,
      wordCounts,
      ...lists,
      ...this.#sortTexts,
    ])
      part?.trim()
  }

  #ownLive(row: number): Bitmap {
    const old = this.live
    if (!this.isShared && row >> 5 < old.length) return old
    this.live = new Int32Array(Math.max(old.length, (row >> 5) + 1))
    this.live.set(old)
    this.isShared = false
    return this.live
  }
}
