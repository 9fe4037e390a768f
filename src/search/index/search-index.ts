/**
 * One index on one node: its segments, its vectors, and the number of each key's document.
 *
 * A dead row counts as free at once, so eviction sees the memory that it has freed. When half of a segment is dead, its
 * other documents are indexed again, and the whole segment is dropped. That is the only compaction.
 */
import {Analysis} from '../document/analyse.ts'
import {Failure, type FieldValues} from '../document/extract.ts'
import {VectorStore} from '../vector/vector-store.ts'
import {NOT_FOUND, NameTable} from './name-table.ts'
import {IndexSegment, ROW_BITS, ROW_MASK, type DocumentHead} from './segment.ts'
import {RowTerms} from './row-terms.ts'
import {digestOfValues} from '../document/digest.ts'
import type {Meter, Work} from '../../json/meter.ts'
import type {Schema} from '../schema/schema.ts'
import type {Linker} from '../vector/linker.ts'

const SEGMENT_BYTES = 32 * 1024 * 1024
const DOCUMENT_COST = 8

export interface IndexOptions {
  readonly seed: number
  /** Tests lower these two. */
  readonly segmentRows: number
  readonly shardRows: number
  /** Reports a change in the memory of a bucket's documents. `bytes` is negative for a decrease. */
  charge(bucket: number, bytes: number, isDropped?: boolean): void
}

export class SearchIndex {
  readonly schema: Schema
  /** By slot. */
  readonly segments: (IndexSegment | null)[] = []
  /** By field. */
  readonly vectors: readonly (VectorStore | null)[]
  bytes = 0
  /** The live documents of all copies on this node. */
  documentCount = 0
  /** The queries that are running. */
  viewCount = 0
  readonly #options: IndexOptions
  readonly #numbers: NameTable
  /** The segments to compact, and the next row of each. */
  readonly #sparse = new Map<IndexSegment, number>()
  #tail: IndexSegment | null = null
  /** By bucket: its live documents, the sum of their lengths, and its memory. */
  readonly #totals = new Map<number, {readonly bucket: number; documents: number; words: number; bytes: number}>()

  constructor(schema: Schema, options: IndexOptions) {
    this.schema = schema
    this.#options = options
    this.vectors = schema.fields.map((field) => field.vector && new VectorStore(field, options.shardRows))
    this.#numbers = new NameTable(
      8,
      options.seed,
      (number, key) => this.#segmentOf(number).keys.compare(number & ROW_MASK, key) === 0,
    )
  }

  #segmentOf(number: number): IndexSegment {
    return this.segments[number >> ROW_BITS]!
  }

  /** The memory that the key takes in the index; 0 if it is not there. */
  bytesOf(key: string): number {
    const number = this.#numbers.get(key)
    return number === NOT_FOUND ? 0 : this.#segmentOf(number).sizes.values[number & ROW_MASK]!
  }

  /** Adds or replaces a document. Only one `put` may be under way, but `remove` may be called between its steps. */
  *put(head: DocumentHead, values: FieldValues | Failure, meter: Meter): Work {
    const digest = values instanceof Failure ? Number.NaN : yield* digestOfValues(values, this.#options.seed, meter)
    const old = this.#numbers.get(head.key)
    const home = old === NOT_FOUND ? null : this.#segmentOf(old)
    meter.spend(DOCUMENT_COST)
    if (home?.digests.values[old & ROW_MASK] === digest && !this.#sparse.has(home))
      return home.setTimes(old & ROW_MASK, head)
    let analysis = new Analysis(this.schema, meter)
    const failure = values instanceof Failure ? values : yield* analysis.run(values)
    if (failure !== null) analysis = new Analysis(this.schema, meter)
    const segment = this.#openSegment()
    const {postings} = segment
    const bytesBefore = postings.bytes
    const terms = new RowTerms(postings, this.schema, meter)
    if (failure === null) yield* terms.write(segment.rowCount, values as FieldValues)
    let bytes = postings.bytes - bytesBefore
    const number = (segment.slot << ROW_BITS) | segment.rowCount
    const outcome = failure ?? this.#addVectors(head.key, number, analysis)
    for (const [field, store] of this.vectors.entries())
      if (store) bytes += store.bytesPerVector * (analysis.numbers[field]?.length ?? 0)
    if (old !== NOT_FOUND) this.remove(head.key)
    segment.append(head, outcome?.isOfKv ? Number.NaN : digest, {analysis, terms, failure: outcome}, bytes)
    this.#numbers.add(head.key, number)
    this.#count(segment, number & ROW_MASK, 1)
  }

  /** Puts the ids of the vectors into `analysis.numbers`. */
  #addVectors(key: string, number: number, {vectors, numbers}: Analysis): Failure | null {
    for (const [field, list] of vectors.entries()) {
      if (list === undefined) continue
      const old = this.#numbers.get(key)
      const former = old === NOT_FOUND ? [] : this.#segmentOf(old).lists[field]!.get(old & ROW_MASK)
      const ids: number[] = (numbers[field] = [])
      try {
        for (const vector of list) ids.push(this.vectors[field]!.add(vector, number, former[ids.length]))
      } catch (error) {
        if (!(error instanceof RangeError)) throw error
        return new Failure(
          this.schema.fields[field]!,
          `The system has no memory for the vector: ${error.message}`,
          true,
        )
      }
    }
    return null
  }

  remove(key: string): void {
    const number = this.#numbers.get(key)
    if (number === NOT_FOUND) return
    const segment = this.#segmentOf(number)
    const row = number & ROW_MASK
    this.#numbers.delete(key)
    this.vectors.forEach(
      (store, field) => store && segment.lists[field]!.get(row).forEach((id) => store.remove(id, number)),
    )
    this.#count(segment, row, -1)
    segment.kill(row)
    if (segment !== this.#tail) this.#review(segment)
  }

  *removeBuckets(buckets: ReadonlySet<number>, meter: Meter): Work {
    for (const segment of this.segments) {
      for (let row = 0; segment !== null && row < segment.rowCount; row++) {
        const isGone = segment.sizes.values[row] !== 0 && buckets.has(segment.buckets.values[row]!)
        if (isGone) this.remove(segment.keys.get(row))
        if (meter.spend(isGone ? 1 : 0.02)) yield meter.take()
      }
    }
  }

  /** The keys of one segment that have an indexed field which has expired. Each is returned once. */
  takeChanged(now: number): string[] {
    const keys: string[] = []
    for (const segment of this.segments) {
      if (segment === null || segment.firstChangeAt > now || keys.length > 0) continue
      segment.firstChangeAt = Infinity
      for (const [row, at] of segment.changeTimes) {
        if (at <= now) keys.push(segment.keys.get(row))
        else segment.firstChangeAt = Math.min(segment.firstChangeAt, at)
      }
    }
    return keys
  }

  /** The next key that compaction needs indexed again with `put`, or null. */
  keyToMove(): string | null {
    for (const [segment, from] of this.#sparse) {
      let row = from
      while (row < segment.rowCount && segment.sizes.values[row] === 0) row++
      this.#sparse.set(segment, row)
      if (row < segment.rowCount) return segment.keys.get(row)
    }
    return null
  }

  /** The live documents of the buckets that are 1 in the mask, and the sum of their lengths. */
  totalsOf(mask: Uint8Array): [documents: number, words: number] {
    let [allDocuments, allWords] = [0, 0]
    for (const {bucket, documents, words} of this.#totals.values()) {
      allDocuments += mask[bucket]! * documents
      allWords += mask[bucket]! * words
    }
    return [allDocuments, allWords]
  }

  get vectorCount(): number {
    return this.vectors.reduce((sum, store) => sum + (store?.count ?? 0), 0)
  }

  get unlinkedCount(): number {
    return this.vectors.reduce((sum, store) => sum + (store?.waitingCount ?? 0), 0)
  }

  get failureCount(): number {
    return this.segments.reduce((sum, segment) => sum + (segment?.failures.size ?? 0), 0)
  }

  /** A linker that has work, or null. */
  get busyLinker(): Linker | null {
    for (const store of this.vectors) if (store) for (const {linker} of store.shards) if (linker?.hasWork) return linker
    return null
  }

  #count(segment: IndexSegment, row: number, sign: 1 | -1): void {
    const bytes = sign * segment.sizes.values[row]!
    this.bytes += bytes
    const bucket = segment.buckets.values[row]!
    this.#options.charge(bucket, bytes)
    const totals = this.#totals.getOrInsertComputed(bucket, () => ({bucket, documents: 0, words: 0, bytes: 0}))
    if ((totals.bytes += bytes) === 0) this.#totals.delete(bucket)
    if (segment.failures.has(row)) return
    this.documentCount += sign
    totals.documents += sign
    totals.words += sign * segment.lengthOf(row)
  }

  /** Gives back the memory of an index that is no longer used. */
  drop(): void {
    for (const {bucket, bytes} of this.#totals.values()) this.#options.charge(bucket, -bytes, true)
  }

  #review(segment: IndexSegment): void {
    if (segment.heldBytes === 0) {
      this.segments[segment.slot] = null
      this.#sparse.delete(segment)
    } else if (2 * segment.heldBytes < segment.addedBytes && !this.#sparse.has(segment)) this.#sparse.set(segment, 0)
  }

  #openSegment(): IndexSegment {
    const tail = this.#tail
    // A small index with many updates must not fill a whole segment with dead rows.
    const bytesMax = Math.min(SEGMENT_BYTES, 64 * 1024 + 2 * this.bytes)
    if (tail !== null && tail.rowCount < this.#options.segmentRows && tail.addedBytes < bytesMax) return tail
    if (tail !== null) {
      tail.trim()
      this.#review(tail)
    }
    const free = this.segments.indexOf(null)
    const slot = free < 0 ? this.segments.length : free
    return (this.#tail = this.segments[slot] = new IndexSegment(slot, this.schema, this.#options.seed))
  }
}
