/**
 * The unanswered requests of one session for one bucket of the spread database. Its batch sender treats them as those
 * of an ordinary database.
 */
import {repliesIn} from '../../../resp/reply-elements.ts'
import {BatchSender, type Addressee} from '../sender/batch-sender.ts'
import type {HandBack} from '../../../protocol/kvbatch.ts'
import type {Dispatch} from '../outgoing/dispatch.ts'
import type {SessionStreams} from '../outgoing/session-streams.ts'
import type {Split} from './split.ts'

/** So many idle queues are kept for all sessions together. */
const SPARE_MAX = 4096

/** One request of the client, until its reply has left. */
export class Slot {
  /** Null: it has one piece, whose reply is the client's. */
  readonly merge: Split['merge'] | null
  /** Its pieces without a reply. */
  owed: number
  /** By piece. */
  replies: (readonly Buffer[])[] = []
  /** Of another sender's batch: why pieces were handed back. */
  handBacks: HandBack[] | null = null
  /** Of another sender's batch: a piece that may write has its reply. */
  hasRun = false
  /** The pieces that were handed back, or have found no master. */
  failedCount = 0
  /** Invalidations that must follow the reply. */
  followers: (() => void)[] | null = null

  constructor(pieces: number, merge: Slot['merge']) {
    this.owed = pieces
    this.merge = merge
  }
}

export interface QueueOwner {
  /** The next piece of this queue has its reply. */
  take(queue: BucketQueue, slot: Slot, piece: number, reply: readonly Buffer[]): void
  /** The queue's sender has let go of the pieces that were answered. */
  answered(queue: BucketQueue): void
}

export class BucketQueue implements Addressee {
  readonly sender: BatchSender
  owner: QueueOwner
  /** Of each unanswered piece, from `#next` on: its slot, and its number there. */
  readonly #slots: Slot[] = []
  readonly #pieces: number[] = []
  #next = 0

  constructor(dispatch: Dispatch, streams: SessionStreams, owner: QueueOwner) {
    this.owner = owner
    this.sender = new BatchSender(dispatch, streams, this)
  }

  /** The sender was given a request. */
  expect(slot: Slot, piece: number): void {
    this.#slots.push(slot)
    this.#pieces.push(piece)
  }

  relay(bytes: Buffer, from: number, to: number): void {
    if (this.#slots.length - this.#next === 1) this.relayPieces([bytes.subarray(from, to)])
    else for (const reply of repliesIn(bytes, from, to)) this.relayPieces([reply])
  }

  relayPieces(reply: readonly Buffer[]): void {
    const next = this.#next++
    this.owner.take(this, this.#slots[next]!, this.#pieces[next]!, reply)
  }

  executed(): void {
    // A transaction that is split does not change its session.
  }

  answered(): void {
    if (2 * this.#next >= this.#slots.length) this.#forget()
    this.owner.answered(this)
  }

  #forget(): void {
    if (this.#next === this.#slots.length) this.#slots.length = this.#pieces.length = 0
    else for (const list of [this.#slots, this.#pieces]) list.splice(0, this.#next)
    this.#next = 0
  }

  reroute(): void {
    // Its sender always knows the bucket.
  }
}

/** A pipeline needs a queue for nearly each request, and a new one costs more than the request. */
export class QueuePool {
  readonly #dispatch: Dispatch
  readonly #spare: BucketQueue[] = []

  constructor(dispatch: Dispatch) {
    this.#dispatch = dispatch
  }

  take(streams: SessionStreams, owner: QueueOwner): BucketQueue {
    const queue = this.#spare.pop() ?? new BucketQueue(this.#dispatch, streams, owner)
    queue.owner = owner
    queue.sender.streams = streams
    return queue
  }

  /** It has no unanswered request. */
  giveBack(queue: BucketQueue): void {
    queue.sender.passed = null
    if (this.#spare.length < SPARE_MAX) this.#spare.push(queue)
  }
}
