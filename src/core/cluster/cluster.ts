/**
 * A node's part in its cluster. It connects Raft, the cluster map, the links and both sides of replication, and applies
 * each change of the map to the local buckets. Like the engine it is deterministic: time, packets and completed disk
 * writes come in, and packets, writes and messages to sessions go out through `ClusterHost`.
 *
 *   packet -> link -> stream messages: inbox -> replica / master        loose messages: Raft, membership, proposals
 *   Raft commits an entry -> the map applies it -> `#changed`: members, links, roles of the buckets it changed
 *   tick -> membership (lease, join, leave), leader's duties, lagging peers
 *   flush (end of each turn) -> the turn's records and answers leave, one packet for each peer
 *
 * Until the cluster map lists this incarnation of the node, it serves nothing and executes nothing that peers send
 * (rule R1).
 */
import {LEVEL_OLDEST, levelOf} from '../../base/feature-level.ts'
import {FAILURE_TIMEOUT_MS} from '../../constants.ts'
import {EMPTY_STATE} from './consensus/durable-state.ts'
import {Raft} from './consensus/raft.ts'
import {MESSAGE_PROPOSE} from './peer/message.ts'
import {DiskSyncs} from './replication/disk-syncs.ts'
import {SharedEviction} from './reclaim/shared-eviction.ts'
import {FailedMasters} from './map/failed-masters.ts'
import {Inbox} from './inbox.ts'
import {Master} from './replication/master.ts'
import {Recorder} from './replication/recorder.ts'
import {Replica} from './replication/replica.ts'
import {ReplicaSets} from './replication/replica-sets.ts'
import {BucketRoles} from './bucket-roles.ts'
import {CutOffWatch} from './cut-off.ts'
import {genesisOf, type Founding} from './map/bootstrap.ts'
import {CatalogDuty} from './catalog/catalog-duty.ts'
import {ClusterMap, NO_NODE} from './map/cluster-map.ts'
import {ClusterMemory} from './memory/cluster-memory.ts'
import {Leader} from './membership/leader.ts'
import {OlderPeers} from './membership/older-peers.ts'
import {raftOptionsOf} from './membership/raft-options.ts'
import {BUSY_NOTICE, Stalls} from './peer/stalls.ts'
import {StopDuty} from './membership/stop-duty.ts'
import {makeLink, type LinkOwner} from './membership/link-host.ts'
import {Links} from './peer/links.ts'
import {LogDuty} from './log-duty.ts'
import {Membership} from './membership/membership.ts'
import {OwnDisk} from './recovery/own-disk.ts'
import {parseEntry, type MapEntry} from './map/entry.ts'
import {fillLost, injectBugs, splitTransactions} from './inject-bugs.ts'
import {Gate} from './replication/gate.ts'
import type {ClusterHost, ClusterOptions} from './cluster-host.ts'
import type {RaftEntry, RaftSnapshot} from './consensus/types.ts'
import type {Link} from './peer/link.ts'
import type {Journal} from './replication/journal.ts'
import type {Roles} from './replication/roles.ts'
import type {Member, MemberInfo} from './map/member.ts'
import type {ClusterEngine, MessageRelay, MoveListener, RelayContext} from './engine-port.ts'
import type {InjectedBugs} from '../../base/injected-bugs.ts'

export class Cluster {
  readonly self: MemberInfo
  readonly raft: Raft
  readonly sets: ReplicaSets
  readonly gate: Gate
  readonly roles: Roles
  readonly replica: Replica
  /** On a data-log node, the recorder that takes the replica's place. Null on other nodes. */
  readonly recorder: Recorder | null
  /** The disk on which this node logs its buckets, or null if it has none. */
  readonly disk: OwnDisk | null
  readonly syncs: DiskSyncs = new DiskSyncs(this)
  readonly master: Master
  map = new ClusterMap()
  leader: Leader | null = null
  #formerLeader: string | null = null
  readonly #engine: ClusterEngine
  readonly #host: ClusterHost
  readonly links: Links
  readonly relay: MessageRelay
  readonly membership: Membership
  readonly stop: StopDuty = new StopDuty(this, () => this.#host.event('cluster-stop', {}))
  readonly stalls: Stalls
  readonly failedMasters = new FailedMasters((incarnation) => this.stalls.isBusy(incarnation, this.#now))
  readonly #inbox: Inbox
  readonly bucketRoles: BucketRoles
  readonly #cutOff = new CutOffWatch()
  #now: number
  #selfIndex = NO_NODE
  #wasAdmitted = false
  #appliedIndex = 0
  /**
   * True while a starting node replays its Raft log. It acts only on the final map, because earlier ones would make it
   * drop its peers.
   */
  #isReplaying = false
  readonly #notices: MoveListener
  readonly #older = new OlderPeers()
  readonly logDuty: LogDuty | null
  readonly catalogDuty: CatalogDuty
  readonly eviction: SharedEviction
  readonly memory: ClusterMemory
  /** The `genesis` entry from `found`, kept until this node is leader and can propose it. */
  #genesis: MapEntry | null = null
  isGone = false
  /** True once a client has asked for the peers, as a node does before it joins. */
  expectsJoin = false
  /** Injected bug `log-ack-before-fsync`. */
  logsLate = false
  /** Injected bug `lost-is-empty`. */
  fillsLost = false

  constructor(engine: ClusterEngine, options: ClusterOptions, host: ClusterHost) {
    const {self, now, injectedBugs, log, journal} = options
    this.self = self
    this.#engine = engine
    this.#host = host
    this.#now = now
    this.stalls = new Stalls(now)
    const {effects, parking, calls, events, search} = engine
    const shared = {
      stalls: this.stalls,
      map: (): ClusterMap => this.map,
      selfIndex: (): number => this.#selfIndex,
      appliedIndex: (): number => this.#appliedIndex,
      now: (): number => this.#now,
      propose: (entry: MapEntry): void => this.propose(entry),
      linkOf: (index: number): Link | null => this.links.ofMember(index),
      requestWork: (): void => engine.host.requestWork(),
      resigned: (bucket: number): void => engine.faults.damaged.resigned(bucket),
    }
    this.#notices = engine.openMoveNotices()
    const ordered: LinkOwner['ordered'] = (link, index, type, body) => this.#inbox.receive(link, index, type, body)
    this.links = new Links((id, incarnation) => makeLink(this, {host, calls, events, ordered}, id, incarnation))
    this.relay = engine.openRelay({...shared, links: this.links, self, host, standing: () => this.#standing})
    this.eviction = new SharedEviction(engine, shared)
    this.roles = engine.roles
    this.sets = new ReplicaSets(effects, shared.linkOf)
    this.gate = engine.gate = new Gate(engine.effects, this.sets, host, (at) => {
      this.#advance(at)
      this.membership.renewOwn()
    })
    const replicaHost = {parking, fenced: (bucket: number): void => this.bucketRoles.fenced(bucket)}
    this.recorder = log ? new Recorder(effects, replicaHost, log.sink, log.positions) : null
    this.replica = this.recorder ?? new Replica(effects, replicaHost)
    this.disk = journal ? new OwnDisk(engine, journal, this.replica, this.sets) : null
    const {roles, replica, sets, gate} = this
    const {id: selfId, incarnation} = self
    this.master = new Master({...shared, effects, parking, roles, replica, sets, gate, search, selfId, incarnation})
    const room = {memory: effects.keyspace.memory, eviction: engine.eviction}
    this.bucketRoles = new BucketRoles({...shared, ...room, roles, replica, master: this.master})
    this.memory = new ClusterMemory(this, engine)
    this.#inbox = new Inbox(this.master, replica, this.memory.guard)
    this.membership = new Membership({
      ...shared,
      self,
      raft: () => this.raft,
      gate,
      links: this.links,
      leader: () => this.leader,
      disk: this.disk,
      isMute: () => engine.diskProblem !== '',
      hasPassword: () => engine.users.nodePassword !== '',
      isAdmitted: () => this.isAdmitted && !this.isGone,
      removed: () => this.#begone(),
      refused: (reason) => host.event('join-refused', {reason}),
    })
    this.logDuty = this.recorder && new LogDuty({...shared, self, recorder: this.recorder})
    this.catalogDuty = new CatalogDuty({...shared, engine, recorder: this.recorder, journal: this.journal})
    // Raft starts from the state on disk. If that has a snapshot, its constructor calls `#restore` at once.
    this.raft = this.#makeRaft(options)
    this.#injectBugs(injectedBugs)
  }

  #injectBugs(injectedBugs: InjectedBugs): void {
    injectBugs(injectedBugs, this, this.#engine)
    if (injectedBugs.has('split-transaction')) splitTransactions(this.#engine.effects, () => this.flush(this.#now))
  }

  #makeRaft(options: ClusterOptions): Raft {
    return new Raft(raftOptionsOf(options, this.stalls), options.state ?? EMPTY_STATE, {
      send: (to, message) => this.#older.send(this.links.connectedTo(to), message, this.map, this.#appliedIndex),
      persist: (write) => this.#host.persist(write),
      apply: (entry) => this.#apply(entry),
      restore: (snapshot) => this.#restore(snapshot),
      snapshot: () => this.map.toSnapshot(),
      roleChanged: (role, term, leader) => this.#roleChanged(role, term, leader),
    })
  }

  get journal(): Journal | null {
    return this.disk?.journal ?? null
  }

  get selfIndex(): number {
    return this.#selfIndex
  }

  get appliedIndex(): number {
    return this.#appliedIndex
  }

  get now(): number {
    return this.#now
  }

  /** True if this incarnation is in the cluster map. */
  get isAdmitted(): boolean {
    return this.#selfIndex !== NO_NODE
  }

  get hasLease(): boolean {
    return this.#now < this.gate.leaseUntil
  }

  get #standing(): ReturnType<RelayContext['standing']> {
    return this.isGone ? 'gone' : !this.isAdmitted ? 'starting' : this.hasLease ? 'leased' : 'unleased'
  }

  /**
   * True if the leader has renewed the lease within the failure timeout. For reports only: a short lease runs out
   * during an election, which is not an outage.
   */
  get isInTouch(): boolean {
    return this.#now < this.gate.leaseUntil + FAILURE_TIMEOUT_MS - this.map.lease.grantMs
  }

  /**
   * Creates a one-node cluster that holds all buckets, or only `founding.buckets`, with their current content. The Raft
   * state must come from `Raft.bootstrap`.
   */
  found(clusterId: string, replicas: number, founding: Founding = {}): void {
    this.#genesis = genesisOf(clusterId, replicas, this.self, founding)
    this.bucketRoles.isFounder = true
    this.tick(this.#now)
  }

  /** Starts asking the connected peers to admit this node, and repeats that until it is admitted. */
  join(): void {
    this.membership.join()
  }

  /** Asks to hand over all buckets and be removed from the cluster map. `isGone` becomes true when that is done. */
  leave(): void {
    this.membership.isLeaving = true
    this.tick(this.#now)
  }

  /** Cancels a departure or a planned stop. */
  stay(): void {
    this.membership.isLeaving = false
    this.stop.cancel()
  }

  /** Stops all participation in the cluster. Called when the host starts over, or when this node was removed. */
  abandon(): void {
    this.isGone = true
    this.gate.leaseUntil = Number.NEGATIVE_INFINITY
    this.bucketRoles.abandon()
  }

  /** The reason why the cluster refuses to admit this node, or ''. */
  get joinProblem(): string {
    return this.membership.problem
  }

  /**
   * Proposes a Raft entry, directly or through the leader. The proposal may be lost. `by` names the requesting client.
   */
  propose(wanted: MapEntry, by?: string): void {
    // Before an offline upgrade, the log gets no entry that an older version could misread.
    if (this.map.level < LEVEL_OLDEST && wanted.type !== 'genesis') return
    const entry = this.#engine.events.signed(wanted, by)
    if (this.raft.role === 'leader') {
      this.leader?.noteProposal(entry)
      this.#append(entry)
      return this.#older.note(entry, this.raft.lastIndex)
    }
    const {leader} = this.raft
    if (leader !== null) this.links.connectedTo(leader)?.sendLoose(MESSAGE_PROPOSE, Buffer.from(JSON.stringify(entry)))
  }

  /** Called when a connection to this incarnation of a peer is established. */
  connected(id: string, incarnation: string, now: number): void {
    this.#advance(now)
    this.stalls.connected(incarnation)
    this.links.connected(id, incarnation, this.#now)
  }

  /** Called when the connection to this incarnation broke abruptly and its port has refused a new one. */
  refused(id: string, incarnation: string, now: number): void {
    this.#advance(now)
    if (this.isGone || this.links.connectedTo(id) !== null) return
    this.stalls.refused(incarnation, this.#now)
    this.raft.suspect(id, this.#now)
  }

  disconnected(id: string): void {
    this.links.disconnected(id)
    if (this.links.isFormer(id, this.map)) this.#host.setPeers(this.links.peers(this.map, this.self.id))
  }

  /** Handles a packet from a peer, or a busy notice from its watchdog. The core takes ownership of the buffer. */
  receive(id: string, incarnation: string, packet: Buffer, now: number): void {
    this.#advance(now)
    if (packet.length > BUSY_NOTICE.length) this.links.receive(id, incarnation, packet, this.#now)
    else if (this.stalls.noticed(this.map, id, incarnation, this.#now)) this.#host.event('peer-busy', {peer: id})
  }

  /** Called when the Raft writes up to this id are durable. */
  persisted(id: number, now: number): void {
    this.#advance(now)
    this.raft.persisted(id, this.#now)
  }

  /** Called when the journal or data log is durable up to entry `mark`. The next flush sends the acknowledgements. */
  logged(mark: number, now: number): void {
    this.#advance(now)
    this.journal?.logged(mark)
    this.links.release(this.journal?.released ?? mark)
  }

  /**
   * Called after the host has let the journal write. Releases the replies that waited for that. Returns true if
   * acknowledgements waited too, which the next flush sends.
   */
  wrote(now: number): boolean {
    this.#advance(now)
    if (this.journal?.awaitsWrites) this.journal.turns.release(this.journal.written)
    this.gate.wrote(this.#now)
    return this.links.release()
  }

  /** Runs all periodic work. The host calls it several times per heartbeat. `now` is in monotonic ms. */
  tick(now: number): void {
    this.#advance(now)
    this.stalls.tick(this.#now)
    if (this.isGone) this.relay.tick(this.#now)
    else this.#tickMember()
    this.#cutOff.tick(this, this.#engine.parking)
  }

  #tickMember(): void {
    this.raft.tick(this.#now)
    if (this.#genesis && this.raft.role === 'leader' && this.map.revision === 0) {
      this.propose(this.#genesis)
      this.#genesis = null
    }
    this.stop.tick(this.#now)
    this.membership.tick()
    this.#engine.tracking.noteLease(this.hasLease)
    this.memory.tick(this.#now)
    this.leader?.tick(this.#now)
    this.logDuty?.tick(this.#now)
    this.relay.tick(this.#now)
    if (this.fillsLost) fillLost(this)
    for (const link of this.links.all) link.tick(this.#now)
    if (this.isAdmitted) this.master.tick(this.#now)
    this.bucketRoles.tick(this.#now)
    this.flush(this.#now)
  }

  /**
   * Passes the turn's changes to the links and the journal, so that the host can write them before it replies. If `now`
   * is given, group commit may hold back records that no reply depends on yet.
   */
  record(now?: number): void {
    this.relay.sendMessages()
    const bytes = now !== undefined && this.#engine.tuning.hasGroupCommit ? this.sets.delayableBytes : 0
    if (!this.gate.groupCommit.gathers(bytes, now ?? 0)) this.sets.flush()
    this.journal?.flush()
  }

  /** Sends the turn's records and messages, and releases replies. Called at the end of each turn of the event loop. */
  flush(now: number): void {
    this.#advance(now)
    this.master.pump(this.#now)
    this.catalogDuty.flush()
    this.record(this.#now)
    this.eviction.flush(this.#now)
    if (this.replica.hasWork || this.#engine.parking.hasWork) this.#engine.host.requestWork()
    for (const link of this.links.all) link.endTurn(this.#now)
    this.gate.confirmedMessage = this.relay.confirmed
    this.gate.progress(this.#now)
    this.syncs.flush()
    this.#engine.waits.look('turn')
    this.relay.flush()
    this.#engine.tracking.flush()
    this.#notices.flush()
  }

  /** Does a slice of background work: copies, queued records and journal snapshots. Returns true if more is ready. */
  work(budget: number): boolean {
    if (!this.isAdmitted) return false
    const isCopying = this.master.copier.work(budget)
    const isWriting = this.replica.work(budget)
    return this.master.logs.work(budget) || isCopying || isWriting
  }

  readonly #append = (entry: MapEntry): void =>
    void this.raft.propose(JSON.stringify(this.#engine.events.stamped(entry)), this.#now)

  #begone(): void {
    if (this.isGone) return
    this.#host.event('removed', {})
    this.abandon()
  }

  #roleChanged(role: string, term: number, leader: string | null): void {
    this.#host.event('leader', {role, term, leader})
    if (role !== 'leader') this.leader = null
    if (role !== 'leader' && leader !== null) this.#formerLeader = leader
    if (role !== 'leader' || this.leader) return
    const {raft, stalls, self} = this
    const applied = {
      map: () => this.map,
      appliedIndex: () => this.#appliedIndex,
      unixMs: () => this.#engine.effects.time,
      wantedLeaseMs: () => this.#engine.tuning.leaseMs,
      memory: this.memory.reports,
      formerLeader: this.#formerLeader,
      packetAt: ({index}: Member) => this.links.ofMember(index)?.heardAt ?? Number.NEGATIVE_INFINITY,
    }
    this.#formerLeader = null
    const context = {raft, stalls, selfId: self.id, incarnation: self.incarnation, ...applied, propose: this.#append}
    // A new cluster has no earlier leases, so backdate the election to skip the wait for them.
    this.leader = new Leader(context, this.#genesis ? this.#now - 2 * FAILURE_TIMEOUT_MS : this.#now)
  }

  #apply(entry: RaftEntry): void {
    this.#appliedIndex = entry.index
    if (entry.kind === 'data') {
      const change = parseEntry(entry.data, levelOf(this.self.incarnation))
      const result = change && this.#engine.events.apply(this.map, change)
      this.#engine.followMap(this.map, this.self)
      if (change && result?.changed) {
        this.#host.event('entry', {index: entry.index, change})
        if (change.type === 'out-of-sync' && change.incarnation === this.self.incarnation)
          this.#host.event('replica-removed', {peer: change.remove, bucketCount: result.buckets?.length})
        this.#changed(result.buckets, change.type, result.membersChanged)
      } else if (result?.error) this.#host.event('entry-refused', {error: result.error})
      else if (!change) this.#host.event('entry-unknown', {index: entry.index, entry: entry.data.slice(0, 200)})
      // The entry left the revision unchanged, but a client may be waiting for its change of the catalog.
      else this.#engine.host.requestWork()
    }
    if (this.#isReplaying && entry.index === this.raft.commitIndex) this.#changed(null, 'snapshot', true)
    this.membership.applied()
  }

  #restore(snapshot: RaftSnapshot): void {
    this.#appliedIndex = snapshot.index
    const {injectedBugs} = this.map
    this.map = snapshot.data === '' ? new ClusterMap() : ClusterMap.fromSnapshot(snapshot.data)
    this.map.injectedBugs = injectedBugs
    this.#engine.followMap(this.map, this.self)
    this.#changed(null, 'snapshot', true)
    this.membership.applied()
  }

  /** Applies a change of the cluster map to this node. `buckets` lists the changed buckets, and null means all. */
  #changed(buckets: readonly number[] | null, kind: MapEntry['type'] | 'snapshot', membersChanged: boolean): void {
    const [wasAdmitted, wasReplaying] = [this.isAdmitted, this.#isReplaying]
    if (membersChanged) this.#membersChanged()
    this.#isReplaying = kind !== 'snapshot' && !this.#wasAdmitted && this.#appliedIndex < this.raft.commitIndex
    if (this.#isReplaying) return
    const isEverything = buckets === null || wasReplaying || wasAdmitted !== this.isAdmitted
    if (membersChanged || wasReplaying) this.#host.setPeers(this.links.peers(this.map, this.self.id))
    if (this.isAdmitted) this.disk?.follow(this.map, this.master)
    this.disk?.retryBeforeRefusing(membersChanged ? null : buckets, this.map, this.#selfIndex, this.#now)
    this.bucketRoles.changed(isEverything ? null : buckets, kind)
    if (membersChanged && !isEverything) this.bucketRoles.membersChanged()
    this.failedMasters.follow(this.map, wasReplaying ? null : buckets, this.#now)
    this.#notices.note(this.map, wasReplaying ? null : buckets)
    this.gate.progress(this.#now)
    this.#engine.host.requestWork()
  }

  #membersChanged(): void {
    const own = this.map.member(this.self.id)
    this.#selfIndex = own?.incarnation === this.self.incarnation ? own.index : NO_NODE
    if (this.isAdmitted && !this.#wasAdmitted) {
      this.#wasAdmitted = true
      this.membership.admitted()
      this.#host.event('admitted', {slot: this.#selfIndex})
    }
    if (this.#wasAdmitted && own === null) this.#begone()
    this.links.follow(this.map, this.self.id)
    this.master.membersChanged()
  }

  /** Advances the clock, and never moves it back. */
  #advance(now: number): void {
    if (now > this.#now) this.#now = now
  }
}
