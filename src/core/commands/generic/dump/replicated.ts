/** Waits until a value is replicated. A value may leave its node only when no failover can roll it back. */
import type {ClusterPort} from '../../../execution/ports.ts'

/** True if this node holds its lease, and the replicas and the journal have the bucket's changes up to this ticket. */
export function isReplicated({cluster}: ClusterPort, bucket: number, ticket: number): boolean {
  if (cluster === null) return true
  const {sets} = cluster
  return (
    cluster.hasLease && (ticket === 0 || ((sets.isAlone || sets.isClean(bucket, ticket)) && sets.isWritten(ticket)))
  )
}
