/** The settings with which a node runs Raft. */
import {ELECTION_TIMEOUT_MS, HEARTBEAT_MS} from '../../../constants.ts'
import type {RaftOptions} from '../consensus/types.ts'
import type {ClusterOptions} from '../cluster-host.ts'
import type {Stalls} from '../peer/stalls.ts'

/** The number of Raft entries that are kept before a snapshot of the cluster map replaces them. */
export const RAFT_COMPACT_ENTRIES = 500

export function raftOptionsOf({self, seed, now, injectedBugs}: ClusterOptions, stalls: Stalls): RaftOptions {
  const timing = {electionTimeoutMs: ELECTION_TIMEOUT_MS, heartbeatMs: HEARTBEAT_MS / 2, ago: stalls.ago.bind(stalls)}
  return {id: self.id, seed, now, ...timing, compactAfterEntries: RAFT_COMPACT_ENTRIES, injectedBugs}
}
