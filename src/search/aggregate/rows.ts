/** Takes rows through a pipeline: from the documents, through its phases, to the names and values of the reply. */
import {checkResultBytes} from '../document/content.ts'
import {sizeOfValue, type Value} from '../value.ts'
import {ALL_FIELDS, FIRST_OF, type Pipeline} from './pipeline.ts'
import {GroupSink, HIDDEN_SLOTS, RowSink, type GroupStage, type Phase, type Row, type RowStep} from './stages.ts'
import type {Meter, Work} from '../../json/meter.ts'
import type {Hit} from '../index/index-view.ts'
import type {Finder} from '../match/finder.ts'

export interface RowLoad {
  readonly pipeline: Pipeline
  readonly finder: Finder
  readonly meter: Meter
  readonly steps: readonly RowStep[]
  /** Gets each row that the steps have kept. */
  readonly add: (row: Row) => void
}

export interface CountedRows {
  readonly rows: Row[]
  /** Also counts the rows outside a page. */
  readonly total: number
}

/** `row` has its hidden values. */
export function* loadRow({pipeline, finder, meter, steps, add}: RowLoad, hit: Hit, row: Row): Work {
  let bytes = 0
  for (const {load} of pipeline.loaded) {
    const value = load && load(finder, hit)
    checkResultBytes((bytes += sizeOfValue(value)))
    row.push(value)
    if (meter.spend(0.05)) yield meter.take()
  }
  for (const step of steps) {
    if (!step(row)) return
    if (meter.spend(0)) yield meter.take()
  }
  add(row)
}

/** True if the masters send the states of their groups, and not their rows. */
export function isMerged(end: Phase['end']): end is GroupStage & {readonly reducers: {readonly isMergeable: true}[]} {
  return end?.kind === 'group' && end.reducers.every(({isMergeable}) => isMergeable)
}

/** `areOfMasters`: the masters have run the first phase on their own rows. */
export function* runPhases(
  phases: readonly Phase[],
  {rows, total}: CountedRows,
  areOfMasters: boolean,
  meter: Meter,
): Work<CountedRows> {
  for (const [i, {steps, end}] of phases.entries()) {
    const sink = end?.kind === 'group' ? new GroupSink(end, meter, false) : new RowSink(end, meter)
    const hasRun = areOfMasters && i === 0
    for (const row of rows) {
      if (hasRun && isMerged(end)) (sink as GroupSink).merge(row)
      else if (hasRun || steps.every((step) => step(row))) sink.add(row)
      else total--
      if (meter.spend(0)) yield meter.take()
    }
    rows = yield* sink.rows()
    if (end?.kind === 'group') total = rows.length
    else if (end) rows = rows.slice(end.offset)
  }
  return {rows, total}
}

/** The names and values that the client gets for a row, alternating. */
export function pairsOf({properties}: Pipeline, row: Row): Row {
  const pairs: Row = []
  let document: Row | null = null
  for (const [i, {name, load}] of properties.entries()) {
    if (name.startsWith(FIRST_OF)) continue
    const value = row[HIDDEN_SLOTS + i]!
    if (name === ALL_FIELDS && load && Array.isArray(value)) document = value
    else if (value !== null || load === null) pairs.push(name, value)
  }
  return document ? withDocument(pairs, document) : pairs
}

/** Adds those pairs of a whole document whose names are not there yet. */
export function withDocument(pairs: Value[], document: readonly Value[]): Value[] {
  const names = new Set(pairs.filter((_, i) => i % 2 === 0))
  for (let i = 0; i < document.length; i += 2) if (!names.has(document[i]!)) pairs.push(document[i]!, document[i + 1]!)
  return pairs
}
