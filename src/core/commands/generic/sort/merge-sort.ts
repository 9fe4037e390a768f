/** A stable bottom-up merge sort that can pause after any comparison. */
import type {Steps} from '../../../execution/running/generator-job.ts'

/** The cost of the comparisons between two checks of the budget. */
const PORTION_COST = 100
/** The cost of comparing two numbers at random places in memory. */
const NUMBERS_COST = 0.1
/** Up to so many first numbers are found by insertion. */
const INSERTED_MAX = 256

/** Like `mergeSort`, but the result may end after the first `wanted`. */
export function* sortFirst(
  wanted: number,
  count: number,
  compare: (a: number, b: number) => number,
  cost = NUMBERS_COST,
): Steps<Uint32Array> {
  if (wanted > INSERTED_MAX) return yield* mergeSort(count, compare, cost)
  const first = new Uint32Array(wanted)
  for (let i = 0, spent = 0; i < count && wanted > 0; i++) {
    let low = 0
    let high = Math.min(i, wanted)
    // Most numbers come after all that are kept, so the search begins with the last of those.
    for (let middle = high - 1; low < high; middle = (low + high) >> 1, spent += cost) {
      if (compare(first[middle]!, i) <= 0) low = middle + 1
      else high = middle
    }
    if (low < wanted) first.copyWithin(low + 1, low)[low] = i
    if (spent < PORTION_COST) continue
    yield spent
    spent = 0
  }
  return first
}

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
