/**
 * Finds the databases that a request changes besides the selected one, and decides whether it may change several
 * atomically. Each database fails over separately, so replicas could keep half of the change: a key that has left one
 * database and not reached the other. So it is allowed only if this node has the only copies of those databases.
 */
import {ROLE_DOWN, ROLE_FOREIGN, type Roles} from '../../cluster/replication/roles.ts'
import type {Cluster} from '../../cluster/cluster.ts'
import type {Database, Databases} from './databases.ts'

export const NOT_ALL_HERE =
  'must use the keys of one database while other nodes hold its databases: send MOVE, COPY ... DB, SWAPDB and FLUSHALL by themselves'

/**
 * True if requests for the bucket must be forwarded. False while the bucket is parked, because its requests then wait
 * here.
 */
export function isElsewhere({role, isCutOff, isPassing}: Roles, bucket: number): boolean {
  return isCutOff || isPassing || role[bucket] === ROLE_FOREIGN || role[bucket] === ROLE_DOWN
}

/** True if this node has the only copy of the database. Never true for a database that is spread or being converted. */
export function isOnlyHere(
  {roles, cluster, databases}: {readonly roles: Roles; readonly cluster: Cluster | null; readonly databases: Databases},
  {isSpread, tag, bucket}: Database,
): boolean {
  if (isSpread || tag === databases.convertingTag || roles.isPassing || roles.isDatabaseFenced(bucket, tag))
    return false
  const role = roles.role[bucket]
  return role !== ROLE_FOREIGN && role !== ROLE_DOWN && (cluster?.map.copyCount(bucket) ?? 1) === 1
}
