/**
 * Passes one attempt of another sender's batch to the masters of the spread database (batch-receiver.ts).
 *
 * Each bucket gets the sender's header, and its requests keep their positions in the whole batch. So a later attempt
 * finds their receipts, through any node and whichever part of the batch it still has. Nothing is sent before the last
 * request has arrived, because a master must know which reads precede a write.
 *
 * When one request is handed back, so are all later ones, although some of those may have run. The hand-back reports
 * that, and the sender keeps the batch's number.
 */
import {SPREAD_TAG} from '../../../base/spread.ts'
import {BatchHeader} from '../../../protocol/batch-header.ts'
import {ERR_OUTCOME_UNKNOWN, handBackText, type HandBack} from '../../../protocol/kvbatch.ts'
import {swappedInBatch} from '../../../protocol/spread-rules.ts'
import {MANY_BUCKETS, type Session} from '../../execution/session/session.ts'
import {transactionBucketOf, requestBucketOf} from '../../execution/database/spread-buckets.ts'
import {PassedAttempts} from '../sender/passed-attempts.ts'
import {CONTROL_POSITION, controlRequest} from '../stream-protocol.ts'
import type {Request} from '../../../resp/request.ts'
import type {Command} from '../../execution/command/command.ts'
import type {Databases} from '../../execution/database/databases.ts'
import type {BatchSender} from '../sender/batch-sender.ts'
import type {Dispatch} from '../outgoing/dispatch.ts'
import type {Slot} from './bucket-queue.ts'

/** Hand-back reasons, the most serious first. The sender gets the first one that any piece has. */
const GRAVEST = ['lost', 'off', 'stale', 'back'] as const

export class PassedPieces {
  /** The batch position of the request that is being added. */
  position = 0
  readonly #dispatch: Dispatch
  readonly #attempt: PassedAttempts
  /** The senders that wait for the attempt's last request. Null once they are released. */
  #held: BatchSender[] | null = []
  /** The hand-back reply, which all later requests get too. Null until a request is handed back. */
  #handBack: readonly Buffer[] | null = null

  constructor(dispatch: Dispatch, attempt: PassedAttempts) {
    this.#dispatch = dispatch
    this.#attempt = attempt
  }

  /** A name for the request that is being added, which is the same in every attempt. */
  get requestName(): string {
    const {session, batch} = this.#attempt.header
    return `${batch} ${this.position} ${session}`
  }

  beforeRequest(sender: BatchSender, position: number): void {
    if (sender.passed === null) {
      const own = {bucket: sender.keyBucket, first: position, end: position, writeEnd: 0}
      const header = Object.assign(new BatchHeader(), this.#attempt.header, own)
      sender.passed = new PassedAttempts(this.#dispatch, header, () => sender)
      if (this.#held === null) sender.plan()
      else this.#held.push(sender)
    }
    if (sender.passed.header.end < position)
      sender.unanswered.prefix(controlRequest(CONTROL_POSITION, String(position)))
  }

  afterRequest({passed}: BatchSender, position: number, isWrite: boolean): void {
    const {header} = passed!
    header.end = position + 1
    if (isWrite) header.writeEnd = header.end
  }

  /** Lets the held senders send. No further request joins this attempt. */
  release(): void {
    for (const sender of this.#held ?? []) sender.plan()
    this.#held = null
  }

  /** Records that this sender has answered a piece of the slot. Returns true if the answer is a hand-back. */
  note({passed}: BatchSender, slot: Slot): boolean {
    const {handBack, header} = passed!
    if (handBack !== null) (slot.handBacks ??= []).push(handBack)
    else slot.hasRun ||= header.writeEnd > 0
    return handBack !== null
  }

  /**
   * Records that pieces of the slot are not sent, because others were handed back. An earlier attempt may have run
   * them.
   */
  noteUnsent({handBacks}: Slot): void {
    if (this.#attempt.header.attempt > 1) handBacks!.push({...handBacks![0]!, reason: 'back'})
  }

  /**
   * Returns the hand-back or error that replaces this request's reply, or null. If a piece of the request was handed
   * back, call this only when all requests are settled.
   */
  replyInstead(slots: readonly Slot[], index: number): readonly Buffer[] | null {
    const {handBacks, hasRun} = slots[index]!
    this.#attempt.answered(1)
    if (this.#handBack !== null || handBacks === null) return this.#handBack
    const rest = slots.slice(index)
    const all = rest.flatMap((slot) => slot.handBacks ?? [])
    const isPartial = rest.some((slot) => slot.hasRun)
    const {databases} = this.#dispatch.engine
    const isSwapped = databases.of(this.#attempt.header.database).tag !== SPREAD_TAG
    // After SWAPDB the request cannot run in this batch, nor be handed back with the rest, of which a part has run.
    if (isPartial && isSwapped && handBacks.every(isUnserved))
      return errorReply(hasRun ? ERR_OUTCOME_UNKNOWN : swappedInBatch(this.#attempt.header.session))
    const reason = GRAVEST.find((one) => all.some((other) => other.reason === one)) ?? (isPartial ? 'back' : 'unserved')
    this.#attempt.end(
      reason,
      all.reduce((newest, {stamp}) => Math.max(newest, stamp), 0),
    )
    const text = handBackText(this.#attempt.header.session, {...this.#attempt.handBack!, isPartial})
    return (this.#handBack = errorReply(text))
  }
}

/**
 * The bucket of a batch on the standalone port, found from an attempt's first request. MANY_BUCKETS means that the
 * batch must be split.
 */
export function bucketOfBatch(
  databases: Databases,
  header: BatchHeader,
  session: Session,
  command: Command,
  request: Request,
): number {
  if (header.tag !== SPREAD_TAG) return databases.withTag(header.tag).bucket
  if (!session.inTransaction)
    return header.end - header.first > 1 ? MANY_BUCKETS : requestBucketOf(databases, command, request)
  return transactionBucketOf(session)
}

function isUnserved({reason}: HandBack): boolean {
  return reason === 'unserved'
}

function errorReply(text: string): Buffer[] {
  return [Buffer.from(`-${text}\r\n`)]
}
