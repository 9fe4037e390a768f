/** The stages of an aggregation, and the sinks that collect rows for the stages that need all rows. */
import {SCANNED_BYTES, type Meter, type Work} from '../../json/meter.ts'
import {SearchError} from '../arguments.ts'
import {checkResultBytes} from '../document/content.ts'
import {Top} from '../top.ts'
import {compareValues, identityOf, sizeOfValue, type Value} from '../value.ts'
import type {Accumulator, Moments, Reducer} from './reducers.ts'

export type Row = Value[]

/** Every row begins with two hidden values that break ties: its KNN distance, and its key or group. */
export const HIDDEN_SLOTS = 2

export interface GroupStage {
  readonly kind: 'group'
  readonly slots: readonly number[]
  readonly reducers: readonly Reducer[]
}

/** SORTBY and LIMIT. */
export interface PageStage {
  readonly kind: 'page'
  order: readonly {readonly slot: number; readonly direction: number}[]
  offset: number
  count: number
}

/** APPLY or FILTER. False drops the row. */
export type RowStep = (row: Row) => boolean

/** The steps for each row, and then the stage that collects the rows. The last phase has none. */
export interface Phase {
  readonly steps: RowStep[]
  end: GroupStage | PageStage | null
}

const ROW_COST = 0.2
const ACCUMULATOR_BYTES = 150
/** A row joins one group for each combination of the values in its lists. */
const GROUPS_PER_ROW_MAX = 10_000

/** Counts the memory of a result, which has a limit. */
export class ResultSize {
  bytes = 0

  add(bytes: number): void {
    checkResultBytes((this.bytes += bytes))
  }
}

export function rowOrder(order: PageStage['order']): (a: Row, b: Row) => number {
  return (a, b) => {
    for (const {slot, direction} of order) {
      const result = compareValues(a[slot]!, b[slot]!, direction)
      if (result !== 0) return result
    }
    return compareValues(a[0]!, b[0]!) || compareValues(a[1]!, b[1]!, order.at(-1)?.direction)
  }
}

/** Keeps all rows, or those up to the end of a page. */
export class RowSink {
  readonly #all: Row[] = []
  readonly #top: Top<Row> | null
  readonly #size = new ResultSize()
  readonly #meter: Meter

  constructor(page: PageStage | null, meter: Meter) {
    this.#top = page && new Top(page.offset + page.count, rowOrder(page.order))
    this.#meter = meter
  }

  add(row: Row): void {
    const dropped = this.#top ? this.#top.offer(row) : void this.#all.push(row)
    if (dropped !== row) this.#size.add(sizeOfValue(row) - (dropped ? sizeOfValue(dropped) : 0))
    this.#meter.spend(ROW_COST)
  }

  *rows(): Work<Row[]> {
    return this.#top ? yield* this.#top.sorted(this.#meter) : this.#all
  }
}

export class GroupSink {
  readonly #groups = new Map<string, {readonly values: Value[]; readonly accumulators: Accumulator[]}>()
  readonly #stage: GroupStage
  readonly #size = new ResultSize()
  readonly #meter: Meter
  readonly #givesStates: boolean

  /** `givesStates`: the output rows hold accumulator states, for `merge` on another node. */
  constructor(stage: GroupStage, meter: Meter, givesStates: boolean) {
    this.#stage = stage
    this.#meter = meter
    this.#givesStates = givesStates
  }

  add(row: Row): void {
    const values = this.#stage.slots.map((slot) => row[slot]!)
    for (const group of values.some(Array.isArray) ? combinations(values) : [values])
      for (const accumulator of this.#accumulatorsOf(group)) this.#size.add(accumulator.add(row))
  }

  merge(row: Row): void {
    const end = HIDDEN_SLOTS + this.#stage.slots.length
    for (const [i, moments] of (this.#accumulatorsOf(row.slice(HIDDEN_SLOTS, end)) as Moments[]).entries())
      moments.merge(...(row[end + i] as Moments['state']))
  }

  *rows(): Work<Row[]> {
    const rows: Row[] = []
    for (const [identity, {values, accumulators}] of this.#groups) {
      const results = accumulators.map((one) => (this.#givesStates ? (one as Moments).state : one.result()))
      rows.push([0, identity, ...values, ...results])
      if (this.#meter.spend(ROW_COST * (1 + results.length))) yield this.#meter.take()
    }
    return rows
  }

  #accumulatorsOf(values: Value[]): Accumulator[] {
    const {reducers} = this.#stage
    const identity = identityOf(values)
    let group = this.#groups.get(identity)
    if (group === undefined) {
      this.#size.add(2 * sizeOfValue(values) + ACCUMULATOR_BYTES * reducers.length)
      this.#groups.set(identity, (group = {values, accumulators: reducers.map((reducer) => reducer.start())}))
    }
    this.#meter.spend(ROW_COST + reducers.length / 20 + identity.length / SCANNED_BYTES)
    return group.accumulators
  }
}

function combinations(values: readonly Value[]): Value[][] {
  let all: Value[][] = [[]]
  for (const value of values) {
    const choices = !Array.isArray(value) ? [value] : value.length > 0 ? value : [null]
    if (all.length * choices.length > GROUPS_PER_ROW_MAX)
      throw new SearchError(`A row may join at most ${GROUPS_PER_ROW_MAX} groups`)
    all = all.flatMap((before) => choices.map((choice) => [...before, choice]))
  }
  return all
}
