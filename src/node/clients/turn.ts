/**
 * The replies of one turn of the loop. All connections that were read in the turn append their pieces to one buffer.
 * When the loop has read them all, each piece is sent. Doing all reads before all writes, as Redis does before it
 * sleeps, costs less than alternating.
 *
 * Node.js accepts only one connection each time it polls. If every poll ended a turn, a new client would wait a whole
 * turn for each one ahead of it: seconds, when all reconnect to a busy node. So a turn goes on while each poll brings a
 * connection. Those polls are short, because the other clients wait for their replies.
 *
 * Hot path: measured by `npm run bench`.
 */
import {ReplyWriter} from '../../resp/reply-writer.ts'
import type {Barrier} from '../../core/cluster/replication/gate.ts'

/** When the buffered replies exceed this size, they are sent without waiting for the end of the turn. */
const FLUSH_BYTES = 256 * 1024
/**
 * Replies are also sent early after this many bytes of requests. The requests' records are then sent while they are
 * still in the CPU cache, and need no large buffer.
 */
const FLUSH_INPUT_BYTES = 512 * 1024
/** Accepting connections prolongs a turn by at most this time. Peers' packets wait too, so it is well below a lease. */
export const ACCEPT_MS_MAX = 20

export interface Recipient {
  /** Sends bytes, or keeps a copy until the barrier opens. Returns true if the socket still references the bytes. */
  send(bytes: Buffer, barrier: Barrier | null): boolean
  /** Called after all of the turn's pieces were passed to `send`. */
  sent(): void
  /** Sends the pushes announced with `Turn.post`, unless they have been sent with a reply since. */
  sendPosted(): void
}

export interface TurnListener {
  /** Called at the end of a turn in which `endSoon` was called. Replies added here are still sent in that turn. */
  onEnd(): void
  /** Called just before replies are sent. It may open barriers. */
  beforeSend(): void
}

export class Turn {
  readonly writer = new ReplyWriter()
  readonly #listener: TurnListener
  readonly #recipients: Recipient[] = []
  readonly #starts: number[] = []
  readonly #barriers: (Barrier | null)[] = []
  #posted: Recipient[] = []
  /** Incremented for each turn that had replies or called `onEnd`. */
  number = 0
  /** Bytes of requests received since replies were last sent. */
  inputBytes = 0
  #count = 0
  #isScheduled = false
  #isEndWanted = false
  #hasAccepted = false
  /**
   * The deadline for prolonging this turn to accept connections, in monotonic ms. Null if it is not being prolonged.
   */
  #acceptsUntil: number | null = null

  constructor(listener: TurnListener) {
    this.#listener = listener
  }

  /**
   * Assigns the bytes written since `start` to the recipient, to be sent once the barrier is open. Pieces must be added
   * in the order they were written. Adjacent pieces of one recipient are sent in one write if they have no barrier.
   */
  add(recipient: Recipient, start: number, barrier: Barrier | null = null, mayFlush = true): void {
    const last = this.#count - 1
    if (last < 0 || this.#recipients[last] !== recipient || barrier !== null || this.#barriers[last] !== null) {
      this.#recipients[this.#count] = recipient
      this.#barriers[this.#count] = barrier
      this.#starts[this.#count++] = start
    }
    if (mayFlush && this.isFull) this.flush()
    else this.#schedule()
  }

  /** True if the buffered replies should be sent before more are written. */
  get isFull(): boolean {
    return this.writer.pos > FLUSH_BYTES || this.inputBytes > FLUSH_INPUT_BYTES
  }

  /** Notes that the recipient has pending pushes. They are sent after the replies of the turn. */
  post(recipient: Recipient): void {
    this.#posted.push(recipient)
    this.#schedule()
  }

  endSoon(): void {
    this.#isEndWanted = true
    this.#schedule()
  }

  /** Called when a port has accepted a connection. More may be queued, so the turn polls again before it ends. */
  accepted(): void {
    this.#hasAccepted = true
  }

  #pollsAgain(): boolean {
    if (!this.#hasAccepted) return false
    this.#hasAccepted = false
    const now = performance.now()
    return now < (this.#acceptsUntil ??= now + ACCEPT_MS_MAX)
  }

  #schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    setImmediate(this.#onTurn)
  }

  readonly #onTurn = (): void => {
    if (this.#pollsAgain()) return void setImmediate(this.#onTurn)
    this.#acceptsUntil = null
    this.number++
    if (this.#isEndWanted) this.#end()
    this.#isScheduled = false
    if (this.#isEndWanted) this.#schedule()
    this.flush()
  }

  #end(): void {
    this.#isEndWanted = false
    this.#listener.onEnd()
  }

  /** Sends all pieces now. Must not be called while a piece is being written. */
  flush(): void {
    const {writer} = this
    const count = this.#count
    this.#count = this.inputBytes = 0
    if (count > 0) this.#listener.beforeSend()
    const {buf, pos} = writer
    let isPinned = false
    for (let i = 0; i < count; i++) {
      const end = i + 1 < count ? this.#starts[i + 1]! : pos
      if (this.#recipients[i]!.send(buf.subarray(this.#starts[i], end), this.#barriers[i]!)) isPinned = true
    }
    if (isPinned) writer.abandon()
    else writer.clear()
    for (let i = 0; i < count; i++) this.#recipients[i]!.sent()
    if (this.#posted.length > 0) this.#sendPosted()
  }

  #sendPosted(): void {
    const posted = this.#posted
    this.#posted = []
    for (const recipient of posted) recipient.sendPosted()
  }
}
