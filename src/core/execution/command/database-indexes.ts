/** The indexes of databases that sessions and requests name. */
import {parseSafeInteger} from '../../../base/numbers.ts'
import {CROSSES_DATABASES} from './command.ts'
import type {Command} from './command.ts'
import type {Request} from '../../../resp/request.ts'

export const NO_DATABASE = -1
export const MANY_DATABASES = -2

const NONE: readonly number[] = []

/** Parses argument `i` as a database index below `count`. Returns -1 if it is not one. */
export function indexAt({buf, off, len}: Request, i: number, count: number): number {
  const index = parseSafeInteger(buf, off[i]!, len[i]!)
  return index >= 0 && index < count ? index : -1
}

/** The databases that MOVE, COPY, SWAPDB or FLUSHALL reaches by its arguments. `count` is the number of databases. */
export function reachOf({bits, fullName, lastKey}: Command, request: Request, count: number): readonly number[] {
  if ((bits & CROSSES_DATABASES) === 0) return NONE
  if (fullName === 'flushall') return Array.from({length: count}, (_, index) => index)
  // Every number after the keys is a database index.
  const indexes: number[] = []
  for (let i = lastKey + 1; i < request.argc; i++) indexes.push(indexAt(request, i, count))
  return indexes.filter((index) => index >= 0)
}
