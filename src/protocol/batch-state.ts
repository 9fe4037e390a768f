/**
 * What a sender knows of its batch in flight (batch-header.ts). Entry nodes, `kv proxy` and the client library share
 * it. It does no I/O: its owner keeps the requests, and reports what came of them.
 *
 *   none       `begin` numbers the waiting requests
 *   open       no attempt has run the unanswered requests, so they may begin another batch
 *   in doubt   an attempt was lost. It is sent again under its number and with its tag, so that SWAPDB cannot lead it
 *              away from its receipt. The doubt ends with the reply to its last write, or if no attempt has run it
 *
 * lost-masters.ts says when a request is not run again.
 */
import {assert} from '../base/assert.ts'
import {RECEIPT_MS} from '../constants.ts'
import {BatchHeader} from './batch-header.ts'
import {LostMasters} from './lost-masters.ts'
import type {BorrowedSession, RetrySessions} from './retry-sessions.ts'

/** A process that was frozen for longer cannot count on the receipt any more. */
const DOUBT_MS_MAX = RECEIPT_MS / 2
/** One header object that all senders reuse. */
const HEADER = new BatchHeader()

/** The requests of a new batch. */
export interface BatchContent {
  readonly count: number
  /** The number of requests up to and including the last one that may write. */
  readonly writeCount: number
  readonly tag: number
  /** True for a single blocking command. Such a batch is never too old. */
  readonly isBlocking?: boolean
  /** The position of the first request, if the batch has had its first attempt on a lane. */
  readonly resumesAt?: number
}

/** Header fields that only an attempt of a blocking command or a transaction has. */
export interface AttemptFlags {
  readonly waitedMs?: number
  /** The transaction watched keys, but on the connection of an earlier attempt. */
  readonly isWatchLost?: boolean
  /** The client has stopped waiting. The master answers from the receipt, or with `unserved`. */
  readonly isRecalled?: boolean
}

/** Attempts that were lost with one master, as far as the sender knows. */
interface Loss {
  /** The number of unanswered requests, from the front, that were in flight. */
  count: number
  readonly isTooBusy: boolean
  /** When the first of them was sent, in monotonic ms. */
  readonly sentAt: number
}

export class BatchState {
  /** Null if there is no batch. The fields that describe one are then meaningless. */
  session: BorrowedSession | null = null
  /** Positions in the batch: the first unanswered request, one past the last request, and one past the last write. */
  first = 0
  end = 0
  #writeEnd = 0
  /** Monotonic ms. */
  beganAt = 0
  isBlocking = false
  readonly #sessions: RetrySessions
  #attempt = 0
  #tag = 0
  #isInDoubt = false
  #loss: Loss | null = null
  readonly #lostMasters = new LostMasters()

  constructor(sessions: RetrySessions) {
    this.#sessions = sessions
  }

  /** The number of unanswered requests; 0 if there is no batch. */
  get count(): number {
    return this.session === null ? 0 : this.end - this.first
  }

  /**
   * The number of unanswered requests, from the front, that may have run. Unless it is 0, the batch can only be sent
   * again unchanged, or be given up.
   */
  get doubtCount(): number {
    return this.#isInDoubt ? Math.max(0, this.#writeEnd - this.first) : 0
  }

  /** True if a request has outlived so many masters that even a read needs a header, which says so. */
  get isAnySpent(): boolean {
    return this.#lostMasters.isAnySpent
  }

  /** True if the batch's receipt may have expired, so that the batch must be given up. */
  isTooOld(nowMs: number): boolean {
    return this.doubtCount > 0 && !this.isBlocking && nowMs - this.beganAt > DOUBT_MS_MAX
  }

  /** Takes over a session that has a number for this batch. */
  begin(session: BorrowedSession, content: BatchContent, nowMs: number): void {
    assert(this.session === null, 'a batch replaces no other')
    this.session = session
    this.first = content.resumesAt ?? 0
    this.end = this.first + content.count
    this.#writeEnd = this.first + content.writeCount
    this.#attempt = content.resumesAt === undefined ? 0 : 1
    this.#tag = content.tag
    this.beganAt = nowMs
    this.isBlocking = content.isBlocking ?? false
  }

  /** Gives up the batch's number, so that its unanswered requests can begin a new one. */
  drop(): void {
    assert(this.doubtCount === 0, 'a batch that may have run keeps its number')
    if (this.session !== null) this.#sessions.giveBack(this.session)
    this.session = null
    this.#isInDoubt = false
  }

  /** The header of the next attempt, which the next call overwrites. A node adds the bucket and the database. */
  nextAttempt(stamp: number, nowMs: number, flags?: AttemptFlags): BatchHeader {
    const {session} = this
    assert(session !== null, 'an attempt belongs to a batch')
    HEADER.session = session.id
    HEADER.batch = session.batch
    // A master refuses an attempt below the highest that it has seen of the session, in any bucket.
    HEADER.attempt = session.attempt = this.#attempt = Math.max(this.#attempt + 1, session.attempt)
    HEADER.stamp = stamp
    HEADER.tag = this.#tag
    HEADER.bucket = HEADER.database = 0
    HEADER.first = this.first
    HEADER.end = this.end
    HEADER.writeEnd = this.#writeEnd
    HEADER.waitedMs = Math.floor(flags?.waitedMs ?? 0)
    this.#lostMasters.mark(HEADER, nowMs)
    HEADER.isWatchLost = flags?.isWatchLost ?? false
    HEADER.isRecalled = flags?.isRecalled ?? false
    return HEADER
  }

  /** The first `count` unanswered requests have their replies, or were given up. They need not be of a batch. */
  answered(count: number): void {
    this.first += count
    this.#lostMasters.answered(count)
    if (this.#loss !== null && (this.#loss.count -= count) <= 0) this.#loss = null
    if (this.first >= this.end) this.drop()
  }

  /** The last attempt may have run any of the unanswered requests. */
  mayHaveRun(): void {
    this.#isInDoubt = this.session !== null
  }

  /** No attempt has run the unanswered requests, and none will. */
  unserved(): void {
    this.#isInDoubt = false
  }

  /** A connection was lost with the first `count` requests. That counts against them only at `masterChanged`. */
  noteLoss(count: number, sentAt: number, isTooBusy = false): void {
    const loss = this.#loss
    this.#loss = {
      count: Math.max(count, loss?.count ?? 0),
      sentAt: loss?.sentAt ?? sentAt,
      isTooBusy: isTooBusy || loss?.isTooBusy === true,
    }
  }

  masterChanged(): void {
    if (this.#loss !== null) this.#lostMasters.add(this.#loss.count, this.#loss.sentAt, this.#loss.isTooBusy)
    this.#loss = null
  }
}
