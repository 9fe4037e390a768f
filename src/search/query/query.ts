/** A parsed query. Its fields and parameters are resolved, and its words are terms. */
import type {Position} from '../../base/geo/distance.ts'
import type {Field} from '../schema/schema.ts'
import type {WordPattern} from '../text/word-patterns.ts'

export type Query =
  | {readonly kind: 'all' | 'none'}
  | TermQuery
  | PatternQuery
  | AndQuery
  | {readonly kind: 'or'; readonly children: readonly Query[]}
  | {readonly kind: 'not' | 'optional'; readonly child: Query}
  | {readonly kind: 'weight'; readonly child: Query; readonly weight: number}
  | RangeQuery
  | CircleQuery
  | NearQuery
  | {readonly kind: 'keys'; readonly keys: ReadonlySet<string>}

export interface TermQuery {
  readonly kind: 'terms'
  readonly isText: boolean
  /** The word, its stems and its synonyms. Each of them is a list of terms, one for each field. */
  readonly forms: readonly (readonly string[])[]
}

export interface PatternQuery {
  readonly kind: 'pattern'
  readonly isText: boolean
  readonly fields: readonly Field[]
  readonly pattern: WordPattern
}

export interface Proximity {
  /** The most other words that may be between the words. Infinity: any number. */
  readonly slop: number
  readonly isInOrder: boolean
}

export interface AndQuery extends Proximity {
  readonly kind: 'and'
  readonly children: readonly Query[]
}

export interface Bound {
  readonly value: number
  readonly isOpen: boolean
}

export interface RangeQuery {
  readonly kind: 'range'
  readonly field: Field
  readonly low: Bound
  readonly high: Bound
}

export interface CircleQuery {
  readonly kind: 'circle'
  readonly field: Field
  readonly centre: Position
  readonly metres: number
}

export interface VectorClause {
  readonly field: Field
  readonly vector: string
  /** The name of the distance in results. */
  alias: string | null
}

export interface NearQuery extends VectorClause {
  readonly kind: 'near'
  readonly radius: number
}

export interface Knn extends VectorClause {
  readonly k: number
  /** The width of the walk through the graph. Infinity: the search scans. */
  ef: number
}

export interface ParsedQuery {
  readonly filter: Query
  readonly knn: Knn | null
  readonly ranges: readonly NearQuery[]
}

export const ALL_DOCUMENTS: Query = {kind: 'all'}
export const NO_DOCUMENT: Query = {kind: 'none'}
export const ANYWHERE: Proximity = {slop: Infinity, isInOrder: false}

/** True if a match can have positions in the text. */
export function hasWords(query: Query): boolean {
  if ('children' in query) return query.children.some(hasWords)
  if ('child' in query) return query.kind !== 'not' && hasWords(query.child)
  return 'isText' in query && query.isText
}

/** True if the query's author can expect an order by score: it has words, weights or optional parts. */
export function isRanked(query: Query): boolean {
  if ('children' in query) return query.children.some(isRanked)
  return query.kind === 'optional' || query.kind === 'weight' || hasWords(query)
}

/** One word in several fields, a word's synonyms, or a pattern. */
export type Clause = readonly string[] | PatternQuery

/** The clauses that count for a document, so none that is negated. */
export function clausesOf(query: Query): readonly Clause[] {
  if (query.kind === 'terms') return query.forms
  if (query.kind === 'pattern') return [query]
  if ('children' in query) return query.children.flatMap(clausesOf)
  return 'child' in query && query.kind !== 'not' ? clausesOf(query.child) : []
}
