/**
 * The statistics by which a query's words are weighed. They describe the whole index, so a score does not depend on
 * where its key is. If several masters have the index, each counts its own buckets in a first round, and gets the sums
 * with the search. A relative score needs one more round between them, which finds the best score.
 */
import {assert} from '../../base/assert.ts'
import {TERM_HEAD_BYTES, termOf} from '../document/analyse.ts'
import {Subset, countRows} from '../index/bitmap.ts'
import {NOT_FOUND} from '../index/name-table.ts'
import {Matcher} from './matcher.ts'
import {clausesOf, type Clause, type PatternQuery, type Query} from '../query/query.ts'
import type {Work} from '../../json/meter.ts'
import type {Row} from '../aggregate/stages.ts'
import type {IndexView, SegmentView} from '../index/index-view.ts'
import type {IndexSegment} from '../index/segment.ts'
import type {Formula} from './scorers.ts'

/** A clause's name, one of its pattern's words or null for the whole clause, and the documents that have it. */
type Count = [clause: string, word: string | null, documents: number]

/** A pattern that stands for more words than this counts as one word. */
const EXPANDED_MAX = 200
/** Words of a pattern that begin with the same bytes share their count, which keeps the statistics small. */
const WORD_BYTES_MAX = 64

export class Ranking {
  readonly query: Query
  readonly formula: Formula
  /** The statistics of each round so far. */
  readonly rounds: Row[][] = []
  /** Words are named by their terms, because another node may split the query into other words. */
  readonly #names = new Map<Clause, string>()
  readonly #counts = new Map<string, Map<string | null, number>>()
  #documents = 0
  #words = 0
  #best = 0

  constructor(query: Query, formula: Formula) {
    this.query = query
    this.formula = formula
    let patternCount = 0
    for (const clause of clausesOf(query))
      this.#names.set(clause, 'pattern' in clause ? `${patternCount++}` : `=${clause.join(' ')}`)
  }

  get hasCounts(): boolean {
    return this.rounds.length > 0
  }

  /** True if no round is left. */
  get isKnown(): boolean {
    return this.rounds.length > Number(this.formula.isRelative === true)
  }

  /** Counts the documents of the view's buckets. The first row has their number and their words. */
  *count(
    view: IndexView,
    matcherOf = (segment: IndexSegment) => new Matcher(segment, view.meter, noProbe),
  ): Work<Row[]> {
    const rows: Row[] = [view.index.totalsOf(view.source.mask)]
    const countIn = (idsOf: (segment: IndexSegment) => Work<number[]>): Work<number> => countDocuments(view, idsOf)
    for (const [name, clause] of new Map([...this.#names].map(([one, own]) => [own, one]))) {
      if (!('pattern' in clause)) {
        rows.push([name, null, yield* countIn((segment) => idsOfTerms(segment, clause, view))])
        continue
      }
      rows.push([name, null, yield* countIn((segment) => matcherOf(segment).expand(clause))])
      const counts = yield* countWords(view, clause, matcherOf)
      for (const [word, count] of counts) rows.push([name, word, count])
    }
    return rows
  }

  /** Takes one round: the statistics of buckets that together are the whole index, or another node's round. */
  take(parts: readonly (readonly Row[])[]): void {
    assert(!this.isKnown, 'no bucket is counted twice')
    if (this.hasCounts) {
      this.#best = Math.max(...parts.map(([row]) => row![0] as number))
      return void this.rounds.push([[this.#best]])
    }
    for (const [totals, ...counts] of parts) {
      this.#documents += totals![0] as number
      this.#words += totals![1] as number
      for (const [name, word, count] of counts as Count[]) {
        const own = this.#counts.getOrInsert(name, new Map())
        own.set(word, (own.get(word) ?? 0) + count)
      }
    }
    const sums = [...this.#counts].flatMap(([name, own]) => [...own].map((one): Count => [name, ...one]))
    this.rounds.push([[this.#documents, this.#words], ...sums])
  }

  /** A document that was written after the rounds may beat the best score. */
  scaled(scores: Float64Array): Float64Array {
    const {tanhFactor} = this.formula
    if (tanhFactor !== undefined) return scores.map((score) => Math.tanh(score / tanhFactor))
    return this.#best > 0 ? scores.map((score) => Math.min(1, score / this.#best)) : scores
  }

  /** The mean number of words in a document. */
  get meanLength(): number {
    return this.#words / Math.max(1, this.#documents)
  }

  isOneWord(pattern: PatternQuery): boolean {
    return this.#countsOf(pattern)!.size > 1 + EXPANDED_MAX
  }

  /** A document that was written after the count may have a word that no other had. */
  rarityOf(clause: Clause, word: string | null = null): number {
    const count = Math.max(1, this.#countsOf(clause)?.get(word?.slice(0, WORD_BYTES_MAX) ?? null) ?? 0)
    return this.formula.rarity(count, Math.max(count, this.#documents))
  }

  #countsOf(clause: Clause): ReadonlyMap<string | null, number> | undefined {
    return this.#counts.get(this.#names.get(clause)!)
  }
}

function noProbe(): never {
  throw new Error('a pattern needs no vector')
}

function* idsOfTerms({postings}: IndexSegment, terms: readonly string[], {meter}: IndexView): Work<number[]> {
  if (meter.spend(0.2 * terms.length)) yield meter.take()
  return terms.map((term) => postings.find(term)).filter((id) => id !== NOT_FOUND)
}

/** The documents of each word of a pattern. It stops when there are too many words. */
function* countWords(
  view: IndexView,
  pattern: PatternQuery,
  matcherOf: (segment: IndexSegment) => Matcher,
): Work<Map<string, number>> {
  const counts = new Map<string, number>()
  for (const own of view.segments) {
    const {segment} = own
    const seen = new Set<string>()
    for (const id of yield* matcherOf(segment).expand(pattern)) {
      const word = segment.postings.terms.get(id, TERM_HEAD_BYTES)
      if (seen.size === seen.add(word).size) continue
      const terms = pattern.fields.map(({number}) => termOf(number, word))
      const count = yield* countInSegment(view, own, yield* idsOfTerms(segment, terms, view))
      const name = word.slice(0, WORD_BYTES_MAX)
      if (count > 0 && counts.set(name, (counts.get(name) ?? 0) + count).size > EXPANDED_MAX) return counts
    }
  }
  return counts
}

function* countDocuments(view: IndexView, idsOf: (segment: IndexSegment) => Work<number[]>): Work<number> {
  let count = 0
  for (const own of view.segments) count += yield* countInSegment(view, own, yield* idsOf(own.segment))
  return count
}

/** The rows of the view's buckets that have one of these terms. */
function* countInSegment(
  {source, meter}: IndexView,
  {segment, live}: SegmentView,
  ids: readonly number[],
): Work<number> {
  const rows = new Subset(live)
  const visit = (row: number): void => {
    if (source.mask[segment.buckets.values[row]!] === 1) rows.add(row)
  }
  for (const id of ids) if (meter.spend(segment.postings.each(id, live, visit))) yield meter.take()
  if (rows.bitmap === null) return 0
  meter.spend(1 + live.length / 500)
  return countRows(rows.bitmap)
}
