/**
 * The stream from one master to one backup. For each bucket it has a CLEAR, the snapshot in steps, and every change
 * since the CLEAR, in order. The backup sets the pace by reading.
 *
 *   NONE --follow--> QUEUED --its turn--> COPYING --the snapshot ends--> CURRENT
 *
 * A bucket is *dropped*, back to NONE, when this node stops serving it, when its epoch changes or when a change of it
 * was missed. The backup then asks the bucket's master for it again.
 */
import {isReceipt} from '../../../record/receipt.ts'
import {BUCKET_COUNT} from '../../../constants.ts'
import {RecordCursor, RecordWriter, walkSealed} from '../../../record/codec.ts'
import {BucketSnapshot} from '../../storage/keyspace/bucket-snapshot.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {Roles} from '../../cluster/replication/roles.ts'
import type {ReplicaSets} from '../../cluster/replication/replica-sets.ts'

const NONE = 0
const QUEUED = 1
const COPYING = 2
const CURRENT = 3

/** How many snapshot records one read of the backup may produce. That delays clients by about 2 ms. */
const READ_BUDGET = 2_000
const READ_BYTES = 4 * 1024 * 1024
const PIECE_BYTES = 256 * 1024
/**
 * A backup with this many unread bytes cannot keep up with the changes. All its buckets are dropped, which frees the
 * memory.
 */
const UNREAD_BYTES_MAX = 128 * 1024 * 1024

export interface FeedSource {
  readonly effects: Effects
  readonly roles: Roles
  readonly pause: {readonly isOn: boolean}
  readonly commits: {readonly hasPrepared: boolean}
}

export interface FeedPage {
  /** Whole records, back to back. */
  readonly records: readonly Buffer[]
  /** The buckets that were dropped. No further records follow for them. */
  readonly dropped: readonly number[]
  /** The number of buckets whose snapshots are not finished. */
  readonly left: number
  /** True if this page brings all of the backup's buckets up to date. */
  readonly isCurrent: boolean
}

export class Feed {
  readonly #data: FeedSource
  readonly #sets: ReplicaSets
  readonly #state = new Uint8Array(BUCKET_COUNT)
  /** For each bucket whose snapshot has begun, the epoch and seq that the feed has reached. */
  readonly #epoch = new Uint32Array(BUCKET_COUNT)
  readonly #seq = new Float64Array(BUCKET_COUNT)
  readonly #queue = new Set<number>()
  readonly #writer = new RecordWriter()
  readonly #cursor = new RecordCursor()
  #snapshot: BucketSnapshot | null = null
  readonly #dropped: number[] = []
  #pieces: Buffer[] = []
  #piece = Buffer.alloc(0)
  #used = 0
  #unreadBytes = 0

  constructor(data: FeedSource, sets: ReplicaSets) {
    this.#data = data
    this.#sets = sets
  }

  /** Queues the given buckets that this node serves, and returns them. */
  follow(buckets: readonly number[]): number[] {
    const dropped = new Set(this.#dropped)
    const isFree = (bucket: number): boolean => this.#state[bucket] === NONE && !dropped.has(bucket)
    const taken = buckets.filter((bucket) => this.#data.roles.isServing(bucket) && isFree(bucket))
    for (const bucket of taken) {
      this.#state[bucket] = QUEUED
      this.#queue.add(bucket)
    }
    return taken
  }

  /** Receives the frames of this node's changes, the same ones that go to replicas. */
  readonly tap = (frames: Buffer): void => {
    if (this.#unreadBytes > UNREAD_BYTES_MAX) return this.#dropAll()
    walkSealed(frames, this.#cursor, this.#takeChange)
  }

  readonly #takeChange = (record: RecordCursor): void => {
    const {bucket} = record
    if (this.#state[bucket]! < COPYING) return
    if (record.epoch !== this.#epoch[bucket] || record.firstSeq !== this.#seq[bucket]! + 1) return this.#drop(bucket)
    this.#seq[bucket] = record.seq
    this.#take(record)
  }

  readonly #take = (record: RecordCursor): void => {
    if (isReceipt(record)) return
    const {buf, recordOff, recordEnd} = record
    const bytes = recordEnd - recordOff
    if (this.#used + bytes > this.#piece.length) {
      this.#endPiece()
      this.#piece = Buffer.allocUnsafeSlow(Math.max(PIECE_BYTES, bytes))
    }
    this.#used += buf.copy(this.#piece, this.#used, recordOff, recordEnd)
    this.#unreadBytes += bytes
  }

  #endPiece(): void {
    if (this.#used > 0) this.#pieces.push(this.#piece.subarray(0, this.#used))
    this.#piece = this.#piece.subarray(this.#used)
    this.#used = 0
  }

  read(): FeedPage {
    this.#catchUp()
    if (this.#unreadBytes < READ_BYTES) this.#copy()
    this.#endPiece()
    let [count, bytes] = [0, 0]
    while (count < this.#pieces.length && bytes < READ_BYTES) bytes += this.#pieces[count++]!.length
    const records = this.#pieces.splice(0, count)
    this.#unreadBytes -= bytes
    const dropped = this.#unreadBytes === 0 ? this.#dropped.splice(0) : []
    return {records, dropped, left: this.#left, isCurrent: this.#isCurrent}
  }

  /** True if nothing has changed since a page that was current. */
  isUnchanged(): boolean {
    this.#catchUp()
    return this.#isCurrent
  }

  /** The number of keys in the feed's buckets. */
  get keys(): number {
    const {keyspace} = this.#data.effects
    return this.#state.reduce((sum, state, bucket) => sum + (state === NONE ? 0 : keyspace.visibleCount(bucket)), 0)
  }

  get #left(): number {
    return this.#queue.size + Number(this.#snapshot !== null)
  }

  /** No bucket is prepared during the pause of a cut. So without one, every transaction is whole in it or absent. */
  get #isCurrent(): boolean {
    if (this.#data.pause.isOn && this.#data.commits.hasPrepared) return false
    return this.#left + this.#unreadBytes + this.#dropped.length === 0
  }

  /**
   * Takes in this turn's changes, and drops the buckets that missed a change, changed their epoch or are no longer
   * served.
   */
  #catchUp(): void {
    this.#sets.flush()
    const {effects, roles} = this.#data
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      const state = this.#state[bucket]!
      if (state === NONE) continue
      const isAtPosition =
        state === QUEUED ||
        (effects.epoch[bucket] === this.#epoch[bucket] && effects.settledSeq(bucket) === this.#seq[bucket])
      if (!isAtPosition || !roles.isServing(bucket)) this.#drop(bucket)
    }
  }

  #copy(): void {
    for (let budget = READ_BUDGET; budget > 0 && (this.#snapshot ??= this.#beginNext()) !== null;) {
      budget = this.#snapshot.step(budget)
      if (budget <= 0) break
      this.#state[this.#snapshot.bucket] = CURRENT
      this.#snapshot = null
    }
    if (this.#writer.pendingBytes > 0) walkSealed(this.#writer.frame(), this.#cursor, this.#take)
  }

  /**
   * Starts the next snapshot, or returns null if no bucket can start now. A bucket in a long change must wait, because
   * that change may have no records.
   */
  #beginNext(): BucketSnapshot | null {
    const {effects} = this.#data
    for (const bucket of this.#queue) {
      if (effects.isBusy(bucket) || this.#sets.isLate(bucket)) continue
      this.#queue.delete(bucket)
      this.#state[bucket] = COPYING
      const epoch = (this.#epoch[bucket] = effects.epoch[bucket]!)
      const seq = (this.#seq[bucket] = effects.seq[bucket]!)
      this.#writer.clear(bucket, epoch, seq, effects.time)
      return new BucketSnapshot(effects, bucket, this.#writer, false)
    }
    return null
  }

  #drop(bucket: number): void {
    this.#state[bucket] = NONE
    this.#queue.delete(bucket)
    this.#dropped.push(bucket)
    if (this.#snapshot?.bucket === bucket) this.#snapshot = null
  }

  #dropAll(): void {
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) if (this.#state[bucket] !== NONE) this.#drop(bucket)
    this.#pieces = []
    this.#used = this.#unreadBytes = 0
  }
}
