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

/** The most idle queues that the pool keeps, for all sessions together. */
const SPARE_MAX = 4096

/** The state of one client request, until its reply is sent. */
export class Slot {
  /** Merges the pieces' replies. Null if there is only one piece, whose reply goes to the client as it is. */
  readonly merge: Split['merge'] | null
  /** The number of pieces that have no reply yet. */
  owed: number
  /** The replies, indexed by piece. */
  replies: (readonly Buffer[])[] = []
  /** For another sender's batch: the reasons why pieces were handed back. */
  handBacks: HandBack[] | null = null
  /** For another sender's batch: true if a piece that may write has its reply. */
  hasRun = false
  /** The number of pieces that were handed back, or have found no master. */
  failedCount = 0
  /** Invalidations that must follow the reply. */
  followers: (() => void)[] | null = null

  constructor(pieces: number, merge: Slot['merge']) {
    this.owed = pieces
    this.merge = merge
  }
}

export interface QueueOwner {
  /** Receives the reply to this queue's next piece. */
  take(queue: BucketQueue, slot: Slot, piece: number, reply: readonly Buffer[]): void
  /** Called when the queue's sender has dropped the answered pieces. */
  answered(queue: BucketQueue): void
  strayed(queue: BucketQueue): void
}

export class BucketQueue implements Addressee {
  readonly sender: BatchSender
  owner: QueueOwner
  /** For each unanswered piece, from `#next` on: its slot, and its index within that slot. */
  readonly #slots: Slot[] = []
  readonly #pieces: number[] = []
  #next = 0

  constructor(dispatch: Dispatch, streams: SessionStreams, owner: QueueOwner) {
    this.owner = owner
    this.sender = new BatchSender(dispatch, streams, this)
  }

  /** Records which slot and piece the request that was just added to the sender belongs to. */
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
    // Nothing to do: a transaction that is split does not change its session.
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

  strayed(): void {
    this.owner.strayed(this)
  }

  reroute(): void {
    // Nothing to do: a queue's sender always knows its bucket.
  }
}

/** Reuses queues. A pipeline needs a queue for nearly every request, and creating one costs more than the request. */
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

  /** Returns a queue to the pool. It must have no unanswered request. */
  giveBack(queue: BucketQueue): void {
    queue.sender.passed = null
    if (this.#spare.length < SPARE_MAX) this.#spare.push(queue)
  }
}
