/**
 * A master's feeds (log-feed.ts), one for each data-log node. An asynchronous log node only receives (replica-sets.ts).
 * A synchronous one that is counted on (`Member.isLogOn` in the cluster map) holds up replies like an in-sync replica.
 * Until it follows a bucket, no change of that bucket counts as acknowledged. If it lags, a Raft entry stops masters
 * from waiting for it.
 *
 * A data-log node that stops stays a member, so masters keep a backlog for it. They also keep one for nodes that have
 * their own logs.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {Backlog} from './backlog.ts'
import {LogFeed} from './log-feed.ts'
import {DOUBT_UNLOGGED} from './replica-sets.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {FeedContext} from './log-feed.ts'
import type {Replica} from './replica.ts'
import type {Link} from '../peer/link.ts'
import type {BucketEpoch, Position, Verdict} from '../peer/message.ts'
import type {Member} from '../map/member.ts'

/** The backlog's minimum size limit, enough for a minute of writes at 1 MB/s. */
const BACKLOG_BYTES_MIN = 64 * 1024 * 1024
/** The backlog grows to this share of the memory in use, because larger nodes take longer to start and to copy. */
const BACKLOG_SHARE = 1 / 16
/** While a member is away for a restart, the backlog's share of memory is this many times larger. */
const BACKLOG_AWAY_FACTOR = 4
/** The backlog never exceeds this size, however much memory is in use. */
const BACKLOG_BYTES_MAX = 1024 * 1024 * 1024

export interface FeedsContext extends FeedContext {
  readonly replica: Pick<Replica, 'backlog'>
  map(): ClusterMap
}

/** How far a data-log node is behind this master. */
export interface LogLag {
  readonly index: number
  readonly records: number
  readonly bytes: number
  readonly ms: number
  /** The number of this master's buckets that the log node does not follow yet. */
  readonly buckets: number
}

export class LogFeeds {
  readonly #c: FeedsContext
  readonly #feeds = new Map<number, LogFeed>()

  constructor(context: FeedsContext) {
    this.#c = context
  }

  /** Starts, ends and updates the feeds to match the data-log nodes in the cluster map. */
  membersChanged(): void {
    this.keepBacklog()
    for (const [index, feed] of this.#feeds) {
      const member = this.#c.map().members[index]
      if (member?.log === undefined || member.isDown || member.incarnation !== feed.incarnation) this.#end(feed)
    }
    for (const member of this.#c.map().members) {
      if (member?.log === undefined || member.isDown) continue
      const feed = this.#feeds.get(member.index) ?? this.#begin(member)
      if (feed.isOn === member.isLogOn) continue
      feed.isOn = member.isLogOn
      for (const bucket of this.#ours()) this.#changed(bucket)
    }
  }

  /**
   * Asks each log node whether it is at the new master's position. Call it before any command runs in the new epoch.
   */
  becameMaster(position: Position): void {
    for (const feed of this.#feeds.values()) feed.ask(position)
  }

  /** Stops feeding a bucket of which this node is no longer master. */
  resign(bucket: number): void {
    if (this.#feeds.size === 0) return
    for (const feed of this.#feeds.values()) feed.end(bucket)
    this.#c.sets.doubt(bucket, false, DOUBT_UNLOGGED)
  }

  /** The members whose data logs have all of these buckets of this master, apart from the records in flight. */
  following(buckets: readonly number[]): number[] {
    return [...this.#feeds.values()].flatMap((feed) =>
      buckets.every((one) => feed.isFollowing(one)) ? feed.index : [],
    )
  }

  isLog(index: number): boolean {
    return this.#feeds.has(index)
  }

  /**
   * Adds the bucket's log nodes to `required` if replies wait for them, and otherwise to `receiving`. Sorts both lists.
   */
  addTo(bucket: number, required: number[], receiving: number[]): void {
    if (this.#feeds.size === 0) return
    for (const feed of this.#feeds.values()) {
      if (feed.isReceiver(bucket)) (feed.isOn ? required : receiving).push(feed.index)
    }
    required.sort((a, b) => a - b)
    receiving.sort((a, b) => a - b)
  }

  agreed(index: number, verdicts: readonly Verdict[]): void {
    this.#feeds.get(index)?.agreed(verdicts)
  }

  resume(index: number, places: readonly Position[]): void {
    this.#feeds.get(index)?.resume(places)
  }

  /** Handles a log node's request for new snapshots of buckets that it already has completely. */
  renew(index: number, lines: readonly BucketEpoch[]): void {
    for (const {bucket, epoch} of lines)
      if (this.#c.masterEpoch[bucket] === epoch) this.#feeds.get(index)?.renew(bucket)
  }

  refused(index: number, bucket: number): void {
    if (this.#c.masterEpoch[bucket] !== 0) this.#feeds.get(index)?.refused(bucket)
  }

  tick(index: number, link: Link, now: number): void {
    this.#feeds.get(index)?.tick(link, now)
  }

  work(budget: number): boolean {
    let hasMore = false
    for (const feed of this.#feeds.values()) if (feed.work(budget)) hasMore = true
    return hasMore
  }

  pump(): void {
    for (const feed of this.#feeds.values()) feed.pump()
  }

  /** Returns the lag of each data-log node. `now` is in monotonic ms. */
  lags(now: number): LogLag[] {
    return [...this.#feeds.values()].map((feed) => {
      const {index} = feed
      const link = this.#c.linkOf(index)
      const {masterEpoch} = this.#c
      // This runs for every INFO, so count the buckets without building a list.
      let buckets = 0
      for (let one = 0; one < BUCKET_COUNT; one++) if (masterEpoch[one] !== 0 && !feed.isFollowing(one)) buckets++
      if (!link) return {index, buckets, records: 0, bytes: 0, ms: 0}
      const records = link.unackedRecords + link.pendingRecords + link.sideQueues.queuedRecords
      const bytes = link.unackedBytes + link.pendingBytes + link.sideQueues.queuedBytes
      return {index, buckets, records, bytes, ms: link.lateness(now)}
    })
  }

  /**
   * Creates or drops the backlog. It is needed if a peer can return with older data: the cluster has a data-log node,
   * or it writes to disk and has more than one node that holds buckets.
   */
  keepBacklog(): void {
    const {sets, replica} = this.#c
    const {members, syncMode} = this.#c.map()
    const holders = members.filter((member) => member?.isVoterOnly === false).length
    const isWanted = members.some((member) => member?.log !== undefined) || (syncMode !== 'no' && holders > 1)
    if (isWanted === (sets.backlog !== null)) return
    sets.backlog = replica.backlog = isWanted ? new Backlog(() => this.#backlogBytes()) : null
    for (const bucket of this.#ours()) this.#c.updatePeers(bucket)
  }

  #backlogBytes(): number {
    const usedBytes = this.#c.effects.keyspace.plainBytes
    const factor = this.#c.map().members.some((member) => member?.absence) ? BACKLOG_AWAY_FACTOR : 1
    return Math.min(BACKLOG_BYTES_MAX, Math.max(BACKLOG_BYTES_MIN, factor * usedBytes * BACKLOG_SHARE))
  }

  #begin(member: Member): LogFeed {
    const feed = new LogFeed(this.#c, member, (bucket) => this.#changed(bucket))
    this.#feeds.set(member.index, feed)
    feed.begin()
    return feed
  }

  #end(feed: LogFeed): void {
    this.#feeds.delete(feed.index)
    for (const bucket of this.#ours()) {
      feed.end(bucket)
      this.#changed(bucket)
    }
  }

  #ours(): number[] {
    const buckets: number[] = []
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) if (this.#c.masterEpoch[bucket] !== 0) buckets.push(bucket)
    return buckets
  }

  #changed(bucket: number): void {
    let isUnlogged = false
    for (const feed of this.#feeds.values()) if (feed.isOn && !feed.isFollowing(bucket)) isUnlogged = true
    this.#c.sets.doubt(bucket, isUnlogged, DOUBT_UNLOGGED)
    this.#c.updatePeers(bucket)
    if (this.#c.sets.isLate(bucket) && this.#feeds.values().some(({isOn}) => isOn))
      this.#c.sets.doubtUntilSwitch(bucket)
  }
}
