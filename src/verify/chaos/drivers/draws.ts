/** Random choices for faults, from a seeded generator: places, durations and links. */
import type {Prng} from '../../../base/prng.ts'
import type {LinkName} from './proxy.ts'

/** How long an ordinary fault lasts. */
export const FAULT_MS_MIN = 1_000
export const FAULT_MS_MAX = 8_000

/** Returns a random element, or undefined if the list is empty. */
export function pick<T>(prng: Prng, list: readonly T[]): T | undefined {
  return list.length === 0 ? undefined : list[prng.below(list.length)]
}

/** Returns a whole number of ms, with both bounds included. */
export function drawTime(prng: Prng, minMs: number, maxMs: number): number {
  return minMs + prng.below(maxMs - minMs + 1)
}

/** Draws up to `count` distinct elements, in random order (Fisher-Yates). */
export function drawSome<T>(prng: Prng, list: readonly T[], count: number): T[] {
  const left = [...list]
  const drawn: T[] = []
  while (drawn.length < count && left.length > 0) {
    const i = prng.below(left.length)
    drawn.push(left[i]!)
    left[i] = left.at(-1)!
    left.pop()
  }
  return drawn
}

/** The links from each place in `from` to each place in `to`. */
export function linksTo(from: readonly string[], to: readonly string[]): LinkName[] {
  return from.flatMap((a) => to.filter((b) => b !== a).map((b) => [a, b] as const))
}

/** The links between the two groups, in both directions. */
export function linksBetween(some: readonly string[], others: readonly string[]): LinkName[] {
  return [...linksTo(some, others), ...linksTo(others, some)]
}
