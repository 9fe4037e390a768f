/**
 * A node's own log, of the buckets that it holds as master or replica. It has the format of a data log
 * (record/log-entry.ts).
 *
 * - A master logs each turn's records as they go to the replicas. A replica logs records as it applies them.
 * - A bucket that is not in the log yet gets SNAPSHOT_BEGIN at once, so that no record precedes it. Its snapshot
 *   follows in steps, interleaved with its changes, and then SNAPSHOT_END.
 * - Old files can be deleted once their buckets have new snapshots (`renew`). Until a new snapshot ends, the old one
 *   and the later changes stay valid.
 *
 * What must be durable before what, by the mode of the cluster (ClusterMap.syncMode):
 *
 *   always     the change is on this disk before it is acknowledged, by a master to its client or by a replica to its
 *              master
 *   everysec   a bucket's complete snapshot is on disk before this node counts as a copy; changes follow within a
 *              second. A change is in the master's file before it is acknowledged, so it survives a kill. A replica
 *              writes it right after its acknowledgement, or before if its sink lags
 *   no         nothing is written
 *
 * The sink numbers its input, and reports by these numbers what is durable (`Cluster.logged`).
 *
 * While the disk fails (`fail`), nothing is written or buffered. With `always`, only what is already durable is
 * acknowledged. With `everysec`, the node continues as if it had no disk. When the disk works again (`resume`), each
 * bucket's position in the log is compared with memory. The log continues if they are equal, and otherwise gets a new
 * snapshot. A bucket that has left this node meanwhile is logged as dropped, or a restart would load it again.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {bytesOf, joinRows} from '../../../record/frames/frame-rows.ts'
import {
  SNAPSHOT_DROPPED,
  SNAPSHOT_FIRST,
  SNAPSHOT_RENEWED,
  LOG_EPOCH,
  LOG_SNAPSHOT,
  LOG_SNAPSHOT_BEGIN,
  LOG_SNAPSHOT_END,
  LOG_NOTE,
  LOG_RECORDS,
  encodeLogLines,
} from '../../../record/log-entry.ts'
import {LOG_WHOLE, type LogPositions} from '../../../record/log-position.ts'
import {AwaitedTurns} from './awaited-turns.ts'
import {DiskWindow, PORTIONS_FOR_CHANGES, PORTIONS_FOR_SNAPSHOTS, PORTIONS_MAX} from './disk-window.ts'
import {JournalSnapshots} from './journal-snapshots.ts'
import {COPY_KEPT, COPY_STALE, COPY_SYNCING, COPY_WHOLE} from './copy-state.ts'
import type {LogLine, JournalSink} from '../../../record/log-entry.ts'
import type {FsyncMode} from '../../../base/fsync-mode.ts'
import type {Effects} from '../../storage/changes/effects.ts'

/** The bucket's changes are not logged: this node does not hold it, or its snapshot has not begun. */
const OFF = 0
/** The bucket's snapshot is in progress, and the log has every change since that snapshot began. */
const BEGUN = 1
const WHOLE = 2

export interface JournalOwner {
  /** Flushes pending changes to the log. Called before a snapshot begins or continues, so that they precede it. */
  readonly flushChanges: () => void
  /** Called with true when changes must start to wait for the disk, and with false when they may continue. */
  readonly onFull: (isFull: boolean) => void
}

export class Journal {
  mode: FsyncMode = 'no'
  /** True while the disk is failing, so nothing is written. */
  isBroken = false
  readonly #effects: Effects
  readonly #sink: JournalSink
  readonly #state = new Uint8Array(BUCKET_COUNT)
  /** Bucket lines of kind `#lineKind` that are being collected for one entry. */
  #lines: LogLine[] = []
  #lineKind = 0
  /** The number that the sink gave to the last appended entry. */
  #mark = 0
  /**
   * The number of the last entry that ended a snapshot, not counting renewals. `#endsSnapshot` is true while such an
   * end is pending in `#lines`.
   */
  #snapshotMark = 0
  #endsSnapshot = false
  /** The entry that must be durable before received data is acknowledged. This slows masters to the disk's pace. */
  #receivedMark = 0
  /** The last entry with records from a master. */
  #lastReceived = 0
  readonly turns = new AwaitedTurns()
  readonly #snapshots: JournalSnapshots
  readonly window: DiskWindow
  /**
   * The buckets whose snapshot is not durable, each with the number of its last entry, or Infinity until that is known.
   */
  readonly #unsaved = new Map<number, number>()
  /**
   * Buckets whose master is waiting for a snapshot that this node still has to write itself. No received data is
   * acknowledged until those snapshots are durable.
   */
  readonly #owed = new Set<number>()
  #released = 0
  /** Buckets that this node no longer holds, but whose last complete snapshot must stay in the files. */
  readonly kept = new Set<number>()
  /**
   * Buckets whose snapshot is empty, with its seq. Such a snapshot ends at that seq right after SNAPSHOT_BEGIN is
   * written, even if the bucket has changed by then.
   */
  readonly #empty = new Map<number, number>()
  /** Injected bugs. */
  acksEarly = false
  renewsLate = false
  readonly #late: Buffer[] = []
  readonly #owner: JournalOwner

  /** `whole` lists the buckets that were loaded completely from the log. */
  constructor(effects: Effects, sink: JournalSink, whole: readonly number[], owner: JournalOwner) {
    this.#owner = owner
    this.window = new DiskWindow(owner.onFull)
    this.#effects = effects
    this.#sink = sink
    this.#snapshots = new JournalSnapshots(effects, {
      renews: (bucket) => this.#line(LOG_SNAPSHOT_BEGIN, bucket, SNAPSHOT_RENEWED),
      write: (bucket, rows) => this.#appendSnapshot(bucket, rows),
      ended: (bucket) => this.#endSnapshot(bucket),
    })
    for (const bucket of whole) this.#state[bucket] = WHOLE
  }

  get isOn(): boolean {
    return this.mode !== 'no'
  }

  get #isWriting(): boolean {
    return this.isOn && !this.isBroken
  }

  /** Switches to the cluster's fsync mode. `copies` has the state (COPY_*) of each local bucket. */
  follow(mode: FsyncMode, copies: Uint8Array): void {
    if (mode === this.mode) return
    // Flush pending changes under the old mode, because a snapshot that begins now already contains them.
    this.#owner.flushChanges()
    const wasOn = this.isOn
    if (mode === 'no') this.#end()
    this.mode = mode
    if (wasOn || !this.#isWriting) return
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      if (copies[bucket] === COPY_WHOLE) this.hold(bucket)
      else if (copies[bucket] === COPY_SYNCING) this.#line(LOG_SNAPSHOT_BEGIN, bucket)
    }
  }

  /**
   * Called when a disk write fails. Every entry that is not known to be durable counts as lost, even if a later fsync
   * succeeds.
   */
  fail(): void {
    this.isBroken = true
    this.#lines = []
    this.#empty.clear()
    this.#snapshots.clear()
    this.window.release(Number.POSITIVE_INFINITY)
  }

  /** Resumes logging when the disk works again. `positions` is how far the files reach in each bucket. */
  resume(positions: LogPositions, copies: Uint8Array): void {
    this.isBroken = false
    this.turns.release(Number.POSITIVE_INFINITY)
    this.#unsaved.clear()
    this.turns.rewritten.clear()
    this.#owed.clear()
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) this.#goOn(bucket, positions, copies[bucket]!)
    // Data received during the failure is acknowledged once a later entry is durable, so write one.
    this.note(Buffer.from('{"resumed":true}'))
  }

  note(body: Buffer): void {
    this.#append(LOG_NOTE, body)
    this.#sink.hurry()
  }

  /** Asks the disk to make everything durable now. Returns the mark to wait for. */
  sync(): number {
    this.flush()
    this.#sink.hurry()
    return this.#mark
  }

  #goOn(bucket: number, {state, epoch, seq}: LogPositions, copy: number): void {
    const isWhole = state[bucket] === LOG_WHOLE
    // The node is not admitted to the cluster yet, so the bucket is unchanged since it was loaded.
    if (!this.isOn && isWhole && this.#state[bucket] === WHOLE) return
    this.#state[bucket] = OFF
    if (!this.isOn) {
      if (isWhole) this.#line(LOG_SNAPSHOT_BEGIN, bucket)
    } else if (copy >= COPY_KEPT || (copy === COPY_STALE && isWhole)) {
      const effects = this.#effects
      const isSame = isWhole && epoch[bucket] === effects.epoch[bucket] && seq[bucket] === effects.settledSeq(bucket)
      if (isSame) this.#state[bucket] = WHOLE
      else this.#beginSnapshot(bucket)
      if (!isSame && this.mode === 'always') this.#owed.add(bucket)
    } else if (copy === COPY_SYNCING) this.#line(LOG_SNAPSHOT_BEGIN, bucket)
    else if (isWhole && !this.kept.has(bucket)) this.#line(LOG_SNAPSHOT_BEGIN, bucket, SNAPSHOT_DROPPED)
  }

  /**
   * Stops logging. Marks the logged buckets as incomplete, so that a restart does not load outdated data as current.
   */
  #end(): void {
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      this.release(bucket)
      if (this.#state[bucket] === WHOLE) this.#line(LOG_SNAPSHOT_BEGIN, bucket)
      this.forget(bucket)
    }
    if (this.isBroken) this.#lines = []
    this.flush()
  }

  /** True if a restart could recover every local bucket from disk, except for the most recent changes. */
  get isComplete(): boolean {
    return this.#isWriting && this.#unsaved.size === 0
  }

  /** The number of buckets whose snapshot is not on disk yet. */
  get unsavedCount(): number {
    return this.#unsaved.size
  }

  isSaved(bucket: number): boolean {
    return !this.isBroken && this.#state[bucket] === WHOLE && !this.#unsaved.has(bucket)
  }

  /** True while snapshots are in progress or queued. */
  get isBusy(): boolean {
    return !this.#snapshots.isEmpty
  }

  /** True if a snapshot can continue now and the disk window has room for it. */
  get hasWork(): boolean {
    return (
      this.#snapshots.hasWork &&
      this.window.awaitedMark(this.#snapshots.isBehind ? PORTIONS_MAX : PORTIONS_FOR_SNAPSHOTS) === 0
    )
  }

  /**
   * Queues new snapshots for buckets whose only snapshot is in files that are due for deletion. A bucket that this node
   * no longer holds is logged as dropped instead.
   */
  renew(buckets: readonly number[]): void {
    if (this.isBroken) return
    for (const bucket of buckets) {
      // A large snapshot fills many files, and each full file repeats the request. Ignore the repeats.
      if (this.#snapshots.has(bucket)) continue
      if (this.#state[bucket] === WHOLE) this.#snapshots.stale.add(bucket)
      else if (this.#state[bucket] === OFF && this.isOn && !this.kept.has(bucket))
        this.#line(LOG_SNAPSHOT_BEGIN, bucket, SNAPSHOT_DROPPED)
    }
    this.flush()
  }

  /**
   * Logs that a complete local bucket continues in its current epoch, or begins its snapshot if the log lacks it.
   * `isOurs` is true if this node is the master.
   */
  hold(bucket: number, isOurs = false): void {
    if (!this.#isWriting) return
    if (this.#state[bucket] !== WHOLE) return this.#beginSnapshot(bucket)
    this.#line(LOG_EPOCH, bucket)
    // Records received as a replica are durable only once the next entry, which has this line, is durable.
    if (isOurs && this.mode === 'always') this.#unsaved.set(bucket, this.#mark + 1)
  }

  /**
   * Stops logging the bucket. With `isGone` it is also logged as dropped, so that a restore does not mistake its old
   * state for the current one.
   */
  forget(bucket: number, isGone = false): void {
    if (isGone && this.#isWriting && this.#state[bucket] !== OFF && !this.kept.has(bucket))
      this.#line(LOG_SNAPSHOT_BEGIN, bucket, SNAPSHOT_DROPPED)
    this.#state[bucket] = OFF
    this.#empty.delete(bucket)
    this.#snapshots.cancel(bucket)
    this.#unsaved.delete(bucket)
    this.turns.rewritten.delete(bucket)
    this.#owed.delete(bucket)
    this.#snapshots.stale.delete(bucket)
  }

  /**
   * The log's copy of the bucket outlasts `forget`, until `release` or a new complete snapshot. Its files cannot be
   * deleted meanwhile.
   */
  keep(bucket: number): void {
    if (this.#state[bucket] === WHOLE) this.kept.add(bucket)
  }

  release(bucket: number): void {
    if (this.kept.delete(bucket) && this.#isWriting && this.#state[bucket] === OFF)
      this.#line(LOG_SNAPSHOT_BEGIN, bucket, SNAPSHOT_DROPPED)
  }

  /** Called when a master begins to send the bucket's snapshot. The local bucket is empty at that point. */
  copyBegins(bucket: number): void {
    if (!this.#isWriting) return
    this.forget(bucket)
    this.#line(LOG_SNAPSHOT_BEGIN, bucket)
    this.#state[bucket] = BEGUN
  }

  copyEnds(bucket: number): void {
    if (!this.#isWriting) return
    if (this.#state[bucket] === WHOLE) {
      // A replica that was behind has caught up. Like a snapshot, that must be durable before it counts.
      return void (this.#snapshotMark = this.sync())
    }
    if (this.#snapshots.has(bucket)) return void this.#owed.add(bucket)
    if (this.#state[bucket] === BEGUN) return this.#endSnapshot(bucket)
    // The copy began while logging was off or failing, so write a snapshot from memory.
    this.#beginSnapshot(bucket)
    this.#owed.add(bucket)
  }

  /** Logs the records that this replica received from a master and applied. */
  received(kind: typeof LOG_RECORDS | typeof LOG_SNAPSHOT, body: Buffer): void {
    if (this.#isWriting) this.#append(kind, body)
    if (kind === LOG_RECORDS) this.#lastReceived = this.#mark
    const awaited = this.window.awaitedMark(kind === LOG_SNAPSHOT ? PORTIONS_FOR_SNAPSHOTS : PORTIONS_FOR_CHANGES)
    this.#receivedMark = Math.max(this.#receivedMark, awaited)
  }

  /** Logs the records that this node wrote as master. */
  changed(frames: Buffer, ticket: number): void {
    if (!this.isOn) return
    if (!this.isBroken) this.#append(LOG_RECORDS, frames)
    this.#await(ticket)
  }

  /** Like `changed`, for several buffers that become one entry. */
  changedRows(rows: readonly Buffer[], ticket: number): void {
    if (!this.isOn) return
    if (!this.isBroken) this.#appendRows(LOG_RECORDS, rows)
    this.#await(ticket)
  }

  /** Begins a new snapshot of a bucket whose changes with this ticket were not logged. Their replies wait for it. */
  rewrite(bucket: number, ticket: number): void {
    if (!this.#isWriting || this.#state[bucket] === OFF) return
    this.turns.rewritten.getOrInsert(bucket, ticket)
    this.#snapshots.stale.delete(bucket)
    this.#beginSnapshot(bucket)
  }

  #await(ticket: number): void {
    // While the disk is failing, the first waiting turn already blocks all later ones.
    const isAwaited = this.mode === 'always' ? !this.acksEarly : this.#mark > this.written
    if (isAwaited && (!this.isBroken || this.turns.isEmpty)) this.turns.add(ticket, this.#mark)
  }

  /** True if replies wait until their changes are in the file. With `always` they wait for more (`turns`). */
  get awaitsWrites(): boolean {
    return this.mode === 'everysec' && !this.isBroken
  }

  /** The number of the last entry that is in the file. Infinity if nothing waits for that. */
  get written(): number {
    return (this.awaitsWrites ? this.#sink.written : undefined) ?? Number.POSITIVE_INFINITY
  }

  /** The entry that must be in the file before the records received so far may be acknowledged, or 0. */
  get writeMark(): number {
    return this.#lastReceived > this.written && this.#sink.isLagging === true ? this.#lastReceived : 0
  }

  /**
   * True if no change of the bucket may be acknowledged yet, because the mode is `always` and the bucket could not be
   * recovered from this disk.
   */
  isUnsaved(bucket: number): boolean {
    return this.#unsaved.size > 0 && this.mode === 'always' && this.#unsaved.has(bucket)
  }

  /** The number of the entry that must be durable before the data received so far may be acknowledged. */
  get ackMark(): number {
    if (!this.isOn) return 0
    if (this.isBroken) return this.mode === 'always' ? this.#mark + 1 : 0
    this.flush()
    if ((this.mode === 'always' && !this.acksEarly) || this.#owed.size > 0) return this.#mark
    return Math.max(this.#snapshotMark, this.#receivedMark)
  }

  /** Received data may be acknowledged if its `ackMark` is at most this number. */
  get released(): number {
    return this.isBroken && this.mode !== 'always' ? Number.POSITIVE_INFINITY : this.#released
  }

  /** Called when all entries up to number `mark` are durable. */
  logged(mark: number): void {
    if (this.isBroken) return
    this.window.release(mark)
    this.turns.release(mark)
    for (const [bucket, end] of this.#unsaved) {
      if (end > mark) continue
      this.#unsaved.delete(bucket)
      this.turns.rewritten.delete(bucket)
      this.#owed.delete(bucket)
    }
    if (this.#owed.size === 0) this.#released = mark
  }

  /** Writes the collected lines to the sink, and ends the snapshots of empty buckets. */
  flush(): void {
    if (this.#lines.length > 0) this.#writeLines()
    if (this.#empty.size === 0) return
    const empty = [...this.#empty]
    this.#empty.clear()
    for (const [bucket, seq] of empty) this.#endSnapshot(bucket, seq)
    if (this.#lines.length > 0) this.#writeLines()
  }

  #writeLines(): void {
    const lines = this.#lines
    this.#lines = []
    this.#mark = this.#sink.append(this.#lineKind, encodeLogLines(lines))
    if (this.#lineKind !== LOG_SNAPSHOT_END || !this.#endsSnapshot) return
    this.#endsSnapshot = false
    this.#snapshotMark = this.#mark
    for (const {bucket} of lines) if (this.#unsaved.has(bucket)) this.#unsaved.set(bucket, this.#mark)
    this.#sink.hurry()
  }

  /** Continues writing snapshots. Returns true if more can be written at once. */
  work(budget: number): boolean {
    if (!this.hasWork) return false
    this.#owner.flushChanges()
    this.#snapshots.work(budget)
    return this.hasWork
  }

  #appendSnapshot(bucket: number, rows: readonly Buffer[]): void {
    if (this.renewsLate && this.#state[bucket] === WHOLE) this.#late.push(Buffer.concat(rows))
    else this.#appendRows(LOG_SNAPSHOT, rows)
  }

  #beginSnapshot(bucket: number): void {
    this.#line(LOG_SNAPSHOT_BEGIN, bucket)
    this.#state[bucket] = BEGUN
    this.#unsaved.set(bucket, Number.POSITIVE_INFINITY)
    this.#snapshots.cancel(bucket)
    this.#empty.delete(bucket)
    const effects = this.#effects
    const isChanging = effects.isBusy(bucket) || effects.keyspace.unfinished.has(bucket)
    if (effects.keyspace.isBlank(bucket) && !isChanging) this.#empty.set(bucket, effects.settledSeq(bucket))
    else this.#snapshots.begin(bucket)
  }

  #endSnapshot(bucket: number, seq?: number): void {
    this.#empty.delete(bucket)
    this.kept.delete(bucket)
    for (const frames of this.#late.splice(0)) this.#append(LOG_SNAPSHOT, frames)
    this.#line(LOG_SNAPSHOT_END, bucket, 0, seq)
    this.#endsSnapshot ||= this.#state[bucket] !== WHOLE
    this.#state[bucket] = WHOLE
  }

  #append(kind: number, body: Buffer): void {
    this.flush()
    this.#appended(kind, this.#sink.append(kind, body), body.length)
  }

  #appendRows(kind: number, rows: readonly Buffer[]): void {
    this.flush()
    this.#appended(kind, this.#sink.appendRows?.(kind, rows) ?? this.#sink.append(kind, joinRows(rows)), bytesOf(rows))
  }

  #appended(kind: number, mark: number, bytes: number): void {
    this.#mark = mark
    if (kind === LOG_RECORDS) this.#snapshots.noteChanges(bytes)
    if (this.window.add(mark, bytes)) this.#sink.hurry()
  }

  /** Queues a log line with the bucket's current epoch and, by default, its current seq. */
  #line(kind: number, bucket: number, code = SNAPSHOT_FIRST, seq = this.#effects.settledSeq(bucket)): void {
    if (this.#lineKind !== kind && this.#lines.length > 0) this.#writeLines()
    this.#lineKind = kind
    const epoch = this.#effects.epoch[bucket]!
    this.#lines.push({bucket, epoch, seq, code})
  }
}
