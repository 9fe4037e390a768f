/**
 * Which databases a request changes beside the selected one, and when several may change in one step. Each fails over by itself, so their copies could keep
 * one half of that step: a key that has left one database, and not come to the other. So it takes databases whose only copies are on this node.
 */
import {parseSafeInteger} from '../../base/numbers.ts'
import {CROSSES_DATABASES} from '../command/command.ts'
import {ROLE_DOWN, ROLE_FOREIGN} from '../replication/roles.ts'
import type {Request} from '../../resp/request-decoder.ts'
import type {Command} from '../command/command.ts'
import type {ClusterPort} from '../ports.ts'

export const NOT_ALL_HERE =
  'must use the keys of one database while other nodes hold its databases: send MOVE, COPY ... DB, SWAPDB and FLUSHALL by themselves'
const NONE: readonly number[] = []

export function isOnlyHere({roles, cluster}: ClusterPort, bucket: number): boolean {
  const role = roles.role[bucket]
  return role !== ROLE_FOREIGN && role !== ROLE_DOWN && (cluster?.map.copyCount(bucket) ?? 1) === 1
}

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
