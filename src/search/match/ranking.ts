/**
 * The statistics by which a query's words are weighed. They describe the whole index, so a score does not depend on
 * where its key is. If several masters have the index, each counts its own buckets in a first round, and gets the sums
 * with the search.
 */
import {assert} from '../../base/assert.ts'
import {TERM_HEAD_BYTES, termOf} from '../document/analyse.ts'
import {Subset, countRows} from '../index/bitmap.ts'
import {NOT_FOUND} from '../index/name-table.ts'
import {Matcher} from './matcher.ts'
import type {Work} from '../../json/meter.ts'
import type {Row} from '../aggregate/stages.ts'
import type {IndexView, SegmentView} from '../index/index-view.ts'
import type {IndexSegment} from '../index/segment.ts'
import type {PatternQuery, Query} from '../query/query.ts'
import type {Formula} from './scorers.ts'

/** One word in several fields, or a pattern. */
export type Clause = readonly string[] | PatternQuery
/** A clause's number, one of its pattern's words or null for the whole clause, and the documents that have it. */
type Count = [clause: number, word: string | null, documents: number]

/** A pattern that stands for more words than this counts as one word. */
const EXPANDED_MAX = 200
/** Words of a pattern that begin with the same bytes share their count, which keeps the statistics small. */
const WORD_BYTES_MAX = 64

export class Ranking {
  readonly formula: Formula
  /** False until `take` has been called. */
  isKnown = false
  readonly #clauses = new Map<Clause, Map<string | null, number>>()
  #documents = 0
  #words = 0

  constructor(query: Query, formula: Formula) {
    this.formula = formula
    for (const clause of clausesOf(query)) this.#clauses.set(clause, new Map())
  }

  /** Counts the documents of the view's buckets. The first row has their number and their words. */
  *count(
    view: IndexView,
    matcherOf = (segment: IndexSegment) => new Matcher(segment, view.meter, noProbe),
  ): Work<Row[]> {
    const rows: Row[] = [view.index.totalsOf(view.source.mask)]
    const countIn = (idsOf: (segment: IndexSegment) => Work<number[]>): Work<number> => countDocuments(view, idsOf)
    for (const [number, clause] of [...this.#clauses.keys()].entries()) {
      if (!('pattern' in clause)) {
        rows.push([number, null, yield* countIn((segment) => idsOfTerms(segment, clause, view))])
        continue
      }
      rows.push([number, null, yield* countIn((segment) => matcherOf(segment).expand(clause))])
      const counts = yield* countWords(view, clause, matcherOf)
      for (const [word, count] of counts) rows.push([number, word, count])
    }
    return rows
  }

  /** Takes the results of `count` for buckets that together are the whole index, or the result of `sums`. */
  take(parts: readonly (readonly Row[])[]): void {
    const clauses = [...this.#clauses.values()]
    assert(!this.isKnown, 'no bucket is counted twice')
    for (const [totals, ...counts] of parts) {
      this.#documents += totals![0] as number
      this.#words += totals![1] as number
      for (const [number, word, count] of counts as Count[])
        clauses[number]!.set(word, (clauses[number]!.get(word) ?? 0) + count)
    }
    this.isKnown = true
  }

  /** The mean number of words in a document. */
  get meanLength(): number {
    return this.#words / Math.max(1, this.#documents)
  }

  get sums(): Row[] {
    const counts = [...this.#clauses.values()].flatMap((own, number) => [...own].map((one): Count => [number, ...one]))
    return [[this.#documents, this.#words], ...counts]
  }

  isOneWord(pattern: PatternQuery): boolean {
    return this.#clauses.get(pattern)!.size > 1 + EXPANDED_MAX
  }

  /** A document that was written after the count may have a word that no other had. */
  rarityOf(clause: Clause, word: string | null = null): number {
    const count = Math.max(1, this.#clauses.get(clause)!.get(word?.slice(0, WORD_BYTES_MAX) ?? null) ?? 0)
    return this.formula.rarity(count, Math.max(count, this.#documents))
  }
}

function noProbe(): never {
  throw new Error('a pattern needs no vector')
}

function clausesOf(query: Query): readonly Clause[] {
  if (query.kind === 'terms') return query.forms
  if (query.kind === 'pattern') return [query]
  if ('children' in query) return query.children.flatMap(clausesOf)
  return 'child' in query && query.kind !== 'not' ? clausesOf(query.child) : []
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
