/**
 * The replica's side of replication: it checks what masters send, and applies it.
 *
 * For each bucket, `fence` is the highest epoch that this node has seen in the cluster map or in a message, and
 * `source` is the master of that epoch. A message from a lower epoch is refused and its sender is told (rule R2), so a
 * deposed master can complete nothing, whatever its clock says. A message from a higher epoch raises the fence.
 *
 *   copy:  NONE --SYNC_BEGIN--> SYNCING --SYNC_END--> WHOLE        dropped by the map, or started over --> NONE
 *          WHOLE --a gap, or a new master is elsewhere--> KEPT     becomes master, or a newer master is at its position
 *                                                                  --> WHOLE
 *          KEPT --the map has moved on without it--> STALE --SYNC_RESUME--> SYNCING        nothing needs it any more (cluster/stale-copies.ts) --> NONE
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

/** Who is master in the epoch of the fence is not known yet. */
const NO_SOURCE = 255
/** Applying gets a larger budget than copying, because the clients of a promoted replica wait for it. */
const APPLY_FACTOR = 5
/** So does the log while clients are told LOADING: short steps help nobody then. */
const LOADING_FACTOR = 20

export interface ReplicaHost {
  /** A newer epoch of this bucket is known: whatever this node thought to be in it, it is not any more. */
  fenced(bucket: number): void
  /** Long commands of clients that read copies (READONLY): given up when the copy changes under them. */
  readonly parking: Pick<ParkedWork, 'hasJobs' | 'abandon'>
}

export class Replica {
  readonly copy = new Uint8Array(BUCKET_COUNT)
  readonly fence = new Uint32Array(BUCKET_COUNT)
  readonly source = new Uint8Array(BUCKET_COUNT).fill(NO_SOURCE)
  readonly history: History
  /** 1: a copy under way that has been some past of the bucket all the time. */
  readonly #isPast = new Uint8Array(BUCKET_COUNT)
  /** Buckets that began with loaded keys, until this node's log has them. */
  readonly #loaded = new Set<number>()
  #hasStale = false
  /** Copies that masters began here with an image, and from what was here. */
  snapshotCount = 0
  resumeCount = 0
  /** Messages with live records. */
  messageCount = 0
  /** Entries of the agreed log below this index do not decide about the copy: it was begun by one who knew more. */
  readonly #keepFrom = new Float64Array(BUCKET_COUNT)
  readonly #effects: Effects
  readonly applier: Applier
  protected readonly reader = new MessageReader()
  readonly staging = new Staging(this.reader)
  readonly #host: ReplicaHost
  /** This node's own disk; null: it has none. */
  journal: Journal | null = null
  /** What was received, for when this node is master; null: nobody could want it. */
  backlog: Backlog | null = null
  /** The cluster's feature level allows stale copies in a node's own log. */
  keepsStale = false
  /** Injected bugs. */
  isFenceIgnored = false
  copyIgnoresDeletes = false
  promotesHalf = false
  skipsInCatchUp = false
  /** One tail in so many is dropped: the last record of a message; 0 = none. */
  dropTailEvery = 0
  #tails = 0

  constructor(effects: Effects, host: ReplicaHost) {
    this.#effects = effects
    this.applier = new Applier(effects)
    this.history = new History(effects)
    this.#host = host
  }

  /**
   * What the last message had that this version does not know, in words; null: nothing. The feature level keeps that
   * from happening.
   */
  takeUnreadable(): string | null {
    return this.reader.takeUnreadable()
  }

  /** The agreed map says who is master of the bucket in this epoch; false if something newer is known already. */
  learn(bucket: number, epoch: number, index: number): boolean {
    if (epoch < this.fence[bucket]!) return false
    this.fence[bucket] = epoch
    this.source[bucket] = index
    this.staging.discard(bucket, epoch)
    return true
  }

  /**
   * A peer knows this newer epoch of the bucket. Older lines of the log, and older masters, do not count here any more.
   */
  raise(bucket: number, epoch: number): void {
    if (epoch <= this.fence[bucket]!) return
    this.fence[bucket] = epoch
    this.source[bucket] = NO_SOURCE
    this.staging.discard(bucket)
    this.#host.fenced(bucket)
  }

  /** It has everything that was acknowledged with it. */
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

  /** This node becomes master, with the copy that it has; false if it has none (rule R8). */
  claim(bucket: number): boolean {
    if (!this.isComplete(bucket)) return false
    if (this.promotesHalf) this.applier.forget(bucket)
    this.copy[bucket] = COPY_WHOLE
    return true
  }

  /** This node is not to have a copy, says the entry at `logIndex`. `mayReturn`: it may be wanted here again soon. */
  drop(bucket: number, logIndex: number, mayReturn = false): void {
    if (this.copy[bucket] === COPY_NONE || logIndex < this.#keepFrom[bucket]!) return
    if (mayReturn && this.copy[bucket] !== COPY_WHOLE && this.#isSomePast(bucket)) this.#shelve(bucket)
    else this.forget(bucket)
  }

  /** Discards the stale copies, except those that `isNeeded` names. False: there was nothing to discard. */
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

  /** What was loaded from this node's disk is what was acknowledged, says the map. */
  keep(buckets: readonly number[]): void {
    for (const bucket of buckets) this.copy[bucket] = COPY_KEPT
  }

  /** The bucket begins here, with what is there of it: nothing, or what was loaded. */
  begin(bucket: number): void {
    this.journal?.forget(bucket)
    this.history.forget(bucket)
    // Its numbers are of something else that was here.
    if (this.copy[bucket] !== COPY_WHOLE) this.#effects.epoch[bucket] = 0
    this.copy[bucket] = COPY_WHOLE
  }

  /** The bucket has just begun with what was loaded from a backup, a savefile or another log. */
  noteLoaded(bucket: number): void {
    if (this.journal?.isOn && this.#effects.keyspace.bucketCount(bucket) > 0) this.#loaded.add(bucket)
  }

  /**
   * True until the log has all that was loaded. Before that a crash loses those buckets with every write to them, so
   * clients are told LOADING.
   */
  get isLoading(): boolean {
    if (this.#loaded.size === 0) return false
    for (const bucket of this.#loaded) {
      if (this.journal!.isOn && !this.journal!.isSaved(bucket)) return true
      this.#loaded.delete(bucket)
    }
    return false
  }

  /** Forgets what was loaded of a bucket, from a file or as a stale copy. */
  dropLoaded(bucket: number): void {
    if (this.copy[bucket]! <= COPY_STALE) this.forget(bucket)
  }

  position(bucket: number, epoch: number): Position {
    return {bucket, epoch, positionEpoch: this.#effects.epoch[bucket]!, seq: this.#effects.settledSeq(bucket)}
  }

  /** Applies a message of records; returns what was refused, a line for each bucket. */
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

  /** Takes a part of a large message. Returns why the message is refused (REFUSED_*), or 0. */
  part(index: number, part: Part): number {
    const {bucket, epoch, offset, bytes, totalBytes} = part
    const isLast = offset + bytes.length === totalBytes
    if (!this.admit(bucket, epoch, index)) return offset === 0 || isLast ? REFUSED_STALE : 0
    const message = this.staging.add(part)
    if (message) return this.takeLarge(index, message)
    return isLast ? this.missed(bucket) : 0
  }

  /** A large message is complete, and its sender is the bucket's master. Returns as `part` does. */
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
   * The copy lacks something that its master takes for granted, such as the first parts of a large message. Returns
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
    // All of it: nobody is given what did not come true (history.ts).
    if (kind === LOG_RECORDS) this.backlog?.push(body)
    if (!this.journal?.isOn || passedOver.size === count) return
    const applied = passedOver.size === 0 ? body : this.reader.filter(body, (i) => !passedOver.has(i))
    this.journal.received(kind, applied)
  }

  /** All of them; of an injected bug, all but the last. */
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

  /** A copy of the bucket begins; false if the sender is not its master any more. */
  syncBegin(index: number, {bucket, epoch, positionEpoch, seq, index: logIndex}: SyncBegin): boolean {
    if (!this.admit(bucket, epoch, index)) return false
    // The master may die before its snapshot is complete.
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
   * Discards the part of a snapshot that `index` has sent so far; false if none is under way. The sender must be told
   * of the gap.
   */
  abandonSnapshot(index: number, bucket: number): boolean {
    if (this.copy[bucket] !== COPY_SYNCING || this.#isPast[bucket] === 1 || this.source[bucket] !== index) return false
    this.forget(bucket)
    return true
  }

  /** What came before the copy that has just begun: whoever is master here may be asked for it. */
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

  /** A master that is to make a copy here asks what there is of it already. Epoch 0: nothing. */
  placeOf({bucket, epoch}: BucketEpoch): Position {
    return this.#isSomePast(bucket) ? this.position(bucket, epoch) : {bucket, epoch, positionEpoch: 0, seq: 0}
  }

  /** What this copy lacks from there on follows. Returns why not (REFUSED_*), or 0. */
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

  /** Where this copy could go on, if it is not where its master is; null: nowhere. */
  whereabouts(_bucket: number): Position | null {
    return null
  }

  /** A new master asks whether this copy is where its own is. Null: it is not master any more. */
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

  /** True if `index` may speak for the bucket in this epoch. */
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

  /** What is here is the bucket as it once was, not a part of it. */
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
   * The copy cannot go on. What was whole until here is kept for the map to decide about; the beginning of one is worth
   * nothing.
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
