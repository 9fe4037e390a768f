/**
 * Compares the vector of one clause with documents. The kernel's estimate only rules documents out. Every distance that
 * counts is computed from the exact vector.
 */
import {loadValue} from '../document/content.ts'
import {rowsOf, type Bitmap} from '../index/bitmap.ts'
import {Hit, type IndexView} from '../index/index-view.ts'
import {SHARD_ROWS, type VectorStore} from '../vector/vector-store.ts'
import type {Work} from '../../json/meter.ts'
import type {IndexSegment} from '../index/segment.ts'
import type {VectorClause} from '../query/query.ts'
import type {Field} from '../schema/schema.ts'
import type {Coded} from '../vector/quantizer.ts'
import {exactDistance} from '../vector/exact.ts'

/** This many rows stay in the processor's cache between the kernel's two passes. */
const SCANNED_ROWS = 32
const CHUNK_ROWS = 1024

/** Takes the documents that may be near enough. */
export interface Ranking {
  /** The largest distance that is of interest now. */
  readonly limit: number
  offer(hit: Hit): void
}

export class Probe {
  readonly store: VectorStore
  readonly query: Coded
  readonly #view: IndexView
  readonly #field: Field
  readonly #vector: string

  constructor(view: IndexView, {field, vector}: VectorClause) {
    this.#view = view
    this.#field = field
    this.store = view.index.vectors[field.number]!
    this.query = this.store.quantizer.encode(vector, true)
    this.#vector = vector
    view.meter.spend(field.vector!.dimensions / 40)
  }

  /** The distance of the document's nearest vector; Infinity if it has none. */
  distanceOf(hit: Hit): number {
    const {store} = this
    let distance = Infinity
    for (const id of hit.segment.lists[this.#field.number]!.get(hit.row)) {
      const vector = this.#field.path
        ? store.shardOf(id).rows.exactOf(id % SHARD_ROWS)
        : loadValue(this.#view.source.content(hit.key), this.#field)
      distance = Math.min(distance, exactDistance(store.options, this.#vector, vector as string))
      this.#view.meter.spend(1 + store.options.dimensions / 200)
    }
    return distance
  }

  /** Offers the visible rows of the bitmap that the ranking's limit does not rule out. */
  *scanSegment(segment: IndexSegment, bitmap: Bitmap, ranking: Ranking): Work {
    const {starts, numbers} = segment.lists[this.#field.number]!
    for (let from = 0; from < 32 * bitmap.length; from += CHUNK_ROWS) {
      const ids: number[] = []
      const owners: number[] = []
      for (const row of rowsOf(bitmap, from, from + CHUNK_ROWS)) {
        if (!this.#view.isVisible(segment, row)) continue
        for (let at = starts.values[row]!; at < starts.values[row + 1]!; at++) {
          ids.push(numbers.values[at]!)
          owners.push(row)
        }
      }
      if (ids.length > 0) yield* this.scan(ids, (place) => new Hit(segment, owners[place]!), ranking)
    }
  }

  /** `hitAt` gives the document of the id at this place, or null if the query does not want it. */
  *scan(ids: ArrayLike<number>, hitAt: (place: number) => Hit | null, ranking: Ranking): Work {
    const {meter} = this.#view
    for (let from = 0; from < ids.length;) {
      from += this.#scanSome(ids, from, hitAt, ranking)
      if (meter.spend(0)) yield meter.take()
    }
  }

  /** Scans consecutive ids of one shard, and returns their number. */
  #scanSome(ids: ArrayLike<number>, from: number, hitAt: (place: number) => Hit | null, ranking: Ranking): number {
    const {rows} = this.store.shardOf(ids[from]!)
    const first = ids[from]! - (ids[from]! % SHARD_ROWS)
    let count = 0
    for (const most = Math.min(SCANNED_ROWS, ids.length - from); count < most; count++) {
      const row = ids[from + count]! - first
      if (row < 0 || row >= SHARD_ROWS) break
      rows.ids[count] = row
    }
    rows.aim(this.query)
    rows.measure(count)
    for (let i = 0; i < count; i++) {
      const hit =
        rows.lowestDistance(rows.ids[i]!, rows.similarities[i]!, this.query, 1) > ranking.limit ? null : hitAt(from + i)
      if (hit !== null) ranking.offer(hit)
    }
    this.#view.meter.spend(count * rows.rowCost)
    return count
  }
}
