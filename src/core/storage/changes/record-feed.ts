/**
 * Delivers changes to listeners in order. It keeps each bucket's seq and listener, and groups the records.
 *
 * A job takes many turns of the event loop, and its changes must be one group. The listener's writer cannot keep a
 * group open for that long, because other buckets write to it and it is sent every turn. So between `beginLong` and
 * `endLong` the bucket's records collect in a separate writer, which hands its frames over unchanged. Other changes of
 * the bucket wait, so all these records are the job's. A snapshot of the bucket waits too, or it would carry a seq from
 * the middle of the job.
 *
 * A long transaction or script diverts the records of its buckets in the same way (uncommitted-records.ts). Jobs inside
 * it are part of its group.
 *
 * A savefile needs the same records as the replicas. While it follows a bucket, they also collect in a separate writer,
 * and `passOn` gives them to both. It does so before the listener's frames are taken, and before the savefile gets the
 * next piece of its snapshot.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {assert} from '../../../base/assert.ts'
import {PartsPacker, RecordWriter} from '../../../record/codec.ts'
import {Footprint} from './footprint.ts'
import type {Change} from '../../../record/codec.ts'

/**
 * The size of the table of per-key tickets. Keys whose hashes collide in it share a ticket. It is small enough to stay
 * in the CPU cache.
 */
const KEY_SHARES = 4096

/** The state of a bucket whose records go to a follower, such as a savefile, as well as to its listener. */
interface Following {
  listener: RecordWriter | null
  readonly follower: RecordWriter
  /** Collects the records that neither the listener nor the follower has received yet. */
  readonly writer: RecordWriter
}

/** A change that takes many turns: the bucket's listener, and the records that it will get when the change ends. */
interface LongChange {
  listener: RecordWriter | null
  readonly writer: RecordWriter | null
  readonly frames: Buffer[]
  /** The bucket's seq before the long change. */
  readonly seq: number
  /**
   * True if the long change belongs to a hold, which keeps the writer and the frames itself (uncommitted-records.ts).
   */
  readonly isHeld?: boolean
}

export class RecordFeed {
  /** The number of changes of each bucket so far. Together with the epoch, it orders the bucket's changes. */
  readonly seq = new Float64Array(BUCKET_COUNT)
  readonly epoch = new Uint32Array(BUCKET_COUNT)
  /** Unix ms, stamped on records; the driver sets it before each input. */
  time = 0
  /** The number of changes since the node started. */
  changes = 0
  /** The number of the current turn. It increases with each flush that sent records. */
  ticket = 1
  #hasUnsettled = false
  /** For each bucket, the ticket of its last record that went to a listener, or 0 if there was none. */
  readonly ticketOf = new Float64Array(BUCKET_COUNT)
  /**
   * The ticket of the last single-key record, indexed by the low bits of the key's hash. A read of another key need not
   * wait for that record.
   */
  readonly #ticketOfKeys = new Float64Array(KEY_SHARES)
  /** For each bucket, the ticket of its last record that `#ticketOfKeys` does not cover. */
  readonly #ticketOfRest = new Float64Array(BUCKET_COUNT)

  readonly footprint = new Footprint()

  /** True if every receiver of this node's records can read PARTS records. */
  packsParts = false
  readonly packer = new PartsPacker()
  #isPacking = false

  /**
   * The writer that gets each bucket's records now. During a long change it is a temporary writer, not the listener.
   */
  readonly #writers: (RecordWriter | null)[] = new Array<RecordWriter | null>(BUCKET_COUNT).fill(null)
  readonly #long = new Map<number, LongChange>()
  readonly #followed = new Map<number, Following>()
  /**
   * The writer of the last followed bucket, kept for reuse: a savefile follows thousands of buckets, most of them
   * small.
   */
  #spareWriter: RecordWriter | null = null
  readonly #inGroup: RecordWriter[] = []
  #groupDepth = 0
  /**
   * Pairs of a bucket that the open group has changed and its seq before that. Only the first `#changedCount` numbers
   * are valid.
   */
  readonly #changed: number[] = []
  #changedCount = 0
  /** The state at the last call of `hold`, which `release` restores if it drops the records. */
  readonly #held = {bucket: 0, seq: 0, changes: 0, groupDepth: 0, mark: 0}
  /** The buckets added by `holdAlso`, each with its seq at that time, and the additional writers held for them. */
  protected readonly alsoHeld = new Map<number, number>()
  readonly #alsoHeldWriters = new Set<RecordWriter>()

  /**
   * Writes every further record of the bucket to `writer`, or stops if it is null. Do not start listening inside a
   * group or while the bucket is busy: the listener would miss the earlier records.
   */
  listen(bucket: number, writer: RecordWriter | null): void {
    const long = this.#long.get(bucket)
    assert(!long || writer === null, 'nobody begins to listen in the middle of a long change')
    const following = this.#followed.get(bucket)
    if (following) {
      this.passOn(bucket)
      following.listener = writer
    } else if (long) long.listener = null
    else this.#writers[bucket] = writer
  }

  protected writerOf(bucket: number): RecordWriter | null {
    return this.#writers[bucket]!
  }

  /** Returns the bucket's listener, or null. While the bucket is followed, returns the intermediate writer instead. */
  listener(bucket: number): RecordWriter | null {
    const long = this.#long.get(bucket)
    return long ? long.listener : this.#writers[bucket]!
  }

  /**
   * Gives the bucket's further records to `follower` as well, whether or not the bucket has a listener now or later. Do
   * not call this inside a group or while the bucket is busy. A bucket has one follower at a time.
   */
  follow(bucket: number, follower: RecordWriter): void {
    assert(!this.#long.has(bucket) && !this.#followed.has(bucket), 'one follows a bucket that stands still')
    const writer = this.#spareWriter ?? new RecordWriter()
    this.#spareWriter = null
    this.#followed.set(bucket, {listener: this.#writers[bucket]!, follower, writer})
    this.#writers[bucket] = writer
  }

  unfollow(bucket: number): void {
    const following = this.#followed.get(bucket)
    if (!following) return
    this.passOn(bucket)
    this.#followed.delete(bucket)
    this.#spareWriter = following.writer
    const long = this.#long.get(bucket)
    if (long) long.listener = following.listener
    else this.#writers[bucket] = following.listener
  }

  /** Passes a followed bucket's collected records on to both its follower and its listener. */
  passOn(bucket: number): void {
    const following = this.#followed.get(bucket)
    if (!following || following.writer.pendingBytes === 0) return
    const frames = following.writer.frames()
    following.follower.adopt(frames.map((frame) => Buffer.from(frame)))
    following.listener?.adopt(frames)
  }

  /** Calls `passOn` for every followed bucket. */
  passAllOn(): void {
    for (const bucket of this.#followed.keys()) this.passOn(bucket)
  }

  /** True if a followed bucket has collected records that its listener has not received yet. */
  isHeldBack(bucket: number): boolean {
    return this.#followed.size > 0 && (this.#followed.get(bucket)?.writer.pendingBytes ?? 0) > 0
  }

  get holdsAnyBack(): boolean {
    return this.#followed.size > 0 && this.#followed.keys().some((bucket) => this.isHeldBack(bucket))
  }

  /** Opens a group: every receiver applies the records until `endGroup` atomically. Groups nest. */
  beginGroup(): void {
    this.#groupDepth++
  }

  endGroup(): void {
    if (--this.#groupDepth > 0) return
    this.#changedCount = 0
    while (this.#inGroup.length > 0) this.#inGroup.pop()!.endGroup()
  }

  /** After a fault: ends the groups that are open. */
  breakOff(): void {
    this.packer.drop()
    this.#isPacking = false
    while (this.#groupDepth > 0) this.endGroup()
  }

  /** Notes in the footprint that the bucket is about to change. */
  willChange(bucket: number): void {
    if (this.footprint.lacks(bucket))
      this.footprint.note(bucket, this.#long.size > 0 ? this.settledSeq(bucket) : this.seq[bucket]!)
  }

  get groupDepth(): number {
    return this.#groupDepth
  }

  /**
   * Like `beginGroup`, for changes of one key. The parts that they set are packed into one record, except inside a
   * larger group, which may span other buckets (record/frames/frame-rows.ts) or belong to a script that can be
   * stopped at any change.
   */
  beginParts(bucket: number): void {
    this.#isPacking = this.packsParts && this.#groupDepth === 0 && !this.isBusy(bucket)
    this.beginGroup()
  }

  endParts(): void {
    this.packer.end()
    this.#isPacking = false
    this.endGroup()
  }

  /**
   * Holds the bucket's further records as a group that `release` keeps or drops. No other bucket may change meanwhile,
   * because it may share the listener.
   */
  protected hold(bucket: number): void {
    const held = this.#held
    const writer = this.#writers[bucket]!
    held.bucket = bucket
    held.seq = this.seq[bucket]!
    held.changes = this.changes
    held.groupDepth = ++this.#groupDepth
    held.mark = this.footprint.mark()
    if (writer === null) return
    this.#joinGroup(writer)
    writer.hold()
  }

  /** Extends the current `hold` to this bucket's records. */
  holdAlso(bucket: number): void {
    if (this.alsoHeld.has(bucket)) return
    this.alsoHeld.set(bucket, this.seq[bucket]!)
    const writer = this.#writers[bucket]!
    if (writer === null || writer === this.#writers[this.#held.bucket] || this.#alsoHeldWriters.has(writer)) return
    this.#alsoHeldWriters.add(writer)
    this.#joinGroup(writer)
    writer.hold()
  }

  #releaseOthers(isKept: boolean): void {
    for (const writer of this.#alsoHeldWriters) writer.release(isKept)
    if (!isKept) for (const [bucket, seq] of this.alsoHeld) this.seq[bucket] = seq
    this.#alsoHeldWriters.clear()
    this.alsoHeld.clear()
  }

  protected release(bucket: number, isKept: boolean): void {
    if (this.alsoHeld.size > 0) this.#releaseOthers(isKept)
    this.#writers[bucket]?.release(isKept)
    if (!isKept) {
      this.seq[bucket] = this.#held.seq
      this.changes = this.#held.changes
      this.footprint.rewind(this.#held.mark)
      // An aborted command may have left a group of its own open.
      this.#groupDepth = this.#held.groupDepth
    }
    this.endGroup()
  }

  #joinGroup(writer: RecordWriter): void {
    if (this.#inGroup.includes(writer)) return
    writer.beginGroup()
    this.#inGroup.push(writer)
  }

  /** True while the bucket has a long change in progress. No snapshot of it may begin or continue meanwhile. */
  isBusy(bucket: number): boolean {
    return this.#long.size > 0 && this.#long.has(bucket)
  }

  /** The bucket's seq, not counting a long change that is in progress. */
  settledSeq(bucket: number): number {
    return this.#long.get(bucket)?.seq ?? this.seq[bucket]!
  }

  /**
   * Begins a long change: the bucket's records until `endLong` form one group, over many turns. Inside an open group
   * this is unnecessary, and no long change begins.
   */
  beginLong(bucket: number): void {
    this.willChange(bucket)
    if (this.#groupDepth > 0) return
    assert(!this.#long.has(bucket), 'one long change of a bucket at a time')
    const listener = this.#writers[bucket]!
    const writer = listener === null ? null : new RecordWriter()
    writer?.beginGroup()
    this.#long.set(bucket, {listener, writer, frames: [], seq: this.seq[bucket]!})
    this.#writers[bucket] = writer
  }

  /** Sets the long change's finished frames aside, so that its writer's buffer stays small. Called between steps. */
  stepLong(bucket: number): void {
    const long = this.#long.get(bucket)
    if (!long?.writer || long.isHeld) return
    const frames = long.writer.takeSealed()
    if (frames.length > 0) long.frames.push(frames)
  }

  endLong(bucket: number): void {
    const long = this.#long.get(bucket)
    if (!long || long.isHeld) return
    this.willChange(bucket)
    this.#long.delete(bucket)
    this.#writers[bucket] = long.listener
    if (!long.writer) return
    long.writer.endGroup()
    long.frames.push(Buffer.from(long.writer.frame()))
    if (!long.listener) return
    long.listener.adopt(long.frames)
    this.ticketOf[bucket] = this.#ticketOfRest[bucket] = this.ticket
  }

  /**
   * Abandons the long change and restores the seq. None of it may have been applied, and no listener has its records.
   */
  cancelLong(bucket: number): void {
    const long = this.#long.get(bucket)
    if (!long || long.isHeld) return
    this.#long.delete(bucket)
    this.#writers[bucket] = long.listener
    this.seq[bucket] = long.seq
  }

  /** The buckets that the open group has changed, each with its seq before the group. */
  changedInGroup(): Map<number, number> {
    const seqs = new Map<number, number>()
    for (let i = this.#changedCount - 2; i >= 0; i -= 2) seqs.set(this.#changed[i]!, this.#changed[i + 1]!)
    return seqs
  }

  /**
   * Moves the open group's records from `listener` to a new writer, in which the group stays open. Returns that writer.
   */
  takeGroup(listener: RecordWriter): RecordWriter {
    this.#joinGroup(listener)
    const writer = listener.copyGroup()
    listener.dropGroup()
    return writer
  }

  /**
   * Sends the bucket's records to `writer` until `endUncommitted`. `seq` is the bucket's seq before the first of them.
   * A second call replaces the writer.
   */
  divert(bucket: number, writer: RecordWriter | null, seq: number): void {
    this.#long.set(bucket, {listener: this.listener(bucket), writer: null, frames: [], seq, isHeld: true})
    this.#writers[bucket] = writer
  }

  /** Ends `divert`. Returns the bucket's listener, to which the caller must give the diverted records. */
  endUncommitted(bucket: number): RecordWriter | null {
    const {listener, seq} = this.#long.get(bucket)!
    this.#long.delete(bucket)
    this.#writers[bucket] = listener
    if (this.seq[bucket] !== seq) this.unsettle(bucket)
    return listener
  }

  /**
   * Advances the seq and writes the change's record if the bucket has a listener. The caller applies the change itself.
   */
  record(change: Change): void {
    const writer = this.next(change.bucket)
    if (writer !== null) this.write(writer, change)
  }

  /** Like `record`, for a change that has its key's hash. Readers of other keys do not wait for it. */
  recordOfKey(change: Change): void {
    const writer = this.nextOfKey(change.bucket, change.hash)
    if (writer !== null) this.write(writer, change)
  }

  /** Stamps the change with the bucket's current epoch and seq and the time, and writes its record. */
  protected write(writer: RecordWriter, change: Change): void {
    const {bucket} = change
    change.epoch = this.epoch[bucket]!
    change.seq = this.seq[bucket]!
    change.time = this.time
    if (this.#isPacking) this.packer.write(writer, change)
    else writer.write(change)
  }

  /** Advances the seq by `count` changes without writing records, for a bucket that has no listener. */
  protected skip(bucket: number, count: number): void {
    this.willChange(bucket)
    if (this.#groupDepth > 0) this.#noteChanged(bucket)
    this.changes += count
    this.seq[bucket]! += count
  }

  /** The ticket of the last record that may have changed the key with this hash. */
  ticketOfKey(bucket: number, hash: number): number {
    return Math.max(this.#ticketOfKeys[hash & (KEY_SHARES - 1)]!, this.#ticketOfRest[bucket]!)
  }

  /**
   * Treats the whole bucket as changed in this turn, so that replies wait for a new acknowledgement. Used when some
   * replica or log may not have acknowledged its contents.
   */
  unsettle(bucket: number): void {
    if (this.#writers[bucket] === null) return
    this.ticketOf[bucket] = this.#ticketOfRest[bucket] = this.ticket
    this.#hasUnsettled = true
  }

  /** Takes the next ticket if this one was used. A peek trusts only buckets whose ticket is an earlier one. */
  endTurn(hadRecords: boolean): void {
    if (hadRecords || this.#hasUnsettled) this.ticket++
    this.#hasUnsettled = false
  }

  /** Like `next`, for a change that affects only the key with this hash. */
  protected nextOfKey(bucket: number, hash: number): RecordWriter | null {
    const writer = this.#advance(bucket)
    if (writer !== null && !this.isBusy(bucket))
      this.ticketOf[bucket] = this.#ticketOfKeys[hash & (KEY_SHARES - 1)] = this.ticket
    return writer
  }

  /**
   * Advances the bucket's seq for one change. Returns the writer for the record, which has joined any open group, or
   * null if there is no listener.
   */
  protected next(bucket: number): RecordWriter | null {
    const writer = this.#advance(bucket)
    // A long change gets its ticket when it ends: readers of other keys must not wait for records that cannot be sent
    // yet.
    if (writer !== null && !this.isBusy(bucket)) this.ticketOf[bucket] = this.#ticketOfRest[bucket] = this.ticket
    return writer
  }

  #advance(bucket: number): RecordWriter | null {
    this.willChange(bucket)
    const writer = this.#writers[bucket]!
    if (this.#groupDepth > 0) {
      this.#noteChanged(bucket)
      if (writer !== null) this.#joinGroup(writer)
    }
    this.changes++
    this.seq[bucket]!++
    return writer
  }

  #noteChanged(bucket: number): void {
    const count = this.#changedCount
    if (count > 0 && this.#changed[count - 2] === bucket) return
    this.#changed[count] = bucket
    this.#changed[count + 1] = this.seq[bucket]!
    this.#changedCount = count + 2
  }
}
