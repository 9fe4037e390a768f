/**
 * Connects the cluster core to the outside: peers over TCP, Raft's disk, the clock, and the client connections whose
 * replies the core holds.
 *
 *   packets, ticks, durable writes --> Cluster --> packets, writes, sessions to release
 *
 * The core's actions on client connections run at the end of a turn, never in the middle of another connection's
 * replies.
 *
 * membership.ts decides which cluster the core belongs to.
 */
import {randomBytes} from 'node:crypto'
import {makeIncarnation} from '../../base/feature-level.ts'
import {KV_VERSION} from '../../constants.ts'
import type {Address} from '../../base/address.ts'
import {Cluster} from '../../core/cluster/cluster.ts'
import {nameBetweenNodes} from '../../core/cluster/map/lineage.ts'
import {type Brought} from '../lifecycle/loaded-data.ts'
import {endDuty} from '../journal/data-log.ts'
import {PeerNet} from '../peer/peer-net.ts'
import {Watchdog} from '../watchdog/watchdog.ts'
import {keepWishes, type Stored} from './cluster-facts.ts'
import {beginDisks} from '../journal/disk-hosts.ts'
import {DiskWatch} from './disk-watch.ts'
import {requireData, type ClusterDriverOptions} from './driver-options.ts'
import {LateReaders} from './loading-peers.ts'
import {logEvent, logHistoryEvent} from './log-events.ts'
import {leaveCluster, outlives, type Leaving} from './leave-cluster.ts'
import {Membership, type MembershipHost} from './membership.ts'
import {depart, type Departure} from './planned-stop.ts'
import {StaleLogs} from '../journal/stale-logs.ts'
import {isPeerPortShut} from '../security/peer-access.ts'
import {ClientServer} from '../clients/server.ts'
import {TurnEnd} from './turn-end.ts'
import {TickPace} from './tick-pace.ts'
import type {ClusterEvent, ClusterHost, PeerAddress} from '../../core/cluster/cluster-host.ts'
import type {MapEntry} from '../../core/cluster/map/entry.ts'
import type {RaftState, RaftWrite} from '../../core/cluster/consensus/types.ts'
import type {Engine} from '../../core/engine.ts'
import type {ShutdownOptions} from '../../core/execution/host.ts'
import type {Session} from '../../core/execution/session/session.ts'
import type {NodeLog} from '../log.ts'
import type {NodeOptions} from '../options.ts'
import type {MemberInfo} from '../../core/cluster/map/member.ts'

const INCARNATION_BYTES = 8

export class ClusterDriver implements ClusterHost {
  /** The driver creates the client server, because the two share each turn of the loop and the peer connections. */
  readonly server: ClientServer
  readonly membership: Membership
  readonly #engine: Engine
  readonly #options: ClusterDriverOptions
  readonly #log: NodeLog
  readonly #net: PeerNet
  readonly #watchdog: Watchdog | null
  readonly #incarnation = makeIncarnation(randomBytes(INCARNATION_BYTES).toString('hex'))
  #cluster: Cluster | null = null
  readonly #pace: TickPace
  readonly #turnEnd: TurnEnd
  readonly #lateReaders = new LateReaders()
  readonly #disk: DiskWatch
  readonly #staleLogs: StaleLogs | null

  constructor(engine: Engine, options: ClusterDriverOptions, stored: Stored, nodeOptions: NodeOptions, log: NodeLog) {
    this.#engine = engine
    this.#options = options
    this.#log = log
    this.#pace = new TickPace(engine, () => this.#tick())
    this.#disk = new DiskWatch(engine, log)
    const host: MembershipHost = {
      cluster: () => this.#cluster,
      makeCluster: (self, state) => this.#makeCluster(self, state),
      dropCluster: () => this.#dropCluster(),
      dial: (peers) => this.#net.setPeers(peers),
      tick: () => this.#tick(),
      disk: this.#disk,
    }
    const {sharesOutput = false} = nodeOptions
    const membership = (this.membership = new Membership(host, engine, options, stored, log, sharesOutput))
    this.#staleLogs = options.journal && new StaleLogs(options.journal.dir, log)
    const witness = {id: options.nodeId, sharesOutput}
    engine.events.onEvent = (event) =>
      logHistoryEvent(log, event, {...witness, isLeader: this.#cluster?.raft.role === 'leader'})
    this.#net = new PeerNet(
      {
        nodeId: options.nodeId,
        incarnation: this.#incarnation,
        host: options.host,
        clusterId: () => nameBetweenNodes(membership.clusterId, membership.lineage),
        past: () => membership.lineage,
        level: () => membership.upgrade.peerLevel,
        secret: options.secret,
        isShut: () => isPeerPortShut(engine, options.secret, membership.rejoin),
        certificates: options.certificates,
        via: options.peerVia,
        log,
      },
      {
        packet: (from, incarnation, bytes) => this.#turnEnd.receive(from, incarnation, bytes),
        connected: (id, incarnation) => this.#afterPackets((c, now) => c.connected(id, incarnation, now)),
        disconnected: (id) => this.#afterPackets((c) => c.disconnected(id)),
        portClosed: (id, incarnation) => this.#afterPackets((c, now) => c.refused(id, incarnation, now)),
        refused: (_, reason, isAboutUs) => membership.refused(reason, isAboutUs),
      },
    )
    const {clock, journal, certificates = null} = options
    const find = (session: Session) => this.server.find(session)
    this.#turnEnd = new TurnEnd({engine, clock, journal, net: this.#net, find, cluster: () => this.#cluster})
    const {turn} = this.#turnEnd
    this.server = new ClientServer({engine, clock, turn, peers: this.#net, certificates}, nodeOptions, log)
    this.#watchdog = options.hasWatchdog ? new Watchdog(() => this.#net.briefing(), log) : null
  }

  get cluster(): Cluster {
    if (!this.#cluster) throw new Error('the cluster core has not begun')
    return this.#cluster
  }

  /**
   * Opens the data log and the journal, if the node has them. Call it before `listen`: opening takes a while, and the
   * cluster core never learns of a peer that connects before the core exists. Errors: E_JOIN, and the errors of a log
   * (E_LOG*).
   */
  async prepare(): Promise<void> {
    if (this.membership.isFounder) requireData(this.#options)
    await beginDisks(this.#options, {
      engine: this.#engine,
      incarnation: this.#incarnation,
      clusterId: this.membership.stored.facts.clusterId,
      cluster: () => this.#cluster,
      input: (run) => this.#input(run),
    })
  }

  /** Binds the peer port (0 picks any free one), and resolves with its number. Errors: E_PORT_IN_USE, E_ADDRESS. */
  listen(port: number): Promise<number> {
    return this.#net.listen(port)
  }

  /**
   * Resolves when the node serves, or is at least part of its cluster. `address` and `peerPort` are where clients and
   * peers reach it. Errors: E_JOIN, E_LEVEL, those of `brought`.
   */
  async begin(address: Address, peerPort: number, brought: Brought | null): Promise<void> {
    const {nodeId: id, isVoterOnly, zone, core, dataLog} = this.#options
    const {standalonePort, sentinelPort, replicaPort, tlsPort} = this.server.ports
    this.#net.tunnels = this.server.forwarding.tunnels
    const place = {...address, peerHost: address.host, peerPort, ...(dataLog && {log: dataLog.mode})}
    const own = {isVoterOnly, version: KV_VERSION, ...(zone !== undefined && {zone}), ...(core && {core})}
    const self: MemberInfo = {
      id,
      incarnation: this.#incarnation,
      ...place,
      ...own,
      ...(standalonePort && {standalonePort}),
      ...(sentinelPort && {sentinelPort}),
      ...(replicaPort && {replicaPort}),
      ...(tlsPort && {tlsPort}),
      ...(this.#options.hasDataDir && {hasDataDir: true}),
    }
    this.#pace.start()
    await this.membership.begin(self, brought)
    await this.#options.journal?.opened()
  }

  #makeCluster(self: MemberInfo, state: RaftState | null): Cluster {
    const seed = randomBytes(4).readUInt32LE()
    const {injectedBugs, dataLog, journal} = this.#options
    const options = {self, seed, now: performance.now(), state, injectedBugs}
    const log = dataLog ? {log: {sink: dataLog, positions: dataLog.positions}} : {}
    const disk = journal ? {journal: {sink: journal, whole: journal.whole, incarnations: journal.incarnations}} : {}
    const cluster = new Cluster(this.#engine, {...options, ...log, ...disk}, this)
    this.#cluster = cluster
    this.#engine.cluster = cluster
    return cluster
  }

  /** Drops the peer connections too, because the next core only learns of those that are opened after it exists. */
  #dropCluster(): void {
    this.#cluster?.abandon()
    this.#cluster = null
    this.#turnEnd.forget()
    this.#net.setPeers([])
  }

  /**
   * Runs the first step of a stop of the given kind, which hands over the node's buckets if the stop calls for that.
   */
  async depart(kind: ShutdownOptions['kind'], leaving: Leaving): Promise<Departure> {
    const cluster = this.#cluster
    if (!cluster) return {path: 'in-place'}
    const leave = (isForced: () => boolean): Promise<boolean> => this.#leave(cluster, {...leaving, isForced})
    return depart(this.#engine, kind, {log: this.#log, isForced: leaving.isForced, leave})
  }

  /**
   * Hands all buckets to other nodes and leaves the cluster. Resolves to false if no node can take them. The node stays
   * connected to its peers until `end`, because its clients still publish, subscribe and have requests forwarded.
   */
  async #leave(cluster: Cluster, leaving: Leaving): Promise<boolean> {
    if (cluster.logDuty) return endDuty(cluster.logDuty, leaving.isForced)
    const isOut = await leaveCluster(cluster, leaving)
    if (!isOut) return false
    // Write the stale note before the facts. The next start deletes the journal of a node that has left, unless this
    // note lists stale copies.
    await this.#staleLogs?.update(cluster)
    await this.membership.saveFacts(true)
    return true
  }

  stay(): void {
    this.#cluster?.stay()
  }

  /**
   * Closes the peer connections and the logs. `isOver` is true if this node was the last one with data. Its cluster
   * then ends, unless other members wait for this node to return.
   */
  async end(isOver: boolean): Promise<void> {
    const isEnded = isOver && this.#cluster !== null && this.#cluster.isAdmitted && !outlives(this.#cluster)
    this.membership.isOut = true
    this.#pace.stop()
    await Promise.all([this.#watchdog?.stop(), this.#net.close()])
    this.#turnEnd.applyAll()
    if (this.#cluster) await this.#staleLogs?.update(this.#cluster)
    await this.#options.dataLog?.close()
    await this.#options.journal?.close()
    if (!isEnded || this.#cluster?.journal?.isOn) return this.membership.stored.storage.close()
    await this.membership.stored.storage.wipe()
    await keepWishes(() => this.#options.openStore(), this.cluster.map, this.#options.typedJoin)
  }

  // ---- ClusterHost: called by the cluster core

  flushSoon(): void {
    this.#turnEnd.soon()
  }

  /** No packet is referenced after the peer acknowledges it: by then it is fully written, or its connection is gone. */
  readonly keepsPackets = false

  sendPacket(id: string, packet: Buffer): boolean {
    return this.#net.send(id, packet)
  }

  queuedBytes = (id: string): number => this.#net.queuedBytes(id)

  persist(write: RaftWrite): void {
    const done = (id: number): void => this.#input((c, now) => c.persisted(id, now))
    const failed = (error: Error): void => this.#disk.fail(error)
    const {storage} = this.membership.stored
    this.membership.upgrade.beforeWrite(write, () => storage.write(write, done, failed), failed)
  }

  setPeers(peers: readonly PeerAddress[]): void {
    this.#net.setPeers(peers)
    this.membership.notePeers(peers)
  }

  release(session: Session): void {
    this.#turnEnd.delayed.release(session)
    this.#turnEnd.released()
  }

  abort(session: Session): void {
    this.#turnEnd.delayed.abort(session)
    this.#turnEnd.released()
  }

  event(name: ClusterEvent, detail: Readonly<Record<string, unknown>>): void {
    if (name === 'admitted') void this.#options.journal?.admitted(this.#incarnation)
    if (name === 'entry' && (detail['change'] as MapEntry).type === 'accept-loss' && this.#cluster?.isAdmitted)
      this.#options.saver?.restarted()
    if (name === 'cluster-stop') setImmediate(() => this.#options.stopsWithCluster())
    logEvent(this.#log, name, detail)
    this.#options.guard.heard(name, detail)
  }

  // ---- internals

  #input(run: (cluster: Cluster, now: number) => void): void {
    const cluster = this.#cluster
    if (!cluster) return
    this.#engine.setTime(Date.now())
    run(cluster, this.#options.clock.now())
    this.flushSoon()
  }

  #afterPackets(run: (cluster: Cluster, now: number) => void): void {
    this.#turnEnd.afterPackets(() => this.#input(run))
  }

  #tick(): void {
    this.#input((cluster, now) => cluster.tick(now))
    this.#watchdog?.tick()
    this.#engine.backups.tick()
    this.server.forwarding.tick()
    if (this.#cluster) this.#lateReaders.look(this.#cluster, this.membership.access)
    if (this.#cluster) this.#staleLogs?.tick(this.#cluster)
    this.membership.tick()
  }
}
