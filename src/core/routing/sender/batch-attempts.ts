/**
 * Sends a session's requests in batches that run once (master/batch-runner.ts is the master's side).
 *
 * A batch consists of all requests that are waiting when it begins, and the next batch begins when it is answered. With
 * two in flight, a write of the second could overtake a repeated read of the first. Reads that no write follows need no
 * header, and do not wait for earlier reads.
 *
 * protocol/batch-state.ts has what follows when a stream is lost. All streams that are lost in one epoch of the bucket
 * count as one lost master, and blocked clients keep waiting.
 */
import {SPREAD_TAG} from '../../../base/spread.ts'
import {BatchState} from '../../../protocol/batch-state.ts'
import {ERR_NO_MASTER, ERR_OUTCOME_UNKNOWN} from '../../../protocol/kvbatch.ts'
import type {BatchHeader} from '../../../protocol/batch-header.ts'
import type {Attempts, Outgoing} from '../outgoing/attempts.ts'
import type {Dispatch} from '../outgoing/dispatch.ts'
import type {MasterStream} from '../outgoing/master-stream.ts'
import type {BorrowedSession} from '../../../protocol/retry-sessions.ts'
import type {Carrier} from '../../../tunnel/stream.ts'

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
  readonly #batch: BatchState
  #bucket = 0
  /** True if the first request has no batch, and may have run. */
  #isLostForGood = false
  /** When the last attempt was sent, in monotonic ms, and the bucket's epoch then. */
  #sentAt = 0
  #epoch = 0

  constructor(dispatch: Dispatch, outgoing: Outgoing) {
    this.#dispatch = dispatch
    this.#outgoing = outgoing
    this.#batch = new BatchState(dispatch.retrySessions)
  }

  get isInDoubt(): boolean {
    return this.#isLostForGood || this.#batch.doubtCount > 0
  }

  get isRetrying(): boolean {
    return this.isInDoubt
  }

  get bucket(): number {
    return this.#batch.doubtCount > 0 ? this.#bucket : this.#outgoing.bucketIn(this.#dispatch.engine.databases)
  }

  get sendable(): number {
    const {count, sentCount, writeCount} = this.#outgoing.unanswered
    if (this.#batch.session !== null) return this.#batch.count
    return writeCount === 0 ? count : sentCount
  }

  finalError(): string | null {
    if (!this.isInDoubt) return null
    const {sendsBatches, loop} = this.#dispatch
    return this.#isLostForGood || !sendsBatches || this.#batch.isTooOld(loop.now()) ? ERR_OUTCOME_UNKNOWN : null
  }

  begin(master: MasterStream, isWatchLost: boolean): void {
    const {exclusive, unanswered} = this.#outgoing
    const batch = this.#batch
    const epoch = this.#dispatch.engine.cluster?.map.epoch[this.bucket] ?? 0
    if (epoch !== this.#epoch) batch.masterChanged()
    this.#sentAt = this.#dispatch.loop.now()
    this.#epoch = epoch
    this.#outgoing.tellState(master)
    if (!this.isInDoubt) {
      batch.drop()
      if (unanswered.writeCount === 0 && !batch.isAnySpent && exclusive?.kind !== 'blocking') return
      this.#beginBatch()
    }
    master.beginBatch(this.#nextHeader(isWatchLost))
  }

  #beginBatch(): void {
    const {databases} = this.#dispatch.engine
    const {unanswered, database, streams, exclusive} = this.#outgoing
    const {tag, isSpread} = databases.of(database)
    const {count, writeCount} = unanswered
    const isBlocking = exclusive?.kind === 'blocking'
    this.#bucket = this.#outgoing.bucketIn(databases)
    this.#batch.begin(streams.borrow(isSpread), {count, writeCount, tag, isBlocking}, this.#sentAt)
  }

  #nextHeader(isWatchLost: boolean): BatchHeader {
    const {stamps, engine} = this.#dispatch
    const {database, exclusive, recalled} = this.#outgoing
    const stamp = engine.cluster === null ? 0 : stamps.of(this.#bucket, engine.cluster)
    const waitedMs = exclusive?.kind === 'blocking' ? this.#sentAt - exclusive.since : 0
    const header = this.#batch.nextAttempt(stamp, this.#sentAt, {waitedMs, isWatchLost, isRecalled: recalled !== null})
    header.bucket = this.#bucket
    header.database = database
    return header
  }

  /** Called when a master has handed the batch back. `promotedAt` is the Raft index at which it became master. */
  handedBack(promotedAt: number): void {
    if (this.#batch.session !== null) this.#dispatch.stamps.raise(this.#bucket, promotedAt)
  }

  answered(count: number): void {
    this.#batch.answered(count)
    this.#isLostForGood &&= count === 0
  }

  /** Takes over requests that were in flight on a lost lane. The next attempt continues that lane's batch. */
  lostOnLane({session, stamp, sentAt, first, epoch, tunnel}: LaneAttempt): void {
    const {count, writeCount} = this.#outgoing.unanswered
    this.#sentAt = sentAt
    this.#epoch = epoch
    if (session !== null && writeCount > 0) {
      session.buckets++
      this.#bucket = this.#outgoing.keyBucket
      this.#batch.begin(session, {count, writeCount, tag: SPREAD_TAG, resumesAt: first}, sentAt)
      this.#dispatch.stamps.raise(this.#bucket, stamp)
    }
    this.lost(tunnel, count)
  }

  lost(tunnel: Carrier, sentCount = this.#outgoing.unanswered.sentCount): void {
    const {cluster, roles} = this.#dispatch.engine
    const kind = this.#outgoing.exclusive?.kind
    // Injected bug: ignore the loss, so that the requests go out as a new batch and find no receipt.
    if (cluster?.map.injectedBugs.has('forward-twice')) return
    // A node without a lease counts no loss: it may be replaying failovers from long before the request.
    if (kind !== 'blocking' && !roles.isCutOff)
      this.#batch.noteLoss(sentCount, this.#sentAt, this.#dispatch.wasTooBusy(tunnel))
    this.#batch.mayHaveRun()
    this.#isLostForGood = kind === 'unrepeatable' && this.#batch.session === null
  }

  unserved(): void {
    this.#batch.unserved()
    this.#isLostForGood = false
  }

  errors(): string[] {
    const doubtCount = this.#isLostForGood ? 1 : this.#batch.doubtCount
    const {count} = this.#outgoing.unanswered
    return Array.from({length: count}, (_, i) => (i < doubtCount ? ERR_OUTCOME_UNKNOWN : ERR_NO_MASTER))
  }
}
