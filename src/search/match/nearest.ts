/**
 * Finds the k nearest of the documents that pass a filter. A scan is exact. The graph only replaces it where it is
 * cheaper, and its walk widens until k rows pass the filter and the mask.
 */
import {countRows, hasRow, type Bitmap} from '../index/bitmap.ts'
import {Hit, type IndexView, type SegmentView} from '../index/index-view.ts'
import {ROW_BITS, ROW_MASK, type IndexSegment} from '../index/segment.ts'
import {Top} from '../top.ts'
import {BEAM_MAX, NO_ROW} from '../vector/graph.ts'
import {NO_OWNER} from '../vector/rows.ts'
import {SHARD_ROWS, type Shard} from '../vector/vector-store.ts'
import {Probe, type Ranking} from './probe.ts'
import type {Work} from '../../json/meter.ts'
import type {Column} from '../columns.ts'
import type {Knn} from '../query/query.ts'

/** The approximate cost of a graph walk per unit of beam width, in scanned rows. */
const ROWS_PER_WIDTH = 20
const ALWAYS_SCANNED = 1000
/** The codes' error is rarely above this many standard deviations. */
const DEVIATIONS = 3

export class Nearest implements Ranking {
  limit = Infinity
  readonly #view: IndexView
  readonly #knn: Knn
  readonly #probe: Probe
  readonly #top: Top<Hit>
  readonly #offered = new Set<number>()
  /** The segments by slot. Their `live` bitmaps have only the rows that pass the filter. */
  readonly #passed: (SegmentView | undefined)[] = []
  #passedCount = 0
  #bestDistance = Infinity

  constructor(view: IndexView, knn: Knn) {
    this.#view = view
    this.#knn = knn
    this.#probe = new Probe(view, knn)
    this.#top = new Top(knn.k, (a, b) => a.distance - b.distance || a.compareKeys(b))
  }

  allow(segment: IndexSegment, live: Bitmap): void {
    this.#passed[segment.slot] = {segment, live}
    this.#passedCount += countRows(live)
  }

  *find(): Work<Hit[]> {
    if (this.#knn.k > 0 && !(yield* this.#walkGraphs()))
      for (const passed of this.#passed) if (passed) yield* this.#probe.scanSegment(passed.segment, passed.live, this)
    return yield* this.#top.sorted(this.#view.meter)
  }

  offer(hit: Hit): void {
    const number = (hit.segment.slot << ROW_BITS) | hit.row
    if (this.#offered.has(number)) return
    this.#offered.add(number)
    hit.distance = this.#probe.distanceOf(hit)
    this.#bestDistance = Math.min(this.#bestDistance, hit.distance)
    this.#top.offer(hit)
    this.limit = this.#top.last?.distance ?? Infinity
  }

  /** False if a scan is cheaper, or is still needed. */
  *#walkGraphs(): Work<boolean> {
    const {store} = this.#probe
    const {k, ef, field} = this.#knn
    const width = Math.round((Math.max(k, Math.min(ef, BEAM_MAX)) * this.#view.index.documentCount) / this.#passedCount)
    const cost = ALWAYS_SCANNED + width * ROWS_PER_WIDTH + store.waitingCount
    if (store.options.algorithm === 'FLAT' || ef === Infinity || !(width <= BEAM_MAX && cost < this.#passedCount))
      return false
    for (const [number, shard] of store.shards.entries())
      if (!(yield* this.#walk(shard, number * SHARD_ROWS, width))) return false
    // A vector that was removed since the query began may have left the graph.
    yield* this.#scan([...this.#view.formerOwners[field.number]!.keys()])
    return this.#top.last !== undefined
  }

  *#walk({rows, linker}: Shard, first: number, firstWidth: number): Work<boolean> {
    const {meter} = this.#view
    const {query, store} = this.#probe
    const {graph, waiting} = linker!
    const share = Math.min(1, DEVIATIONS / Math.sqrt(store.options.dimensions))
    for (let width = firstWidth; width <= BEAM_MAX && graph.entry !== NO_ROW; width *= 2) {
      const {measured} = rows
      rows.aim(query)
      const found = graph.search(width)
      meter.spend((rows.measured - measured) * rows.rowCost)
      let isEnough = found.rows.length < width
      let lowest = 0
      for (let i = 0, count = 0; i < found.rows.length; i++) {
        const row = found.rows[i]!
        lowest = rows.lowestDistance(row, found.similarities[i]!, query, share)
        const isTooFar = lowest > this.limit
        const hit = isTooFar ? null : this.#hitOf(first + row)
        if (hit !== null) this.offer(hit)
        isEnough ||= isTooFar || (hit !== null && ++count >= this.#knn.k)
      }
      // If even the beam's last row may be the nearest, the codes cannot tell these rows apart.
      const isBlurred = lowest < this.#bestDistance && 2 * width <= BEAM_MAX
      if (isEnough && !isBlurred) {
        // No yield may come between the walk and this copy, or a row that is linked meanwhile would be in neither.
        if (waiting.length > 0) yield* this.#scan(idsOf(waiting, first))
        return true
      }
      yield meter.take()
    }
    return false
  }

  #scan(ids: ArrayLike<number>): Work {
    return this.#probe.scan(ids, (place) => this.#hitOf(ids[place]!), this)
  }

  /** Null unless the vector's document is one that the query wants. */
  #hitOf(id: number): Hit | null {
    const former = this.#view.formerOwners[this.#knn.field.number]!.get(id)
    const owner = former ?? this.#probe.store.shardOf(id).rows.ownerOf(id % SHARD_ROWS)
    const passed = owner === NO_OWNER ? undefined : this.#passed[owner >> ROW_BITS]
    const row = owner & ROW_MASK
    return passed && hasRow(passed.live, row) && this.#view.isVisible(passed.segment, row)
      ? new Hit(passed.segment, row)
      : null
  }
}

function idsOf({values, length}: Column<Int32Array>, first: number): Uint32Array {
  const ids = new Uint32Array(length)
  for (let i = 0; i < length; i++) ids[i] = first + values[i]!
  return ids
}
