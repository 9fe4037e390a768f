/**
 * The state of one batch in flight, for a sender outside the cluster (protocol/kvbatch.ts). The client library and
 * `kv proxy` share it. It does no I/O: its owner keeps the requests, sends them behind `header`, and reports what came
 * of them.
 *
 * The owner must keep one rule: until the batch is answered, it sends no later request for that database or bucket. Nor
 * does it begin a batch while reads without a header are unanswered. Otherwise a read that is sent again could see a
 * later write.
 *
 * A batch that may have run is *in doubt*. It is sent again under its number, with its tag and its stamp. Requests that
 * are known not to have run begin a new batch. protocol/lost-masters.ts says when a request is not run again.
 */
import {assert} from '../../base/assert.ts'
import {RECEIPT_MS} from '../../constants.ts'
import {BatchHeader} from '../../protocol/batch-header.ts'
import {parseHandBack, runRequest, type HandBack} from '../../protocol/kvbatch.ts'
import {LostMasters} from '../../protocol/lost-masters.ts'
import {swappedInBatch} from '../../protocol/spread-rules.ts'
import type {BorrowedSession, RetrySessions} from '../../protocol/retry-sessions.ts'

/** The positions of a batch are 16 bits, and a node keeps no more than this in flight. */
export const BATCH_REQUESTS_MAX = 1024
/** A process that was frozen for longer cannot count on the receipt any more. */
const DOUBT_MS_MAX = RECEIPT_MS / 2
/** One header object that all senders reuse. */
const HEADER = new BatchHeader()

/** The requests of a new batch. */
export interface BatchContent {
  readonly count: number
  /** The number of requests up to and including the last one that may write. */
  readonly writeCount: number
  /** The last stamp that this connection received. */
  readonly stamp: number
  /** The last tag that was received for the requests' database, or its index if none was. */
  readonly tag: number
  /** True for a single blocking command. Such a batch is never spent, however many masters fail, and never too old. */
  readonly isBlocking?: boolean
}

/** Header fields that only an attempt of a blocking command or a transaction has. */
export interface AttemptFlags {
  readonly waitedMs?: number
  /** The transaction watched keys, but on the connection of an earlier attempt. */
  readonly isWatchLost?: boolean
  /** The client has stopped waiting. The node answers from the receipt, or with `unserved`. */
  readonly isRecalled?: boolean
}

export class SentBatch {
  /**
   * How many requests the next batch should have. In the spread database a node ends a batch before a write that must
   * wait for the earlier ones. Without this, a pipeline of such writes would send its whole rest again for each.
   */
  countMax = BATCH_REQUESTS_MAX
  readonly #sessions: RetrySessions
  #session: BorrowedSession | null = null
  /** The session id of the last batch, whose hand-backs may still arrive. */
  #id = ''
  #attempt = 0
  #stamp = 0
  #tag = 0
  /** Positions in the batch: the first unanswered request, one past the last request, and one past the last write. */
  #first = 0
  #end = 0
  #writeEnd = 0
  #beganAt = 0
  #isBlocking = false
  #isInDoubt = false
  #wasCut = false
  /** The number of unanswered requests, from the front, that were in flight at the last loss. */
  #lossCount = 0
  /** When the first batch with those requests began. */
  #lossBeganAt = 0
  readonly #lostMasters = new LostMasters()

  constructor(sessions: RetrySessions) {
    this.#sessions = sessions
  }

  /** The number of unanswered requests; 0 if there is no batch. */
  get count(): number {
    return this.#session === null ? 0 : this.#end - this.#first
  }

  /**
   * The number of unanswered requests, from the front, that may have run. Unless it is 0, the batch can only be sent
   * again unchanged, or be given up.
   */
  get doubtCount(): number {
    return this.#isInDoubt ? Math.max(0, this.#writeEnd - this.#first) : 0
  }

  /** True if the batch's receipt may have expired, so that the batch must be given up. */
  isTooOld(nowMs: number): boolean {
    return this.doubtCount > 0 && !this.#isBlocking && nowMs - this.#beganAt > DOUBT_MS_MAX
  }

  /**
   * Begins a new batch with the unanswered requests and those behind them. `doubtCount` must be 0. `beside`: a batch
   * for another bucket that was begun in this turn and is not sent yet; the two share a session.
   */
  begin({count, writeCount, stamp, tag, isBlocking = false}: BatchContent, nowMs: number, beside?: SentBatch): void {
    assert(this.doubtCount === 0, 'a batch that may have run keeps its number')
    this.#release()
    const shared = beside === undefined ? null : beside.#session
    if (shared !== null) shared.buckets++
    this.#session = shared ?? this.#sessions.borrow()
    this.#id = this.#session.id
    this.#attempt = this.#first = 0
    this.#end = count
    this.#writeEnd = writeCount
    this.#stamp = stamp
    this.#tag = tag
    this.#beganAt = nowMs
    this.#isBlocking = isBlocking
    this.#wasCut = false
  }

  /** `KVBATCH RUN` for the next attempt, which has `count` requests. The result is overwritten by the next call. */
  header(nowMs: number, flags?: AttemptFlags): Buffer {
    return runRequest(this.nextAttempt(nowMs, flags))
  }

  /** The fields of that header, which the next call overwrites too. */
  nextAttempt(nowMs: number, flags?: AttemptFlags): BatchHeader {
    const session = this.#session
    assert(session !== null, 'an attempt belongs to a batch')
    HEADER.session = session.id
    HEADER.batch = session.batch
    HEADER.attempt = this.#attempt = this.#attempt === 0 ? 1 : ++session.attempt
    HEADER.stamp = this.#stamp
    HEADER.tag = this.#tag
    HEADER.first = this.#first
    HEADER.end = this.#end
    HEADER.writeEnd = this.#writeEnd
    HEADER.waitedMs = Math.floor(flags?.waitedMs ?? 0)
    this.#lostMasters.mark(HEADER, nowMs)
    HEADER.isWatchLost = flags?.isWatchLost ?? false
    HEADER.isRecalled = flags?.isRecalled ?? false
    return HEADER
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
    this.#first += count
    this.#lossCount = Math.max(0, this.#lossCount - count)
    this.#lostMasters.answered(count)
    if (this.#first < this.#end) return
    if (this.#session !== null && !this.#wasCut) this.countMax = Math.min(BATCH_REQUESTS_MAX, this.countMax + this.#end)
    this.#release()
  }

  /** The connection was lost with an attempt under way. */
  lost(): void {
    this.#isInDoubt = this.#session !== null
    if (this.#lossCount === 0) this.#lossBeganAt = this.#beganAt
    this.#lossCount = this.#isBlocking ? 0 : this.count
  }

  /**
   * Called for the first request of an attempt that was handed back. Each new master rejects the stamp as stale once,
   * which distinguishes a lost master from a lost connection.
   */
  handedBack({reason, stamp, isPartial}: HandBack): void {
    this.#wasCut = reason === 'back' && this.#first > 0
    if (this.#wasCut) this.countMax = this.#first
    if (isPartial) this.#isInDoubt = this.#session !== null
    if (reason === 'lost') this.lost()
    else if (reason === 'unserved') this.#isInDoubt = false
    else if (reason === 'stale') {
      this.#stamp = stamp
      this.#lostMasters.add(this.#lossCount, this.#lossBeganAt)
      this.#lossCount = 0
    }
  }

  #release(): void {
    if (this.#session !== null) this.#sessions.giveBack(this.#session)
    this.#session = null
    this.#isInDoubt = false
  }
}
