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

/** Keys share tickets with one in so many. Small enough to stay in the processor's cache. */
const KEY_SHARES = 4096

/** Two want the records of a bucket. */
interface Following {
  listener: RecordWriter | null
  readonly follower: RecordWriter
  /** What neither of them has yet. */
  readonly writer: RecordWriter
}

/** A change under way: the bucket's listener, and what it will be given. */
interface LongChange {
  listener: RecordWriter | null
  readonly writer: RecordWriter | null
  readonly frames: Buffer[]
  /** The bucket's, before it. */
  readonly seq: number
  /** It belongs to a hold, which keeps the writer and the frames (uncommitted-records.ts). */
  readonly isHeld?: boolean
}

export class RecordFeed {
  /** Changes so far of each bucket; with the epoch it orders them. */
  readonly seq = new Float64Array(BUCKET_COUNT)
  readonly epoch = new Uint32Array(BUCKET_COUNT)
  /** Unix ms, stamped on records; the driver sets it before each input. */
  time = 0
  /** Changes since the node started. */
  changes = 0
  /** Number of the present turn: rises with each flush that had records. */
  ticket = 1
  /** The ticket of each bucket's last record that somebody else must get; 0 = none. */
  readonly ticketOf = new Float64Array(BUCKET_COUNT)
  /**
   * Of those the records of one key each, by a part of the key's hash: who reads another key need not wait for them.
   */
  readonly #ticketOfKeys = new Float64Array(KEY_SHARES)
  /** ... and all other records. */
  readonly #ticketOfRest = new Float64Array(BUCKET_COUNT)

  readonly footprint = new Footprint()

  /** Everybody who gets this node's records can read PARTS. */
  packsParts = false
  readonly packer = new PartsPacker()
  #isPacking = false

  /** Where the bucket's records go now; during a long change not the listener itself. */
  readonly #writers: (RecordWriter | null)[] = new Array<RecordWriter | null>(BUCKET_COUNT).fill(null)
  readonly #long = new Map<number, LongChange>()
  readonly #followed = new Map<number, Following>()
  /** Of the last bucket that was followed, for the next: there are thousands, and most are small. */
  #spareWriter: RecordWriter | null = null
  readonly #inGroup: RecordWriter[] = []
  #groupDepth = 0
  /**
   * Pairs of a bucket that the open group has changed and its seq before that. The first `#changedCount` numbers count.
   */
  readonly #changed: number[] = []
  #changedCount = 0
  /** How things stood when records began to be held. */
  readonly #held = {bucket: 0, seq: 0, changes: 0, groupDepth: 0, mark: 0}
  /** More buckets whose records are held, with their seqs then, and the writers that came with them. */
  protected readonly alsoHeld = new Map<number, number>()
  readonly #alsoHeldWriters = new Set<RecordWriter>()

  /**
   * From now on every record of the bucket is also written to `writer`; null ends it. Not inside a group, nor while the
   * bucket is busy: the listener would miss what came before.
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

  /** Who gets the bucket's records; while it is followed, some writer of our own. */
  listener(bucket: number): RecordWriter | null {
    const long = this.#long.get(bucket)
    return long ? long.listener : this.#writers[bucket]!
  }

  /**
   * From now on `follower` gets the bucket's records as well, whoever listens or begins to. Not inside a group, nor
   * while the bucket is busy. One follower at a time.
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

  /** Gives what was recorded of a followed bucket to both that want it. */
  passOn(bucket: number): void {
    const following = this.#followed.get(bucket)
    if (!following || following.writer.pendingBytes === 0) return
    const frames = following.writer.frames()
    following.follower.adopt(frames.map((frame) => Buffer.from(frame)))
    following.listener?.adopt(frames)
  }

  /** As `passOn`, of all buckets that are followed. */
  passAllOn(): void {
    for (const bucket of this.#followed.keys()) this.passOn(bucket)
  }

  /** The bucket has records that its listener was not given yet. */
  isHeldBack(bucket: number): boolean {
    return this.#followed.size > 0 && (this.#followed.get(bucket)?.writer.pendingBytes ?? 0) > 0
  }

  /** Records until `endGroup` are applied whole or not at all, wherever they go. Groups nest. */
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

  /** The bucket is about to change. */
  willChange(bucket: number): void {
    if (this.footprint.lacks(bucket))
      this.footprint.note(bucket, this.#long.size > 0 ? this.settledSeq(bucket) : this.seq[bucket]!)
  }

  get groupDepth(): number {
    return this.#groupDepth
  }

  /**
   * As `beginGroup`, for changes of one key. The parts that they set become one record, unless the group is inside a
   * larger one: that may have other buckets (record/frame-rows.ts), and a script may be stopped at any change.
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
   * The bucket's records form a group that `release` keeps or drops. No other bucket may change meanwhile: it may have
   * the same listener.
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

  /** While records are held: those of this bucket are, too. */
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
      // A command may have been cut within a group of its own.
      this.#groupDepth = this.#held.groupDepth
    }
    this.endGroup()
  }

  #joinGroup(writer: RecordWriter): void {
    if (this.#inGroup.includes(writer)) return
    writer.beginGroup()
    this.#inGroup.push(writer)
  }

  /** True while a long change of the bucket is under way: no image of it may begin or go on. */
  isBusy(bucket: number): boolean {
    return this.#long.size > 0 && this.#long.has(bucket)
  }

  /** The bucket's seq without the long change that is under way. */
  settledSeq(bucket: number): number {
    return this.#long.get(bucket)?.seq ?? this.seq[bucket]!
  }

  /**
   * The records of this bucket form one group from now until `endLong`, over many turns. Within a group there is no
   * need.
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

  /** Called between steps: what is complete is set aside, so that no buffer grows without end. */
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

  /** The long change is given up: nothing of it came true, and nobody was given a record of it. */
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
   * A new writer with an open group. That has the records which the open group has given to this listener, and the
   * listener loses them.
   */
  takeGroup(listener: RecordWriter): RecordWriter {
    this.#joinGroup(listener)
    const writer = listener.copyGroup()
    listener.dropGroup()
    return writer
  }

  /**
   * The bucket's records go to `writer` until `endUncommitted`. `seq`: the bucket's before the first of them. A second
   * call changes the writer.
   */
  divert(bucket: number, writer: RecordWriter | null, seq: number): void {
    this.#long.set(bucket, {listener: this.listener(bucket), writer: null, frames: [], seq, isHeld: true})
    this.#writers[bucket] = writer
  }

  /** Returns the bucket's listener, to which the caller gives the records. */
  endUncommitted(bucket: number): RecordWriter | null {
    const {listener, seq} = this.#long.get(bucket)!
    this.#long.delete(bucket)
    this.#writers[bucket] = listener
    if (this.seq[bucket] !== seq) this.unsettle(bucket)
    return listener
  }

  /** Writes the record of a change if someone listens; the caller sees to it that it comes true. */
  record(change: Change): void {
    const writer = this.next(change.bucket)
    if (writer !== null) this.write(writer, change)
  }

  /** Writes the change down as the bucket's newest. */
  protected write(writer: RecordWriter, change: Change): void {
    const {bucket} = change
    change.epoch = this.epoch[bucket]!
    change.seq = this.seq[bucket]!
    change.time = this.time
    if (this.#isPacking) this.packer.write(writer, change)
    else writer.write(change)
  }

  /** As many changes whose records nobody wants to have. */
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
   * All that is there of the bucket counts as changed now: not everybody who acknowledges changes has acknowledged it.
   */
  unsettle(bucket: number): void {
    if (this.#writers[bucket] !== null) this.ticketOf[bucket] = this.#ticketOfRest[bucket] = this.ticket
  }

  /** As `next`, for a change of nothing but the key with this hash. */
  protected nextOfKey(bucket: number, hash: number): RecordWriter | null {
    const writer = this.#advance(bucket)
    if (writer !== null && !this.isBusy(bucket))
      this.ticketOf[bucket] = this.#ticketOfKeys[hash & (KEY_SHARES - 1)] = this.ticket
    return writer
  }

  /** Advances the bucket's seq for one change; returns who listens, its group opened if one is due. */
  protected next(bucket: number): RecordWriter | null {
    const writer = this.#advance(bucket)
    // A long change gets its ticket when it ends: readers of other keys must not wait for records that cannot leave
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
