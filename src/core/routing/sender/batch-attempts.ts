/**
 * Sends a session's requests in batches that run once (master/batch-runner.ts is the master's side).
 *
 * A batch consists of all requests that are waiting when it begins, and the next batch begins when it is answered. With
 * two in flight, a write of the second could overtake a repeated read of the first. Reads that no write follows need no
 * header, and do not wait for earlier reads.
 *
 * When a stream is lost, the batch is *in doubt* and is sent again under its number. It keeps its tag too, so that
 * SWAPDB cannot lead it away from its receipt. Requests that are known not to have run begin a new batch.
 *
 * A request that has outlived too many masters is not run again (protocol/lost-masters.ts). All connections that are
 * lost in one epoch of the bucket count as one master, and blocked clients keep waiting.
 */
import {assert} from '../../../base/assert.ts'
import {RECEIPT_MS} from '../../../constants.ts'
import {BatchHeader} from '../../../protocol/batch-header.ts'
import {ERR_NO_MASTER, ERR_OUTCOME_UNKNOWN} from '../../../protocol/kvbatch.ts'
import {LostMasters} from '../../../protocol/lost-masters.ts'
import {SPREAD_TAG} from '../../../base/spread.ts'
import type {Attempts, Outgoing} from '../outgoing/attempts.ts'
import type {Dispatch} from '../outgoing/dispatch.ts'
import type {MasterStream} from '../outgoing/master-stream.ts'
import type {BorrowedSession} from '../../../protocol/retry-sessions.ts'
import type {Carrier} from '../../../tunnel/stream.ts'

/**
 * An older batch in doubt is not sent again, because its receipt may have expired. That can happen if this process was
 * frozen.
 */
const DOUBT_MS_MAX = RECEIPT_MS / 2
/** One header object, which all senders reuse. */
const HEADER = new BatchHeader()

interface Loss {
  /** The number of unanswered requests, from the front, that were in flight. */
  count: number
  readonly isTooBusy: boolean
  /** When the first of the lost attempts was sent, in monotonic ms. */
  readonly sentAt: number
}

/** A first attempt on a lane (spread/lane-sender.ts). */
interface LaneAttempt {
  /** Null if no request of the lane's batch writes. */
  readonly session: BorrowedSession | null
  readonly stamp: number
  readonly sentAt: number
  /** The position of the bucket's first unanswered request. */
  readonly first: number
  readonly epoch: number
  readonly tunnel: Carrier
}

export class BatchAttempts implements Attempts {
  readonly #dispatch: Dispatch
  readonly #outgoing: Outgoing
  /** Null if no batch is in progress. The fields that describe the batch are then meaningless. */
  #session: BorrowedSession | null = null
  #tag = 0
  #bucket = 0
  #attempt = 0
  /** Positions in the batch: of the first unanswered request, after the last request, and after the last write. */
  #first = 0
  #end = 0
  #writeEnd = 0
  /** Monotonic ms. */
  #beganAt = 0
  /** The number of unanswered requests, from the front, that may have run. */
  #doubtCount = 0
  readonly #lostMasters = new LostMasters()
  /** When the last attempt was sent, in monotonic ms, and the bucket's epoch then. */
  #sentAt = 0
  #epoch = 0
  /** The streams lost in `#epoch`, merged. They count as one lost master once the bucket has a new epoch. */
  #loss: Loss | null = null

  constructor(dispatch: Dispatch, outgoing: Outgoing) {
    this.#dispatch = dispatch
    this.#outgoing = outgoing
  }

  get isInDoubt(): boolean {
    return this.#doubtCount > 0
  }

  get isRetrying(): boolean {
    return this.isInDoubt
  }

  get bucket(): number {
    const isBound = this.isInDoubt && this.#session !== null
    return isBound ? this.#bucket : this.#outgoing.bucketIn(this.#dispatch.engine.databases)
  }

  get sendable(): number {
    const {count, sentCount, writeCount} = this.#outgoing.unanswered
    if (this.#session !== null) return this.#end - this.#first
    return writeCount === 0 ? count : sentCount
  }

  finalError(): string | null {
    if (!this.isInDoubt) return null
    const {sendsBatches, loop} = this.#dispatch
    const isTooOld = this.#outgoing.exclusive?.kind !== 'blocking' && loop.now() - this.#beganAt > DOUBT_MS_MAX
    return this.#session === null || !sendsBatches || isTooOld ? ERR_OUTCOME_UNKNOWN : null
  }

  begin(master: MasterStream, isWatchLost: boolean): void {
    const {exclusive, unanswered} = this.#outgoing
    const epoch = this.#dispatch.engine.cluster?.map.epoch[this.bucket] ?? 0
    if (this.#loss !== null && epoch !== this.#epoch) this.#countLoss(this.#loss)
    this.#sentAt = this.#dispatch.loop.now()
    this.#epoch = epoch
    this.#outgoing.tellState(master)
    if (!this.isInDoubt) {
      this.#endBatch()
      if (unanswered.writeCount === 0 && !this.#lostMasters.isAnySpent && exclusive?.kind !== 'blocking') return
      this.#beginBatch()
    }
    master.beginBatch(this.#fillHeader(isWatchLost))
  }

  #countLoss({count, sentAt, isTooBusy}: Loss): void {
    this.#loss = null
    this.#lostMasters.add(count, sentAt, isTooBusy)
  }

  #beginBatch(): void {
    assert(this.#session === null && !this.isInDoubt, 'a batch that may have run keeps its number')
    const {engine} = this.#dispatch
    const {unanswered, database, streams} = this.#outgoing
    const {tag, isSpread} = engine.databases.of(database)
    this.#session = streams.borrow(isSpread)
    this.#tag = tag
    this.#bucket = this.#outgoing.bucketIn(engine.databases)
    this.#attempt = this.#first = 0
    this.#end = unanswered.count
    this.#writeEnd = unanswered.writeCount
    this.#beganAt = this.#sentAt
  }

  #fillHeader(isWatchLost: boolean): BatchHeader {
    const {stamps, engine} = this.#dispatch
    const {database, exclusive, recalled} = this.#outgoing
    const session = this.#session!
    const bucket = this.#bucket
    HEADER.session = session.id
    HEADER.batch = session.batch
    // A master refuses an attempt below the highest that it has seen of the session, in any bucket.
    HEADER.attempt = session.attempt = this.#attempt = Math.max(this.#attempt + 1, session.attempt)
    HEADER.stamp = engine.cluster === null ? 0 : stamps.of(bucket, engine.cluster)
    HEADER.tag = this.#tag
    HEADER.bucket = bucket
    HEADER.database = database
    HEADER.first = this.#first
    HEADER.end = this.#end
    HEADER.writeEnd = this.#writeEnd
    HEADER.waitedMs = exclusive?.kind === 'blocking' ? Math.floor(this.#sentAt - exclusive.since) : 0
    this.#lostMasters.mark(HEADER, this.#sentAt)
    HEADER.isWatchLost = isWatchLost
    HEADER.isRecalled = recalled !== null
    return HEADER
  }

  /** Ends the batch and returns its retry session. No master will run any more of it. */
  #endBatch(): void {
    if (this.#session !== null) this.#dispatch.retrySessions.giveBack(this.#session)
    this.#session = null
  }

  /** Called when a master has handed the batch back. `promotedAt` is the Raft index at which it became master. */
  handedBack(promotedAt: number): void {
    if (this.#session !== null) this.#dispatch.stamps.raise(this.#bucket, promotedAt)
  }

  answered(count: number): void {
    this.#first += count
    if (this.#first >= this.#end) this.#endBatch()
    this.#doubtCount = Math.max(0, this.#doubtCount - count)
    this.#lostMasters.answered(count)
    if (this.#loss !== null && (this.#loss.count -= count) <= 0) this.#loss = null
  }

  /** Takes over requests that were in flight on a lost lane. The next attempt continues that lane's batch. */
  lostOnLane({session, stamp, sentAt, first, epoch, tunnel}: LaneAttempt): void {
    assert(this.#session === null, "a lane's batch replaces no other")
    const {unanswered, keyBucket} = this.#outgoing
    this.#sentAt = sentAt
    this.#epoch = epoch
    if (session !== null && unanswered.writeCount > 0) {
      session.buckets++
      this.#session = session
      this.#tag = SPREAD_TAG
      this.#bucket = keyBucket
      this.#attempt = 1
      this.#first = first
      this.#end = first + unanswered.count
      this.#writeEnd = first + unanswered.writeCount
      this.#beganAt = sentAt
      this.#dispatch.stamps.raise(keyBucket, stamp)
    }
    this.lost(tunnel, unanswered.count)
  }

  lost(tunnel: Carrier, sentCount = this.#outgoing.unanswered.sentCount): void {
    const {exclusive} = this.#outgoing
    // Injected bug: ignore the loss, so that the requests go out as a new batch and find no receipt.
    if (this.#dispatch.engine.cluster?.map.injectedBugs.has('forward-twice')) return
    const count = Math.max(sentCount, this.#loss?.count ?? 0)
    const isTooBusy = this.#loss?.isTooBusy || this.#dispatch.wasTooBusy(tunnel)
    const sentAt = this.#loss?.sentAt ?? this.#sentAt
    // A node without a lease counts no loss: it may be replaying failovers from long before the request.
    if (exclusive?.kind !== 'blocking' && !this.#dispatch.engine.roles.isCutOff) this.#loss = {count, sentAt, isTooBusy}
    if (this.#session !== null) this.#doubtCount = Math.max(0, this.#writeEnd - this.#first)
    else if (exclusive?.kind === 'unrepeatable') this.#doubtCount = 1
  }

  unserved(): void {
    this.#doubtCount = 0
  }

  errors(): string[] {
    const {count} = this.#outgoing.unanswered
    return Array.from({length: count}, (_, i) => (i < this.#doubtCount ? ERR_OUTCOME_UNKNOWN : ERR_NO_MASTER))
  }
}
