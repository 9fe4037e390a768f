/**
 * A node's own log, of the buckets that it holds as master or replica. It has the format of a data log
 * (record/log-entry.ts).
 *
 *   as master   the turn's records, as they go to the replicas          as replica   what the master sends, as it is applied
 *   a bucket that is not in the log yet: SNAPSHOT_BEGIN at once, so that no record precedes it; then its snapshot in
 *   steps, interleaved with its
 *   changes; SNAPSHOT_END
 *   old files can be deleted once their buckets have new snapshots (`renew`). Until such a snapshot ends, the old one
 *   and the later changes apply
 *
 * What must be durable before what, by the mode of the cluster (ClusterMap.syncMode):
 *
 *   always     the change is on this disk before it is acknowledged, by a master to its client or by a replica to its
 *              master
 *   everysec   a bucket's complete snapshot is on disk before this node counts as a copy; changes follow within a
 *              second
 *   no         nothing is written
 *
 * The sink numbers its input, and reports by these numbers what is durable (`Cluster.logged`).
 *
 * While the disk fails (`fail`), nothing is written or buffered. With `always`, only what is already durable is
 * acknowledged. With `everysec`, the node continues as if it had no disk. When the disk works again (`resume`), each
 * bucket's position in the log is compared with memory. The log continues if they are equal, and otherwise gets a new
 * snapshot.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {bytesOf, joinRows} from '../../../record/frame-rows.ts'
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
import {COPY_KEPT, COPY_SYNCING, COPY_WHOLE} from './copy-state.ts'
import type {LogLine, JournalSink} from '../../../record/log-entry.ts'
import type {FsyncMode} from '../../../base/fsync-mode.ts'
import type {Effects} from '../../storage/changes/effects.ts'

/** The bucket's changes are not written: it is not here, or its image comes first. */
const OFF = 0
/** Its image is under way, and its changes follow each other from there. */
const BEGUN = 1
const WHOLE = 2

export interface JournalOwner {
  /** Called before an image begins or goes on: changes that were made before it go before it. */
  readonly flushChanges: () => void
  /** Changes must begin to wait for the disk, or may go on. */
  readonly onFull: (isFull: boolean) => void
}

export class Journal {
  mode: FsyncMode = 'no'
  /** The disk takes nothing. */
  isBroken = false
  readonly #effects: Effects
  readonly #sink: JournalSink
  readonly #state = new Uint8Array(BUCKET_COUNT)
  /** Lines of one kind that were not handed on yet. */
  #lines: LogLine[] = []
  #lineKind = 0
  /** Number of the last entry. */
  #mark = 0
  /** Number of the last end of an image, renewals aside; and whether such an end is among the lines. */
  #snapshotMark = 0
  #endsSnapshot = false
  /** What must be durable before a master may send more. */
  #receivedMark = 0
  readonly turns = new AwaitedTurns()
  readonly #snapshots: JournalSnapshots
  readonly window: DiskWindow
  /** Buckets whose image is not durable, with its mark when that is known. */
  readonly #unsaved = new Map<number, number>()
  /**
   * Buckets of which masters were told less than they wait for: no copy is acknowledged until their images are durable.
   */
  readonly #owed = new Set<number>()
  #released = 0
  /** Buckets that are not here any more, and whose last complete snapshot must stay in the files. */
  readonly kept = new Set<number>()
  /**
   * Buckets that begin empty, and at which seq: they are whole there as soon as their beginning is written, though
   * memory may be further by then.
   */
  readonly #empty = new Map<number, number>()
  /** Injected bugs. */
  acksEarly = false
  renewsLate = false
  readonly #late: Buffer[] = []
  readonly #owner: JournalOwner

  /** `whole`: buckets that the log has, and that were loaded from it. */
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

  /** The cluster agreed on this mode. `copies`: what is here of each bucket (COPY_*). */
  follow(mode: FsyncMode, copies: Uint8Array): void {
    if (mode === this.mode) return
    // They belong to the mode in which they were made: an image that begins now has them already.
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
   * A write failed: what was appended and is not known to be durable counts as lost, whatever the system says of it
   * later.
   */
  fail(): void {
    this.isBroken = true
    this.#lines = []
    this.#empty.clear()
    this.#snapshots.clear()
    this.window.release(Number.POSITIVE_INFINITY)
  }

  /** The disk works again, and has the log up to `positions`. */
  resume(positions: LogPositions, copies: Uint8Array): void {
    this.isBroken = false
    this.turns.release(Number.POSITIVE_INFINITY)
    this.#unsaved.clear()
    this.#owed.clear()
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) this.#goOn(bucket, positions, copies[bucket]!)
    // What came meanwhile is acknowledged when something is durable that stands behind it.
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
    // Not let in yet: it is as it was loaded.
    if (!this.isOn && isWhole && this.#state[bucket] === WHOLE) return
    this.#state[bucket] = OFF
    if (!this.isOn) {
      if (isWhole) this.#line(LOG_SNAPSHOT_BEGIN, bucket)
    } else if (copy >= COPY_KEPT) {
      const effects = this.#effects
      const isSame = isWhole && epoch[bucket] === effects.epoch[bucket] && seq[bucket] === effects.settledSeq(bucket)
      if (isSame) this.#state[bucket] = WHOLE
      else this.#beginSnapshot(bucket)
      if (!isSame && this.mode === 'always') this.#owed.add(bucket)
    } else if (copy === COPY_SYNCING) this.#line(LOG_SNAPSHOT_BEGIN, bucket)
  }

  /** Nothing is written any more. What is there must not count as whole later, when others have changed it. */
  #end(): void {
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      this.release(bucket)
      if (this.#state[bucket] === WHOLE) this.#line(LOG_SNAPSHOT_BEGIN, bucket)
      this.forget(bucket)
    }
    if (this.isBroken) this.#lines = []
    this.flush()
  }

  /** Everything that is here could be given back, but for changes of the last moment. */
  get isComplete(): boolean {
    return this.#isWriting && this.#unsaved.size === 0
  }

  /** Buckets whose snapshot is not on the disk yet. */
  get unsavedCount(): number {
    return this.#unsaved.size
  }

  isSaved(bucket: number): boolean {
    return !this.isBroken && this.#state[bucket] === WHOLE && !this.#unsaved.has(bucket)
  }

  /** Images are under way. */
  get isBusy(): boolean {
    return !this.#snapshots.isEmpty
  }

  /** ... and the disk can take more of them. */
  get hasWork(): boolean {
    return (
      this.#snapshots.hasWork &&
      this.window.awaitedMark(this.#snapshots.isBehind ? PORTIONS_MAX : PORTIONS_FOR_SNAPSHOTS) === 0
    )
  }

  /**
   * Of these buckets there is only an old image, in files that are to go. Those that are not here any more need none.
   */
  renew(buckets: readonly number[]): void {
    if (this.isBroken) return
    for (const bucket of buckets) {
      // A large image fills many files, and the end of each asks for it again.
      if (this.#snapshots.has(bucket)) continue
      if (this.#state[bucket] === WHOLE) this.#snapshots.stale.add(bucket)
      else if (this.#state[bucket] === OFF && this.isOn && !this.kept.has(bucket))
        this.#line(LOG_SNAPSHOT_BEGIN, bucket, SNAPSHOT_DROPPED)
    }
    this.flush()
  }

  /** The bucket is here, whole, and goes on in the epoch that `Effects` has: as ours, or as a copy. */
  hold(bucket: number, isOurs = false): void {
    if (!this.#isWriting) return
    if (this.#state[bucket] !== WHOLE) return this.#beginSnapshot(bucket)
    this.#line(LOG_EPOCH, bucket)
    // What came while it was a copy is durable with the next entry, which has this line.
    if (isOurs && this.mode === 'always') this.#unsaved.set(bucket, this.#mark + 1)
  }

  /**
   * What is here of the bucket is not continued. `isGone`: the log says so, and no restore takes its old state for the
   * current one.
   */
  forget(bucket: number, isGone = false): void {
    if (isGone && this.#isWriting && this.#state[bucket] !== OFF && !this.kept.has(bucket))
      this.#line(LOG_SNAPSHOT_BEGIN, bucket, SNAPSHOT_DROPPED)
    this.#state[bucket] = OFF
    this.#empty.delete(bucket)
    this.#snapshots.cancel(bucket)
    this.#unsaved.delete(bucket)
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

  /** A master begins to send an image of the bucket, which is empty until then. */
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
    // Its beginning came while nothing was written.
    this.#beginSnapshot(bucket)
    this.#owed.add(bucket)
  }

  /** Records that a master sent, as they were applied. */
  received(kind: typeof LOG_RECORDS | typeof LOG_SNAPSHOT, body: Buffer): void {
    if (this.#isWriting) this.#append(kind, body)
    const awaited = this.window.awaitedMark(kind === LOG_SNAPSHOT ? PORTIONS_FOR_SNAPSHOTS : PORTIONS_FOR_CHANGES)
    this.#receivedMark = Math.max(this.#receivedMark, awaited)
  }

  /** Records of this node as master. */
  changed(frames: Buffer, ticket: number): void {
    if (!this.isOn) return
    if (!this.isBroken) this.#append(LOG_RECORDS, frames)
    this.#await(ticket)
  }

  /** As `changed`, of rows that become one entry. */
  changedRows(rows: readonly Buffer[], ticket: number): void {
    if (!this.isOn) return
    if (!this.isBroken) this.#appendRows(LOG_RECORDS, rows)
    this.#await(ticket)
  }

  /** The bucket has changes that the log was not given: it gets a new snapshot. */
  rewrite(bucket: number): void {
    if (!this.#isWriting || this.#state[bucket] === OFF) return
    this.#snapshots.stale.delete(bucket)
    this.#beginSnapshot(bucket)
  }

  #await(ticket: number): void {
    // Of a broken disk the first one says it all.
    const isAwaited = this.mode === 'always' && !this.acksEarly
    if (isAwaited && (!this.isBroken || this.turns.isEmpty)) this.turns.add(ticket, this.#mark)
  }

  /** Nothing of the bucket may be acknowledged: this disk could not give it back. */
  isUnsaved(bucket: number): boolean {
    return this.#unsaved.size > 0 && this.mode === 'always' && this.#unsaved.has(bucket)
  }

  /** What must be durable before what was received until now may be acknowledged. */
  get ackMark(): number {
    if (!this.isOn) return 0
    if (this.isBroken) return this.mode === 'always' ? this.#mark + 1 : 0
    this.flush()
    if ((this.mode === 'always' && !this.acksEarly) || this.#owed.size > 0) return this.#mark
    return Math.max(this.#snapshotMark, this.#receivedMark)
  }

  /** What was received up to here may be acknowledged. */
  get released(): number {
    return this.isBroken && this.mode !== 'always' ? Number.POSITIVE_INFINITY : this.#released
  }

  /** Entries up to this one are durable. */
  logged(mark: number): void {
    if (this.isBroken) return
    this.window.release(mark)
    this.turns.release(mark)
    for (const [bucket, end] of this.#unsaved) {
      if (end > mark) continue
      this.#unsaved.delete(bucket)
      this.#owed.delete(bucket)
    }
    if (this.#owed.size === 0) this.#released = mark
  }

  /** Hands on what was gathered. */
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

  /** Goes on with images. True if there is more to do at once. */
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

  /** At the position where the bucket is. */
  #line(kind: number, bucket: number, code = SNAPSHOT_FIRST, seq = this.#effects.settledSeq(bucket)): void {
    if (this.#lineKind !== kind && this.#lines.length > 0) this.#writeLines()
    this.#lineKind = kind
    const epoch = this.#effects.epoch[bucket]!
    this.#lines.push({bucket, epoch, seq, code})
  }
}
