/** Cluster metrics: the cluster map, Raft, copies and data logs. A node without a cluster is master of everything. */
import {memberLags, type MemberLag} from '../../core/cluster/log-duty.ts'
import {formatAddress} from '../../base/address.ts'
import {EVENT_KINDS, type EventKind} from '../../base/monitoring/cluster-event.ts'
import {BUCKET_COUNT} from '../../constants.ts'
import {NO_NODE} from '../../core/cluster/map/layout.ts'
import {servedCount} from '../../core/execution/topology/bucket-health.ts'
import {WAS_WRITTEN} from '../../protocol/backup.ts'
import {refusedWrites, WRITE_REFUSALS} from '../../core/execution/admission/redirects.ts'
import {flag, sum, type Metric, type Sources} from './metric.ts'
import type {Member} from '../../core/cluster/map/member.ts'
import type {Point} from './metrics-text.ts'

const gauge = (name: string, help: string, read: Metric['read'], labels?: string): Metric => ({
  ...{name, type: 'gauge', help, read},
  ...(labels !== undefined && {labels}),
})

export const CLUSTER_METRICS: readonly Metric[] = [
  gauge(
    'kv_cluster_joined',
    '1 if the node is a member of its cluster, or does not need to be.',
    ({engine: {cluster, isReading}}) => flag(cluster === null ? !isReading : cluster.isAdmitted && !cluster.isGone),
  ),
  gauge('kv_cluster_lease_held', '1 if it may answer reads: its lease from the leader holds.', ({engine}) =>
    flag(engine.cluster?.hasLease ?? !engine.isReading),
  ),
  gauge('kv_cluster_members', 'Members of the cluster.', ({view}) => view.members.length),
  gauge(
    'kv_cluster_members_down',
    'Members that are considered down.',
    ({view}) => view.members.filter(({isDown}) => isDown).length,
  ),
  gauge(
    'kv_cluster_map_revision',
    'Revision of the cluster map, as far as this node knows it.',
    ({view}) => view.revision,
  ),
  gauge(
    'kv_cluster_buckets_served',
    'Buckets of the cluster whose master is up; 16384 is all. 0 without a lease: this node cannot know.',
    ({engine}) => (engine.cluster === null && engine.isReading ? 0 : servedCount(engine)),
  ),
  gauge(
    'kv_cluster_buckets_under_replicated',
    'Buckets of the cluster with fewer copies than there could be.',
    underReplicated,
  ),
  gauge(
    'kv_cluster_buckets_without_room',
    'Buckets of the cluster that lack a copy because no node has the memory for it.',
    ({engine}) => engine.cluster?.memory.shortage?.buckets.length ?? 0,
  ),
  {
    name: 'kv_copies_abandoned_total',
    type: 'counter',
    help: 'Bucket snapshots that this node has abandoned, because they would have passed its memory limit.',
    read: ({engine}) => engine.cluster?.memory.guard.abandonedCount ?? 0,
  },
  gauge(
    'kv_writes_refused',
    '1 if this node refuses writes now, for the reason memory, min-replicas or disk.',
    ({engine}) => {
      const refused = refusedWrites(engine)
      return WRITE_REFUSALS.map((reason) => ({value: flag(refused.includes(reason)), labels: {reason}}))
    },
    'reason',
  ),
  gauge(
    'kv_moves_in_progress',
    'Buckets of the cluster that are moving: replicas being created, masters being handed over.',
    ({view: {map}}) => [
      {value: countOf(map.syncing), labels: {kind: 'copy'}},
      {value: countOf(map.target), labels: {kind: 'master'}},
    ],
    'kind',
  ),
  gauge(
    'kv_copies_sending',
    'Bucket snapshots that this node is sending.',
    ({engine}) => engine.cluster?.master.copier.count ?? 0,
  ),
  gauge(
    'kv_buckets',
    'Buckets of which this node is master or replica.',
    (s) => {
      const index = selfIndex(s)
      const masters = s.view.masters[index] ?? 0
      const copies = s.view.copies[index] ?? 0
      return [
        {value: masters, labels: {role: 'master'}},
        {value: copies - masters, labels: {role: 'replica'}},
      ]
    },
    'role',
  ),
  {
    name: 'kv_events_total',
    type: 'counter',
    help: 'Events of the cluster since this node started, as `kv events` lists them. Every node counts all of them.',
    labels: 'kind',
    read: ({engine}) =>
      Object.keys(EVENT_KINDS).map((kind) => ({
        value: engine.events.counts.get(kind as EventKind) ?? 0,
        labels: {kind},
      })),
  },
  gauge(
    'kv_backup_last_success_timestamp_seconds',
    'When `kv backup` last succeeded for this cluster. 0 if all that `kv events` lists have failed; absent before the first try.',
    lastBackup,
  ),
  gauge('kv_raft_term', 'Term of Raft.', ({engine}) => engine.cluster?.raft.term ?? null),
  gauge('kv_raft_is_leader', '1 if this node is the leader.', ({engine: {cluster}}) =>
    cluster ? flag(cluster.raft.leader === cluster.self.id) : null,
  ),
  gauge('kv_raft_has_leader', '1 if it knows of a leader.', ({engine: {cluster}}) =>
    cluster ? flag(cluster.raft.leader !== null) : null,
  ),
  gauge(
    'kv_peer_connected',
    '1 if there is a connection with this member.',
    (s) => perPeer(s, ({isConnected}) => flag(isConnected)),
    'peer',
  ),
  gauge(
    'kv_peer_unacknowledged_bytes',
    'Sent to this member and not yet acknowledged: how far its replicas lag. 0 while it is down.',
    (s) => perPeer(s, ({unackedBytes}, isDown) => (isDown ? 0 : unackedBytes)),
    'peer',
  ),
  ...(['records', 'bytes', 'seconds'] as const).map((unit) =>
    gauge(
      `kv_log_lag_${unit}`,
      `How far a data log is behind this node, in ${unit}.`,
      (s) => perLog(s, (lag) => lag[unit]),
      'log',
    ),
  ),
  gauge(
    'kv_log_counted_on',
    '1 if writes wait for the disk of this data log.',
    (s) => perLog(s, ({isOn, mode}) => flag(isOn && mode === 'sync')),
    'log',
  ),
  {
    name: 'kv_log_records_total',
    type: 'counter',
    help: 'Records that this data-log node has written.',
    read: ({engine}) => engine.cluster?.recorder?.recordCount ?? null,
  },
  {
    name: 'kv_log_gaps_total',
    type: 'counter',
    help: 'Gaps in the data log of this node: changes that it missed, repaired by snapshots.',
    read: ({engine}) => engine.cluster?.recorder?.gaps ?? null,
  },
  gauge(
    'kv_log_buckets_whole',
    'Buckets that this data-log node follows.',
    ({engine}) => engine.cluster?.recorder?.countWhole() ?? null,
  ),
  gauge(
    'kv_log_entries_pending',
    'Entries of this data-log node that are not on its disk yet.',
    ({engine: {cluster}}) => (cluster?.recorder ? cluster.recorder.mark - cluster.links.released : null),
  ),
]

function lastBackup({view: {map}}: Sources): number | null {
  const written = map.history.findLast(({kind, text}) => kind === 'backup' && text.includes(WAS_WRITTEN))
  if (written) return written.time / 1_000
  return map.history.findLast(({kind}) => kind === 'backup') ? 0 : null
}

function selfIndex({engine, view}: Sources): number {
  return view.map.member(engine.nodeId)?.index ?? NO_NODE
}

function underReplicated({view}: Sources): number {
  const {map, groups} = view
  const usable = map.members.filter((_, index) => map.isUsable(index)).length
  const wanted = Math.min(map.replicas + 1, usable)
  const lacking = groups.filter(({master, replicas}) => master !== NO_NODE && replicas.length + 1 < wanted)
  return sum(lacking.map(({count}) => count))
}

function countOf(wishes: Uint8Array): number {
  let count = 0
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) if (wishes[bucket] !== NO_NODE) count++
  return count
}

function perPeer(
  {engine, view}: Sources,
  read: (link: {readonly isConnected: boolean; readonly unackedBytes: number}, isDown: boolean) => number,
): Point[] {
  const {cluster} = engine
  if (!cluster) return []
  return view.members
    .filter(({id}) => id !== engine.nodeId)
    .sort(livingFirst)
    .map((member) => ({
      value: read(cluster.links.state(member.index), member.isDown),
      labels: {peer: formatAddress(member)},
    }))
}

function perLog({engine, view}: Sources, read: (lag: MemberLag) => number): Point[] {
  return (engine.cluster ? memberLags(engine.cluster) : [])
    .map((lag) => ({lag, member: view.map.member(lag.id)}))
    .sort((a, b) => livingFirst(a.member, b.member))
    .map(({lag, member}) => ({value: read(lag), labels: {log: member ? formatAddress(member) : lag.id}}))
}

/**
 * Sorts live members first. A node with a new disk may have the address of a dead member, and of two points with the
 * same labels only the first is written (metrics-text.ts).
 */
function livingFirst(a: Member | null, b: Member | null): number {
  return Number(a?.isDown ?? true) - Number(b?.isDown ?? true)
}
