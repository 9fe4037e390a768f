/**
 * Handles standalone clients of a master that has lost its majority. Such a master holds replies until it has a lease
 * again, however long that takes. A cluster client can ask other nodes, but a standalone client has only this one and
 * needs an answer. So the node soon stops executing such a client's requests, and the client waits for a master as on
 * any other node. If an executed request is never confirmed, the session's connection or tunnel stream is closed.
 */
import {NO_DATABASE} from '../execution/command/database-indexes.ts'
import type {Cluster} from '../cluster/cluster.ts'

/** A master whose lease ended this long ago stops executing requests of standalone clients. */
const CUT_OFF_MS = 300

export function lookAtLease({now, gate, roles, stalls}: Cluster): void {
  // This uses real time, including stalls, because a master that was stalled may have been replaced.
  roles.isCutOff = now - gate.leaseUntil > CUT_OFF_MS
  // This excludes the node's own stalls: a request that stalled it is answered as soon as the lease is renewed.
  if (stalls.hasWaitedTooLong(gate.leaseUntil, now)) gate.abortWhere(({database}) => database !== NO_DATABASE)
}
