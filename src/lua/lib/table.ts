/** The table library. */
import {joined, spend} from '../runtime/budget.ts'
import {callBack} from '../runtime/calls.ts'
import {toText} from '../runtime/number.ts'
import {less} from '../runtime/operators.ts'
import {NATIVE, fail, stack} from '../runtime/stack.ts'
import {NO_VALUES, first, isTrue, typeName} from '../runtime/value.ts'
import {functionAt, int32At, library, stringAt, tableAt, writable} from './arguments.ts'
import type {Table} from '../runtime/table.ts'
import type {Results, Value} from '../runtime/value.ts'

function insert(...args: Value[]): Results {
  const table = writable(tableAt(args, 0))
  if (args.length !== 2 && args.length !== 3) fail("wrong number of arguments to 'insert'")
  const end = table.length + 1
  const position = args.length === 2 ? end : int32At(args, 1)
  for (let i = end; i > position; i--) {
    spend(1)
    table.set(i, table.get(i - 1))
  }
  table.set(position, args[args.length - 1])
  return NO_VALUES
}

function remove(...args: Value[]): Results {
  const table = tableAt(args, 0)
  const {array, length} = table
  const position = int32At(args, 1, length)
  if (position < 1 || position > length) return NO_VALUES
  const value = writable(table).get(position)
  spend((length - position) >> 1)
  for (let i = position; i < length; i++) array[i - 1] = array[i]
  array[length - 1] = undefined
  return value
}

function concat(...args: Value[]): Value {
  const separator = stringAt(args, 1, '')
  const table = tableAt(args, 0)
  const [from, to] = [int32At(args, 2, 1), int32At(args, 3, table.length)]
  let text = ''
  for (let i = from; i <= to; i++) {
    const value = table.get(i)
    const item = toText(value) ?? fail(`invalid value (${typeName(value)}) at index ${i} in table for 'concat'`)
    text = joined(text, i < to ? item + separator : item)
  }
  return text
}

function maxn(...args: Value[]): Value {
  let highest = 0
  tableAt(args, 0).forEach((key) => {
    if (typeof key === 'number' && key > highest) highest = key
  })
  return highest
}

function foreach(...args: Value[]): Results {
  const [table, visit] = [tableAt(args, 0), functionAt(args, 1)]
  let result: Value
  table.forEach((key, value) => (result ??= first(callBack(visit, key, value))))
  return result ?? NO_VALUES
}

function foreachi(...args: Value[]): Results {
  const [table, visit] = [tableAt(args, 0), functionAt(args, 1)]
  let result: Value
  for (let i = 1, {length} = table; i <= length && result === undefined; i++)
    result = first(callBack(visit, i, table.get(i)))
  return result ?? NO_VALUES
}

const ascending = (a: Value, b: Value): Value => less(a, b, stack.depth, NATIVE)

function sort(...args: Value[]): Results {
  const table = tableAt(args, 0)
  const order = args[1] === undefined ? ascending : functionAt(args, 1)
  new Quicksort(table, order).sort(1, table.length)
  return NO_VALUES
}

/** Median-of-three quicksort (Sedgewick), as in Lua, so that equal items end up in the same order as in Lua. */
class Quicksort {
  readonly #table: Table
  readonly #order: Value

  constructor(table: Table, order: Value) {
    this.#table = table
    this.#order = order
  }

  sort(from: number, to: number): void {
    let [low, high] = [from, to]
    while (low < high) {
      this.#arrange(low, high)
      if (high - low === 1) return
      const middle = (low + high) >> 1
      if (!this.#arrange(low, middle)) this.#arrange(middle, high)
      if (high - low === 2) return
      const pivot = this.#partition(low, middle, high)
      if (pivot - low < high - pivot) {
        this.sort(low, pivot - 1)
        low = pivot + 1
      } else {
        this.sort(pivot + 1, high)
        high = pivot - 1
      }
    }
  }

  #partition(low: number, middle: number, high: number): number {
    const table = this.#table
    const pivot = table.get(middle)
    let [up, down] = [low, high - 1]
    this.#swap(middle, down)
    for (;;) {
      while (this.#isBefore(table.get(++up), pivot)) if (up > high) fail('invalid order function for sorting')
      while (this.#isBefore(pivot, table.get(--down))) if (down < low) fail('invalid order function for sorting')
      if (down < up) break
      this.#swap(up, down)
    }
    this.#swap(high - 1, up)
    return up
  }

  /** Swaps the two if they are out of order; true if they were. */
  #arrange(i: number, j: number): boolean {
    const isWrong = this.#isBefore(this.#table.get(j), this.#table.get(i))
    if (isWrong) this.#swap(i, j)
    return isWrong
  }

  #isBefore(a: Value, b: Value): boolean {
    return isTrue(first(callBack(this.#order, a, b)))
  }

  #swap(i: number, j: number): void {
    const table = writable(this.#table)
    const held = table.get(i)
    table.set(i, table.get(j))
    table.set(j, held)
  }
}

export const TABLE = library({
  ...{concat, foreach, foreachi, insert, maxn, remove, sort},
  getn: (...args) => tableAt(args, 0).length,
  setn: () => fail("'setn' is obsolete"),
})
