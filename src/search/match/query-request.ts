/** The query of an FT.SEARCH or FT.AGGREGATE, and the options that both have. */
import {SEARCH_FIELDS_MAX, SEARCH_ROWS_MAX} from '../../constants.ts'
import {SearchError, excerpt, type Arguments} from '../arguments.ts'
import {parseQuery, parseSlop, type QueryOptions} from '../query/parse-query.ts'
import {ANYWHERE, type Knn, type NearQuery, type ParsedQuery, type Query} from '../query/query.ts'
import {jsonPathOf} from '../schema/parse-schema.ts'
import {SCORERS, SCORER_NAMES, type Formula, type ScorerName} from './scorers.ts'
import {requireLanguage, type Language} from '../text/languages.ts'
import type {Hit} from '../index/index-view.ts'
import type {Schema} from '../schema/schema.ts'
import type {Synonyms} from '../text/synonyms.ts'
import type {Value} from '../value.ts'
import type {Finder} from './finder.ts'

/** Reads a value of a document. */
export type Loader = (finder: Finder, hit: Hit) => Value

/** An entry of RETURN or LOAD. */
export interface NamedField {
  readonly source: string
  readonly alias: string | null
}

/** The options of a query that names none. */
export interface QueryDefaults {
  dialect: number
  scorer: ScorerName
}

/** The index and the defaults that give a query its meaning. */
export interface QuerySetting extends Readonly<QueryDefaults> {
  readonly schema: Schema
  readonly synonyms: Synonyms
}

/** As in Redis Stack 7.4. */
export const USUAL_DEFAULTS: Readonly<QueryDefaults> = {dialect: 1, scorer: 'TFIDF'}
export const DIALECT_MAX = 4

export const LACKING_QUERY_OPTIONS = ['PAYLOAD', 'WITHPAYLOADS', 'EXPLAINSCORE', 'FORMAT']
const TANH_FACTOR_MAX = 10_000

export class QueryRequest implements QueryOptions {
  readonly schema: Schema
  readonly params = new Map<string, string>()
  dialect: number
  slop = Infinity
  isInOrder = false
  usesStems = true
  synonyms: Synonyms | null
  language: Language
  keepsStopWords = false
  inFields: string[] | null = null
  /** Null: the node's setting. */
  timeoutMs: number | null = null
  /** Conditions from options, beside the query's text. */
  readonly filters: Query[] = []
  /** The vector clauses, by the names of their distances. `parse` fills it. */
  readonly distances = new Map<string, Knn | NearQuery>()
  readonly #text: string
  #scorer: ScorerName
  #tanhFactor: number | null = null

  constructor({schema, synonyms, dialect, scorer}: QuerySetting, text: string) {
    this.dialect = dialect
    this.#scorer = scorer
    this.synonyms = synonyms
    this.language = schema.language
    this.schema = schema
    this.#text = text
  }

  get formula(): Formula {
    const formula: Formula = SCORERS[this.#scorer]
    return formula.tanhFactor && this.#tanhFactor ? {...formula, tanhFactor: this.#tanhFactor} : formula
  }

  /** From dialect 3 on, a JSON path returns all its matches. */
  get wantsAll(): boolean {
    return this.dialect >= 3
  }

  /** False if the next argument is none of the shared options. */
  takeOption(args: Arguments): boolean {
    if (args.take('DIALECT')) this.dialect = args.integer(1, DIALECT_MAX)
    else if (args.take('PARAMS')) this.#takeParams(args.group())
    else if (args.take('VERBATIM')) this.#expandBy(null)
    else if (args.take('EXPANDER')) this.#expandBy(args.oneOf(['DEFAULT', 'SBSTEM', 'SYNONYM']))
    else if (args.take('NOSTOPWORDS')) this.keepsStopWords = true
    else if (args.take('INORDER')) this.isInOrder = true
    else if (args.take('SLOP')) this.slop = parseSlop(args)
    else if (args.take('TIMEOUT')) this.timeoutMs = args.integer()
    else if (args.take('LANGUAGE')) this.language = requireLanguage(args.text())
    else if (args.take('SCORER')) this.#scorer = args.oneOf(SCORER_NAMES)
    else if (args.take('BM25STD_TANH_FACTOR')) this.#tanhFactor = args.integer(1, TANH_FACTOR_MAX)
    else if (args.take('INFIELDS')) this.inFields = args.list()
    else if (args.take('INKEYS')) this.filters.push({kind: 'keys', keys: new Set(args.list())})
    else return args.take('WITHCOUNT') || args.take('WITHOUTCOUNT')
    return true
  }

  #expandBy(expander: string | null): void {
    if (expander === null || expander === 'SYNONYM') this.usesStems = false
    if (expander === null || expander === 'SBSTEM') this.synonyms = null
  }

  #takeParams(args: Arguments): void {
    while (!args.isDone) {
      const name = args.text()
      if (this.params.has(name)) throw new SearchError(`Duplicate parameter \`${excerpt(name)}\``)
      this.params.set(name, args.text())
    }
  }

  /** Call it after the last option. */
  parse(): ParsedQuery {
    const query = parseQuery(this.#text, this.schema, this)
    for (const clause of [query.knn, ...query.ranges]) {
      if (!clause?.alias) continue
      if (this.schema.byName.has(clause.alias) || this.distances.has(clause.alias))
        throw new SearchError(`Property \`${excerpt(clause.alias)}\` already exists in schema`)
      this.distances.set(clause.alias, clause)
    }
    return this.filters.length === 0
      ? query
      : {...query, filter: {kind: 'and', children: [query.filter, ...this.filters], ...ANYWHERE}}
  }

  /** Makes the loader for a distance, a field of the schema, any field of a hash, or a JSON path. */
  loaderOf(name: string): Loader {
    const {schema, wantsAll} = this
    const clause = this.distances.get(name)
    if (clause) return (finder, hit) => finder.distance(hit, clause)
    if (name === '__key') return (_, hit) => hit.key
    const isPath = schema.keyType === 'JSON' && name.startsWith('$')
    const locator = schema.byName.get(name) ?? {identifier: name, path: isPath ? jsonPathOf(name) : null}
    return (finder, hit) => finder.load(hit, locator, wantsAll)
  }
}

export function parseNamedFields(outer: Arguments): NamedField[] {
  const fields: NamedField[] = []
  for (const args = outer.group(); !args.isDone;)
    fields.push({source: args.text(), alias: args.take('AS') ? args.text() : null})
  if (fields.length > SEARCH_FIELDS_MAX) throw outer.bad(`Expected at most ${SEARCH_FIELDS_MAX} fields`)
  return fields
}

export function parseLimit(args: Arguments): {readonly offset: number; readonly count: number} {
  const [offset, count] = [args.integer(), args.integer()]
  if (Math.max(offset, count) > SEARCH_ROWS_MAX)
    throw new SearchError(`${count > offset ? 'LIMIT' : 'OFFSET'} exceeds maximum of ${SEARCH_ROWS_MAX}`)
  return {offset, count}
}
