/**
 * The ordered output of one client: replies and pushes (`push`). Nothing is reordered. An invalidation must not arrive
 * before the value that it concerns, nor a message before the confirmation of the subscription.
 *
 *   reply   -> the turn's piece -> sent at the end of the turn
 *                               -> delayed, if it still waits for disks, replicas or a lease then
 *                                  (core/cluster/replication/gate.ts)
 *           -> delayed, behind a delayed reply
 *   message -> delayed, behind delayed replies
 *           -> kept while the session is being served or awaits a reply: it follows that reply, in the same piece
 *           -> posted: sent after the turn's pieces, or before the session's next one
 *
 * A session's own message follows the reply to its PUBLISH, as since Redis 7.2.
 */
import type {Barrier} from '../../core/cluster/replication/gate.ts'
import type {ReplyWriter} from '../../resp/reply-writer.ts'
import type {Outlet} from './transport.ts'
import type {Recipient, Turn} from './turn.ts'

interface Delayed {
  /** An array holds the pieces of one large reply. */
  readonly bytes: Buffer | readonly Buffer[]
  /** Null if these bytes wait only for the delayed replies before them. */
  readonly barrier: Barrier | null
}

export class Output {
  readonly #turn: Turn
  readonly #recipient: Recipient
  readonly #sender: Outlet
  #delayed: Delayed[] = []
  #delayedBytes = 0
  /** True once a piece of this turn was delayed. All later pieces of the turn must then be delayed too. */
  #isBehind = false
  /** Pushes that are not yet ordered among the replies. */
  #messages: Buffer[] = []
  #messageBytes = 0

  constructor(turn: Turn, recipient: Recipient, sender: Outlet) {
    this.#turn = turn
    this.#recipient = recipient
    this.#sender = sender
  }

  /** Bytes that were sent to the client, and that the kernel has not accepted yet. */
  get unreadBytes(): number {
    return this.#sender.unreadBytes
  }

  /** All output bytes buffered for the client: delayed replies, pending pushes and unread bytes. */
  get owedBytes(): number {
    return this.#delayedBytes + this.#messageBytes + this.#sender.unreadBytes
  }

  get isDelaying(): boolean {
    return this.#delayed.length > 0
  }

  get hasMessages(): boolean {
    return this.#messages.length > 0
  }

  /** Delays the replies written since `start`, until the barrier opens and all earlier replies are sent. */
  delay(start: number, barrier: Barrier | null): void {
    const {writer} = this.#turn
    this.#keep(Buffer.from(writer.buf.subarray(start, writer.pos)), barrier)
    writer.rewind(start)
  }

  /** True if the turn's next piece must be delayed, because its barrier is closed or an earlier piece is delayed. */
  mustKeep(barrier: Barrier | null): boolean {
    return this.#isBehind || (barrier !== null && !barrier.isOpen)
  }

  /** Copies the turn's next piece, and delays it until it may be sent. */
  keep(bytes: Buffer, barrier: Barrier | null): void {
    if (barrier !== null) barrier.isDelayed = true
    this.#isBehind = true
    this.#keep(Buffer.from(bytes), barrier)
  }

  /** Called when all of the turn's pieces have been sent or delayed. */
  endTurn(): void {
    this.#isBehind = false
  }

  /** Delays the pieces of one reply without copying them. The caller must not reuse the buffers. */
  delayAll(pieces: readonly Buffer[], barrier: Barrier | null): void {
    this.#delayed.push({bytes: pieces, barrier})
    for (const {length} of pieces) this.#delayedBytes += length
  }

  #keep(bytes: Buffer, barrier: Barrier | null): void {
    this.#delayed.push({bytes, barrier})
    this.#delayedBytes += bytes.length
  }

  /** Sends the delayed replies whose barriers have opened. Must not be called while a piece is being written. */
  release(): void {
    while (this.#delayed.length > 0 && this.#delayed[0]!.barrier?.isOpen !== false) {
      const {bytes} = this.#delayed[0]!
      if (!Buffer.isBuffer(bytes)) {
        this.#releaseLarge(bytes)
        continue
      }
      this.#delayed.shift()
      this.#delayedBytes -= bytes.length
      this.#addPiece(bytes)
    }
  }

  /**
   * Sends all pieces of a large reply together, without copying. Sent one by one, they would count against the client's
   * output limit, which a single reply may exceed.
   */
  #releaseLarge(pieces: readonly Buffer[]): void {
    // The reply stays in `#delayed` during the flush, so a connection that closes after its replies waits for it.
    this.#turn.flush()
    if (this.#delayed[0]?.bytes !== pieces) return
    this.#delayed.shift()
    for (const {length} of pieces) this.#delayedBytes -= length
    this.#sender.give(pieces)
    this.#recipient.sent()
  }

  /** Queues a push. `isBehind` is true if the push must follow a reply that is being written or is still to come. */
  push(proto: 2 | 3, write: (out: ReplyWriter) => void, isBehind: boolean): void {
    const message = this.#encode(proto, write)
    if (!isBehind && this.isDelaying) return this.#keep(message, null)
    if (!isBehind && !this.hasMessages) this.#turn.post(this.#recipient)
    this.#messages.push(message)
    this.#messageBytes += message.length
  }

  /**
   * Encodes a push at the end of the shared writer, copies it out and rewinds. The writer may be in the middle of
   * another session's replies.
   */
  #encode(proto: 2 | 3, write: (out: ReplyWriter) => void): Buffer {
    const {writer} = this.#turn
    const start = writer.pos
    const protoBefore = writer.proto
    writer.proto = proto
    write(writer)
    writer.proto = protoBefore
    const message = Buffer.from(writer.buf.subarray(start, writer.pos))
    writer.rewind(start)
    return message
  }

  /** Appends the pending pushes to the piece that is being written. */
  writeMessages(): void {
    for (const message of this.#takeMessages()) this.#turn.writer.raw(message)
  }

  /** Adds the pending pushes to the turn as a separate piece, before the connection's next replies. */
  addMessages(): void {
    this.#addPiece(Buffer.concat(this.#takeMessages()))
  }

  /** Sends the pending pushes. Called after all pieces of the turn were sent. */
  sendMessages(): void {
    const messages = this.#takeMessages()
    if (this.isDelaying) for (const message of messages) this.#keep(message, null)
    else this.#recipient.send(messages.length === 1 ? messages[0]! : Buffer.concat(messages), null)
  }

  #takeMessages(): readonly Buffer[] {
    const messages = this.#messages
    this.#messages = []
    this.#messageBytes = 0
    return messages
  }

  #addPiece(bytes: Buffer): void {
    const {writer} = this.#turn
    const start = writer.pos
    writer.raw(bytes)
    this.#turn.add(this.#recipient, start)
  }

  /** Sends bytes. Returns true if the socket still references them, so that the buffer must not be reused. */
  send(bytes: Buffer): boolean {
    return this.#sender.send(bytes)
  }

  /**
   * Flushes the turn, then sends these buffers and takes ownership of them. Must not be called while a piece is being
   * written.
   */
  give(pieces: readonly Buffer[]): void {
    this.#turn.flush()
    this.#sender.give(pieces)
  }

  /** Closes the sending side after all queued bytes are sent. */
  end(): void {
    this.#sender.end()
  }

  /** Discards the pending replies and pushes, sends `last`, and closes the sending side. */
  endWith(last: Buffer): void {
    this.#discard()
    this.#sender.give([last])
    this.end()
  }

  #discard(): void {
    this.#delayed = []
    this.#delayedBytes = 0
    this.#takeMessages()
  }

  /** Discards all pending output. Called when the socket has closed. */
  closed(): void {
    this.#discard()
    this.#sender.closed()
  }
}
