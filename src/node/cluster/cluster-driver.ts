/**
 * Connects the cluster core to the outside: peers over TCP, Raft's disk, the clock, and the client connections whose
 * replies the core holds.
 *
 *   packets, ticks, durable writes --> Cluster --> packets, writes, sessions to release
 *
 * The core's actions on client connections run at the end of a turn, never in the middle of another connection's
 * replies.
 *
 * A node with no stored state and no node to join creates a cluster of one. With `join`, it asks the named nodes for
 * their peers, and asks those to admit it. With stored state, it returns to its cluster. A single, empty node can be
 * told to join another cluster while it runs (`meet`), and then starts over in the same process.
 */
import {randomBytes} from 'node:crypto'
import {makeIncarnation} from '../../base/feature-level.ts'
import {KV_VERSION} from '../../constants.ts'
import type {Address} from '../../base/address.ts'
import {Cluster} from '../../core/cluster/cluster.ts'
import {GIVEN_UP, nameBetweenNodes, type Past} from '../../core/cluster/map/lineage.ts'
import {KvError} from '../../errors.ts'
import {requireSpreadFits} from '../lifecycle/loaded-config.ts'
import {foundingWith, type Brought} from '../lifecycle/loaded-data.ts'
import {endDuty} from '../journal/data-log.ts'
import {TURNED_AWAY} from '../peer/peer-link.ts'
import {PeerNet} from '../peer/peer-net.ts'
import {Watchdog} from '../watchdog/watchdog.ts'
import {
  factsOf,
  FactsKeeper,
  hasLeft,
  keepWishes,
  keptClusterId,
  keptAddresses,
  keptCreation,
  keptPast,
  keptPlace,
  keptReplicas,
  keptSettings,
  namesOthers,
  whomToAsk,
  withKeptFacts,
  writeBootstrap,
  type Stored,
} from './cluster-facts.ts'
import {beginDisks} from '../journal/disk-hosts.ts'
import {MapBorrower} from './borrowed-map.ts'
import {ClusterSearch, type Seeker} from './cluster-search.ts'
import {WaitLog, lostMajority, waitReason} from './start-wait.ts'
import {DiskWatch} from './disk-watch.ts'
import {requireData, type ClusterDriverOptions} from './driver-options.ts'
import {askOthers, findPeers, isGivenUp, noneToJoin, notLetIn, type Asker, type NoneFound} from './find-peers.ts'
import {LateReaders} from './loading-peers.ts'
import {logEvent, logHistoryEvent} from './log-events.ts'
import {requireOnlyWhile} from './duplicate-id-check.ts'
import {leaveCluster, outlives, type Leaving} from './leave-cluster.ts'
import {OfflineUpgrade} from './offline-upgrade.ts'
import {depart, type Departure} from './planned-stop.ts'
import {StaleLogs} from '../journal/stale-logs.ts'
import {refillLost} from './refill-lost.ts'
import {isPeerPortShut} from '../security/peer-access.ts'
import {ClientServer} from '../clients/server.ts'
import {TurnEnd} from './turn-end.ts'
import {isAlone, unlessAdmitted, untilAdmitted, untilServing} from '../lifecycle/until-serving.ts'
import {HOLD_TICK_MS} from '../../protocol/backup.ts'
import type {ClusterEvent, ClusterHost, PeerAddress} from '../../core/cluster/cluster-host.ts'
import type {MapEntry} from '../../core/cluster/map/entry.ts'
import type {RaftState, RaftWrite} from '../../core/cluster/consensus/types.ts'
import type {Engine} from '../../core/engine.ts'
import type {ShutdownOptions} from '../../core/execution/host.ts'
import type {Session} from '../../core/execution/session/session.ts'
import type {StoredUser} from '../../record/catalog.ts'
import type {NodeAccess} from './ask-node.ts'
import type {JournalPast} from '../journal/journal-folder.ts'
import type {NodeLog} from '../log.ts'
import type {NodeOptions} from '../options.ts'
import type {MemberInfo} from '../../core/cluster/map/member.ts'

const TICK_MS = HOLD_TICK_MS
/** How long a joining node waits to be admitted. */
const JOIN_TIMEOUT_MS = 15_000
/**
 * How long a restarted member delays its startup to wait for its cluster. After that, clients get errors that the
 * cluster is down.
 */
const RETURN_TIMEOUT_MS = 3_000
const INCARNATION_BYTES = 8

export class ClusterDriver implements ClusterHost {
  /** The driver creates the client server, because the two share each turn of the loop and the peer connections. */
  readonly server: ClientServer
  readonly #engine: Engine
  #options: ClusterDriverOptions
  readonly #log: NodeLog
  #stored: Stored
  readonly #net: PeerNet
  readonly #watchdog: Watchdog | null
  readonly #incarnation = makeIncarnation(randomBytes(INCARNATION_BYTES).toString('hex'))
  #cluster: Cluster | null = null
  #self: MemberInfo | null = null
  #timer: NodeJS.Timeout | null = null
  readonly #turnEnd: TurnEnd
  readonly #lateReaders = new LateReaders()
  #peers: readonly PeerAddress[] = []
  readonly #upgrade = new OfflineUpgrade({
    cluster: () => this.#cluster,
    stored: () => this.#stored,
    access: () => this.#access,
  })
  readonly #search: ClusterSearch
  readonly #waitLog: WaitLog
  #wasReady = false
  readonly #factsKeeper: FactsKeeper
  #savedUsers: readonly StoredUser[]
  #isOut = false
  readonly #disk: DiskWatch
  readonly #staleLogs: StaleLogs | null
  /** The reason why a peer rejected this node, or '' if none did. */
  #refusal = ''
  /** The error to stop with if this node's cluster was recovered without it, was replaced, or runs an older kv. */
  #outcast: KvError | null = null
  #hasBegun = false
  /** The last known addresses of the cluster's other nodes. Empty if this node is alone. */
  rejoin: readonly Address[]

  constructor(engine: Engine, options: ClusterDriverOptions, stored: Stored, nodeOptions: NodeOptions, log: NodeLog) {
    this.#engine = engine
    this.#options = options
    this.#stored = stored
    this.rejoin = whomToAsk(options.join, stored.facts)
    this.#log = log
    this.#waitLog = new WaitLog(log, nodeOptions.sharesOutput)
    this.#search = new ClusterSearch({
      log,
      upgrade: this.#upgrade,
      seeker: () => this.#seeker,
      dial: (peers) => this.#net.setPeers(peers),
      startOver: () => this.#startOver(),
      castOut: (error) => this.#castOut(error),
    })
    this.#factsKeeper = new FactsKeeper(log)
    this.#savedUsers = engine.users.stored
    this.#disk = new DiskWatch(engine, log)
    this.#staleLogs = options.journal && new StaleLogs(options.journal.dir, log)
    const witness = {id: options.nodeId, sharesOutput: nodeOptions.sharesOutput ?? false}
    engine.events.onEvent = (event) =>
      logHistoryEvent(log, event, {...witness, isLeader: this.#cluster?.raft.role === 'leader'})
    this.#net = new PeerNet(
      {
        nodeId: options.nodeId,
        incarnation: this.#incarnation,
        host: options.host,
        clusterId: () => nameBetweenNodes(this.#clusterId, this.#past),
        past: () => this.#past,
        level: () => this.#upgrade.peerLevel,
        secret: options.secret,
        isShut: () => isPeerPortShut(engine, options.secret, this.rejoin),
        certificates: options.certificates,
        via: options.peerVia,
        log,
      },
      {
        packet: (from, incarnation, bytes) => this.#turnEnd.receive(from, incarnation, bytes),
        connected: (id, incarnation) => this.#afterPackets((c, now) => c.connected(id, incarnation, now)),
        disconnected: (id) => this.#afterPackets((c) => c.disconnected(id)),
        portClosed: (id, incarnation) => this.#afterPackets((c, now) => c.refused(id, incarnation, now)),
        refused: (_, reason, isAboutUs) => {
          if (isAboutUs) this.#refusal = reason
          if (reason === `${TURNED_AWAY}${GIVEN_UP}`) void this.#lookWhetherGivenUp()
        },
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

  /** Replaces the option `join`, before the node loads its data. */
  chooseJoin(join: readonly Address[]): void {
    this.#options = {...this.#options, join}
    this.rejoin = whomToAsk(join, this.#stored.facts)
  }

  /**
   * Until this node is admitted, redirects clients by another node's cluster map. `address` is this node's client
   * address.
   */
  borrowMap(address: Address): void {
    if (this.rejoin.length === 0) return
    const {nodeId: id, host: listensOn} = this.#options
    const clusterId = hasLeft(this.#stored.facts) ? '' : this.#clusterId
    const wake = (session: Session): void => this.#engine.host.wake(session)
    const self = {...address, id, clusterId, listensOn, access: this.#access}
    this.#engine.borrowedMap = new MapBorrower({...self, others: this.rejoin, wake})
  }

  /**
   * Resolves as `loading` does, and checks meanwhile that no other process has this node's id. `address` is this node's
   * client address. Errors: E_DATA_DIR_IN_USE.
   */
  checkWhile<T>(address: Address, loading: Promise<T>): Promise<T> {
    const {nodeId: id, host: listensOn} = this.#options
    const self = {id, ...address, listensOn, access: this.#access}
    return this.past.isMember ? requireOnlyWhile(loading, this.rejoin, keptPlace(this.#stored.facts), self) : loading
  }

  /**
   * Checks that no older node runs in a cluster that needs the offline upgrade. Call it before the node opens its logs.
   * `address` is this node's client address. Errors: E_LEVEL.
   */
  async requireUpgradable(address: Address): Promise<void> {
    if (this.#stored.state === null || this.#upgrade.isCurrent) return
    const {nodeId: id, host: listensOn} = this.#options
    const {answers} = await askOthers(this.rejoin, {id, ...address, listensOn, access: this.#access})
    await this.#upgrade.checkMembers(answers)
  }

  /**
   * Opens the data log and the journal, if the node has them. Call it before `listen`: opening takes a while, and the
   * cluster core never learns of a peer that connects before the core exists. Errors: E_JOIN, and the errors of a log
   * (E_LOG*).
   */
  async prepare(): Promise<void> {
    if (this.isFounder) requireData(this.#options)
    await beginDisks(this.#options, {
      engine: this.#engine,
      incarnation: this.#incarnation,
      clusterId: keptClusterId(this.#stored.facts),
      cluster: () => this.#cluster,
      input: (run) => this.#input(run),
    })
  }

  /** Binds the peer port (0 picks any free one), and resolves with its number. Errors: E_PORT_IN_USE, E_ADDRESS. */
  listen(port: number): Promise<number> {
    return this.#net.listen(port)
  }

  /** True if this node creates a new cluster. The savefile's data then becomes the cluster's data. */
  get isFounder(): boolean {
    return this.#stored.state === null && this.rejoin.length === 0
  }

  /**
   * The cluster that the node's journal belongs to, if there is a journal. `clusterId` is '' if the node was killed
   * before it stored the id.
   */
  get past(): JournalPast {
    const {state, facts} = this.#stored
    const isMember = state !== null && !hasLeft(facts)
    return {isMember, hasLeft: hasLeft(facts), clusterId: keptClusterId(facts)}
  }

  /**
   * True if the node joins a cluster of which it is not a member. A member returns to its own cluster, even with
   * --join.
   */
  get isNewcomer(): boolean {
    const isMember = this.#stored.state !== null && !hasLeft(this.#stored.facts)
    return this.#options.join.length > 0 && !isMember
  }

  /** The cluster's id, or '' while it is not known. */
  get #clusterId(): string {
    return this.#cluster?.map.clusterId || keptClusterId(this.#stored.facts) || (this.#options.dataLog?.clusterId ?? '')
  }

  /**
   * The record of members that were given up. It comes from the cluster map, or from disk until the map has caught up.
   */
  get #past(): Past {
    const kept = keptPast(this.#stored.facts)
    const map = this.#cluster?.map
    return map && map.marks.length >= kept.marks.length ? map : kept
  }

  get #access(): NodeAccess {
    return {users: this.#engine.users, certificates: this.#options.certificates}
  }

  get #asker(): Asker {
    return {...this.#self!, access: this.#access, listensOn: this.#options.host}
  }

  get #seeker(): Seeker {
    const known = {stored: this.#stored, join: this.#options.join, rejoin: this.rejoin, peers: this.#peers}
    return {...known, cluster: this.#isOut ? null : this.#cluster, clusterId: this.#clusterId, asker: this.#asker}
  }

  /** The reason why the node is not ready yet. Null if it is ready, or has been before. */
  get waitReason(): string | null {
    return this.#wasReady ? null : waitReason(this.#seeker, this.#search.silent)
  }

  /** The other nodes that do not answer. If there are none, all other nodes that this node knows. */
  get missing(): readonly Address[] {
    const {silent} = this.#search
    return (silent?.length ? silent : this.rejoin).map((address) => withKeptFacts(address, this.#stored.facts))
  }

  /**
   * Resolves when the node serves, or is at least part of its cluster. `address` and `peerPort` are where clients and
   * peers reach it. Errors: E_JOIN, E_LEVEL, those of `brought`.
   */
  async begin(address: Address, peerPort: number, brought: Brought | null): Promise<void> {
    const {nodeId: id, isVoterOnly, zone, core, dataLog, acceptsLoss} = this.#options
    const {standalonePort, sentinelPort, replicaPort, tlsPort} = this.server.ports
    this.#net.tunnels = this.server.forwarding.tunnels
    const place = {...address, peerHost: address.host, peerPort, ...(dataLog && {log: dataLog.mode})}
    const own = {isVoterOnly, version: KV_VERSION, ...(zone !== undefined && {zone}), ...(core && {core})}
    this.#self = {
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
    this.#timer = setInterval(() => this.#tick(), TICK_MS)
    await this.#enter(brought)
    if (!isVoterOnly)
      await refillLost(this.cluster, {brought, acceptsLoss, engine: this.#engine, isOver: () => this.#isOut}, this.#log)
    await untilServing(this.cluster, RETURN_TIMEOUT_MS)
    if (this.#outcast) throw this.#outcast
    this.#hasBegun = true
    await this.#options.journal?.opened()
  }

  /**
   * Creates or joins the cluster. For a node that waits for its old cluster, this may resolve before the node is
   * admitted. Errors: E_JOIN.
   */
  async #enter(brought: Brought | null): Promise<void> {
    const {join, guard} = this.#options
    const {isFounder, isNewcomer} = this
    let none: NoneFound | null = null
    if (isFounder) await this.#found(brought)
    else {
      this.#makeCluster(this.#stored.state).join()
      void this.#lookWhetherGivenUp()
      none = await unlessAdmitted(this.#search.begin(), () => this.#cluster)
    }
    if (none && !this.#search.mayWait(none)) await this.#replaceEmptyCluster(none)
    const mustJoin = isNewcomer && none === null
    const mayTakeLong = isNewcomer ? mustJoin : join.length > 0 || isFounder
    await this.#untilAdmitted(mayTakeLong ? JOIN_TIMEOUT_MS : RETURN_TIMEOUT_MS)
    while (mustJoin && (await this.#isAdmissionSlow())) await this.#untilAdmitted(JOIN_TIMEOUT_MS)
    const why = this.cluster.joinProblem || this.#refusal
    guard.check(this.cluster, why, this.#stored.facts)
    if (join.length > 0 && !this.cluster.isAdmitted && (why !== '' || mustJoin)) throw notLetIn(why)
  }

  /**
   * Lets a node that was once started without --join join another cluster, if its own cluster is empty and has no other
   * member. Errors: E_JOIN.
   */
  async #replaceEmptyCluster(none: NoneFound): Promise<void> {
    const {join} = this.#options
    const {facts} = this.#stored
    const wasAlone = none.isElsewhere && keptAddresses(facts).length === 0 && namesOthers(join, facts)
    if (wasAlone) await this.#untilAdmitted(RETURN_TIMEOUT_MS)
    const {users, libraries, indexes} = this.cluster.map.catalog
    const isEmpty = this.#engine.keyspace.keyCount + users.length + libraries.length + indexes.length === 0
    // A node that knows its cluster only from its data, such as a data log, has no cluster of one that admits it.
    if (!wasAlone || !this.cluster.isAdmitted || !isEmpty) throw noneToJoin(none)
    this.#log.info({}, 'this data dir has an empty cluster of one node, which gives way to the cluster in --join')
    await this.meet(...join)
  }

  /**
   * Makes this node, which must be alone and empty, join the cluster at these addresses. Errors: E_JOIN,
   * E_LEVEL. If that cluster does not admit the node, it creates a new cluster of one.
   */
  async meet(...addresses: Address[]): Promise<void> {
    const found = await findPeers(addresses, this.#asker)
    if ('problems' in found) throw new KvError('E_JOIN', `cannot join: ${found.problems.join('; ')}`)
    await this.#upgrade.checkSeed(found)
    // Check again, because finding the peers took a while and another MEET may have started.
    if (!this.#cluster?.isAdmitted || !isAlone(this.#cluster))
      throw new KvError('E_JOIN', 'it is joining, or a member of a cluster, already')
    if (this.#engine.keyspace.keyCount > 0) throw new KvError('E_JOIN', 'it is not empty any more')
    await this.#startOver()
    this.#net.setPeers(found.peers)
    await this.#untilAdmitted(JOIN_TIMEOUT_MS)
    if (this.cluster.isAdmitted) return
    const error = notLetIn(this.cluster.joinProblem || this.#refusal)
    await this.#forgetCluster()
    await this.#found(null)
    await this.#untilAdmitted(JOIN_TIMEOUT_MS)
    await untilServing(this.cluster, RETURN_TIMEOUT_MS)
    throw error
  }

  async #startOver(): Promise<void> {
    await this.#forgetCluster()
    this.#makeCluster(null).join()
  }

  async #found(brought: Brought | null): Promise<void> {
    const settings = keptSettings(this.#stored.facts)
    const kept = brought ? {} : keptCreation(this.#stored.facts)
    const {spread = kept.spread, fsync = kept.fsync} = this.#options
    if (brought) requireSpreadFits(this.#engine, spread, brought.catalog)
    this.#makeCluster(await writeBootstrap(this.#options.nodeId, this.#stored.storage)).found(
      randomBytes(20).toString('hex'),
      this.#options.replicas ?? keptReplicas(this.#stored.facts),
      foundingWith(brought, this.#engine.users.stored, {fsync, settings, spread}),
    )
  }

  #makeCluster(state: RaftState | null): Cluster {
    const seed = randomBytes(4).readUInt32LE()
    const {injectedBugs, dataLog, journal} = this.#options
    const options = {self: this.#self!, seed, now: performance.now(), state, injectedBugs}
    const log = dataLog ? {log: {sink: dataLog, positions: dataLog.positions}} : {}
    const disk = journal ? {journal: {sink: journal, whole: journal.whole, incarnations: journal.incarnations}} : {}
    const cluster = new Cluster(this.#engine, {...options, ...log, ...disk}, this)
    this.#cluster = cluster
    this.#engine.cluster = cluster
    return cluster
  }

  /**
   * Discards the cluster core, the Raft state and the journal. It also drops the peer connections, because the next
   * core only learns of connections that are opened after it exists.
   */
  async #forgetCluster(): Promise<void> {
    this.#cluster?.abandon()
    this.#cluster = null
    this.#turnEnd.forget()
    this.#net.setPeers([])
    this.#refusal = ''
    this.#factsKeeper.forget()
    await this.#options.journal?.reset()
    await this.#stored.storage.wipe()
    this.#stored = await this.#options.openStore()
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
    await this.#saveFacts(true)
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
    this.#isOut = true
    if (this.#timer) clearInterval(this.#timer)
    await Promise.all([this.#watchdog?.stop(), this.#net.close()])
    this.#turnEnd.applyAll()
    if (this.#cluster) await this.#staleLogs?.update(this.#cluster)
    await this.#options.dataLog?.close()
    await this.#options.journal?.close()
    if (!isEnded || this.#cluster?.journal?.isOn) return this.#stored.storage.close()
    await this.#stored.storage.wipe()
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
    const {storage} = this.#stored
    this.#upgrade.beforeWrite(write, () => storage.write(write, done, failed), failed)
  }

  setPeers(peers: readonly PeerAddress[]): void {
    this.#peers = peers
    this.#net.setPeers(peers)
    void this.#saveFacts(false)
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
    // Save the facts when the disk works again, since saves failed meanwhile, and when the users have changed.
    if (this.#disk.look(this.#stored.storage.trouble) || this.#savedUsers !== this.#engine.users.stored)
      void this.#saveFacts(false)
    if (this.#cluster) this.#lateReaders.look(this.#cluster, this.#access)
    if (this.#cluster) this.#staleLogs?.tick(this.#cluster)
    if (this.#isOut || !this.#cluster || this.#cluster.isGone) return
    if (!this.#cluster.isAdmitted) this.#search.tick().catch((error: Error) => this.#disk.fail(error))
    this.#noteWait()
  }

  #noteWait(): void {
    const reason = this.#wasReady ? lostMajority(this.cluster) : this.waitReason
    if (reason !== null) return void this.#waitLog.note(reason)
    if (this.cluster.hasLease) this.#waitLog.end()
    this.#wasReady = true
  }

  /**
   * Checks whether the cluster was recovered without this node while it was away. If so, the node must stop: it may not
   * serve its old data, alone or with other nodes that were given up.
   */
  async #lookWhetherGivenUp(): Promise<void> {
    if (this.#outcast || this.#isOut || !(await isGivenUp(this.rejoin, this.#asker))) return
    this.#castOut(notLetIn(GIVEN_UP))
  }

  #castOut(error: KvError): void {
    this.#outcast = error
    if (this.#hasBegun) this.#options.failed(error)
  }

  /** True if the cluster is reachable, but has neither admitted nor refused this node. */
  async #isAdmissionSlow(): Promise<boolean> {
    const {isAdmitted, joinProblem, links} = this.cluster
    if (isAdmitted || joinProblem !== '' || this.#refusal !== '') return false
    const isThere = links.all.some(({isConnected}) => isConnected) || (await this.#search.ask())?.isSlow === true
    if (isThere) this.#log.warn({}, 'the cluster has not admitted this node yet: still trying. See kv cluster check')
    return isThere
  }

  #untilAdmitted(timeoutMs: number): Promise<void> {
    // A peer's rejection is final only for a new node. A returning member may be rejected by a peer that does not know
    // of it yet.
    const isRefused = ({joinProblem}: Cluster): boolean =>
      joinProblem !== '' || (this.#stored.state === null && this.#refusal !== '')
    return untilAdmitted(timeoutMs, {
      cluster: () => this.#cluster,
      isRefused,
      trouble: () => this.#outcast ?? this.#disk.failure ?? this.#stored.storage.trouble,
      tick: () => this.#tick(),
    })
  }

  /** `isLast` is true if the node has left the cluster. No later change is saved then. */
  async #saveFacts(isLast: boolean): Promise<void> {
    // While the cluster core is being constructed, its facts are the ones that are already on disk.
    if (!this.#cluster || this.#isOut) return
    this.#isOut = isLast
    this.#savedUsers = this.#engine.users.stored
    const facts = factsOf(this.#cluster.map, this.#self!, this.#clusterId, isLast ? [] : this.#peers, this.#savedUsers)
    await this.#factsKeeper.save(this.#stored.storage, {
      ...facts,
      level: this.#upgrade.level,
      join: this.#options.typedJoin,
    })
  }
}
