/**
 * FT.AGGREGATE. Masters run the first phase. They send the rows of their page, the states of their groups, or all rows
 * if a reducer needs them. After a KNN clause they run no stage, since only the client's node knows the nearest k.
 */
import {ALL_FIELDS, FIRST_OF, Pipeline} from '../aggregate/pipeline.ts'
import {
  GroupSink,
  HIDDEN_SLOTS,
  ResultSize,
  RowSink,
  type GroupStage,
  type Phase,
  type Row,
} from '../aggregate/stages.ts'
import {Arguments} from '../arguments.ts'
import {checkResultBytes} from '../document/content.ts'
import {Finder} from '../match/finder.ts'
import {QueryRequest, type QueryDefaults} from '../match/query-request.ts'
import {sizeOfValue} from '../value.ts'
import {fieldsPart, withDocument, writeResults} from './results-reply.ts'
import {rowsOfParts, totalOf, type Part, type Task} from './task.ts'
import {Ranking} from '../match/ranking.ts'
import type {Meter, Work} from '../../json/meter.ts'
import type {ReplyWriter} from '../../resp/reply-writer.ts'
import type {Hit, IndexView} from '../index/index-view.ts'
import type {ParsedQuery} from '../query/query.ts'
import type {Schema} from '../schema/schema.ts'

/** A finished result, whose rows are the names and values to send. */
export interface Aggregated {
  readonly total: number
  /** False without GROUPBY and SORTBY. Redis then gives RESP2 clients the total 1. */
  readonly isCounted: boolean
  readonly rows: readonly Row[]
  readonly bytes: number
}

export interface CursorOptions {
  readonly count: number
  readonly idleMs: number
}

/** Writes the first page of the result, and keeps the rest. */
export type OpenCursor = (result: Aggregated, options: CursorOptions, out: ReplyWriter) => void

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

export class AggregateTask implements Task {
  readonly ranking: Ranking | null
  readonly #request: QueryRequest
  readonly #meter: Meter
  readonly #query: ParsedQuery
  readonly #pipeline: Pipeline
  readonly #openCursor: OpenCursor
  readonly #cursor: CursorOptions | null = null

  /** `words` begin with the query. Throws a SearchError. */
  constructor(schema: Schema, words: readonly string[], meter: Meter, defaults: QueryDefaults, openCursor: OpenCursor) {
    const args = new Arguments(words, 'FT.AGGREGATE')
    const request = (this.#request = new QueryRequest(schema, args.text(), defaults))
    const pipeline = (this.#pipeline = new Pipeline(request, meter))
    const stages: (() => void)[] = []
    let hasScores = false
    this.#meter = meter
    this.#openCursor = openCursor
    while (!args.isDone) {
      if (args.take('ADDSCORES')) hasScores = true
      else if (args.take('WITHCURSOR')) this.#cursor = parseCursor(args)
      else if (!request.takeOption(args)) stages.push(pipeline.parseStage(args))
    }
    this.#query = request.parse()
    for (const name of request.distances.keys()) pipeline.define(name, request.loaderOf(name))
    this.ranking = hasScores ? new Ranking(this.#query.filter, request.formula) : null
    if (hasScores) pipeline.define('__score', (_, {score}) => score)
    for (const add of stages) add()
    if (this.#query.knn)
      pipeline.phases.unshift({steps: [], end: {kind: 'page', order: [], offset: 0, count: this.#query.knn.k}})
  }

  get timeoutMs(): number | null {
    return this.#request.timeoutMs
  }

  *collect(view: IndexView): Work<Part> {
    const {end} = this.#pipeline.phases[0]!
    const finder = new Finder(view, this.#query, this.ranking)
    const sink = isMerged(end)
      ? new GroupSink(end, this.#meter, true)
      : new RowSink(end?.kind === 'page' ? end : null, this.#meter)
    const kept = {sink, count: 0}
    yield* finder.each((hit) => this.#addRow(finder, hit, kept))
    return {total: kept.count, rows: yield* sink.rows()}
  }

  *#addRow(finder: Finder, hit: Hit, kept: {readonly sink: GroupSink | RowSink; count: number}): Work {
    const meter = this.#meter
    const {loaded, phases} = this.#pipeline
    const {steps, end} = phases[0]!
    const row: Row = [hit.distance, end?.kind === 'group' ? null : hit.key]
    let bytes = 0
    for (const {load} of loaded) {
      const value = load && load(finder, hit)
      checkResultBytes((bytes += sizeOfValue(value)))
      row.push(value)
      if (meter.spend(0.05)) yield meter.take()
    }
    for (const step of steps) {
      if (!step(row)) return
      if (meter.spend(0)) yield meter.take()
    }
    kept.sink.add(row)
    kept.count++
  }

  *answer(parts: readonly Part[], out: ReplyWriter): Work {
    const meter = this.#meter
    const {phases} = this.#pipeline
    let rows = rowsOfParts(parts)
    let total = Math.min(totalOf(parts), this.#query.knn?.k ?? Infinity)
    for (const [i, {steps, end}] of phases.entries()) {
      const sink = end?.kind === 'group' ? new GroupSink(end, meter, false) : new RowSink(end, meter)
      for (const row of rows) {
        if (i === 0 && isMerged(end)) (sink as GroupSink).merge(row)
        else if (i === 0 || steps.every((step) => step(row))) sink.add(row)
        else total--
        if (meter.spend(0)) yield meter.take()
      }
      rows = yield* sink.rows()
      if (end?.kind === 'group') total = rows.length
      else if (end) rows = rows.slice(end.offset)
    }
    const size = new ResultSize()
    for (const [i, row] of rows.entries()) {
      size.add(sizeOfValue((rows[i] = this.#pairsOf(row))))
      if (meter.spend(rows[i].length / 10)) yield meter.take()
    }
    const isCounted = phases.some(({end}) => end && (end.kind === 'group' || end.order.length > 0 || end.count === 0))
    const result = {total, isCounted, rows, bytes: size.bytes}
    if (this.#cursor) this.#openCursor(result, this.#cursor, out)
    else yield* writeAggregated(out, result, meter)
  }

  #pairsOf(row: Row): Row {
    const pairs: Row = []
    let document: Row | null = null
    for (const [i, {name, load}] of this.#pipeline.properties.entries()) {
      if (name.startsWith(FIRST_OF)) continue
      const value = row[HIDDEN_SLOTS + i]!
      if (name === ALL_FIELDS && load && Array.isArray(value)) document = value
      else if (value !== null || load === null) pairs.push(name, value)
    }
    return document ? withDocument(pairs, document) : pairs
  }
}

function isMerged(end: Phase['end']): end is GroupStage & {readonly reducers: {readonly isMergeable: true}[]} {
  return end?.kind === 'group' && end.reducers.every(({isMergeable}) => isMergeable)
}

function parseCursor(args: Arguments): CursorOptions {
  for (let {count, idleMs} = CURSOR_DEFAULTS; ;) {
    if (args.take('COUNT')) count = args.integer(1)
    else if (args.take('MAXIDLE')) idleMs = Math.min(args.integer(1), CURSOR_DEFAULTS.idleMs)
    else return {count, idleMs}
  }
}
