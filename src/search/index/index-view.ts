/** An index as it was when a query began. The query runs in steps, and sees none of the writes made meanwhile. */
import {rowsOf, type Bitmap} from './bitmap.ts'
import {SearchError, excerpt} from '../arguments.ts'
import type {Meter} from '../../json/meter.ts'
import type {Content} from '../document/content.ts'
import type {Value} from '../value.ts'
import type {SearchIndex} from './search-index.ts'
import type {IndexSegment} from './segment.ts'

/** The keys as they were when the query began. */
export interface DocumentSource {
  /** 1 for each bucket that the query covers. */
  readonly mask: Uint8Array
  /** Unix ms. */
  readonly now: number
  content(key: string): Content
  /** Reports a key that the query has skipped because it has expired. */
  expired(key: string): void
}

export interface SegmentView {
  readonly segment: IndexSegment
  readonly live: Bitmap
}

/** A document that a query has found. */
export class Hit {
  readonly segment: IndexSegment
  readonly row: number
  score = 0
  /** The distance from the vector of the KNN clause. */
  distance = 0
  sortValue: Value = null
  #key: string | null = null

  constructor(segment: IndexSegment, row: number) {
    this.segment = segment
    this.row = row
  }

  get key(): string {
    return (this.#key ??= this.segment.keys.get(this.row))
  }

  /** Keys break ties, because the numbers of documents differ between copies. */
  compareKeys(other: Hit): number {
    return this.segment.keys.compare(this.row, other.key)
  }
}

export class IndexView {
  readonly index: SearchIndex
  readonly source: DocumentSource
  readonly meter: Meter
  readonly segments: SegmentView[] = []
  /** By field: see `VectorStore.formerOwners`. */
  readonly formerOwners: readonly (Map<number, number> | null)[]

  /** The caller must `close` the view. */
  constructor(index: SearchIndex, source: DocumentSource, meter: Meter) {
    this.index = index
    this.source = source
    this.meter = meter
    index.viewCount++
    for (const segment of index.segments) {
      if (segment === null) continue
      segment.isShared = true
      this.segments.push({segment, live: segment.live})
    }
    this.formerOwners = index.vectors.map((store) => store && new Map<number, number>())
    index.vectors.forEach((store, field) => store?.formerOwners.add(this.formerOwners[field]!))
  }

  /** False for a replica's document, and for one that has expired. */
  isVisible(segment: IndexSegment, row: number): boolean {
    const {source} = this
    if (source.mask[segment.buckets.values[row]!] === 0) return false
    if (segment.expiryOf(row) > source.now) return true
    source.expired(segment.keys.get(row))
    return false
  }

  /** Throws a SearchError if the index lacks a valid document of the view, because any result could then be wrong. */
  requireWhole(): void {
    for (const {segment} of this.segments) {
      const row = segment.missedRows.values().find((one) => this.isVisible(segment, one))
      if (row === undefined) continue
      const [key, {message}] = [excerpt(segment.keys.get(row)), segment.failures.get(row)!]
      throw new SearchError(`The index lacks the key ${key}: ${message}. Change or delete that key to search again`)
    }
  }

  visibleRows(segment: IndexSegment, bitmap: Bitmap): number[] {
    const rows = rowsOf(bitmap)
    this.meter.spend(1 + rows.length / 50)
    return rows.filter((row) => this.isVisible(segment, row))
  }

  close(): void {
    const {index} = this
    index.vectors.forEach((store, field) => store?.formerOwners.delete(this.formerOwners[field]!))
    if (--index.viewCount === 0) for (const {segment} of this.segments) segment.isShared = false
  }
}
