/**
 * Which databases a request changes beside the selected one, and when several may change in one step. Each fails over by itself, so their copies could keep
 * one half of that step: a key that has left one database, and not come to the other. So it takes databases whose only copies are on this node.
 */
import {ROLE_DOWN, ROLE_FOREIGN} from '../replication/roles.ts'
import type {ClusterPort} from '../ports.ts'

export const NOT_ALL_HERE =
  'must use the keys of one database while other nodes hold its databases: send MOVE, COPY ... DB, SWAPDB and FLUSHALL by themselves'

export function isOnlyHere({roles, cluster}: ClusterPort, bucket: number): boolean {
  const role = roles.role[bucket]
  return role !== ROLE_FOREIGN && role !== ROLE_DOWN && (cluster?.map.copyCount(bucket) ?? 1) === 1
}
