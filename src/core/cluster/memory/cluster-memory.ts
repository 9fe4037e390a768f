/**
 * A node's part in keeping copies within the memory limits. It sends and collects the reports (memory-reports.ts),
 * guards its own limit (snapshot-guard.ts), and knows which copies are missing for lack of room. For that it runs the
 * planner, so that every node's report matches what the leader does.
 */
import {BUCKET_COUNT, PLAN_BUCKETS_MAX} from '../../../constants.ts'
import {countText} from '../events/wording.ts'
import {DESCRIPTOR_BYTES} from '../../storage/keyspace/dict.ts'
import {COPY_NONE} from '../replication/copy-state.ts'
import {NO_NODE} from '../map/layout.ts'
import {shortageOf} from '../planner/planner.ts'
import {hasMoves} from '../planner/survey.ts'
import {MemoryReports, type MemoryHead} from './memory-reports.ts'
import {SnapshotGuard} from './snapshot-guard.ts'
import type {Link} from '../peer/link.ts'
import type {Master} from '../replication/master.ts'
import type {Replica} from '../replication/replica.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {MapEntry} from '../map/entry.ts'
import type {MemberInfo} from '../map/member.ts'
import type {MemoryBudget} from '../planner/memory-budget.ts'
import type {Shortage} from '../planner/shortage.ts'
import type {ClusterEngine} from '../engine-port.ts'

/** The memory that a node without keys uses. */
const EMPTY_BYTES = BUCKET_COUNT * DESCRIPTOR_BYTES
/** How often the leader checks whether a memory shortage has begun. */
const WATCH_MS = 500

/** The parts of `Cluster` that `ClusterMemory` uses. */
interface MemoryCluster {
  readonly self: MemberInfo
  readonly map: ClusterMap
  readonly selfIndex: number
  readonly now: number
  readonly master: Master
  readonly replica: Replica
  readonly links: {readonly all: readonly Link[]}
  readonly raft: {readonly role: string; readonly leader: string | null}
  readonly journal: {readonly isOn: boolean} | null
  propose(entry: MapEntry): void
}

/**
 * Results that are computed on demand and cached for one map revision and one set of reports. The budget must not be
 * changed.
 */
interface Known {
  readonly stamp: string
  budget?: MemoryBudget | null
  shortage?: Shortage | null
}

export class ClusterMemory {
  /** Injected bug `handover-evicts`. */
  isIgnored = false
  readonly reports: MemoryReports
  readonly guard: SnapshotGuard
  readonly #cluster: MemoryCluster
  readonly #engine: ClusterEngine
  /** Since when some bucket has had fewer copies than the members could hold, in monotonic ms. Null if none has. */
  #lackSince: number | null = null
  #lackRevision = -1
  #known: Known = {stamp: ''}
  #watchedAt = Number.NEGATIVE_INFINITY
  #isAnnounced = false

  constructor(cluster: MemoryCluster, engine: ClusterEngine) {
    this.#cluster = cluster
    this.#engine = engine
    const map = (): ClusterMap => cluster.map
    this.reports = new MemoryReports({
      self: cluster.self,
      map,
      links: () => cluster.links.all,
      head: () => this.#head(),
      bytesOf: (bucket) => this.#bytesOf(bucket),
      refused: () => this.guard.refused,
    })
    this.guard = new SnapshotGuard({
      selfId: cluster.self.id,
      keyspace: engine.effects.keyspace,
      eviction: engine.eviction,
      replica: cluster.replica,
      map,
      selfIndex: () => cluster.selfIndex,
      now: () => cluster.now,
      mayOverflow: (bucket) => this.#mayOverflow(bucket),
      report: () => this.reports.tick(cluster.now, true),
      propose: (entry) => cluster.propose(entry),
    })
  }

  tick(now: number): void {
    this.guard.tick()
    if (this.isIgnored) return
    if (this.reports.isActive) this.#watchLack(now)
    this.reports.tick(now)
    this.#cluster.master.weigher.weighsAll = this.reports.isActive
    if (this.#cluster.raft.role === 'leader' && now - this.#watchedAt >= WATCH_MS) this.#announce(now)
  }

  /** The copies that are missing for lack of memory. Null if none is missing, or some can still be made. */
  get shortage(): Shortage | null {
    if (this.#lackSince === null && !this.#cluster.map.members.some((member) => member?.isLeaving)) return null
    const known = this.#look()
    if (known.shortage !== undefined) return known.shortage
    const {map} = this.#cluster
    // Skip the planner while buckets move, because it detects a shortage only at rest. A leaving node calls this
    // constantly, and would otherwise spend its time planning.
    const memory = hasMoves(map) ? null : this.reports.budget()
    return (known.shortage = memory?.isCurrent ? shortageOf(map, {moving: PLAN_BUCKETS_MAX, memory}) : null)
  }

  /** True if this node is leaving and no other node has room for its last copies. */
  get isStranded(): boolean {
    return this.shortage?.stranded.includes(this.#cluster.selfIndex) ?? false
  }

  /** True if this node is a cache that will evict keys to make room for missing replicas once the wait is over. */
  get willEvict(): boolean {
    const {isCache, isOverdue} = this.#head()
    return isCache && !isOverdue
  }

  #look(): Known {
    const stamp = `${this.#cluster.map.revision} ${this.reports.version}`
    if (this.#known.stamp !== stamp) this.#known = {stamp}
    return this.#known
  }

  #mayOverflow(bucket: number): boolean {
    const {map, selfIndex} = this.#cluster
    if (this.isIgnored) return true
    const budget = (this.#look().budget ??= this.reports.budget())
    return budget?.mayOverflow(selfIndex, bucket, map.wantedCopies()) ?? false
  }

  #head(): MemoryHead {
    const {eviction, effects} = this.#engine
    const {map, now, journal} = this.#cluster
    return {
      revision: map.revision,
      limitBytes: eviction.maxBytes,
      usedBytes: effects.keyspace.memory.usedBytes,
      isSteady: !effects.keyspace.hasGarbage,
      isCache: eviction.rules.evictsAll,
      hasLog: journal?.isOn ?? false,
      isOverdue: this.#lackSince !== null && now - this.#lackSince >= this.#engine.tuning.maxAwayMs,
    }
  }

  /**
   * Estimates a local bucket's size, or returns null without a copy. A bucket that was not weighed is estimated from
   * this node's mean key size.
   */
  #bytesOf(bucket: number): number | null {
    const {replica, master, map} = this.#cluster
    const {keyspace} = this.#engine.effects
    if (replica.copy[bucket] === COPY_NONE || this.guard.isReceiving(bucket)) return null
    const keys = keyspace.bucketCount(bucket)
    if (keys === 0) return 0
    const guess = (keys * (keyspace.memory.usedBytes - EMPTY_BYTES)) / keyspace.keyCount
    return master.weigher.bytesOf(bucket) ?? map.weights.get(bucket)?.bytes ?? guess
  }

  /**
   * Updates `#lackSince`. Members that are down count as possible holders, so the wait starts as soon as one fails or
   * stops.
   */
  #watchLack(now: number): void {
    const {map} = this.#cluster
    if (map.revision === this.#lackRevision) return
    this.#lackRevision = map.revision
    const wanted = Math.min(map.replicas + 1, map.members.filter((member) => member && !member.isVoterOnly).length)
    const isLacking = map.master.some((index, bucket) => index !== NO_NODE && map.copyCount(bucket) < wanted)
    this.#lackSince = isLacking ? (this.#lackSince ?? now) : null
    if (!isLacking && !map.isBalancing) this.#isAnnounced = false
  }

  /** Reports a shortage as an event, once. Another is reported only after no copy has been missing in between. */
  #announce(now: number): void {
    this.#watchedAt = now
    const shortage = this.#isAnnounced ? null : this.shortage
    if (!shortage) return
    this.#isAnnounced = true
    const bucketCount = shortage.buckets.length
    const text = `No node has room for the missing copies of ${countText(bucketCount, 'bucket')}`
    this.#engine.events.report({kind: 'memory', cause: 'no-room', text, bucketCount})
  }
}
