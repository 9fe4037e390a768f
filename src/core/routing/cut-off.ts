/**
 * Handles standalone clients of a master that has lost its majority. Such a master holds replies until it has a lease
 * again, however long that takes. A cluster client can ask other nodes, but a standalone client has only this one and
 * must be told. So the node soon stops executing its requests, and the client waits for a master as on any other node.
 * If an executed request is never confirmed, the session's connection or tunnel stream is closed.
 */
import {NO_DATABASE} from '../execution/command/database-indexes.ts'
import type {Cluster} from '../cluster/cluster.ts'

/** A master whose lease has been over for so long executes nothing more for clients of databases. */
const CUT_OFF_MS = 300

export function lookAtLease({now, gate, roles, stalls}: Cluster): void {
  // In real time: a master that was stalled may have been replaced.
  roles.isCutOff = now - gate.leaseUntil > CUT_OFF_MS
  // Without its own stalls: the request that stalled it is answered as soon as the lease is renewed.
  if (stalls.hasWaitedTooLong(gate.leaseUntil, now)) gate.abortWhere(({database}) => database !== NO_DATABASE)
}
