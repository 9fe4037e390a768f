/** Runs a parsed query on a view, and reads the values of the documents that it finds. */
import {COPIED_BYTES, type Work} from '../../json/meter.ts'
import {loadAll, loadValue} from '../document/content.ts'
import {Hit, type IndexView} from '../index/index-view.ts'
import {sizeOfValue, type Value} from '../value.ts'
import {Matcher} from './matcher.ts'
import {Nearest} from './nearest.ts'
import {Probe} from './probe.ts'
import {Scoring} from './scoring.ts'
import type {Knn, NearQuery, ParsedQuery, VectorClause} from '../query/query.ts'
import type {Row} from '../aggregate/stages.ts'
import type {Field, Locator} from '../schema/schema.ts'
import type {IndexSegment} from '../index/segment.ts'
import type {Ranking} from './ranking.ts'

/** A visit that may take long returns its steps. */
type Visit = (hit: Hit) => Work | void

const HIT_COST = 0.08
const LOAD_COST = 1.5

export class Finder {
  /** Hits with a lower score will not be returned, so their scores need not be exact. */
  scoreFloor = 0
  readonly #view: IndexView
  readonly #query: ParsedQuery
  readonly #ranking: Ranking | null
  readonly #matchers = new Map<IndexSegment, Matcher>()
  readonly #probes = new Map<VectorClause, Probe>()
  #findsBest = false

  /** Without a ranking every score is 0. */
  constructor(view: IndexView, query: ParsedQuery, ranking: Ranking | null) {
    this.#view = view
    this.#query = query
    this.#ranking = ranking
  }

  /** This view's part of the ranking's next round. */
  static *statistics(view: IndexView, ranking: Ranking): Work<Row[]> {
    if (!ranking.hasCounts) return yield* ranking.count(view)
    const finder = new Finder(view, {filter: ranking.query, knn: null, ranges: []}, ranking)
    let best = 0
    finder.#findsBest = true
    yield* finder.each(({score}) => void (best = Math.max(best, score)))
    return [[best]]
  }

  /** Visits the hits, and returns their number. Throws a SearchError. */
  *each(visit: Visit | null): Work<number> {
    const view = this.#view
    const {meter} = view
    const {filter, knn} = this.#query
    const nearest = knn && new Nearest(view, knn)
    let total = 0
    view.requireWhole()
    while (visit && !this.#findsBest && this.#ranking?.formula.isRelative && !this.#ranking.isKnown)
      this.#ranking.take([yield* Finder.statistics(view, this.#ranking)])
    for (const {segment, live} of view.segments) {
      const matcher = this.#matcherOf(segment)
      const bitmap = yield* matcher.match(filter, live)
      if (bitmap !== null) nearest?.allow(segment, bitmap)
      const rows = bitmap === null || nearest ? [] : view.visibleRows(segment, bitmap)
      total += rows.length
      if (rows.length === 0 || visit === null) continue
      const scores = this.#ranking && (yield* this.#scores(matcher, rows, this.scoreFloor))
      for (let place = 0; place < rows.length; place++) {
        const hit = new Hit(segment, rows[place]!)
        if (scores) hit.score = scores[place]!
        const work = visit(hit)
        if (work) yield* work
        if (meter.spend(HIT_COST)) yield meter.take()
      }
    }
    return nearest ? yield* this.#eachNearest(yield* nearest.find(), visit) : total
  }

  *#eachNearest(hits: readonly Hit[], visit: Visit | null): Work<number> {
    const {meter} = this.#view
    for (const [segment, some] of this.#ranking ? Map.groupBy(hits, (hit) => hit.segment) : []) {
      const rows = some.sort((a, b) => a.row - b.row).map(({row}) => row)
      const scores = yield* this.#scores(this.#matcherOf(segment), rows, 0)
      some.forEach((hit, place) => (hit.score = scores[place]!))
    }
    for (const hit of hits) {
      const work = visit?.(hit)
      if (work) yield* work
      if (meter.spend(HIT_COST)) yield meter.take()
    }
    return hits.length
  }

  /** A ranking without statistics gets those of this view, which then has the whole index. */
  *#scores(matcher: Matcher, rows: readonly number[], floor: number): Work<Float64Array> {
    const ranking = this.#ranking!
    if (!ranking.hasCounts) ranking.take([yield* ranking.count(this.#view, this.#matcherOf)])
    return yield* new Scoring(this.#view, ranking).scores(this.#query.filter, matcher, rows, floor)
  }

  /** A matcher keeps the words that it has found for a pattern. */
  readonly #matcherOf = (segment: IndexSegment): Matcher =>
    this.#matchers.getOrInsertComputed(segment, () => new Matcher(segment, this.#view.meter, this.#probeOf))

  readonly #probeOf = (clause: VectorClause): Probe => {
    if (!this.#probes.has(clause)) this.#probes.set(clause, new Probe(this.#view, clause))
    return this.#probes.get(clause)!
  }

  /** Null for a document outside the clause's range, which another part of the query has matched. */
  distance(hit: Hit, clause: Knn | NearQuery): number | null {
    if ('k' in clause) return hit.distance
    const distance = this.#probeOf(clause).distanceOf(hit)
    return distance <= clause.radius ? distance : null
  }

  /** The value from the index if it has one, which for a sortable text may be in lower case. */
  sortValue(hit: Hit, field: Field): Value {
    const value = hit.segment.sortValue(field, hit.row)
    return value === undefined ? this.load(hit, field, false) : value
  }

  load(hit: Hit, locator: Locator, wantsAll: boolean): Value {
    return this.#counted(loadValue(this.#view.source.content(hit.key), locator, wantsAll))
  }

  loadAll(hit: Hit, wantsAll: boolean): string[] {
    return this.#counted(loadAll(this.#view.source.content(hit.key), wantsAll))
  }

  #counted<Loaded extends Value>(value: Loaded): Loaded {
    this.#view.meter.spend(LOAD_COST + sizeOfValue(value) / COPIED_BYTES)
    return value
  }
}
