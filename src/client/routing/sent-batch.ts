/**
 * One batch in flight (protocol/batch-state.ts), for a sender outside the cluster, which learns of masters only from
 * hand-backs (protocol/kvbatch.ts). The client library and `kv proxy` share it.
 *
 * The owner must keep one rule: until the batch is answered, it sends no later request for that database or bucket. Nor
 * does it begin a batch while reads without a header are unanswered. Otherwise a read that is sent again could see a
 * later write.
 */
import {BatchState, type AttemptFlags, type BatchContent} from '../../protocol/batch-state.ts'
import {parseHandBack, runRequest, type HandBack} from '../../protocol/kvbatch.ts'
import {swappedInBatch} from '../../protocol/spread-rules.ts'
import type {BatchHeader} from '../../protocol/batch-header.ts'
import type {RetrySessions} from '../../protocol/retry-sessions.ts'

/** The positions of a batch are 16 bits, and a node keeps no more than this in flight. */
export const BATCH_REQUESTS_MAX = 1024

/** The stamp and the tag are the last that the connection has received. */
export type StampedContent = BatchContent & {readonly stamp: number}

export class SentBatch {
  /**
   * How many requests the next batch should have. In the spread database a node ends a batch before a write that must
   * wait for the earlier ones. Without this, a pipeline of such writes would send its whole rest again for each.
   */
  countMax = BATCH_REQUESTS_MAX
  readonly #sessions: RetrySessions
  readonly #state: BatchState
  /** The session id of the last batch, whose hand-backs may still arrive. */
  #id = ''
  #stamp = 0
  #wasCut = false

  constructor(sessions: RetrySessions) {
    this.#sessions = sessions
    this.#state = new BatchState(sessions)
  }

  get count(): number {
    return this.#state.count
  }

  get doubtCount(): number {
    return this.#state.doubtCount
  }

  isTooOld(nowMs: number): boolean {
    return this.#state.isTooOld(nowMs)
  }

  /**
   * Begins a new batch with the unanswered requests and those behind them. `doubtCount` must be 0. `beside`: a batch
   * for another bucket that was begun in this turn and is not sent yet; the two share a session.
   */
  begin(content: StampedContent, nowMs: number, beside?: SentBatch): void {
    this.#state.drop()
    const shared = beside === undefined ? null : beside.#state.session
    if (shared !== null) shared.buckets++
    const session = shared ?? this.#sessions.borrow()
    this.#state.begin(session, content, nowMs)
    this.#id = session.id
    this.#stamp = content.stamp
    this.#wasCut = false
  }

  /** `KVBATCH RUN` for the next attempt, which has `count` requests. The result is overwritten by the next call. */
  header(nowMs: number, flags?: AttemptFlags): Buffer {
    return runRequest(this.nextAttempt(nowMs, flags))
  }

  /** The fields of that header, which the next call overwrites too. */
  nextAttempt(nowMs: number, flags?: AttemptFlags): BatchHeader {
    return this.#state.nextAttempt(this.#stamp, nowMs, flags)
  }

  /** Parses a hand-back. Null if the error is the request's own reply. */
  handBackIn(errorText: string): HandBack | null {
    return parseHandBack(this.#id, errorText)
  }

  /** True if the error means that this request has not run, and must go to a new batch because of SWAPDB. */
  isSwapRefusal(errorText: string): boolean {
    return errorText === swappedInBatch(this.#id)
  }

  /** Records that the first `count` unanswered requests have their replies, or were given up. */
  answered(count: number): void {
    const state = this.#state
    if (state.count > 0 && count >= state.count && !this.#wasCut)
      this.countMax = Math.min(BATCH_REQUESTS_MAX, this.countMax + state.end)
    state.answered(count)
  }

  /** The connection was lost with an attempt under way. A blocking command outlives any number of masters. */
  lost(): void {
    const state = this.#state
    state.mayHaveRun()
    if (!state.isBlocking && state.count > 0) state.noteLoss(state.count, state.beganAt)
  }

  /**
   * Called for the first request of an attempt that was handed back. Each new master rejects the stamp as stale once,
   * which distinguishes a lost master from a lost connection.
   */
  handedBack({reason, stamp, isPartial}: HandBack): void {
    const state = this.#state
    this.#wasCut = reason === 'back' && state.first > 0
    if (this.#wasCut) this.countMax = state.first
    if (isPartial) state.mayHaveRun()
    if (reason === 'lost') this.lost()
    else if (reason === 'unserved') state.unserved()
    else if (reason === 'stale') {
      this.#stamp = stamp
      state.masterChanged()
    }
  }
}
