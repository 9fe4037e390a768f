/**
 * The ordered output of one client: replies and pushes (`push`). Nothing is reordered. An invalidation must not arrive
 * before the value that it concerns, nor a message before the confirmation of the subscription.
 *
 *   reply   -> the turn's piece -> sent at the end of the turn
 *                               -> held, if it still waits for disks, replicas or a lease then
 *                               (core/cluster/replication/gate.ts)
 *           -> held, behind a held reply
 *   message -> held, behind held replies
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
  /** A list: the pieces of one large reply. */
  readonly bytes: Buffer | readonly Buffer[]
  /** Null: it only waits for those before it. */
  readonly barrier: Barrier | null
}

export class Output {
  readonly #turn: Turn
  readonly #recipient: Recipient
  readonly #sender: Outlet
  #delayed: Delayed[] = []
  #delayedBytes = 0
  /** A piece of this turn was held: those after it are as well. */
  #isBehind = false
  /** Messages that have not found their place yet. */
  #messages: Buffer[] = []
  #messageBytes = 0

  constructor(turn: Turn, recipient: Recipient, sender: Outlet) {
    this.#turn = turn
    this.#recipient = recipient
    this.#sender = sender
  }

  /** Reply bytes that the client has not read, as far as we know. */
  get unreadBytes(): number {
    return this.#sender.unreadBytes
  }

  /** What is owed to the client and kept here, bytes. */
  get owedBytes(): number {
    return this.#delayedBytes + this.#messageBytes + this.#sender.unreadBytes
  }

  get isDelaying(): boolean {
    return this.#delayed.length > 0
  }

  get hasMessages(): boolean {
    return this.#messages.length > 0
  }

  /** Keeps the replies written since `start` until the barrier opens and those before them are sent. */
  delay(start: number, barrier: Barrier | null): void {
    const {writer} = this.#turn
    this.#keep(Buffer.from(writer.buf.subarray(start, writer.pos)), barrier)
    writer.rewind(start)
  }

  /** True if the turn's next piece must wait, for its barrier or behind one before it that does. */
  mustKeep(barrier: Barrier | null): boolean {
    return this.#isBehind || (barrier !== null && !barrier.isOpen)
  }

  /** Keeps a copy of the turn's next piece until it may leave. */
  keep(bytes: Buffer, barrier: Barrier | null): void {
    if (barrier !== null) barrier.isDelayed = true
    this.#isBehind = true
    this.#keep(Buffer.from(bytes), barrier)
  }

  /** All of the turn's pieces were sent or kept. */
  endTurn(): void {
    this.#isBehind = false
  }

  /** Bytes of a reply that may not leave yet; they are ours now. */
  delayAll(pieces: readonly Buffer[], barrier: Barrier | null): void {
    this.#delayed.push({bytes: pieces, barrier})
    for (const {length} of pieces) this.#delayedBytes += length
  }

  #keep(bytes: Buffer, barrier: Barrier | null): void {
    this.#delayed.push({bytes, barrier})
    this.#delayedBytes += bytes.length
  }

  /** Barriers were opened: sends what no longer waits. Not while a piece is being written. */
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
   * Its pieces leave together and without a copy. One by one they would count against the client's limit, which a
   * single reply may exceed.
   */
  #releaseLarge(pieces: readonly Buffer[]): void {
    // It stays in the list meanwhile, so that a connection that closes after its replies waits for it.
    this.#turn.flush()
    if (this.#delayed[0]?.bytes !== pieces) return
    this.#delayed.shift()
    for (const {length} of pieces) this.#delayedBytes -= length
    this.#sender.give(pieces)
    this.#recipient.sent()
  }

  /** Takes a message; `isBehind`: a reply is being written, or still owed, that comes before it. */
  push(proto: 2 | 3, write: (out: ReplyWriter) => void, isBehind: boolean): void {
    const message = this.#encode(proto, write)
    if (!isBehind && this.isDelaying) return this.#keep(message, null)
    if (!isBehind && !this.hasMessages) this.#turn.post(this.#recipient)
    this.#messages.push(message)
    this.#messageBytes += message.length
  }

  /** The writer may be in the middle of another session's replies: the message is taken out from behind them. */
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

  /** The messages are the next part of the piece that is being written. */
  writeMessages(): void {
    for (const message of this.#takeMessages()) this.#turn.writer.raw(message)
  }

  /** The messages are a piece of their own, before the one that begins now. */
  addMessages(): void {
    this.#addPiece(Buffer.concat(this.#takeMessages()))
  }

  /** All pieces of the turn were sent: the messages follow. */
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

  /** Sends bytes; true if they are still being read from when it returns. */
  send(bytes: Buffer): boolean {
    return this.#sender.send(bytes)
  }

  /** Sends bytes that are ours from now on, behind what the turn has so far. Not while a piece is being written. */
  give(pieces: readonly Buffer[]): void {
    this.#turn.flush()
    this.#sender.give(pieces)
  }

  /** Ends our side once all that was given is sent. */
  end(): void {
    this.#sender.end()
  }

  /** Discards the replies and messages that wait, and ends our side with these bytes. */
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

  /** The socket is gone. */
  closed(): void {
    this.#discard()
    this.#sender.closed()
  }
}
