/**
 * A master without a majority holds replies until it has a lease again, however long. A cluster client has other nodes to ask; one of a database has only this
 * one, and must be told. So soon nothing more is executed for it, and it waits for a master as on any node. What was executed and is never confirmed costs the
 * session its connection, or its stream of a tunnel.
 */
import {NO_DATABASE} from './indexes.ts'
import type {Cluster} from '../cluster/cluster.ts'

/** A master whose lease has been over for so long executes nothing more for clients of databases. */
const CUT_OFF_MS = 300

export function lookAtLease({now, gate, roles, stalls}: Cluster): void {
  // In real time: a master that was stalled may have been replaced.
  roles.isCutOff = now - gate.leaseUntil > CUT_OFF_MS
  // Without its own stalls: the request that stalled it is answered as soon as the lease is renewed.
  if (stalls.hasWaitedTooLong(gate.leaseUntil, now)) gate.abortWhere(({database}) => database !== NO_DATABASE)
}
