/** The reducers of GROUPBY. */
import {Prng} from '../../base/prng.ts'
import {SearchError, type Arguments} from '../arguments.ts'
import {compareValues, identityOf, sizeOfValue, toNumber, type Value} from '../value.ts'

/** The state of one reducer for one group. */
export interface Accumulator {
  /** Returns roughly how many more bytes the accumulator now holds. */
  add(row: readonly Value[]): number
  result(): Value
}

export interface Reducer {
  /** The reducer's accumulators are `Moments`, which masters can send in place of their rows. */
  readonly isMergeable: boolean
  start(): Accumulator
}

const SAMPLE_MAX = 1000

/** The count, sum, extremes and squared deviations of a column's numbers. */
export class Moments implements Accumulator {
  count = 0
  sum = 0
  min = Infinity
  max = -Infinity
  squares = 0
  readonly #slot: number | null
  readonly #pick: (moments: Moments) => number

  /** Without a slot every row counts. */
  constructor(slot: number | null, pick: (moments: Moments) => number) {
    this.#slot = slot
    this.#pick = pick
  }

  add(row: readonly Value[]): number {
    const number = this.#slot === null ? 0 : toNumber(row[this.#slot]!)
    if (number !== null) this.merge(1, number, number, number, 0)
    return 0
  }

  /** By the pairwise formula of Chan, Golub and LeVeque (1979). */
  merge(count: number, sum: number, min: number, max: number, squares: number): void {
    const gap = count > 0 && this.count > 0 ? sum / count - this.sum / this.count : 0
    this.squares += squares + (gap === 0 ? 0 : (gap * gap * count * this.count) / (count + this.count))
    this.count += count
    this.sum += sum
    this.min = Math.min(this.min, min)
    this.max = Math.max(this.max, max)
  }

  get state(): Parameters<Moments['merge']> {
    return [this.count, this.sum, this.min, this.max, this.squares]
  }

  result(): Value {
    return this.#pick(this)
  }
}

const OF_MOMENTS: Readonly<Record<string, (moments: Moments) => number>> = {
  COUNT: ({count}) => count,
  SUM: ({sum}) => sum,
  MIN: ({min}) => min,
  MAX: ({max}) => max,
  AVG: ({sum, count}) => sum / count,
  STDDEV: ({squares, count}) => (count > 1 ? Math.sqrt(squares / (count - 1)) : 0),
}

/** `name` is in upper case. Throws a SearchError. */
export function parseReducer(name: string, args: Arguments, slotOf: (property: string) => number): Reducer {
  const pick = OF_MOMENTS[name]
  const slot = name === 'COUNT' || (!pick && args.isDone) ? null : slotOf(args.text())
  const start = pick ? () => new Moments(slot, pick) : slot === null ? null : parseCollector(name, slot, args, slotOf)
  if (start === null) throw new SearchError(`No such reducer, or it lacks its property: ${name}`)
  if (!args.isDone) throw args.unknown()
  return {isMergeable: pick !== undefined, start}
}

function parseCollector(
  name: string,
  slot: number,
  args: Arguments,
  slotOf: (property: string) => number,
): Reducer['start'] | null {
  if (name === 'TOLIST') return () => distinct(slot, (values) => [...values.values()])
  if (name === 'COUNT_DISTINCT' || name === 'COUNT_DISTINCTISH') return () => distinct(slot, ({size}) => size)
  if (name === 'QUANTILE') return quantile.bind(null, slot, args.number(0, 1))
  if (name === 'RANDOM_SAMPLE') return sample.bind(null, slot, args.integer(0, SAMPLE_MAX), new Prng(slot))
  if (name !== 'FIRST_VALUE') return null
  const by = args.take('BY') ? slotOf(args.text()) : null
  return firstValue.bind(null, slot, by, by === null ? 1 : parseDirection(args))
}

/** Takes an ASC or DESC, if one follows. */
export function parseDirection(args: Arguments): 1 | -1 {
  return !args.take('ASC') && args.take('DESC') ? -1 : 1
}

function distinct(slot: number, result: (values: ReadonlyMap<string, Value>) => Value): Accumulator {
  const values = new Map<string, Value>()
  const add = (value: Value): number => {
    if (Array.isArray(value)) return value.reduce<number>((sum, one) => sum + add(one), 0)
    return value === null || values.size === values.set(identityOf(value), value).size ? 0 : 3 * sizeOfValue(value)
  }
  return {add: (row) => add(row[slot]!), result: () => result(values)}
}

function quantile(slot: number, share: number): Accumulator {
  const numbers: number[] = []
  return {
    add(row) {
      const number = toNumber(row[slot]!)
      if (number !== null) numbers.push(number)
      return 8
    },
    result: () => new Float64Array(numbers).sort()[Math.max(0, Math.ceil(share * numbers.length) - 1)] ?? Number.NaN,
  }
}

/** Reservoir sampling (Vitter's algorithm R). */
function sample(slot: number, size: number, random: Prng): Accumulator {
  const values: Value[] = []
  let seen = 0
  return {
    add(row) {
      if (row[slot] === null) return 0
      const place = ++seen <= size ? values.length : random.below(seen)
      if (place < size) values[place] = row[slot]!
      return seen <= size ? 8 : 0
    },
    result: () => values,
  }
}

function firstValue(slot: number, by: number | null, direction: number): Accumulator {
  let first: readonly Value[] | null = null
  return {
    add(row) {
      if (first === null || (by !== null && compareValues(row[by]!, first[by]!, direction) < 0)) first = row
      return 0
    },
    result: () => first?.[slot] ?? null,
  }
}
