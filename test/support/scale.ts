/**
 * Random and repeated tests do a few rounds while a change waits for them, and many in the release tier. Their files
 * have the tag `scaled`.
 */
import {currentTier} from './runner/tiers.ts'

export const IS_FULL_SIZE = currentTier() === 'release'

export function rounds(few: number, many: number): number {
  return IS_FULL_SIZE ? many : few
}

/** The seeds from 1 to `rounds(few, many)`. */
export function seeds(few: number, many: number): number[] {
  return Array.from({length: rounds(few, many)}, (_, i) => i + 1)
}

/** Every `nth` case, and all of them in the release tier. */
export function everyNth<T>(nth: number, cases: readonly T[]): T[] {
  return cases.filter((_, i) => IS_FULL_SIZE || i % nth === 0)
}
