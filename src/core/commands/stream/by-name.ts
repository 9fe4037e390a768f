/**
 * Lists the groups of a stream, or the consumers of a group, in the order of their names. It works in steps, because
 * there may be a million.
 */
import {mergeSort} from '../generic/sort/merge-sort.ts'
import type {Steps} from '../../execution/running/generator-job.ts'

/** The cost of reading one group or consumer, or of writing its part of a reply. */
export const ITEM_COST = 4
const COMPARISON_COST = 0.25

interface Named {
  readonly number: number
  readonly name: Buffer
}

/** `from` gives the first item with this number or a higher one, or null. */
export function* byName<T extends Named>(from: (number: number) => T | null): Steps<T[]> {
  const items: T[] = []
  // Strings compare many times faster than Buffers.
  const names: string[] = []
  for (let item = from(0); item !== null; item = from(item.number + 1)) {
    items.push(item)
    names.push(item.name.toString('latin1'))
    yield ITEM_COST
  }
  const order = yield* mergeSort(items.length, (a, b) => (names[a]! < names[b]! ? -1 : 1), COMPARISON_COST)
  return Array.from(order, (i) => items[i]!)
}
