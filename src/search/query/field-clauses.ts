/** Parses what follows a field's name: `{tags}`, `[ranges]`, comparisons and vector clauses. */
import {Arguments, SearchError} from '../arguments.ts'
import {foldTag, termOf} from '../document/analyse.ts'
import {affixPattern, wildcardPattern} from '../text/word-patterns.ts'
import {withoutEscapes} from '../text/words.ts'
import {parseDouble, parsePoint} from '../value.ts'
import {vectorProblem} from '../vector/elements.ts'
import {NO_DOCUMENT, type Bound, type Knn, type Query, type VectorClause} from './query.ts'
import type {Field, FieldType, Schema} from '../schema/schema.ts'
import type {Scanner} from './scanner.ts'

const METRES_OF = new Map(Object.entries({m: 1, km: 1000, mi: 1609.34, ft: 0.3048}))
const QUOTED_TAG = /\s*(\*?)(w?)(?:"((?:\\[^]|[^"\\])*)"|'((?:\\[^]|[^'\\])*)')(\*?)\s*(?=[|}])/y
/** `\s` would also match the byte 0xa0, with which many UTF-8 characters end. */
const PLAIN_TAG = /\s*(?!\s)(\*?)((?:\\[^]|[^|{}*\\ \t-\r]|[ \t-\r]+(?=[^|}* \t-\r]))+)(\*?)\s*/y
const LATER_PARAMETER = /(?<=[^\\][ \t-\r])\$\w+(?![^ \t-\r])/g
const BRACKET_WORD = /[\s,]*((?:\( *)?(?:\\[^]|[^ \t-\r,\]\\])+)/y
const ATTRIBUTE = /\$(\w+)\s*:\s*([^\s;}]+)\s*;?/y
const ATTRIBUTES = /=>\s*\{/y
/** Options that tune Redis' search. kv accepts them, but ignores their values. */
const VECTOR_HINTS = ['EPSILON', 'BATCH_SIZE', 'SHARD_K_RATIO']

/** As in Redis, a field that is unknown or has another type matches nothing. */
export function isSearchable(field: Field | undefined, type: FieldType): field is Field {
  return field?.type === type && !field.flags.has('NOINDEX')
}

/** `{` has been read. */
export function parseTags(scanner: Scanner, field: Field | undefined): Query {
  const forms: string[][] = []
  const children: Query[] = []
  do {
    const {tag, isWildcard, isOpenBefore, isOpenAfter} = parseTag(scanner)
    if (!isSearchable(field, 'TAG')) continue
    if (tag === '' && !field.flags.has('INDEXEMPTY')) throw needsIndexEmpty()
    const folded = foldTag(field, tag)
    if (isWildcard || isOpenBefore || isOpenAfter) {
      const pattern = isWildcard ? wildcardPattern(folded) : affixPattern(folded, isOpenBefore, isOpenAfter)
      children.push({kind: 'pattern', isText: false, fields: [field], pattern})
    } else forms.push([termOf(field.number, folded)])
  } while (scanner.take('|'))
  scanner.expect('}')
  const exact: Query = {kind: 'terms', isText: false, forms}
  return children.length === 0 ? exact : {kind: 'or', children: [exact, ...children]}
}

function parseTag(scanner: Scanner): {tag: string; isWildcard: boolean; isOpenBefore: boolean; isOpenAfter: boolean} {
  const quoted = scanner.matchHere(QUOTED_TAG)
  const found = quoted ?? scanner.matchHere(PLAIN_TAG)
  if (found === null) throw scanner.error('expected a tag')
  const text = quoted ? (quoted[3] ?? quoted[4]!) : found[2]!
  const isWildcard = quoted?.[2] === 'w'
  let tag = isWildcard ? text : withoutEscapes(text)
  if (text.startsWith('$') && isWildcard) tag = scanner.resolve(text)
  else if (text.startsWith('$') && !quoted) tag = text.replace(/[^ \t-\r]+/g, (word) => scanner.resolveText(word))
  else if (!quoted) tag = withoutEscapes(text.replace(LATER_PARAMETER, (word) => scanner.resolveIfKnown(word)))
  return {tag, isWildcard, isOpenBefore: found[1] === '*', isOpenAfter: found.at(-1) === '*'}
}

export function needsIndexEmpty(): SearchError {
  return new SearchError('Use `INDEXEMPTY` in field creation in order to index and query for empty strings')
}

/** `[` has been read. */
export function parseBrackets(scanner: Scanner, field: Field | undefined): Query {
  const start = scanner.at
  const words = bracketWords(scanner)
  if (words.length === 3 && words[0]!.toUpperCase() === 'VECTOR_RANGE') {
    const radius = new Arguments([scanner.resolve(words[1]!)], 'VECTOR_RANGE').number(0, Infinity)
    return {kind: 'near', radius, ...vectorClause(scanner, field, words[2]!)}
  }
  const values = words.map((word) => resolveBound(scanner, word))
  const query = values.length > 2 ? circleOf(field, values) : rangeOf(field, values[0] ?? '', values.at(-1) ?? '')
  if (query !== null) return query
  scanner.at = start
  throw scanner.error('expected [min max] or [longitude latitude radius unit]')
}

function bracketWords(scanner: Scanner): string[] {
  const words: string[] = []
  for (let found; (found = scanner.matchHere(BRACKET_WORD));) words.push(found[1]!)
  scanner.expect(']')
  return words
}

function resolveBound(scanner: Scanner, word: string): string {
  const at = word.indexOf('$')
  return at < 0
    ? word
    : (word.slice(0, at) + scanner.resolve(word.slice(at))).replace(/-([-+])/, (_, sign) => (sign === '-' ? '' : '-'))
}

/** `@field >= 5` and the like. */
export function parseComparison(scanner: Scanner, field: Field | undefined): Query {
  const found = scanner.matchHere(/\s*([=!<>]=|[<>])\s*([-+$.\w]+)/y)
  if (found === null) throw scanner.error("expected ':'")
  const operator = found[1]!
  const value = (operator.length === 1 ? '(' : '') + resolveBound(scanner, found[2]!)
  const range = rangeOf(field, operator.startsWith('<') ? '-inf' : value, operator.startsWith('>') ? 'inf' : value)
  if (range === null) throw scanner.error('expected a number')
  return operator === '!=' ? {kind: 'not', child: range} : range
}

/** Null if a bound is no number. */
export function rangeOf(field: Field | undefined, min: string, max: string): Query | null {
  const boundOf = (text: string): Bound => ({value: parseDouble(text.replace(/^\(/, '')), isOpen: text.startsWith('(')})
  const [low, high] = [boundOf(min), boundOf(max)]
  if (Number.isNaN(low.value) || Number.isNaN(high.value)) return null
  return isSearchable(field, 'NUMERIC') ? {kind: 'range', field, low, high} : NO_DOCUMENT
}

/** Null unless the words are a longitude, a latitude, a radius and a unit. */
export function circleOf(field: Field | undefined, words: readonly string[]): Query | null {
  if (words.length !== 4) return null
  const centre = parsePoint(words.slice(0, 2).join())
  const metres = parseDouble(words[2]!) * (METRES_OF.get(words[3]!.toLowerCase()) ?? Number.NaN)
  if (centre === null || !(metres > 0)) return null
  return isSearchable(field, 'GEO') ? {kind: 'circle', field, centre, metres} : NO_DOCUMENT
}

/** `=>[` has been read. */
export function parseKnn(scanner: Scanner, {byName}: Schema): Knn {
  const [keyword, count, name, blob, ...options] = bracketWords(scanner)
  if (keyword?.toUpperCase() !== 'KNN' || !name?.startsWith('@') || blob === undefined)
    throw scanner.error('expected [KNN count @field $vector]')
  const clause = vectorClause(scanner, byName.get(withoutEscapes(name.slice(1))), blob)
  const args = new Arguments(
    [...[count!, ...options].map((word) => scanner.resolve(word)), ...parseAttributes(scanner)],
    'KNN',
  )
  const {field, vector} = clause
  const knn = {field, vector, alias: `__${field.name}_score`, k: args.integer(), ef: field.vector!.efRuntime}
  let scans = false
  while (!args.isDone) {
    if (args.take('EF_RUNTIME')) knn.ef = args.integer(1)
    else if (args.take('HYBRID_POLICY')) scans = args.oneOf(['BATCHES', 'ADHOC_BF']) === 'ADHOC_BF'
    else if (!takeVectorOption(args, knn)) throw args.unknown()
  }
  return scans ? {...knn, ef: Infinity} : knn
}

export function takeVectorOption(args: Arguments, clause: VectorClause): boolean {
  if (!args.take('AS') && !args.take('YIELD_DISTANCE_AS')) return takeVectorHint(args)
  clause.alias = args.text()
  return true
}

export function takeVectorHint(args: Arguments): boolean {
  const isHint = VECTOR_HINTS.some((hint) => args.take(hint))
  if (isHint) args.number(0, Infinity)
  return isHint
}

function vectorClause(scanner: Scanner, field: Field | undefined, blob: string): VectorClause {
  if (!field?.vector) throw scanner.error('expected a VECTOR field of the index')
  if (!blob.startsWith('$')) throw scanner.error('expected the vector as a $parameter')
  return vectorClauseOf(field, scanner.resolve(blob))
}

/** `field` is a VECTOR field. */
export function vectorClauseOf(field: Field, vector: string): VectorClause {
  const problem = vectorProblem(field.vector!, vector)
  if (problem !== null) throw new SearchError(`Error parsing vector similarity query: query vector ${problem}`)
  return {field, vector, alias: null}
}

/** The names and values of `=>{$name: value; ...}`, alternating. Empty if none follow. */
export function parseAttributes(scanner: Scanner): string[] {
  const words: string[] = []
  while (scanner.match(ATTRIBUTES)) {
    for (let found; (found = scanner.match(ATTRIBUTE));) words.push(found[1]!, scanner.resolve(found[2]!))
    scanner.expect('}')
  }
  return words
}
