/**
 * Recovers a cluster after the disks of most voters are lost for good (`kv cluster recover`). An operator decides that
 * the remaining members continue alone. Raft cannot agree on that, so the command tells the survivor with the most
 * advanced log, and that whole log counts as committed:
 *
 *   its log ........ | config: it votes alone, the other survivors learn | `given-up` |     --> it elects itself; the others follow, rejoin, get a vote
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

/** So far Raft's term leaps when members are given up for good: at ten elections a second that is a year. */
const RAFT_TERM_LEAP = 2 ** 28
/** The leader of that message; no node id. */
const OPERATOR = 'operator'

/** The map with all that the log of this node has, agreed on or not. */
export function furthestMap({map, raft, self}: Cluster): ClusterMap {
  const copy = ClusterMap.fromSnapshot(map.toSnapshot())
  for (const {kind, data} of raft.tail.open) {
    const change = kind === 'data' ? parseEntry(data, levelOf(self.incarnation)) : null
    if (change) copy.apply(change)
  }
  return copy
}

/**
 * This node and the others that are left go on without the given-up ones. Returns why not, or null: it is under way.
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
