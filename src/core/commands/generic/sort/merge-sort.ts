/** A stable bottom-up merge sort that can pause after any comparison. */
import type {Steps} from '../../../execution/running/generator-job.ts'

/** The cost of the comparisons between two checks of the budget. */
const PORTION_COST = 100
/** The cost of comparing two numbers at random places in memory. */
const NUMBERS_COST = 0.1

/** Returns the numbers from 0 to `count - 1`, sorted by `compare`. `cost` is the cost of one comparison. */
export function* mergeSort(
  count: number,
  compare: (a: number, b: number) => number,
  cost = NUMBERS_COST,
): Steps<Uint32Array> {
  const portion = Math.ceil(PORTION_COST / cost)
  let source = new Uint32Array(count)
  let target = new Uint32Array(count)
  let moves = 0
  for (let width = 1; width < count; width *= 2) {
    for (let start = 0; start < count; start += 2 * width) {
      const middle = Math.min(start + width, count)
      const end = Math.min(middle + width, count)
      // The first pass writes its own input.
      for (let i = start; width === 1 && i < end; i++) source[i] = i
      for (let left = start, right = middle, at = start; at < end; at++) {
        const isLeft = right === end || (left < middle && compare(source[left]!, source[right]!) <= 0)
        target[at] = source[isLeft ? left++ : right++]!
        if (++moves < portion) continue
        moves = 0
        yield portion * cost
      }
    }
    ;[source, target] = [target, source]
  }
  return source
}
