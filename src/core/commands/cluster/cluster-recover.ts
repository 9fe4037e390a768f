/**
 * CLUSTER RECOVER, an internal command for a cluster that has lost its majority. It reports a node's state, so that `kv
 * cluster recover` can choose a survivor, and it tells that node to continue without the lost members
 * (cluster/survivor.ts).
 */
import {CLUSTER_CHANGE_BYTES_MAX} from '../../../constants.ts'
import {parseEntry} from '../../cluster/map/entry.ts'
import {levelOfType} from '../../cluster/map/replay-rules.ts'
import {NO_NODE} from '../../cluster/map/layout.ts'
import {furthestMap, goOnWithout} from '../../cluster/survivor.ts'
import {ClusterView} from '../../execution/topology/view.ts'
import {memberJson} from './cluster-state.ts'
import {ERR_SYNTAX} from '../../execution/context.ts'
import type {Cluster} from '../../cluster/cluster.ts'
import type {Context} from '../../execution/context.ts'

const VERSION = 1

export function recover(c: Context): void {
  const {cluster} = c.engine
  if (!cluster || cluster.isGone) return c.fail('ERR this node is not a member of a cluster')
  if (c.argc === 2) return c.out.bulkString(JSON.stringify(describe(cluster)))
  if (c.argc !== 3 || c.request.len[2]! > CLUSTER_CHANGE_BYTES_MAX) return c.fail(ERR_SYNTAX)
  const entry = parseEntry(c.text(2))
  if (entry?.type !== 'given-up') return c.fail('ERR the entry does not say which nodes to remove')
  const problem = goOnWithout(cluster, c.engine.events.stamped(entry))
  if (problem !== null) return c.fail(`ERR ${problem}`)
  c.out.ok()
}

/** This node's state according to its Raft log, including entries that are not committed. */
function describe(cluster: Cluster): object {
  const {raft, self, disk, links} = cluster
  const map = furthestMap(cluster)
  const {voters} = raft.config
  const line = (index: number): number => (index === NO_NODE ? -1 : index)
  return {
    version: VERSION,
    clusterId: map.clusterId,
    self: self.id,
    leader: raft.leader,
    log: {term: raft.tail.term, index: raft.lastIndex},
    canRecover: map.level >= levelOfType('given-up'),
    members: map.members.flatMap((member) =>
      member
        ? [
            {
              ...memberJson(member),
              slot: member.index,
              isVoter: voters.includes(member.id),
              isConnected: isThere(member.id),
            },
          ]
        : [],
    ),
    ranges: new ClusterView(map).ranges.map(({first, last, group: {master, replicas}}) => [
      ...[first, last, line(master)],
      replicas,
    ]),
    // The complete buckets on this node's disk. Once the process is admitted, the map lists its buckets instead.
    whole: cluster.isAdmitted ? '' : (disk?.kept.whole ?? ''),
  }

  function isThere(id: string): boolean {
    return id === self.id || links.connectedTo(id) !== null
  }
}
