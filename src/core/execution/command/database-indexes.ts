/** The indexes of databases that sessions and requests name. */
import {parseSafeInteger} from '../../../base/numbers.ts'
import {CROSSES_DATABASES} from './command.ts'
import type {Command} from './command.ts'
import type {Request} from '../../../resp/request.ts'

export const NO_DATABASE = -1
export const MANY_DATABASES = -2

const NONE: readonly number[] = []

/** Argument `i` as one of so many databases; -1 if it is none. */
export function indexAt({buf, off, len}: Request, i: number, count: number): number {
  const index = parseSafeInteger(buf, off[i]!, len[i]!)
  return index >= 0 && index < count ? index : -1
}

/** The indexes that the request names, of so many. */
export function reachOf({bits, fullName, lastKey}: Command, request: Request, count: number): readonly number[] {
  if ((bits & CROSSES_DATABASES) === 0) return NONE
  if (fullName === 'flushall') return Array.from({length: count}, (_, index) => index)
  // Each number behind the keys is one.
  const indexes: number[] = []
  for (let i = lastKey + 1; i < request.argc; i++) indexes.push(indexAt(request, i, count))
  return indexes.filter((index) => index >= 0)
}
