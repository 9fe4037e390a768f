/**
 * Brings a node into its cluster, and remembers how to find that cluster again.
 *
 * A node with no stored state and no node to join creates a cluster of one. With `join`, it asks the named nodes for
 * their peers, and asks those to admit it. With stored state, it returns to its cluster. A single, empty node can be
 * told to join another cluster while it runs (`meet`), and then starts over in the same process.
 */
import {randomBytes} from 'node:crypto'
import {assert} from '../../base/assert.ts'
import type {Address} from '../../base/address.ts'
import type {Cluster} from '../../core/cluster/cluster.ts'
import {GIVEN_UP, type Past} from '../../core/cluster/map/lineage.ts'
import {KvError} from '../../errors.ts'
import {requireSpreadFits} from '../lifecycle/loaded-config.ts'
import {foundingWith, type Brought} from '../lifecycle/loaded-data.ts'
import {TURNED_AWAY} from '../peer/peer-link.ts'
import {
  factsOf,
  FactsKeeper,
  namesOthers,
  whomToAsk,
  withKeptFacts,
  writeBootstrap,
  type Stored,
} from './cluster-facts.ts'
import {MapBorrower} from './borrowed-map.ts'
import {ClusterSearch, type Seeker} from './cluster-search.ts'
import {WaitLog, lostMajority, waitReason} from './start-wait.ts'
import type {DiskWatch} from './disk-watch.ts'
import type {ClusterDriverOptions} from './driver-options.ts'
import {askOthers, findPeers, isGivenUp, noneToJoin, notLetIn, type Asker, type NoneFound} from './find-peers.ts'
import {requireOnlyWhile} from './duplicate-id-check.ts'
import {OfflineUpgrade} from './offline-upgrade.ts'
import {refillLost} from './refill-lost.ts'
import {isAlone, unlessAdmitted, untilAdmitted, untilServing} from '../lifecycle/until-serving.ts'
import {SavedUsers} from './saved-users.ts'
import type {PeerAddress} from '../../core/cluster/cluster-host.ts'
import type {RaftState} from '../../core/cluster/consensus/types.ts'
import type {Engine} from '../../core/engine.ts'
import type {Session} from '../../core/execution/session/session.ts'
import type {NodeAccess} from './ask-node.ts'
import type {JournalPast} from '../journal/journal-folder.ts'
import type {NodeLog} from '../log.ts'
import type {MemberInfo} from '../../core/cluster/map/member.ts'

/** How long a joining node waits to be admitted. */
const JOIN_TIMEOUT_MS = 15_000
/**
 * How long a restarted member delays its startup to wait for its cluster. After that, clients get errors that the
 * cluster is down.
 */
const RETURN_TIMEOUT_MS = 3_000

/** The driver, as the membership sees it. The driver owns the cluster core and its connections. */
export interface MembershipHost {
  /** Null until the cluster core has been made, and while it is replaced. */
  cluster(): Cluster | null
  makeCluster(self: MemberInfo, state: RaftState | null): Cluster
  /** Discards the cluster core and the peer connections. */
  dropCluster(): void
  dial(peers: readonly PeerAddress[]): void
  tick(): void
  readonly disk: DiskWatch
}

export class Membership {
  readonly upgrade = new OfflineUpgrade({
    cluster: () => this.#cluster,
    stored: () => this.stored,
    access: () => this.access,
  })
  stored: Stored
  /** The last known addresses of the cluster's other nodes. Empty if this node is alone. */
  rejoin: readonly Address[]
  /** True once the node has left its cluster, or has ended. */
  isOut = false
  readonly #host: MembershipHost
  readonly #engine: Engine
  #options: ClusterDriverOptions
  readonly #log: NodeLog
  readonly #search: ClusterSearch
  readonly #waitLog: WaitLog
  readonly #factsKeeper: FactsKeeper
  #self: MemberInfo | null = null
  #peers: readonly PeerAddress[] = []
  #savedUsers: SavedUsers
  #wasReady = false
  /** The reason why a peer rejected this node, or '' if none did. */
  #refusal = ''
  /** The error to stop with if this node's cluster was recovered without it, was replaced, or runs an older kv. */
  #outcast: KvError | null = null
  #hasBegun = false

  constructor(
    host: MembershipHost,
    engine: Engine,
    options: ClusterDriverOptions,
    stored: Stored,
    log: NodeLog,
    sharesOutput: boolean,
  ) {
    this.#host = host
    this.#engine = engine
    this.#options = options
    this.stored = stored
    this.rejoin = whomToAsk(options.join, stored.facts)
    this.#log = log
    this.#waitLog = new WaitLog(log, sharesOutput)
    this.#search = new ClusterSearch({
      log,
      upgrade: this.upgrade,
      seeker: () => this.#seeker,
      dial: (peers) => host.dial(peers),
      startOver: () => this.#startOver(),
      castOut: (error) => this.#castOut(error),
    })
    this.#factsKeeper = new FactsKeeper(log)
    this.#savedUsers = new SavedUsers(engine.users.stored)
  }

  get #cluster(): Cluster | null {
    return this.#host.cluster()
  }

  get #begun(): Cluster {
    const cluster = this.#cluster
    assert(cluster !== null, 'the cluster core has begun')
    return cluster
  }

  /** Replaces the option `join`, before the node loads its data. */
  chooseJoin(join: readonly Address[]): void {
    this.#options = {...this.#options, join}
    this.rejoin = whomToAsk(join, this.stored.facts)
  }

  /**
   * Until this node is admitted, redirects clients by another node's cluster map. `address` is this node's client
   * address.
   */
  borrowMap(address: Address): void {
    if (this.rejoin.length === 0) return
    const {nodeId: id, host: listensOn} = this.#options
    const clusterId = this.stored.facts.hasLeft ? '' : this.clusterId
    const wake = (session: Session): void => this.#engine.host.wake(session)
    const self = {...address, id, clusterId, listensOn, access: this.access}
    this.#engine.borrowedMap = new MapBorrower({...self, others: this.rejoin, wake})
  }

  /**
   * Resolves as `loading` does, and checks meanwhile that no other process has this node's id. `address` is this node's
   * client address. Errors: E_DATA_DIR_IN_USE.
   */
  checkWhile<T>(address: Address, loading: Promise<T>): Promise<T> {
    const {nodeId: id, host: listensOn} = this.#options
    const self = {id, ...address, listensOn, access: this.access}
    return this.past.isMember ? requireOnlyWhile(loading, this.rejoin, this.stored.facts.place, self) : loading
  }

  /**
   * Checks that no older node runs in a cluster that needs the offline upgrade. Call it before the node opens its logs.
   * `address` is this node's client address. Errors: E_LEVEL.
   */
  async requireUpgradable(address: Address): Promise<void> {
    if (this.stored.state === null || this.upgrade.isCurrent) return
    const {nodeId: id, host: listensOn} = this.#options
    const {answers} = await askOthers(this.rejoin, {id, ...address, listensOn, access: this.access})
    await this.upgrade.checkMembers(answers)
  }

  /** True if this node creates a new cluster. The savefile's data then becomes the cluster's data. */
  get isFounder(): boolean {
    return this.stored.state === null && this.rejoin.length === 0
  }

  /**
   * The cluster that the node's journal belongs to, if there is a journal. `clusterId` is '' if the node was killed
   * before it stored the id.
   */
  get past(): JournalPast {
    const {state, facts} = this.stored
    const isMember = state !== null && !facts.hasLeft
    return {isMember, hasLeft: facts.hasLeft, clusterId: facts.clusterId}
  }

  /**
   * True if the node joins a cluster of which it is not a member. A member returns to its own cluster, even with
   * --join.
   */
  get isNewcomer(): boolean {
    return this.#options.join.length > 0 && !this.past.isMember
  }

  /** The cluster's id, or '' while it is not known. */
  get clusterId(): string {
    return this.#cluster?.map.clusterId || this.stored.facts.clusterId || (this.#options.dataLog?.clusterId ?? '')
  }

  /**
   * The record of members that were given up. It comes from the cluster map, or from disk until the map has caught up.
   */
  get lineage(): Past {
    const kept = this.stored.facts.past
    const map = this.#cluster?.map
    return map && map.marks.length >= kept.marks.length ? map : kept
  }

  get access(): NodeAccess {
    return {users: this.#engine.users, certificates: this.#options.certificates}
  }

  get #asker(): Asker {
    return {...this.#self!, access: this.access, listensOn: this.#options.host}
  }

  get #seeker(): Seeker {
    const known = {stored: this.stored, join: this.#options.join, rejoin: this.rejoin, peers: this.#peers}
    return {...known, cluster: this.isOut ? null : this.#cluster, clusterId: this.clusterId, asker: this.#asker}
  }

  /** The reason why the node is not ready yet. Null if it is ready, or has been before. */
  get waitReason(): string | null {
    return this.#wasReady ? null : waitReason(this.#seeker, this.#search.silent)
  }

  /** The other nodes that do not answer. If there are none, all other nodes that this node knows. */
  get missing(): readonly Address[] {
    const {silent} = this.#search
    return (silent?.length ? silent : this.rejoin).map((address) => withKeptFacts(address, this.stored.facts))
  }

  /** Resolves when the node serves, or is at least part of its cluster. Errors: E_JOIN, E_LEVEL, those of `brought`. */
  async begin(self: MemberInfo, brought: Brought | null): Promise<void> {
    const {isVoterOnly, acceptsLoss} = this.#options
    this.#self = self
    await this.#enter(brought)
    if (!isVoterOnly)
      await refillLost(this.#begun, {brought, acceptsLoss, engine: this.#engine, isOver: () => this.isOut}, this.#log)
    await untilServing(this.#begun, RETURN_TIMEOUT_MS)
    if (this.#outcast) throw this.#outcast
    this.#hasBegun = true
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
      this.#makeCluster(this.stored.state).join()
      void this.#lookWhetherGivenUp()
      none = await unlessAdmitted(this.#search.begin(), () => this.#cluster)
    }
    if (none && !this.#search.mayWait(none)) await this.#replaceEmptyCluster(none)
    const mustJoin = isNewcomer && none === null
    const mayTakeLong = isNewcomer ? mustJoin : join.length > 0 || isFounder
    await this.#untilAdmitted(mayTakeLong ? JOIN_TIMEOUT_MS : RETURN_TIMEOUT_MS)
    while (mustJoin && (await this.#isAdmissionSlow())) await this.#untilAdmitted(JOIN_TIMEOUT_MS)
    const why = this.#begun.joinProblem || this.#refusal
    guard.check(this.#begun, why, this.stored.facts)
    if (join.length > 0 && !this.#begun.isAdmitted && (why !== '' || mustJoin)) throw notLetIn(why)
  }

  /**
   * Lets a node that was once started without --join join another cluster, if its own cluster is empty and has no other
   * member. Errors: E_JOIN.
   */
  async #replaceEmptyCluster(none: NoneFound): Promise<void> {
    const {join} = this.#options
    const {facts} = this.stored
    const wasAlone = none.isElsewhere && facts.addresses.length === 0 && namesOthers(join, facts)
    if (wasAlone) await this.#untilAdmitted(RETURN_TIMEOUT_MS)
    const {users, libraries, indexes} = this.#begun.map.catalog
    const isEmpty = this.#engine.keyspace.keyCount + users.length + libraries.length + indexes.length === 0
    // A node that knows its cluster only from its data, such as a data log, has no cluster of one that admits it.
    if (!wasAlone || !this.#begun.isAdmitted || !isEmpty) throw noneToJoin(none)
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
    await this.upgrade.checkSeed(found)
    // Check again, because finding the peers took a while and another MEET may have started.
    if (!this.#cluster?.isAdmitted || !isAlone(this.#cluster))
      throw new KvError('E_JOIN', 'it is joining, or a member of a cluster, already')
    if (this.#engine.keyspace.keyCount > 0) throw new KvError('E_JOIN', 'it is not empty any more')
    await this.#startOver()
    this.#host.dial(found.peers)
    await this.#untilAdmitted(JOIN_TIMEOUT_MS)
    if (this.#begun.isAdmitted) return
    const error = notLetIn(this.#begun.joinProblem || this.#refusal)
    await this.#forgetCluster()
    await this.#found(null)
    await this.#untilAdmitted(JOIN_TIMEOUT_MS)
    await untilServing(this.#begun, RETURN_TIMEOUT_MS)
    throw error
  }

  async #startOver(): Promise<void> {
    await this.#forgetCluster()
    this.#makeCluster(null).join()
  }

  async #found(brought: Brought | null): Promise<void> {
    const settings = this.stored.facts.settings
    const kept = (brought ? undefined : this.stored.facts.creation) ?? {}
    const {spread = kept.spread, fsync = kept.fsync} = this.#options
    if (brought) requireSpreadFits(this.#engine, spread, brought.catalog)
    this.#makeCluster(await writeBootstrap(this.#options.nodeId, this.stored.storage)).found(
      randomBytes(20).toString('hex'),
      this.#options.replicas ?? this.stored.facts.replicas,
      foundingWith(brought, this.#engine.users.stored, {fsync, settings, spread}),
    )
  }

  #makeCluster(state: RaftState | null): Cluster {
    return this.#host.makeCluster(this.#self!, state)
  }

  /** Discards the cluster core, the Raft state and the journal. */
  async #forgetCluster(): Promise<void> {
    this.#host.dropCluster()
    this.#refusal = ''
    this.#factsKeeper.forget()
    await this.#options.journal?.reset()
    await this.stored.storage.wipe()
    this.stored = await this.#options.openStore()
  }

  /** Called when a peer has turned a connection away. */
  refused(reason: string, isAboutUs: boolean): void {
    if (isAboutUs) this.#refusal = reason
    if (reason === `${TURNED_AWAY}${GIVEN_UP}`) void this.#lookWhetherGivenUp()
  }

  /** Called when the cluster map names other peers. */
  notePeers(peers: readonly PeerAddress[]): void {
    this.#peers = peers
    void this.saveFacts(false)
  }

  tick(): void {
    const {disk} = this.#host
    // Save the facts when the disk works again, since saves failed meanwhile, and when the users have changed.
    if (disk.look(this.stored.storage.trouble) || this.#savedUsers.areDue(this.#engine.users.stored))
      void this.saveFacts(false)
    if (this.isOut || !this.#cluster || this.#cluster.isGone) return
    if (!this.#cluster.isAdmitted) this.#search.tick().catch((error: Error) => disk.fail(error))
    this.#noteWait()
  }

  #noteWait(): void {
    const reason = this.#wasReady ? lostMajority(this.#begun) : this.waitReason
    if (reason !== null) return void this.#waitLog.note(reason)
    if (this.#begun.hasLease) this.#waitLog.end()
    this.#wasReady = true
  }

  /**
   * Checks whether the cluster was recovered without this node while it was away. If so, the node must stop: it may not
   * serve its old data, alone or with other nodes that were given up.
   */
  async #lookWhetherGivenUp(): Promise<void> {
    if (this.#outcast || this.isOut || !(await isGivenUp(this.rejoin, this.#asker))) return
    this.#castOut(notLetIn(GIVEN_UP))
  }

  #castOut(error: KvError): void {
    this.#outcast = error
    if (this.#hasBegun) this.#options.failed(error)
  }

  /** True if the cluster is reachable, but has neither admitted nor refused this node. */
  async #isAdmissionSlow(): Promise<boolean> {
    const {isAdmitted, joinProblem, links} = this.#begun
    if (isAdmitted || joinProblem !== '' || this.#refusal !== '') return false
    const isThere = links.all.some(({isConnected}) => isConnected) || (await this.#search.ask())?.isSlow === true
    if (isThere) this.#log.warn({}, 'the cluster has not admitted this node yet: still trying. See kv cluster check')
    return isThere
  }

  #untilAdmitted(timeoutMs: number): Promise<void> {
    // A peer's rejection is final only for a new node. A returning member may be rejected by a peer that does not know
    // of it yet.
    const isRefused = ({joinProblem}: Cluster): boolean =>
      joinProblem !== '' || (this.stored.state === null && this.#refusal !== '')
    return untilAdmitted(timeoutMs, {
      cluster: () => this.#cluster,
      isRefused,
      trouble: () => this.#outcast ?? this.#host.disk.failure ?? this.stored.storage.trouble,
      tick: () => this.#host.tick(),
    })
  }

  /** `isLast` is true if the node has left the cluster. No later change is saved then. */
  async saveFacts(isLast: boolean): Promise<void> {
    // While the cluster core is being constructed, its facts are the ones that are already on disk.
    if (!this.#cluster || this.isOut) return
    this.isOut = isLast
    this.#savedUsers = new SavedUsers(this.#engine.users.stored)
    const facts = factsOf(
      this.#cluster.map,
      this.#self!,
      this.clusterId,
      isLast ? [] : this.#peers,
      this.#savedUsers.users,
    )
    await this.#factsKeeper.save(this.stored.storage, {
      ...facts,
      level: this.upgrade.level,
      join: this.#options.typedJoin,
    })
  }
}
