/** Waits until a value is replicated. A value may leave its node only when no failover can roll it back. */
import type {ClusterPort} from '../../../execution/ports.ts'

/** True if this node holds its lease, and the replicas have the bucket's changes up to this ticket. */
export function isReplicated({cluster}: ClusterPort, bucket: number, ticket: number): boolean {
  if (cluster === null) return true
  return cluster.hasLease && (ticket === 0 || cluster.sets.isAlone || cluster.sets.isClean(bucket, ticket))
}
