/** Finds the rows of one segment that match a query. Each part looks only at the rows that the parts before it left. */
import {distance, northSouthDistance} from '../../base/geo/distance.ts'
import {SCANNED_BYTES, type Meter, type Work} from '../../json/meter.ts'
import {ZONE_BITS} from '../columns.ts'
import {Subset, rowsOf, type Bitmap} from '../index/bitmap.ts'
import {NOT_FOUND} from '../index/name-table.ts'
import {
  hasWords,
  type AndQuery,
  type CircleQuery,
  type NearQuery,
  type PatternQuery,
  type Query,
  type RangeQuery,
  type TermQuery,
  type VectorClause,
} from '../query/query.ts'
import {areNear} from './proximity.ts'
import type {Hit} from '../index/index-view.ts'
import type {IndexSegment} from '../index/segment.ts'
import type {Probe} from './probe.ts'

const ZONE_ROWS = 1 << ZONE_BITS
/** The cheap and selective parts of an intersection run first. */
const ORDER: readonly Query['kind'][] = [
  'none',
  'terms',
  'and',
  'or',
  'weight',
  'pattern',
  'range',
  'keys',
  'not',
  'circle',
  'near',
]

/** The positions of words, by row. */
type Positions = Map<number, number[]>

export class Matcher {
  readonly segment: IndexSegment
  readonly #meter: Meter
  readonly #probeOf: (clause: VectorClause) => Probe
  #expansions: Map<PatternQuery, number[]> | null = null

  constructor(segment: IndexSegment, meter: Meter, probeOf: (clause: VectorClause) => Probe) {
    this.segment = segment
    this.#meter = meter
    this.#probeOf = probeOf
  }

  /** The matching rows of `within`, or null if there are none. The caller must not change the result. */
  *match(query: Query, within: Bitmap): Work<Bitmap | null> {
    if (this.#meter.spend(0.5)) yield this.#meter.take()
    if (query.kind === 'all' || query.kind === 'optional') return within
    if (query.kind === 'weight') return yield* this.match(query.child, within)
    if (query.kind === 'and') return yield* this.#intersect(query, within)
    const found = new Subset(within)
    if (query.kind === 'terms' || query.kind === 'pattern')
      yield* this.#eachEntry(query, within, (row) => found.add(row))
    else if (query.kind === 'range') this.#inRange(query, within, found)
    else if (query.kind === 'circle') yield* this.#where(within, found, (row) => this.#isInCircle(query, row))
    else if (query.kind === 'keys')
      yield* this.#where(within, found, (row) => query.keys.has(this.segment.keys.get(row)))
    else if (query.kind === 'near') yield* this.#near(query, within, found)
    else if (query.kind === 'not') {
      const excluded = yield* this.match(query.child, within)
      if (excluded === null) return within
      found.addAll(excluded, true)
    } else if (query.kind === 'or') {
      for (const child of query.children) {
        const some = yield* this.match(child, within)
        if (some !== null) found.addAll(some)
      }
    }
    if (found.bitmap !== null) this.#meter.spend(within.length / 200)
    return found.bitmap
  }

  /** The ids of those terms that the segment has. */
  idsOf(terms: readonly string[], ids: number[] = []): number[] {
    for (const term of terms) {
      const id = this.segment.postings.find(term)
      if (id !== NOT_FOUND) ids.push(id)
      this.#meter.spend(0.1 + term.length / SCANNED_BYTES)
    }
    return ids
  }

  *expand(query: PatternQuery): Work<number[]> {
    let ids = (this.#expansions ??= new Map<PatternQuery, number[]>()).get(query)
    if (ids !== undefined) return ids
    ids = []
    for (const {number} of query.fields)
      ids = ids.concat(yield* this.segment.postings.matching(number, query.pattern, this.#meter))
    this.#expansions.set(query, ids)
    return ids
  }

  /** Visits each row with the positions of those parts that have words in it. */
  *eachPositions(parts: readonly Query[], within: Bitmap, visit: (row: number, lists: number[][]) => void): Work {
    const all: Positions[] = []
    for (const part of parts) all.push(yield* this.#positions(part, within, new Map()))
    for (const row of rowsOf(within)) {
      const lists = all.map((positions) => positions.get(row)).filter((list) => list !== undefined)
      for (const list of lists) {
        if (list.length > 1) list.sort((a, b) => a - b)
        this.#meter.spend((list.length * lists.length) / 100)
      }
      visit(row, lists)
      if (this.#meter.spend(0.1 * parts.length)) yield this.#meter.take()
    }
  }

  *#positions(query: Query, within: Bitmap, found: Positions): Work<Positions> {
    if (!hasWords(query)) return found
    if (query.kind === 'terms' || query.kind === 'pattern') {
      yield* this.#eachEntry(query, within, (row, count) => {
        const positions = this.segment.postings.positions(count)
        const known = found.get(row)
        if (known) for (const position of positions) known.push(position)
        else found.set(row, positions)
        this.#meter.spend(0.15 + count / 50)
      })
    } else if ('child' in query) yield* this.#positions(query.child, within, found)
    else if ('children' in query) for (const child of query.children) yield* this.#positions(child, within, found)
    return found
  }

  *#eachEntry(query: TermQuery | PatternQuery, within: Bitmap, visit: (row: number, count: number) => void): Work {
    const ids = query.kind === 'pattern' ? yield* this.expand(query) : []
    if (query.kind === 'terms') for (const form of query.forms) this.idsOf(form, ids)
    for (const id of ids) if (this.#meter.spend(this.segment.postings.each(id, within, visit))) yield this.#meter.take()
  }

  *#intersect(query: AndQuery, within: Bitmap): Work<Bitmap | null> {
    let left: Bitmap | null = within
    const parts = query.children
      .map((child) => ({child, order: this.#orderOf(child)}))
      .sort((a, b) => a.order - b.order)
    for (const {child} of parts) if ((left = yield* this.match(child, left)) === null) return null
    if (query.slop === Infinity && !query.isInOrder) return left
    const found = new Subset(left)
    yield* this.eachPositions(query.children, left, (row, lists) => areNear(lists, query) && found.add(row))
    return found.bitmap
  }

  /** Among terms, the rarest comes first. */
  #orderOf(query: Query): number {
    const ids = query.kind === 'terms' ? query.forms.flatMap((form) => this.idsOf(form)) : []
    return ids.reduce((sum, id) => sum + this.segment.postings.rowCount(id), ORDER.indexOf(query.kind) * 2 ** 24)
  }

  #inRange({field, low, high}: RangeQuery, within: Bitmap, found: Subset): void {
    const {lows, highs, starts, numbers} = this.segment.lists[field.number]!
    for (let zone = 0; zone < lows.length; zone++) {
      if (lows[zone]! > high.value || highs[zone]! < low.value) continue
      const rows = rowsOf(within, zone * ZONE_ROWS, (zone + 1) * ZONE_ROWS)
      let count = rows.length
      for (const row of rows) {
        for (let at = starts.values[row]!; at < starts.values[row + 1]!; at++, count++) {
          const value = numbers.values[at]!
          const isAbove = low.isOpen ? value > low.value : value >= low.value
          if (isAbove && (high.isOpen ? value < high.value : value <= high.value)) found.add(row)
        }
      }
      this.#meter.spend(count / 100)
    }
  }

  #isInCircle({field, centre, metres}: CircleQuery, row: number): boolean {
    const {starts, numbers} = this.segment.lists[field.number]!
    for (let at = starts.values[row]!; at < starts.values[row + 1]!; at += 2) {
      const point = {longitude: numbers.values[at]!, latitude: numbers.values[at + 1]!}
      this.#meter.spend(0.02)
      if (northSouthDistance(centre, point) <= metres && distance(centre, point) <= metres) return true
    }
    return false
  }

  *#where(within: Bitmap, found: Subset, test: (row: number) => boolean): Work {
    for (const row of rowsOf(within)) {
      if (test(row)) found.add(row)
      if (this.#meter.spend(0.08)) yield this.#meter.take()
    }
  }

  #near(query: NearQuery, within: Bitmap, found: Subset): Work {
    const probe = this.#probeOf(query)
    const offer = (hit: Hit): void => void (probe.distanceOf(hit) <= query.radius && found.add(hit.row))
    return probe.scanSegment(this.segment, within, {limit: query.radius, offer})
  }
}
