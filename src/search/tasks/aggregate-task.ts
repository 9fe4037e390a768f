/**
 * FT.AGGREGATE. Masters run the first phase. They send the rows of their page, the states of their groups, or all rows
 * if a reducer needs them. After a KNN clause they run no stage, since only the client's node knows the nearest k.
 */
import {Pipeline} from '../aggregate/pipeline.ts'
import {isMerged, loadRow, pairsOf, runPhases} from '../aggregate/rows.ts'
import {GroupSink, ResultSize, RowSink, type Row} from '../aggregate/stages.ts'
import {Arguments} from '../arguments.ts'
import {Finder} from '../match/finder.ts'
import {QueryRequest, type QuerySetting} from '../match/query-request.ts'
import {sizeOfValue} from '../value.ts'
import {fieldsPart, writeResults} from './results-reply.ts'
import {rowsOfParts, totalOf, type Part, type QueryTask} from './task.ts'
import {Ranking} from '../match/ranking.ts'
import {collectBatch, joinBatch} from './batch.ts'
import type {Meter, Work} from '../../json/meter.ts'
import type {ReplyWriter} from '../../resp/reply-writer.ts'
import type {IndexView} from '../index/index-view.ts'
import type {ParsedQuery} from '../query/query.ts'

/** A finished result, whose rows are the names and values to send. */
export interface Aggregated {
  readonly total: number
  /** False without GROUPBY and SORTBY. Redis then gives RESP2 clients the total 1. */
  readonly isCounted: boolean
  readonly rows: readonly Row[]
  readonly bytes: number
  /** As in `Batch`. */
  readonly lastKey: string | null
}

export interface CursorOptions {
  readonly count: number
  readonly idleMs: number
}

/** Writes the first page of the result, and keeps the rest. */
export type OpenCursor = (result: Aggregated, options: CursorOptions, out: ReplyWriter) => void

export interface CursorUse {
  readonly open: OpenCursor
  /** Null if the result must be whole. `after` is as in batch.ts. */
  readonly batch: {readonly after: string | null} | null
}

const CURSOR_DEFAULTS: CursorOptions = {count: 1000, idleMs: 300_000}
const ROW_PARTS = [fieldsPart((row) => row)]

export function writeAggregated(out: ReplyWriter, {total, isCounted, rows}: Aggregated, meter: Meter): Work {
  return writeResults(
    out,
    isCounted ? total : out.proto === 2 ? Math.min(1, rows.length) : rows.length,
    rows,
    ROW_PARTS,
    meter,
  )
}

export class AggregateTask implements QueryTask {
  readonly query: ParsedQuery
  readonly ranking: Ranking | null
  readonly #request: QueryRequest
  readonly #meter: Meter
  readonly #pipeline: Pipeline
  readonly #openCursor: OpenCursor
  readonly #cursor: CursorOptions | null = null
  readonly #batch: CursorUse['batch']

  /** `words` begin with the query. Throws a SearchError. */
  constructor(setting: QuerySetting, words: readonly string[], meter: Meter, {open, batch}: CursorUse) {
    const args = new Arguments(words, 'FT.AGGREGATE')
    const request = (this.#request = new QueryRequest(setting, args.text()))
    const pipeline = (this.#pipeline = new Pipeline(request, meter))
    const stages: (() => void)[] = []
    let hasScores = false
    this.#meter = meter
    this.#openCursor = open
    while (!args.isDone) {
      if (args.take('ADDSCORES')) hasScores = true
      else if (args.take('WITHCURSOR')) this.#cursor = parseCursor(args)
      else if (!request.takeOption(args)) stages.push(pipeline.parseStage(args))
    }
    this.query = request.parse()
    for (const name of request.distances.keys()) pipeline.define(name, request.loaderOf(name))
    this.ranking = hasScores ? new Ranking(this.query.filter, request.formula) : null
    if (hasScores) pipeline.define('__score', (_, {score}) => score)
    for (const add of stages) add()
    if (this.query.knn)
      pipeline.phases.unshift({steps: [], end: {kind: 'page', order: [], offset: 0, count: this.query.knn.k}})
    this.#batch = this.#cursor && pipeline.phases.length === 1 ? batch : null
  }

  get timeoutMs(): number | null {
    return this.#request.timeoutMs
  }

  *collect(view: IndexView): Work<Part> {
    const [pipeline, meter] = [this.#pipeline, this.#meter]
    const {steps, end} = pipeline.phases[0]!
    const finder = new Finder(view, this.query, this.ranking)
    if (this.#batch) return yield* collectBatch({pipeline, finder, meter, steps}, this.#batch.after)
    const sink = isMerged(end) ? new GroupSink(end, meter, true) : new RowSink(end?.kind === 'page' ? end : null, meter)
    let total = 0
    const add = (row: Row): void => {
      sink.add(row)
      total++
    }
    const load = {pipeline, finder, meter, steps, add}
    yield* finder.each((hit) => loadRow(load, hit, [hit.distance, end?.kind === 'group' ? null : hit.key]))
    return {total, rows: yield* sink.rows()}
  }

  *answer(parts: readonly Part[], out: ReplyWriter): Work {
    const meter = this.#meter
    const {phases} = this.#pipeline
    const batch = this.#batch && (yield* joinBatch(parts, meter))
    const found = {
      rows: batch?.rows ?? rowsOfParts(parts),
      total: Math.min(totalOf(parts), this.query.knn?.k ?? Infinity),
    }
    const {rows, total} = yield* runPhases(phases, found, true, meter)
    const size = new ResultSize()
    for (const [i, row] of rows.entries()) {
      size.add(sizeOfValue((rows[i] = pairsOf(this.#pipeline, row))))
      if (meter.spend(rows[i].length / 10)) yield meter.take()
    }
    const isCounted = phases.some(({end}) => end && (end.kind === 'group' || end.order.length > 0 || end.count === 0))
    const result = {total, isCounted, rows, bytes: size.bytes, lastKey: batch?.lastKey ?? null}
    if (this.#cursor) this.#openCursor(result, this.#cursor, out)
    else yield* writeAggregated(out, result, meter)
  }
}

function parseCursor(args: Arguments): CursorOptions {
  for (let {count, idleMs} = CURSOR_DEFAULTS; ;) {
    if (args.take('COUNT')) count = args.integer(1)
    else if (args.take('MAXIDLE')) idleMs = Math.min(args.integer(1), CURSOR_DEFAULTS.idleMs)
    else return {count, idleMs}
  }
}
