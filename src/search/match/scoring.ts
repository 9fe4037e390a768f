/** Scores the rows that a query has found, one term's list at a time. */
import {TERM_HEAD_BYTES, fieldOfTerm, termOf} from '../document/analyse.ts'
import {Subset, addRow, hasRow, type Bitmap} from '../index/bitmap.ts'
import {NOT_FOUND} from '../index/name-table.ts'
import {hasWords, type PatternQuery, type Query} from '../query/query.ts'
import {distancePenalty} from './proximity.ts'
import type {Work} from '../../json/meter.ts'
import type {IndexView} from '../index/index-view.ts'
import type {IndexSegment} from '../index/segment.ts'
import type {Matcher} from './matcher.ts'
import type {Ranking} from './ranking.ts'
import type {Formula, Scored} from './scorers.ts'

/** The rows of one segment that are being scored, ascending. Arrays of scores are parallel to `rows`. */
interface Batch {
  readonly matcher: Matcher
  readonly rows: readonly number[]
  readonly frequencies: Float64Array
}

export class Scoring {
  readonly #view: IndexView
  readonly #formula: Formula
  readonly #document: Scored
  readonly #ranking: Ranking

  /** The ranking must have its statistics. */
  constructor(view: IndexView, ranking: Ranking) {
    this.#view = view
    this.#ranking = ranking
    this.#formula = ranking.formula
    this.#document = {length: 0, topFrequency: 1, meanLength: ranking.meanLength}
  }

  /**
   * `rows` is not empty. A score that is below `floor` before the distance penalty skips the penalty, and so may be too
   * high.
   */
  *scores(query: Query, matcher: Matcher, rows: readonly number[], floor: number): Work<Float64Array> {
    const {score} = this.#view.index.schema
    const scores = new Float64Array(rows.length)
    if (this.#formula.ofTerm === null) return scores.fill(score)
    const within = new Int32Array((rows.at(-1)! >> 5) + 1)
    for (const row of rows) addRow(within, row)
    yield* this.#add(query, {matcher, rows, frequencies: new Float64Array(rows.length)}, within, score, scores)
    const parts = this.#formula.hasPenalty && 'children' in query ? query.children.filter(hasWords) : []
    if (parts.length < 2) return this.#ranking.scaled(scores)
    const best = new Subset(within)
    rows.forEach((row, place) => scores[place]! >= floor && best.add(row))
    if (best.bitmap)
      yield* matcher.eachPositions(
        parts,
        best.bitmap,
        (row, lists) => (scores[placeOf(rows, row)]! /= distancePenalty(lists)),
      )
    return scores
  }

  /** All rows of `within` match the query, unless it is a word. */
  *#add(query: Query, batch: Batch, within: Bitmap, weight: number, scores: Float64Array): Work {
    const {matcher, rows} = batch
    if (query.kind === 'terms')
      for (const form of query.forms)
        yield* this.#addWord(form, batch, within, weight * this.#ranking.rarityOf(form), scores)
    else if (query.kind === 'pattern') yield* this.#addPattern(query, batch, within, weight, scores)
    else if (query.kind === 'weight') yield* this.#add(query.child, batch, within, weight * query.weight, scores)
    else if (query.kind === 'and')
      for (const child of query.children) yield* this.#add(child, batch, within, weight, scores)
    else if (query.kind === 'or') yield* this.#addUnion(query.children, batch, within, weight, scores)
    else if (query.kind === 'optional') yield* this.#addUnion([query.child], batch, within, weight, scores)
    else if (query.kind !== 'not' && query.kind !== 'keys') {
      rows.forEach(
        (row, place) => hasRow(within, row) && (scores[place]! += weight * this.#ofTerm(1, matcher.segment, row)),
      )
      if (this.#view.meter.spend(rows.length / 40)) yield this.#view.meter.take()
    }
  }

  *#addUnion(parts: readonly Query[], batch: Batch, within: Bitmap, weight: number, scores: Float64Array): Work {
    const before = this.#formula.takesBest && scores.slice()
    for (const part of parts) {
      const some = part.kind === 'terms' ? within : yield* batch.matcher.match(part, within)
      if (some === null) continue
      const own = before ? before.slice() : scores
      yield* this.#add(part, batch, some, weight, own)
      if (!before) continue
      own.forEach((score, place) => (scores[place] = Math.max(score, scores[place]!)))
      if (this.#view.meter.spend(own.length / 100)) yield this.#view.meter.take()
    }
  }

  *#addPattern(query: PatternQuery, batch: Batch, within: Bitmap, weight: number, scores: Float64Array): Work {
    const ranking = this.#ranking
    const {terms} = batch.matcher.segment.postings
    const ids = yield* batch.matcher.expand(query)
    if (ranking.isOneWord(query)) {
      const all = ids.map((id) => terms.get(id))
      return yield* this.#addWord(all, batch, within, weight * ranking.rarityOf(query), scores)
    }
    for (const word of [...new Set(ids.map((id) => terms.get(id, TERM_HEAD_BYTES)))].sort()) {
      const own = query.fields.map(({number}) => termOf(number, word))
      yield* this.#addWord(own, batch, within, weight * ranking.rarityOf(query, word), scores)
    }
  }

  /** `terms`: one word in several fields. `weight` includes its rarity. */
  *#addWord(
    terms: readonly string[],
    {matcher, rows, frequencies}: Batch,
    within: Bitmap,
    weight: number,
    scores: Float64Array,
  ): Work {
    const {meter, index} = this.#view
    const {postings} = matcher.segment
    const places: number[] = []
    for (const term of terms) {
      const id = postings.find(term)
      const fieldWeight = index.schema.fields[fieldOfTerm(term)]!.weight
      const visit = (row: number, count: number): void => {
        const place = placeOf(rows, row)
        if (frequencies[place] === 0) places.push(place)
        frequencies[place]! += fieldWeight * Math.max(1, count)
      }
      if (meter.spend(0.5 + (id === NOT_FOUND ? 0 : postings.each(id, within, visit)))) yield meter.take()
    }
    for (const place of places) {
      scores[place]! += weight * this.#ofTerm(frequencies[place]!, matcher.segment, rows[place]!)
      frequencies[place] = 0
    }
    meter.spend(places.length / 12)
  }

  #ofTerm(frequency: number, segment: IndexSegment, row: number): number {
    this.#document.length = segment.lengthOf(row)
    this.#document.topFrequency = segment.topFrequencyOf(row)
    return this.#formula.ofTerm!(frequency, this.#document)
  }
}

function placeOf(rows: readonly number[], row: number): number {
  let low = 0
  for (let high = rows.length - 1; low < high;) {
    const middle = (low + high) >> 1
    if (rows[middle]! < row) low = middle + 1
    else high = middle
  }
  return low
}
