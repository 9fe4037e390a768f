/**
 * Manages this node's own log (replication/journal.ts) for the cluster: when it is written, what was loaded from it,
 * and what happens to the node's buckets while the disk fails.
 *
 * When the disk fails, the log writes nothing. Shortly after, the node proposes the entry `disk`, and the planner moves
 * its buckets away, as for a leaving node.
 *
 * - With `always`, writes wait for that move. If no node takes over, writes that would reach no disk are refused.
 * - With `everysec`, a bucket that loses its last other disk makes writes wait for one more try of this disk.
 *
 * When the disk works again, the log catches up. Once everything is on disk, the node reports that in the map, and its
 * buckets come back.
 */
import {DISK_RETRY_MS, PROPOSAL_RETRY_MS} from '../../../constants.ts'
import {Journal} from '../replication/journal.ts'
import {NO_NODE} from '../map/layout.ts'
import {isSound} from '../map/map-state.ts'
import {bucketsWhere, formatBuckets} from '../../../base/bucket-ranges.ts'
import type {JournalSink} from '../../../record/log-entry.ts'
import type {LogPositions} from '../../../record/log-position.ts'
import type {Position} from '../peer/message.ts'
import type {Master} from '../replication/master.ts'
import type {Replica} from '../replication/replica.ts'
import type {ReplicaSets} from '../replication/replica-sets.ts'
import type {JournalOptions} from '../cluster-host.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {MapEntry} from '../map/entry.ts'
import type {Kept} from './recovery.ts'
import type {MemberInfo} from '../map/member.ts'
import type {ClusterEngine} from '../engine-port.ts'

/**
 * If a node's disk fails for longer than this, its buckets are moved away. With `everysec`, writes that would reach no
 * other disk are refused from then on.
 */
export const DISK_GRACE_MS = 1_000
/**
 * Waiting writes are refused after this long without progress. With `always`, progress is a bucket that another node
 * takes over. With `everysec`, it is the result of retrying the disk: a full disk fails at once, but one that works may
 * need seconds on a busy node, and a broken one may hang.
 */
const WRITE_WAIT_MS = 5_000
/** After the Raft log works again, the node waits this long for the journal before it reports its disk as bad. */
const JOURNAL_WAIT_MS = DISK_RETRY_MS + 2_000

export class OwnDisk {
  readonly journal: Journal
  readonly kept: Kept
  /** The operating system's error message while the disk fails, and '' while it works. */
  problem = ''
  readonly #replica: Replica
  readonly #sets: ReplicaSets
  readonly #engine: ClusterEngine
  readonly #sink: JournalSink
  #isWindowFull = false
  #retry: 'none' | 'awaited' | 'overdue' = 'none'
  /** True if another node could take over this node's buckets. */
  #hasRelief = false
  #awaitsRelief = false
  #servingCount = 0
  /** The following times are in monotonic ms. */
  #failedAt = 0
  #relievedAt = 0
  #retriedAt = 0
  #proposedAt = Number.NEGATIVE_INFINITY
  /** When the Raft log was last unwritable. A later failure of the journal resets it. */
  #muteAt = Number.NEGATIVE_INFINITY

  constructor(engine: ClusterEngine, {sink, whole, incarnations}: JournalOptions, replica: Replica, sets: ReplicaSets) {
    this.#engine = engine
    this.#sink = sink
    const onFull = (isFull: boolean): void => {
      this.#isWindowFull = isFull
      this.#pauseWrites()
    }
    this.journal = new Journal(engine.effects, sink, whole, {flushChanges: () => sets.flush(), onFull})
    // Clear any pause of writes that is left from this node's previous cluster.
    onFull(false)
    this.kept = {lives: incarnations, whole: formatBuckets(whole)}
    this.#replica = replica
    this.#sets = sets
    replica.journal = sets.journal = this.journal
    replica.keep(whole)
  }

  /**
   * Applies the cluster's fsync mode to the journal. Called only once this incarnation is in the map, because earlier
   * maps are outdated.
   */
  follow({syncMode}: ClusterMap, master: Master): void {
    if (this.journal.mode === syncMode) return
    this.journal.follow(syncMode, this.#replica.copy)
    master.peersChanged()
  }

  /**
   * Retries the disk if a change of the cluster map would make this node refuse writes to `buckets` (null means all).
   * The last try may be a second old, and the change often arrives because the disk has room for Raft again.
   */
  retryBeforeRefusing(buckets: readonly number[] | null, map: ClusterMap, selfIndex: number, now: number): void {
    if (this.problem === '' || this.journal.mode !== 'everysec' || this.#retry !== 'none' || !this.#sink.retry) return
    if (!this.#refusesAny(buckets, map, selfIndex, now)) return
    this.#retriedAt = now
    this.#setRetry('awaited')
    this.#sink.retry()
  }

  /** True if this node is the master of one of `buckets` (null means all), and would refuse writes to it. */
  #refusesAny(buckets: readonly number[] | null, map: ClusterMap, selfIndex: number, now: number): boolean {
    const isRefused = (bucket: number): boolean =>
      map.master[bucket] === selfIndex && this.refuses(bucket, map, selfIndex, now)
    return buckets === null ? map.master.some((_, bucket) => isRefused(bucket)) : buckets.some(isRefused)
  }

  /** Ends the wait for the retry if it has lasted too long, or if every bucket has a copy on another disk again. */
  #awaitRetry(map: ClusterMap, selfIndex: number, now: number): void {
    if (this.#retry !== 'awaited') return
    if (now - this.#retriedAt > WRITE_WAIT_MS) this.#setRetry('overdue')
    else if (!this.#refusesAny(null, map, selfIndex, now)) this.#setRetry('none')
  }

  #setRetry(retry: 'none' | 'awaited' | 'overdue'): void {
    if (retry === this.#retry) return
    this.#retry = retry
    this.#pauseWrites()
  }

  /**
   * True while the log is still writing snapshots of buckets that are only in memory. A stop must wait, or it loses
   * them.
   */
  get isBehind(): boolean {
    return this.journal.isOn && !this.journal.isBroken && !this.journal.isComplete
  }

  /** Describes what a restart from this log would lack. Empty if nothing is missing, or if no log is written. */
  get lack(): string {
    const {isOn, isBroken, unsavedCount} = this.journal
    if (!isOn) return ''
    if (isBroken) return `the journal lacks the changes since its disk failed (${this.problem})`
    return unsavedCount === 0 ? '' : `the journal lacks ${unsavedCount} buckets`
  }

  /**
   * Returns the positions of the complete copies loaded from disk, for buckets in which the map lists this node as in
   * sync.
   */
  held(map: ClusterMap, index: number): Position[] {
    const held = bucketsWhere((bucket) => map.isInSync(bucket, index) && this.#replica.isComplete(bucket))
    return held.map((bucket) => this.#replica.position(bucket, map.epoch[bucket]!))
  }

  /**
   * Called when a disk write or a retry fails. `problem` is the system's error message, and `now` is in monotonic ms.
   */
  fail(problem: string, now: number): void {
    if (this.problem === '') this.#failedAt = this.#relievedAt = now
    this.problem = problem
    this.#muteAt = Number.NEGATIVE_INFINITY
    this.#awaitRelief(now)
    this.journal.fail()
    this.#setRetry('none')
  }

  #awaitRelief(now: number): void {
    const {servingCount} = this.#engine.roles
    if (this.#awaitsRelief && servingCount < this.#servingCount) {
      this.#relievedAt = now
      this.#engine.parking.wakePaused()
    }
    this.#servingCount = servingCount
    const isFailing = this.problem !== '' && this.journal.mode === 'always'
    const awaits = isFailing && this.#hasRelief && servingCount > 0 && now - this.#relievedAt < WRITE_WAIT_MS
    if (awaits === this.#awaitsRelief) return
    this.#awaitsRelief = awaits
    this.#pauseWrites()
  }

  #pauseWrites(): void {
    const {pause, parking, blocking} = this.#engine
    const isPaused = this.#isWindowFull || this.#awaitsRelief || this.#retry === 'awaited'
    pause.forDisk(isPaused)
    if (isPaused) return
    parking.wakePaused()
    blocking.lookAgain()
  }

  /** Called when the disk accepts writes again. `positions` is how far its files reach in each bucket. */
  resume(positions: LogPositions): void {
    // Flush pending changes first, because `resume` compares the log with positions that already include them.
    this.#sets.flush()
    this.problem = ''
    this.journal.resume(positions, this.#replica.copy)
    this.#setRetry('none')
  }

  /**
   * Proposes the entry `disk` until the map shows this disk's state. A node that no other could relieve proposes no
   * failure, because the entry would have to be written to the same disk. `isMute` is true if the Raft log cannot be
   * written either, so each step of a move would reach this node late. With `everysec` the node then keeps its buckets,
   * since other nodes have its changes on their disks. When the Raft log works again, the node waits for the journal's
   * next try, which will probably succeed. Marking a working disk as bad would move buckets and prevent a cluster stop.
   */
  tick(
    map: ClusterMap,
    {id: node, incarnation}: MemberInfo,
    now: number,
    isMute: boolean,
    propose: (entry: MapEntry) => void,
  ): void {
    this.#hasRelief = map.members.some((other) => other !== null && other.id !== node && isSound(other))
    this.#awaitRelief(now)
    this.#awaitRetry(map, map.member(node)?.index ?? NO_NODE, now)
    const wasBad = map.member(node)?.hasBadDisk ?? false
    const isFailing = this.problem === '' ? wasBad && !this.journal.isComplete : this.#isOverdue(now)
    if (isMute) this.#muteAt = now
    const mayStay = now - this.#muteAt < JOURNAL_WAIT_MS && this.journal.mode === 'everysec'
    const isBad = isFailing && this.journal.isOn && !mayStay
    if (isBad === wasBad || now - this.#proposedAt < PROPOSAL_RETRY_MS) return
    if (isBad && !map.members.some((other) => other !== null && other.id !== node && !other.isVoterOnly)) return
    this.#proposedAt = now
    propose({type: 'disk', node, incarnation, isBad})
  }

  /**
   * True if writes to this bucket must be refused, because they would reach no disk in the time that the fsync mode
   * promises.
   */
  refuses(bucket: number, map: ClusterMap, selfIndex: number, now: number): boolean {
    if (this.problem === '' || !this.journal.isOn) return false
    if (this.journal.mode === 'always') return true
    if (!this.#isOverdue(now)) return false
    return !map.copies(bucket).some((index) => {
      const member = map.members[index]
      return index !== selfIndex && member !== null && !member!.isDown && !member!.hasBadDisk
    })
  }

  #isOverdue(now: number): boolean {
    return now - this.#failedAt > DISK_GRACE_MS
  }
}
