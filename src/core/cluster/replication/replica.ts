/**
 * The replica's side of replication: it checks what masters send, and applies it.
 *
 * For each bucket, `fence` is the highest epoch that this node has seen in the cluster map or in a message, and
 * `source` is the master of that epoch. A message from a lower epoch is refused and its sender is notified (rule R2),
 * so a deposed master can complete nothing, regardless of its clock. A message from a higher epoch raises the fence.
 *
 *   NONE     -> SYNCING   SYNC_BEGIN
 *   SYNCING  -> WHOLE     SYNC_END
 *   WHOLE    -> KEPT      a gap, or a new master at another position
 *   KEPT     -> WHOLE     this node becomes master, or a newer master is at the same position
 *   KEPT     -> STALE     the cluster map removes the copy
 *   STALE    -> SYNCING   SYNC_RESUME
 *   STALE    -> NONE      the copy is no longer needed (cluster/stale-copies.ts)
 *   any      -> NONE      the cluster map drops the copy, or it starts over
 *
 * A bucket's records must arrive without a gap. After a gap the copy accepts nothing more, but it is kept until the map
 * removes it: it has every change that it acknowledged, and may be the last copy that does. A copy loaded from this
 * node's disk is treated the same way. While buckets are still being assigned, its master may want it here again, and
 * may then send only what it lacks (catch-up.ts).
 */
import {bucketsWhere} from '../../../base/bucket-ranges.ts'
import {BUCKET_COUNT} from '../../../constants.ts'
import type {RecordCursor} from '../../../record/codec.ts'
import {MESSAGE_RECORDS, REFUSED_GAP, REFUSED_STALE} from '../peer/message.ts'
import {History} from './history.ts'
import {Applier} from './receiving/applier.ts'
import {MessageReader} from './receiving/message-reader.ts'
import {Staging, type LargeMessage} from './receiving/staging.ts'
import {LOG_SNAPSHOT, LOG_RECORDS} from '../../../record/log-entry.ts'
import {OP_DELETE, OP_SET} from '../../../record/op.ts'
import {COPY_NONE, COPY_STALE, COPY_SYNCING, COPY_KEPT, COPY_WHOLE} from './copy-state.ts'
import type {Backlog} from './backlog.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {Journal} from './journal.ts'
import type {BucketEpoch, Part, Position, SyncBegin, Verdict} from '../peer/message.ts'
import type {ParkedWork} from '../clients.ts'

/** The value of `source` while the master of the fence's epoch is unknown. */
const NO_SOURCE = 255
/** Applying gets a larger budget than copying, because the clients of a promoted replica wait for it. */
const APPLY_FACTOR = 5
/**
 * The journal's budget is this many times larger while clients get LOADING, because short steps help no client then.
 */
const LOADING_FACTOR = 20

export interface ReplicaHost {
  /** Called when a newer epoch of the bucket becomes known. This node must give up its role in the older epoch. */
  fenced(bucket: number): void
  /**
   * The long commands of clients that read from this replica (READONLY). They are abandoned when their bucket changes.
   */
  readonly parking: Pick<ParkedWork, 'hasJobs' | 'abandon'>
}

export class Replica {
  readonly copy = new Uint8Array(BUCKET_COUNT)
  readonly fence = new Uint32Array(BUCKET_COUNT)
  readonly source = new Uint8Array(BUCKET_COUNT).fill(NO_SOURCE)
  readonly history: History
  /** 1 for a SYNCING bucket that catches up without a snapshot, and so always holds a consistent older state. */
  readonly #isPast = new Uint8Array(BUCKET_COUNT)
  /** The buckets that started with loaded keys which are not yet in this node's log. */
  readonly #loaded = new Set<number>()
  #hasStale = false
  /** How many copies to this node began with a snapshot, and how many resumed from local data. */
  snapshotCount = 0
  resumeCount = 0
  /** The number of RECORDS messages received. */
  messageCount = 0
  /**
   * For each bucket, the Raft index that the master had applied when it began the copy. Earlier entries must not drop
   * the copy.
   */
  readonly #keepFrom = new Float64Array(BUCKET_COUNT)
  readonly #effects: Effects
  readonly applier: Applier
  protected readonly reader = new MessageReader()
  readonly staging = new Staging(this.reader)
  readonly #host: ReplicaHost
  /** This node's own log, or null if it has none. */
  journal: Journal | null = null
  /** The recently received records, kept in case this node becomes master. Null if no peer can need them. */
  backlog: Backlog | null = null
  /** False until the node knows its cluster, because only then may it write today's formats. */
  keepsStale = false
  /** Injected bugs. */
  isFenceIgnored = false
  copyIgnoresDeletes = false
  promotesHalf = false
  skipsInCatchUp = false
  /** Injected bug: drops the last record of every nth message. 0 turns it off. */
  dropTailEvery = 0
  #tails = 0

  constructor(effects: Effects, host: ReplicaHost) {
    this.#effects = effects
    this.applier = new Applier(effects)
    this.history = new History(effects)
    this.#host = host
  }

  /**
   * Returns and clears the description of a record that this version could not read, or null if there was none. The
   * feature level should prevent such records.
   */
  takeUnreadable(): string | null {
    return this.reader.takeUnreadable()
  }

  /** Records the bucket's master and epoch from the cluster map. Returns false if a newer epoch is already known. */
  learn(bucket: number, epoch: number, index: number): boolean {
    if (epoch < this.fence[bucket]!) return false
    this.fence[bucket] = epoch
    this.source[bucket] = index
    this.staging.discard(bucket, epoch)
    return true
  }

  /**
   * Raises the bucket's fence to a newer epoch that a peer reported. Map entries and masters of older epochs are
   * ignored from now on.
   */
  raise(bucket: number, epoch: number): void {
    if (epoch <= this.fence[bucket]!) return
    this.fence[bucket] = epoch
    this.source[bucket] = NO_SOURCE
    this.staging.discard(bucket)
    this.#host.fenced(bucket)
  }

  /** True if the local copy has every change that was acknowledged while it was in sync. */
  isComplete(bucket: number): boolean {
    return this.copy[bucket]! >= COPY_KEPT
  }

  /** True while the keys lack records that were accepted. The bucket must not be served or read then. */
  isApplying(bucket: number): boolean {
    return this.#effects.keyspace.unfinished.has(bucket)
  }

  get hasWork(): boolean {
    return this.applier.hasWork || (this.journal?.hasWork ?? false)
  }

  /** Applies large messages and writes snapshots to this node's log. True if there is more to do at once. */
  work(budget: number): boolean {
    if (this.applier.hasWork) this.applier.work(budget * APPLY_FACTOR)
    return (this.journal?.work(this.isLoading ? budget * LOADING_FACTOR : budget) ?? false) || this.applier.hasWork
  }

  /** Prepares the local copy for this node to become master. Returns false if there is no complete copy (rule R8). */
  claim(bucket: number): boolean {
    if (!this.isComplete(bucket)) return false
    if (this.promotesHalf) this.applier.forget(bucket)
    this.copy[bucket] = COPY_WHOLE
    return true
  }

  /**
   * Drops the local copy, as the Raft entry at `logIndex` requires. With `mayReturn`, the bucket may be assigned here
   * again soon, so an outdated copy is kept as stale.
   */
  drop(bucket: number, logIndex: number, mayReturn = false): void {
    if (this.copy[bucket] === COPY_NONE || logIndex < this.#keepFrom[bucket]!) return
    if (mayReturn && this.copy[bucket] !== COPY_WHOLE && this.#isSomePast(bucket)) this.#shelve(bucket)
    else this.forget(bucket)
  }

  /** Discards the stale copies for which `isNeeded` is false. Returns true if it discarded any. */
  forgetStale(isNeeded: (bucket: number) => boolean = () => false): boolean {
    if (!this.#hasStale) return false
    const stale = bucketsWhere((bucket) => this.copy[bucket] === COPY_STALE)
    const spare = stale.filter((bucket) => !isNeeded(bucket))
    this.#hasStale = spare.length < stale.length
    for (const bucket of spare) this.forget(bucket)
    return spare.length > 0
  }

  /** True if this node's log has an older state of the bucket, and no current one. */
  isStaleOnDisk(bucket: number): boolean {
    const isPast = this.copy[bucket] === COPY_STALE || this.#isPast[bucket] === 1
    return isPast || (this.journal?.kept.has(bucket) ?? false)
  }

  /** Marks buckets that were loaded from this node's disk as complete, once the cluster map confirms them. */
  keep(buckets: readonly number[]): void {
    for (const bucket of buckets) this.copy[bucket] = COPY_KEPT
  }

  /** Starts the bucket on this node with its local content: either empty or loaded from a file. */
  begin(bucket: number): void {
    this.journal?.forget(bucket)
    this.history.forget(bucket)
    // Reset the epoch, which is left over from an unrelated earlier copy.
    if (this.copy[bucket] !== COPY_WHOLE) this.#effects.epoch[bucket] = 0
    this.copy[bucket] = COPY_WHOLE
  }

  /** Notes that the bucket has just started with keys from a backup, a savefile or another log. */
  noteLoaded(bucket: number): void {
    if (this.journal?.isOn && this.#effects.keyspace.bucketCount(bucket) > 0) this.#loaded.add(bucket)
  }

  /**
   * True until the journal has all loaded keys. Clients get LOADING meanwhile, because a crash would lose those buckets
   * and every write to them.
   */
  get isLoading(): boolean {
    if (this.#loaded.size === 0) return false
    for (const bucket of this.#loaded) {
      if (this.journal!.isOn && !this.journal!.isSaved(bucket)) return true
      this.#loaded.delete(bucket)
    }
    return false
  }

  /** Discards the bucket's data if it was only loaded from a file or is a stale copy. */
  dropLoaded(bucket: number): void {
    if (this.copy[bucket]! <= COPY_STALE) this.forget(bucket)
  }

  position(bucket: number, epoch: number): Position {
    return {bucket, epoch, positionEpoch: this.#effects.epoch[bucket]!, seq: this.#effects.settledSeq(bucket)}
  }

  /** Applies a message of records. Returns one verdict for each bucket whose records were refused. */
  records(index: number, body: Buffer): Verdict[] {
    this.messageCount++
    const refused = new Map<number, Verdict>()
    let left = this.#countToApply(body)
    this.#take(LOG_RECORDS, body, (cursor) => {
      const {bucket, epoch, firstSeq} = cursor
      if (refused.has(bucket) || left-- === 0) return false
      const code = this.#judge(bucket, epoch, index, firstSeq)
      if (code === 0) this.#apply(cursor)
      else refused.set(bucket, {bucket, epoch: this.fence[bucket]!, code})
      return code === 0
    })
    return [...refused.values()]
  }

  /** Accepts one part of a large message. Returns a REFUSED_* code, or 0 if the message is not refused. */
  part(index: number, part: Part): number {
    const {bucket, epoch, offset, bytes, totalBytes} = part
    const isLast = offset + bytes.length === totalBytes
    if (!this.admit(bucket, epoch, index)) return offset === 0 || isLast ? REFUSED_STALE : 0
    const message = this.staging.add(part)
    if (message) return this.takeLarge(index, message)
    return isLast ? this.missed(bucket) : 0
  }

  /** Accepts a complete large message from the bucket's master. Returns a REFUSED_* code, or 0 if it is not refused. */
  protected takeLarge(index: number, message: LargeMessage): number {
    const {bucket, epoch, firstSeq, body} = message
    const isSnapshot = message.type !== MESSAGE_RECORDS
    if (isSnapshot && this.copy[bucket] !== COPY_SYNCING) return 0
    const code = isSnapshot ? 0 : this.#judge(bucket, epoch, index, firstSeq)
    if (code !== 0) return code
    if (this.#host.parking.hasJobs) this.#host.parking.abandon(bucket)
    this.applier.takeLarge(message)
    if (!isSnapshot) this.backlog?.push(body)
    if (this.journal?.isOn) this.journal.received(isSnapshot ? LOG_SNAPSHOT : LOG_RECORDS, body)
    return 0
  }

  /**
   * Marks the copy as having a gap, for example when the first parts of a large message are missing. Returns
   * REFUSED_GAP.
   */
  protected missed(bucket: number): number {
    this.#spoil(bucket)
    return REFUSED_GAP
  }

  /** Visits the records of a message, and writes those that were applied to this node's disk. */
  #take(kind: typeof LOG_RECORDS | typeof LOG_SNAPSHOT, body: Buffer, apply: (cursor: RecordCursor) => boolean): void {
    const passedOver = new Set<number>()
    let count = 0
    this.reader.each(body, (cursor) => {
      if (!apply(cursor)) passedOver.add(count)
      count++
    })
    // Keep refused records too. A catch-up sends only those that are on the bucket's history (history.ts).
    if (kind === LOG_RECORDS) this.backlog?.push(body)
    if (!this.journal?.isOn || passedOver.size === count) return
    const applied = passedOver.size === 0 ? body : this.reader.filter(body, (i) => !passedOver.has(i))
    this.journal.received(kind, applied)
  }

  /** Returns how many records of the message to apply: Infinity, unless the injected bug drops the last one. */
  #countToApply(body: Buffer): number {
    if (this.dropTailEvery === 0 || ++this.#tails % this.dropTailEvery !== 0) return Infinity
    let count = 0
    this.reader.each(body, () => count++)
    return count - 1
  }

  snapshot(index: number, body: Buffer): void {
    this.#take(LOG_SNAPSHOT, body, (cursor) => {
      const {bucket, epoch} = cursor
      const isCurrent = epoch === this.fence[bucket] && this.source[bucket] === index
      if (this.copy[bucket] !== COPY_SYNCING || !isCurrent) return false
      this.applier.take(cursor)
      return true
    })
  }

  /** Handles SYNC_BEGIN, which starts a snapshot. Returns false if the sender is no longer the bucket's master. */
  syncBegin(index: number, {bucket, epoch, positionEpoch, seq, index: logIndex}: SyncBegin): boolean {
    if (!this.admit(bucket, epoch, index)) return false
    // Keep the old copy in the journal, because the master may die before its snapshot is complete.
    if (this.keepsStale && this.#isSomePast(bucket)) this.journal?.keep(bucket)
    this.forget(bucket)
    this.snapshotCount++
    this.copy[bucket] = COPY_SYNCING
    this.#effects.epoch[bucket] = positionEpoch
    this.#effects.seq[bucket] = seq
    this.#keepFrom[bucket] = logIndex
    this.journal?.copyBegins(bucket)
    return true
  }

  /**
   * Discards the partial snapshot that member `index` has sent, or returns false if none is in progress. The caller
   * must report the gap to the sender.
   */
  abandonSnapshot(index: number, bucket: number): boolean {
    if (this.copy[bucket] !== COPY_SYNCING || this.#isPast[bucket] === 1 || this.source[bucket] !== index) return false
    this.forget(bucket)
    return true
  }

  /** Stores the epoch history that comes with a snapshot. This node needs it for catch-ups if it becomes master. */
  past(index: number, ends: readonly Position[]): void {
    const [last] = ends
    if (!last || this.copy[last.bucket] !== COPY_SYNCING || this.source[last.bucket] !== index) return
    if (last.epoch === this.fence[last.bucket]) this.history.learn(ends)
  }

  syncEnd(index: number, {bucket, epoch}: BucketEpoch): void {
    const isCurrent = epoch === this.fence[bucket] && this.source[bucket] === index
    if (!isCurrent || this.copy[bucket] !== COPY_SYNCING) return
    this.copy[bucket] = COPY_WHOLE
    this.#isPast[bucket] = 0
    this.journal?.copyEnds(bucket)
  }

  /** Answers WHERE with the position of the local copy. `positionEpoch` is 0 if there is no usable copy. */
  placeOf({bucket, epoch}: BucketEpoch): Position {
    return this.#isSomePast(bucket) ? this.position(bucket, epoch) : {bucket, epoch, positionEpoch: 0, seq: 0}
  }

  /**
   * Handles SYNC_RESUME, after which the master sends the records that this copy lacks. Returns a REFUSED_* code, or 0
   * on success.
   */
  resume(index: number, {bucket, epoch, positionEpoch, seq, index: logIndex}: SyncBegin): number {
    if (!this.admit(bucket, epoch, index)) return REFUSED_STALE
    const place = this.placeOf({bucket, epoch})
    // An older master may have changed the copy since this one asked. The records and the SYNC_END that follow must not
    // count then.
    if (place.positionEpoch !== positionEpoch || place.seq !== seq) return this.missed(bucket)
    this.resumeCount++
    this.staging.discard(bucket)
    this.copy[bucket] = COPY_SYNCING
    this.#isPast[bucket] = 1
    this.#keepFrom[bucket] = logIndex
    this.history.goOn(bucket, epoch)
    this.journal?.hold(bucket)
    return 0
  }

  /** The position from which a copy that disagrees with its master could resume, or null. Only a data log has one. */
  whereabouts(_bucket: number): Position | null {
    return null
  }

  /**
   * Answers AGREE: true if this copy is at the new master's position. Returns null if the sender is no longer master.
   */
  agree(index: number, {bucket, epoch, positionEpoch, seq}: Position): boolean | null {
    if (!this.admit(bucket, epoch, index)) return null
    const effects = this.#effects
    const isSame = this.isComplete(bucket) && effects.epoch[bucket] === positionEpoch && effects.seq[bucket] === seq
    if (!isSame) this.#spoil(bucket)
    else {
      this.history.goOn(bucket, epoch)
      this.copy[bucket] = COPY_WHOLE
      this.journal?.hold(bucket)
    }
    return isSame
  }

  #judge(bucket: number, epoch: number, index: number, seq: number): number {
    if (!this.admit(bucket, epoch, index)) return REFUSED_STALE
    const copy = this.copy[bucket]
    if (copy !== COPY_SYNCING && copy !== COPY_WHOLE) return REFUSED_GAP
    // Only AGREE, SYNC_BEGIN and SYNC_RESUME move a copy to a new epoch.
    const isInEpoch = epoch === this.#effects.epoch[bucket] || this.isFenceIgnored
    if (isInEpoch && seq === this.#effects.seq[bucket]! + 1) return 0
    this.#spoil(bucket)
    return REFUSED_GAP
  }

  /** True if member `index` is accepted as the bucket's master in this epoch. A newer epoch raises the fence. */
  protected admit(bucket: number, epoch: number, index: number): boolean {
    if (this.isFenceIgnored) return true
    const fence = this.fence[bucket]!
    if (epoch < fence) return false
    if (epoch > fence) this.raise(bucket, epoch)
    if (this.source[bucket] === NO_SOURCE) this.source[bucket] = index
    return this.source[bucket] === index
  }

  #apply(cursor: RecordCursor): void {
    if (this.#host.parking.hasJobs) this.#host.parking.abandon(cursor.bucket)
    const isIgnored = this.copyIgnoresDeletes && this.copy[cursor.bucket] === COPY_SYNCING && cursor.op === OP_DELETE
    if (isIgnored || (this.skipsInCatchUp && this.#isPast[cursor.bucket] === 1 && cursor.op === OP_SET)) {
      this.#effects.seq[cursor.bucket] = cursor.seq
      return
    }
    this.applier.take(cursor)
  }

  /** True if the local data is a consistent state of the bucket, current or older, and not a partial snapshot. */
  #isSomePast(bucket: number): boolean {
    const copy = this.copy[bucket]
    return copy === COPY_SYNCING ? this.#isPast[bucket] === 1 : copy !== COPY_NONE
  }

  #shelve(bucket: number): void {
    this.copy[bucket] = COPY_STALE
    this.#isPast[bucket] = 0
    this.#hasStale = true
  }

  /**
   * Stops the copy from accepting records. A complete copy is kept until the cluster map removes it, a catch-up becomes
   * stale, and a partial snapshot is discarded.
   */
  #spoil(bucket: number): void {
    if (this.copy[bucket] === COPY_WHOLE) {
      this.copy[bucket] = COPY_KEPT
      this.#effects.watches.bucketLeft(bucket)
    } else if (this.copy[bucket] !== COPY_SYNCING) return
    else if (this.#isPast[bucket] === 1) this.#shelve(bucket)
    else this.forget(bucket)
  }

  /** Discards this node's copy. */
  forget(bucket: number): void {
    if (this.#host.parking.hasJobs) this.#host.parking.abandon(bucket)
    this.copy[bucket] = COPY_NONE
    this.#isPast[bucket] = 0
    this.staging.discard(bucket)
    this.applier.forget(bucket)
    this.history.forget(bucket)
    this.#loaded.delete(bucket)
    this.journal?.forget(bucket, true)
    this.#effects.watches.bucketLeft(bucket)
    this.#effects.keyspace.dropCopy(bucket)
  }
}
