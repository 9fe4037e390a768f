/** The popularity of the keys of a cache. */
import type {Prng} from '../../src/base/prng.ts'

const EXPONENT = 0.9

/** Gives numbers below `keys`; 0 is the most popular. */
export function zipf(keys: number, random: Prng): () => number {
  const totals = new Float64Array(keys)
  for (let i = 0, sum = 0; i < keys; i++) totals[i] = sum += (i + 1) ** -EXPONENT
  return () => {
    const target = (random.next32() / 2 ** 32) * totals[keys - 1]!
    let low = 0
    for (let high = keys - 1; low < high;) {
      const middle = (low + high) >>> 1
      if (totals[middle]! > target) high = middle
      else low = middle + 1
    }
    return low
  }
}
