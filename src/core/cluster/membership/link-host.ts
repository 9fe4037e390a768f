/** Connects a peer link to this node's cluster core: it gives the link what it needs, and dispatches what arrives. */
import {levelOf} from '../../../base/feature-level.ts'
import {decodeMessage} from '../consensus/message-codec.ts'
import {Link} from '../peer/link.ts'
import {
  MESSAGE_APPLIED,
  MESSAGE_AWAITED,
  MESSAGE_CALL,
  MESSAGE_EVICT,
  MESSAGE_EVICTED,
  MESSAGE_FETCH,
  MESSAGE_FSYNC,
  MESSAGE_FSYNCED,
  MESSAGE_HOLDINGS,
  MESSAGE_MEMORY,
  MESSAGE_PROPOSE,
  MESSAGE_RAFT,
  MESSAGE_RESULT,
  MESSAGE_SUBSCRIBERS,
  carriesPublished,
} from '../peer/message.ts'
import {parseEntry} from '../map/entry.ts'
import type {ClusterHost} from '../cluster-host.ts'
import type {MemberInfo} from '../map/member.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {Raft} from '../consensus/raft.ts'
import type {PeerCalls} from '../peer/calls.ts'
import type {Events} from '../events/events.ts'
import type {SharedEviction} from '../reclaim/shared-eviction.ts'
import type {Master} from '../replication/master.ts'
import type {Replica} from '../replication/replica.ts'
import type {Recorder} from '../replication/recorder.ts'
import type {Journal} from '../replication/journal.ts'
import type {DiskSyncs} from '../replication/disk-syncs.ts'
import type {Membership} from './membership.ts'
import type {CatalogDuty} from '../catalog/catalog-duty.ts'
import type {ClusterMemory} from '../memory/cluster-memory.ts'
import type {MapEntry} from '../map/entry.ts'
import type {MessageRelay} from '../engine-port.ts'

/** The parts of `Cluster` that a link delivers messages to. */
interface LinkedCluster {
  readonly self: MemberInfo
  readonly map: ClusterMap
  readonly now: number
  readonly isAdmitted: boolean
  readonly logsLate: boolean
  readonly raft: Raft
  readonly relay: MessageRelay
  readonly master: Master
  readonly replica: Replica
  readonly recorder: Recorder | null
  readonly journal: Journal | null
  readonly syncs: DiskSyncs
  readonly membership: Membership
  readonly catalogDuty: CatalogDuty
  readonly eviction: SharedEviction
  readonly memory: ClusterMemory
  propose(entry: MapEntry): void
}

export interface LinkOwner {
  readonly host: ClusterHost
  readonly calls: PeerCalls
  readonly events: Events
  /** Handles a message of the ordered stream from the member at `index`. */
  ordered(link: Link, index: number, type: number, body: Buffer): void
}

/** Creates the link to this incarnation of a peer. */
export function makeLink(cluster: LinkedCluster, owner: LinkOwner, id: string, incarnation: string): Link {
  const {host} = owner
  const link: Link = new Link(id, incarnation, cluster.self.incarnation, {
    sendPacket: (packet) => host.sendPacket(id, packet),
    keepsPackets: host.keepsPackets,
    // A replica that has a write must also have its published messages: the write will not run again.
    beforeSend: () => cluster.relay.sendMessages(),
    // Execute nothing until both incarnations are in the cluster map, because executing a packet acknowledges it.
    canExecute: () => cluster.isAdmitted && cluster.map.member(id)?.incarnation === incarnation,
    message: (type, body) => {
      const {index} = cluster.map.member(id)!
      if (type === MESSAGE_EVICT || type === MESSAGE_EVICTED) return cluster.eviction.receive(link, index, type, body)
      owner.ordered(link, index, type, body)
      const reason = cluster.replica.takeUnreadable()
      if (reason === null) return
      // Stop acknowledging the peer's packets, so that it removes this replica and continues without it.
      link.isDeaf = true
      host.event('peer-too-new', {peer: id, reason})
    },
    loose: (type, body) => {
      if (type === MESSAGE_RAFT) owner.events.heard(id, incarnation)
      if (type === MESSAGE_CALL || type === MESSAGE_RESULT) owner.calls.receive(link, type, body)
      else loose(cluster, link, type, body)
    },
    mark: () => (cluster.logsLate ? 0 : (cluster.recorder?.mark ?? cluster.journal?.ackMark ?? 0)),
    writeMark: () => cluster.journal?.writeMark ?? 0,
    written: () => cluster.journal!.written,
    takesParts: () => true,
    broken: () => {
      host.event('link-broken', {peer: id})
      const index = cluster.map.member(id)?.index
      if (index !== undefined) cluster.master.linkBroken(index)
    },
  })
  return link
}

/** Dispatches a loose message: one that travels outside the ordered stream and is not resent if it is lost. */
function loose(cluster: LinkedCluster, link: Link, type: number, body: Buffer): void {
  const {raft, relay, now} = cluster
  if (type === MESSAGE_RAFT) {
    const message = levelOf(link.incarnation) < cluster.map.level ? null : decodeMessage(body)
    if (message) raft.step(link.peerId, message, now)
  } else if (type === MESSAGE_PROPOSE) {
    const entry = parseEntry(body.toString(), levelOf(cluster.self.incarnation))
    if (entry && raft.role === 'leader') cluster.propose(entry)
  } else if (carriesPublished(type) || type === MESSAGE_HOLDINGS || type === MESSAGE_FETCH)
    relay.receive(link, type, body)
  else if (type === MESSAGE_FSYNC || type === MESSAGE_FSYNCED) cluster.syncs.receive(link, type, body)
  else if (type === MESSAGE_MEMORY) cluster.memory.reports.receive(link, body, now)
  else if (type === MESSAGE_SUBSCRIBERS) relay.roster.receive(link, body)
  else if (type === MESSAGE_AWAITED || type === MESSAGE_APPLIED) cluster.catalogDuty.receive(link, type, body)
  else cluster.membership.receive(link, type, body)
}
