/** The settings of a node that belong to no single part of the engine. CONFIG SET changes them while it runs. */
import {AWAY_MS, LEASE_MS_DEFAULT} from '../../constants.ts'

export class Tuning {
  /** Writes to a bucket with fewer in-sync replicas than this are refused. 0 turns the check off. */
  minReplicas = 0
  /** How long the cluster waits for this node when it restarts. */
  maxAwayMs = AWAY_MS
  /** While this node is the Raft leader, it moves the cluster to leases of this length. */
  leaseMs = LEASE_MS_DEFAULT
  /** Whether functions may change their library's variables only in a cluster of one node, or on each node. */
  functionVariables: 'one-node' | 'per-node' = 'one-node'
  /** Whether group commit is on (peer/group-commit.ts). */
  hasGroupCommit = false
}
