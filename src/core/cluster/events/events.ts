/**
 * A node's part in the cluster's history. An event gets there in one of two ways:
 *
 *   derived    it follows from an entry of the Raft log, such as a failover (entry-events.ts). It is agreed on with the
 *              change itself.
 *   reported   one node has seen it, such as a long script. That node calls `report`, and proposes the entry `events`
 *              until the history has it.
 *
 * Every node announces each new event of the history: it logs it and counts it.
 */
import {LEVEL_OLDEST} from '../../../base/feature-level.ts'
import {formatAddress} from '../../../base/address.ts'
import {applyWithEvents} from './entry-events.ts'
import {timed} from '../map/history.ts'
import {MoveTally} from './move-tally.ts'
import {ReportQueue} from './report-queue.ts'
import {stampOf, type Silence} from '../map/stamp.ts'
import {aboutNode} from './wording.ts'
import type {EventFacts, EventKind, TimedEvent} from '../../../base/monitoring/cluster-event.ts'
import type {ApplyResult, ClusterMap} from '../map/cluster-map.ts'
import type {MapEntry} from '../map/entry.ts'
import type {MemberInfo} from '../map/member.ts'

/** The parts of `Cluster` that `Events` uses. */
interface EventsCluster {
  readonly self: MemberInfo
  readonly map: ClusterMap
  /** Monotonic ms. */
  readonly now: number
  readonly isAdmitted: boolean
  readonly raft: {readonly role: string; readonly term: number; readonly leader: string | null}
  readonly links: {connectedTo(id: string): {readonly incarnation: string} | null}
  readonly disk: {readonly problem: string} | null
  propose(entry: MapEntry): void
}

interface EventsEngine {
  readonly cluster: EventsCluster | null
  /** `time` is in Unix ms. */
  readonly effects: {readonly time: number}
  readonly diskProblem: string
}

export class Events {
  /** The number of events of each kind that this process has announced. */
  readonly counts = new Map<EventKind, number>()
  /** Called for each announced event, to write its log line. */
  onEvent: (event: TimedEvent) => void = () => undefined
  readonly #engine: EventsEngine
  /**
   * When this process started, in Unix ms. A starting node replays its Raft log, and must not announce older events
   * again.
   */
  readonly #startedAt: number
  #clusterId = ''
  #announcedId = 0
  /**
   * True if this node was a member at the last check of the history. Every later event is then new, whatever its
   * timestamp.
   */
  #wasAdmitted = false
  #queue = new ReportQueue()
  #moves = new MoveTally()
  /** By incarnation, when each process last sent a Raft message, in monotonic ms. */
  readonly #heardAt = new Map<string, number>()
  /**
   * When this node last heard from another leader. A follower hears only the leader, so this stands in for the other
   * nodes: that leader would have declared down any that fell silent much earlier.
   */
  #leaderHeardAt = Number.NEGATIVE_INFINITY
  #ledTerm = 0
  #diskProblem = ''

  constructor(engine: EventsEngine, startedAt: number) {
    this.#engine = engine
    this.#startedAt = startedAt
  }

  /**
   * Reports an event that only this node knows of. The event is about this node, unless `facts` names another. May be
   * called at any time.
   */
  report(facts: EventFacts): void {
    const {cluster, effects} = this.#engine
    const event = timed({...(cluster && aboutNode(cluster.self)), ...facts}, effects.time)
    // A node that does not know its cluster yet only logs the event.
    const isKept = cluster !== null && cluster.map.level >= LEVEL_OLDEST
    if (!isKept || !this.#queue.add(event)) this.#announce(event)
  }

  /** Reports the state of a disk of this node. `what` follows the node's address in the text. */
  reportDisk(what: string, cause: 'failed' | 'recovered' | 'save-failed'): void {
    const {cluster} = this.#engine
    if (cluster) this.report({kind: 'disk', text: `${formatAddress(cluster.self)} ${what}`, cause})
  }

  /** Returns the entry stamped with the client that requested it. */
  signed(entry: MapEntry, by: string | undefined): MapEntry {
    return by !== undefined ? Object.assign({}, entry, {stamp: {by}}) : entry
  }

  /**
   * Adds the leader's stamp to an entry: the time, and what is known about the nodes that the entry declares down or
   * replaces.
   */
  stamped<Entry extends MapEntry>(entry: Entry): Entry {
    const {cluster, effects} = this.#engine
    if (!cluster) return entry
    const silences = endedBy(entry).flatMap((id) => this.#silenceOf(cluster, id) ?? [])
    const stamp = {...stampOf(entry), time: effects.time, ...(silences.length > 0 && {silences})}
    return {...entry, stamp}
  }

  /** Notes that a Raft message arrived from this process. */
  heard(id: string, incarnation: string): void {
    const {cluster} = this.#engine
    if (cluster?.map.member(id)?.incarnation !== incarnation) return
    this.#heardAt.set(incarnation, cluster.now)
    if (id === cluster.raft.leader) this.#leaderHeardAt = cluster.now
  }

  /** Applies a committed entry to the map, and adds its events to the history. */
  apply(map: ClusterMap, entry: MapEntry): ApplyResult {
    const {cluster} = this.#engine
    const stamp = stampOf(entry)
    const {result, events} = applyWithEvents(map, entry, stamp)
    const isLive = cluster !== null && map.member(cluster.self.id)?.incarnation === cluster.self.incarnation
    // Entries from before kv 0.7 have no time, and so no events.
    if (stamp.time !== undefined) for (const facts of events) map.history.add(timed(facts, stamp.time))
    this.#announceNew(map)
    if (isLive && result.changed) this.#moves.note(map, entry, result.buckets, stamp.by, cluster.now)
    // A new process has sent no Raft message yet, but it has just asked to join.
    if (isLive && result.changed && 'member' in entry) this.#heardAt.set(entry.member.incarnation, cluster.now)
    if (result.membersChanged) this.#forgetEnded(map)
    return result
  }

  tick(): void {
    const {cluster} = this.#engine
    if (!cluster) return
    // A Raft snapshot may have added events without a call of `apply`.
    this.#announceNew(cluster.map)
    if (!cluster.isAdmitted) return
    this.#watchElection(cluster)
    this.#watchDisk(cluster)
    const move = this.#moves.take(cluster.map, cluster.now)
    if (move && cluster.raft.role === 'leader') this.report(move)
    this.propose()
  }

  /** Proposes the queued reports if a proposal is due. Must not be called from within Raft. */
  propose(): void {
    const {cluster} = this.#engine
    if (!cluster?.isAdmitted || cluster.raft.leader === null) return
    const {id: node, incarnation} = cluster.self
    const due = this.#queue.due(cluster.map.history.reportCount(incarnation), cluster.now)
    if (due) cluster.propose({type: 'events', node, incarnation, ...due})
  }

  #announceNew({clusterId, history}: ClusterMap): void {
    // A node can join another cluster without restarting, so reset the state of the old one.
    if (clusterId !== this.#clusterId && this.#clusterId !== '') {
      this.#announcedId = this.#ledTerm = 0
      this.#wasAdmitted = false
      this.#queue = new ReportQueue()
      this.#moves = new MoveTally()
    }
    this.#clusterId = clusterId
    for (const event of history.after(this.#announcedId))
      if (this.#wasAdmitted || event.time >= this.#startedAt) this.#announce(event)
    this.#announcedId = history.lastId
    this.#wasAdmitted = this.#engine.cluster?.isAdmitted === true
  }

  #announce(event: TimedEvent): void {
    this.counts.set(event.kind, (this.counts.get(event.kind) ?? 0) + 1)
    this.onEvent(event)
  }

  #silenceOf({map, now, links, self}: EventsCluster, id: string): Silence | null {
    const member = map.member(id)
    if (member === null) return null
    const peer = id === self.id ? self : links.connectedTo(id)
    const cause = peer === null ? 'disconnected' : peer.incarnation === member.incarnation ? 'silent' : 'restarted'
    const heardAt = Math.max(this.#heardAt.get(member.incarnation) ?? -Infinity, this.#leaderHeardAt)
    const isKnown = heardAt > -Infinity && id !== self.id
    return {node: id, cause, ...(isKnown && {ms: Math.round(now - heardAt)})}
  }

  #forgetEnded({members}: ClusterMap): void {
    for (const incarnation of this.#heardAt.keys())
      if (!members.some((member) => member?.incarnation === incarnation)) this.#heardAt.delete(incarnation)
  }

  #watchElection({raft: {role, term}, map, self}: EventsCluster): void {
    if (role !== 'leader' || term === this.#ledTerm) return
    this.#ledTerm = term
    // The node that creates a cluster, or is its only member, leads without a real election.
    if (term === 1 || map.members.filter((member) => member !== null).length === 1) return
    this.report({kind: 'election', text: `${formatAddress(self)} was elected leader in term ${term}`})
  }

  #watchDisk({disk}: EventsCluster): void {
    const problem = disk?.problem || this.#engine.diskProblem
    if ((problem === '') === (this.#diskProblem === '')) return
    this.#diskProblem = problem
    if (problem === '') this.reportDisk('can write to its disk again', 'recovered')
    else this.reportDisk(`cannot write to its disk: ${problem}`, 'failed')
  }
}

/** The nodes whose process the entry declares down or may replace. */
function endedBy(entry: MapEntry): string[] {
  if (entry.type === 'down') return [entry.node, ...(entry.also ?? []).map(({node}) => node)]
  return entry.type === 'joined' || entry.type === 'returned' ? [entry.member.id] : []
}
