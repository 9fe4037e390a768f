/**
 * The cluster map as clients and operators see it: ranges instead of buckets, each node's share, and the buckets that
 * cannot be served. It is built in one pass, once for each revision of the map, so that frequent `CLUSTER SLOTS` calls
 * cost almost nothing.
 *
 * In Redis a node is either a master or the replica of one master, and clients rely on that. In kv each bucket has its
 * own master and replicas, so most nodes are both. Clients are therefore shown one role for each node: a node that is
 * master of any bucket is a master, and any other is a replica of the master of which it holds most buckets. A shard is
 * a master with those replicas.
 *
 * A node without a cluster is shown as a cluster of one.
 */
import {namedZoneOf} from '../../../base/zone.ts'
import {assert} from '../../../base/assert.ts'
import {BUCKET_COUNT} from '../../../constants.ts'
import {ClusterMap} from '../../cluster/map/cluster-map.ts'
import {COPIES_MAX, NO_NODE} from '../../cluster/map/layout.ts'
import type {ClusterPort} from '../ports.ts'
import type {Member, MemberInfo} from '../../cluster/map/member.ts'

/** All buckets with the same master and the same replicas, wherever they are. */
export interface CopyGroup {
  /** The group's index in `ClusterView.groups`. */
  readonly index: number
  /** The master's member index, or NO_NODE if the buckets are lost. */
  readonly master: number
  /** Member indexes of the other in-sync copies, ascending. */
  readonly replicas: readonly number[]
  /** The number of buckets in the group. */
  count: number
}

/** Neighbouring buckets of one group. */
export interface BucketRange {
  readonly first: number
  readonly last: number
  readonly group: CopyGroup
}

/** Neighbouring buckets with the same master, whichever replicas they have. */
export interface MasterRange {
  readonly first: number
  last: number
  readonly master: number
}

/** A master, and the nodes that are called its replicas. Every member is in exactly one shard. */
export interface Shard {
  readonly master: Member
  readonly replicas: readonly Member[]
  readonly ranges: readonly MasterRange[]
}

/** Member indexes are bytes, and NO_NODE is one of them. */
const MEMBER_INDEXES = 256

export class ClusterView {
  readonly map: ClusterMap
  readonly revision: number
  readonly members: readonly Member[]
  readonly ranges: readonly BucketRange[]
  readonly groups: readonly CopyGroup[]
  /**
   * Three arrays by member index: the number of buckets that the member is master of, the number that it has an in-sync
   * copy of, and its highest epoch as a master.
   */
  readonly masters = new Uint32Array(MEMBER_INDEXES)
  readonly copies = new Uint32Array(MEMBER_INDEXES)
  readonly epochs = new Uint32Array(MEMBER_INDEXES)
  /** The number of buckets with a live master. */
  readonly okCount: number
  /** A cache of the replies that were built from this view, by name. */
  readonly replies = new Map<string, Buffer>()
  /** How many of a master's buckets a node has replicas of, keyed by `index * MEMBER_INDEXES + master`. */
  readonly #held = new Map<number, number>()
  #shards: readonly Shard[] | null = null
  #masterRanges: readonly MasterRange[] | null = null

  constructor(map: ClusterMap) {
    this.map = map
    this.revision = map.revision
    this.members = map.members.filter((member) => member !== null)
    this.ranges = rangesOf(map)
    this.groups = groupsOf(this.ranges)
    let okCount = 0
    for (const {master, replicas, count} of this.groups) {
      if (master === NO_NODE) continue
      if (this.isLive(master)) okCount += count
      this.masters[master]! += count
      this.copies[master]! += count
      for (const index of replicas) {
        this.copies[index]! += count
        this.#held.set(index * MEMBER_INDEXES + master, this.held(index, master) + count)
      }
    }
    this.okCount = okCount
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      const master = map.master[bucket]!
      if (map.epoch[bucket]! > this.epochs[master]!) this.epochs[master] = map.epoch[bucket]!
    }
  }

  /** True if the index belongs to a member that is not down. */
  isLive(index: number): boolean {
    return this.map.members[index]?.isDown === false
  }

  /** How many of `master`'s buckets member `index` has replicas of. */
  held(index: number, master: number): number {
    return this.#held.get(index * MEMBER_INDEXES + master) ?? 0
  }

  /**
   * The master of whose buckets this member has the most replicas. NO_NODE if the member is a master itself, or has no
   * replicas.
   */
  mainMaster(index: number): number {
    if (this.masters[index]! > 0) return NO_NODE
    let best = NO_NODE
    let most = 0
    for (const {index: master} of this.members) {
      if (this.held(index, master) <= most) continue
      most = this.held(index, master)
      best = master
    }
    return best
  }

  /** The members that have a replica of any of this master's buckets. */
  replicasOf(master: number): readonly Member[] {
    return this.members.filter(({index}) => this.held(index, master) > 0)
  }

  /** The ranges in ascending order, without lost buckets. */
  get masterRanges(): readonly MasterRange[] {
    this.#masterRanges ??= masterRangesOf(this.ranges)
    return this.#masterRanges
  }

  /** The shards, sorted by their first bucket. Shards without buckets come last. */
  get shards(): readonly Shard[] {
    this.#shards ??= shardsOf(this)
    return this.#shards
  }
}

/**
 * Splits the buckets into ranges, and groups the ranges by their copies. A hundred nodes have thousands of ranges but
 * few groups, so work is done per group where possible.
 */
function rangesOf(map: ClusterMap): BucketRange[] {
  const ranges: BucketRange[] = []
  if (map.revision === 0) return ranges
  const groups = new Map<number, CopyGroup>()
  for (let first = 0, next = 1; first < BUCKET_COUNT; first = next++) {
    while (next < BUCKET_COUNT && isSameLine(map, first, next)) next++
    const key = lineKey(map, first)
    let group = groups.get(key)
    if (!group) {
      const master = map.master[first]!
      const replicas = map.copies(first).filter((index) => index !== master)
      group = {index: groups.size, master, replicas, count: 0}
      groups.set(key, group)
    }
    group.count += next - first
    ranges.push({first, last: next - 1, group})
  }
  return ranges
}

/** The distinct groups, in the order of their first bucket. */
function groupsOf(ranges: readonly BucketRange[]): CopyGroup[] {
  const groups: CopyGroup[] = []
  for (const {group} of ranges) groups[group.index] = group
  return groups
}

/**
 * True if two buckets have the same master and replicas. Comparing the in-sync sets is enough, because the master comes
 * first in them.
 */
function isSameLine({inSync}: ClusterMap, a: number, b: number): boolean {
  for (let i = 0; i < COPIES_MAX; i++) if (inSync[a * COPIES_MAX + i] !== inSync[b * COPIES_MAX + i]) return false
  return true
}

/** Packs the bucket's in-sync set into one number. Six bytes fit below 2^53. */
function lineKey({inSync}: ClusterMap, bucket: number): number {
  let key = 0
  for (let i = 0; i < COPIES_MAX; i++) key = key * MEMBER_INDEXES + inSync[bucket * COPIES_MAX + i]!
  return key
}
assert(COPIES_MAX <= 6, 'the copies of a bucket are told apart by one number')

function masterRangesOf(ranges: readonly BucketRange[]): MasterRange[] {
  const merged: MasterRange[] = []
  for (const {first, last, group} of ranges) {
    const before = merged.at(-1)
    if (before?.master === group.master) before.last = last
    else merged.push({first, last, master: group.master})
  }
  return merged.filter(({master}) => master !== NO_NODE)
}

function shardsOf(view: ClusterView): Shard[] {
  const ranges = Map.groupBy(view.masterRanges, ({master}) => master)
  const byMaster = Map.groupBy(view.members, ({index}) => view.mainMaster(index))
  const firstBucket = ({ranges: [range]}: Shard): number => range?.first ?? BUCKET_COUNT
  return (byMaster.get(NO_NODE) ?? [])
    .map((master) => ({master, replicas: byMaster.get(master.index) ?? [], ranges: ranges.get(master.index) ?? []}))
    .sort((a, b) => firstBucket(a) - firstBucket(b))
}

const views = new WeakMap<ClusterMap, ClusterView>()
const loneMaps = new WeakMap<ClusterPort, {readonly address: string; readonly map: ClusterMap}>()

/** This node's current view of its cluster, cached for each revision of the cluster map. */
export function viewOf(engine: ClusterPort): ClusterView {
  const map = engine.cluster?.map ?? loneMap(engine)
  const known = views.get(map)
  if (known?.revision === map.revision) return known
  const view = new ClusterView(map)
  views.set(map, view)
  return view
}

/** This node's member information. Without a cluster it is built from the host's facts. */
export function selfOf(engine: ClusterPort): MemberInfo {
  if (engine.cluster) return engine.cluster.self
  const {host, port, peerPort, runId} = engine.host.facts()
  return {id: engine.nodeId, incarnation: runId, host, port, peerHost: host, peerPort, isVoterOnly: false}
}

/** The zone that this node was started with, if any. */
export function ownZone({cluster}: ClusterPort): string | undefined {
  return cluster ? namedZoneOf(cluster.self) : undefined
}

function loneMap(engine: ClusterPort): ClusterMap {
  const member = selfOf(engine)
  const address = `${member.host}:${member.port}`
  const known = loneMaps.get(engine)
  if (known?.address === address) return known.map
  const map = new ClusterMap()
  map.apply({type: 'genesis', clusterId: '', replicas: 0, member})
  loneMaps.set(engine, {address, map})
  return map
}
