/**
 * Recovers a cluster after the disks of most voters are lost for good (`kv cluster recover`). An operator decides that
 * the remaining members continue alone. Raft cannot agree on that, so the command tells the survivor with the most
 * advanced log, and that whole log counts as committed:
 *
 *   its log ... | config: it is the only voter, and the other survivors are learners | `given-up` |
 *   Then it elects itself. The others follow it, rejoin and become voters.
 *
 * It receives the two entries in one message, as if from a leader of a much later term. So Raft's own rules hold, both
 * are written atomically, and no lost voter can have voted or led in that term. Every other survivor's log is a prefix
 * of this one, or ends with entries that were never committed (Ongaro, 3.6.3), which are replaced.
 */
import {levelOf} from '../../base/feature-level.ts'
import {ClusterMap} from './map/cluster-map.ts'
import {parseEntry} from './map/entry.ts'
import type {Cluster} from './cluster.ts'
import type {MapEntry} from './map/entry.ts'

/** Raft's term jumps by this much in a forced recovery. At ten elections a second, that is about a year of terms. */
const RAFT_TERM_LEAP = 2 ** 28
/** The pretended sender of the recovery's Raft message. It is not a node id. */
const OPERATOR = 'operator'

/** Returns a copy of the cluster map with this node's whole Raft log applied, including uncommitted entries. */
export function furthestMap({map, raft, self}: Cluster): ClusterMap {
  const copy = ClusterMap.fromSnapshot(map.toSnapshot())
  for (const {kind, data} of raft.tail.open) {
    const change = kind === 'data' ? parseEntry(data, levelOf(self.incarnation)) : null
    if (change) copy.apply(change)
  }
  return copy
}

/**
 * Starts a forced recovery, in which the survivors continue without the entry's nodes. Returns the reason if that is
 * refused, and null if it has started.
 */
export function goOnWithout(cluster: Cluster, entry: Extract<MapEntry, {type: 'given-up'}>): string | null {
  const {raft, links, self, now} = cluster
  const isThere = (id: string): boolean => id === self.id || links.connectedTo(id) !== null
  if (raft.leader !== null) return 'the cluster has a leader, and needs no recovery'
  const {voters} = raft.config
  if (voters.filter(isThere).length * 2 > voters.length) return 'more than half of the voters are there, and will agree'
  const answering = entry.nodes.find(isThere)
  if (answering !== undefined) return `node ${answering} is there, and cannot be given up`
  const map = furthestMap(cluster)
  if (map.member(self.id) === null) return 'this node is not a member of the cluster'
  const {error} = map.apply(entry)
  if (error !== null) return error
  const learners = map.members.flatMap((member) => (member && member.id !== self.id ? [member.id] : []))
  const term = raft.term + RAFT_TERM_LEAP
  const index = raft.lastIndex + 1
  const config = {index, term, kind: 'config', data: JSON.stringify({voters: [self.id], learners})} as const
  const entries = [config, {index: index + 1, term, kind: 'data', data: JSON.stringify(entry)} as const]
  const place = {round: 0, prevIndex: raft.lastIndex, prevTerm: raft.tail.term, commit: index + 1}
  raft.step(OPERATOR, {type: 'append', term, ...place, entries}, now)
  return null
}
