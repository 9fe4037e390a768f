/** The arguments of FT.HYBRID: a search by words, a search by vector, how they combine, and stages for the result. */
import {SEARCH_ROWS_MAX} from '../../constants.ts'
import {Pipeline} from '../aggregate/pipeline.ts'
import {Arguments, SearchError, excerpt, unsupported} from '../arguments.ts'
import {QueryRequest, type QuerySetting} from '../match/query-request.ts'
import {takeVectorHint, vectorClauseOf} from '../query/field-clauses.ts'
import {parseQuery} from '../query/parse-query.ts'
import {ANYWHERE, type Knn, type NearQuery, type ParsedQuery, type Query} from '../query/query.ts'
import type {Meter} from '../../json/meter.ts'
import type {Formula} from '../match/scorers.ts'

/** One search's part of a document's combined score. The best document has the rank 1. */
export type Share = (score: number, rank: number) => number

const [K_DEFAULT, WINDOW_DEFAULT, CONSTANT_DEFAULT, ALPHA_DEFAULT, BETA_DEFAULT] = [10, 20, 60, 0.3, 0.7]
const LACKING = ['WITHCURSOR', 'WITHSCORES', 'DIALECT']

export class HybridRequest {
  readonly pipeline: Pipeline
  readonly words: ParsedQuery
  readonly vector: ParsedQuery
  readonly clause: Knn | NearQuery
  /** Each search gives at most so many documents. */
  window = WINDOW_DEFAULT
  shares = rankShares(CONSTANT_DEFAULT)
  /** The properties that get the score by words, the score by vector, and the combined score. */
  readonly scoreNames: readonly [string[], string[], string[]] = [[], [], ['__score']]
  readonly #request: QueryRequest
  readonly #args: Arguments
  readonly #near = {k: K_DEFAULT, ef: null as number | null, radius: null as number | null, filter: '*'}

  /** `words` follow the name of the index. Throws a SearchError. */
  constructor(setting: QuerySetting, words: readonly string[], meter: Meter) {
    const args = (this.#args = new Arguments(words, 'FT.HYBRID'))
    args.take('2')
    if (!args.take('SEARCH')) throw new SearchError('SEARCH keyword is required')
    const request = (this.#request = new QueryRequest({...setting, dialect: 2, scorer: 'BM25STD'}, args.text()))
    this.pipeline = new Pipeline(request, meter)
    while (!args.take('VSIM')) {
      if (args.isDone) throw new SearchError('VSIM argument is required')
      if (!this.#takeShared(['SCORER', 'BM25STD_TANH_FACTOR']) && !this.#takeName(args, 0)) throw args.unknown(LACKING)
    }
    const [field, vector] = [args.text(), args.text()]
    this.#parseVectorOptions()
    this.#parseStages()
    this.words = withoutVectors(request.parse())
    this.clause = this.#clauseOf(field, vector)
    const {filter} = withoutVectors(parseQuery(this.#near.filter, setting.schema, request))
    this.vector = 'k' in this.clause ? {filter, knn: this.clause, ranges: []} : withinRange(filter, this.clause)
  }

  get timeoutMs(): number | null {
    return this.#request.timeoutMs
  }

  get formula(): Formula {
    return this.#request.formula
  }

  #takeShared(options: readonly string[]): boolean {
    return options.includes(this.#args.ahead) && this.#request.takeOption(this.#args)
  }

  #takeName(args: Arguments, score: 0 | 1 | 2): boolean {
    if (!args.take('YIELD_SCORE_AS')) return false
    const name = args.text()
    if (this.#request.schema.byName.has(name) || this.scoreNames.flat().includes(name))
      throw new SearchError(`Property \`${excerpt(name)}\` already exists in schema`)
    this.scoreNames[score].push(name)
    return true
  }

  #parseVectorOptions(): void {
    const [outer, near] = [this.#args, this.#near]
    const method = ['KNN', 'RANGE'].find((one) => outer.take(one))
    if (method !== undefined) {
      let hasSize = false
      for (const args = outer.group(); !args.isDone;) {
        hasSize ||= ['K', 'RADIUS'].includes(args.ahead)
        if (method === 'KNN' && args.take('K')) near.k = args.integer(1)
        else if (method === 'KNN' && args.take('EF_RUNTIME')) near.ef = args.integer(1)
        else if (method === 'RANGE' && args.take('RADIUS')) near.radius = args.number(0, Infinity)
        else if (!takeVectorHint(args) && !this.#takeName(args, 1)) throw args.unknown()
      }
      if (!hasSize) throw new SearchError(`Missing required argument ${method === 'KNN' ? 'K' : 'RADIUS'}`)
    }
    if (outer.take('FILTER')) {
      const args = /^\d+$/.test(outer.ahead) ? outer.group() : outer
      near.filter = args.text()
      while (args.ahead === 'POLICY' || takeVectorHint(args))
        if (args.take('POLICY') && args.oneOf(['BATCHES', 'ADHOC', 'ADHOC_BF']) !== 'BATCHES') near.ef = Infinity
      if (args !== outer && !args.isDone) throw args.unknown()
    }
    this.#takeName(outer, 1)
  }

  #parseCombine(): void {
    const method = this.#args.oneOf(['RRF', 'LINEAR'])
    let [constant, alpha, beta]: (number | undefined)[] = [CONSTANT_DEFAULT]
    for (const args = this.#args.group(); !args.isDone;) {
      if (args.take('WINDOW')) this.window = args.integer(1, SEARCH_ROWS_MAX)
      else if (method === 'RRF' && args.take('CONSTANT')) constant = args.number(0, Number.MAX_VALUE)
      else if (method === 'LINEAR' && args.take('ALPHA')) alpha = args.number(-Number.MAX_VALUE, Number.MAX_VALUE)
      else if (method === 'LINEAR' && args.take('BETA')) beta = args.number(-Number.MAX_VALUE, Number.MAX_VALUE)
      else if (!this.#takeName(args, 2)) throw args.unknown()
    }
    if ((alpha === undefined) !== (beta === undefined))
      throw new SearchError(`Missing value for ${alpha === undefined ? 'ALPHA' : 'BETA'}`)
    this.shares =
      method === 'RRF'
        ? rankShares(constant!)
        : [(score) => (alpha ?? ALPHA_DEFAULT) * score, (score) => (beta ?? BETA_DEFAULT) * score]
    this.#takeName(this.#args, 2)
  }

  /** As in Redis, a result has its key and score unless the request has a LOAD. */
  #parseStages(): void {
    const [args, pipeline] = [this.#args, this.pipeline]
    const loads: (() => void)[] = []
    const stages: (() => void)[] = []
    while (!args.isDone) {
      if (LACKING.includes(args.ahead)) throw unsupported(`${args.ahead} in FT.HYBRID`)
      if (args.take('COMBINE')) this.#parseCombine()
      else if (!args.take('NOSORT') && !this.#takeShared(['PARAMS', 'TIMEOUT', 'LANGUAGE']))
        (args.ahead === 'LOAD' ? loads : stages).push(pipeline.parseStage(args))
    }
    for (const add of loads) add()
    if (loads.length === 0) pipeline.define('__key', this.#request.loaderOf('__key'))
    for (const name of this.scoreNames.flat())
      if (name !== '__score' || loads.length === 0) pipeline.define(name, () => null)
    for (const add of stages) add()
  }

  #clauseOf(name: string, blob: string): Knn | NearQuery {
    const {schema, params} = this.#request
    const {k, ef, radius} = this.#near
    const field = name.startsWith('@') ? schema.byName.get(name.slice(1)) : undefined
    if (!field?.vector) throw new SearchError(`Expected @ and a VECTOR field after VSIM, but got \`${excerpt(name)}\``)
    const isName = /^\$\w+$/.test(blob)
    const vector = isName ? params.get(blob.slice(1)) : blob
    if (vector === undefined) throw new SearchError(`No such parameter \`${excerpt(blob.slice(1))}\``)
    const clause = vectorClauseOf(field, vector)
    if (radius !== null) return {...clause, kind: 'near', radius}
    return {...clause, k: Math.min(k, this.window), ef: ef ?? field.vector.efRuntime}
  }
}

function rankShares(constant: number): readonly [Share, Share] {
  const share: Share = (_, rank) => 1 / (constant + rank)
  return [share, share]
}

function withoutVectors(query: ParsedQuery): ParsedQuery {
  if (query.knn === null && query.ranges.length === 0) return query
  throw new SearchError('Vector expressions are not allowed in FT.HYBRID SEARCH or FILTER: use VSIM')
}

function withinRange(filter: Query, range: NearQuery): ParsedQuery {
  return {filter: {kind: 'and', children: [filter, range], ...ANYWHERE}, knn: null, ranges: [range]}
}
