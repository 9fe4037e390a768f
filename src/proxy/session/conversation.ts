/**
 * Tracks the state that follows from the replies a client has received, and that its next node connection must restore:
 * settings, transaction and subscriptions. The state changes when a request is answered, by a node or by the proxy, so
 * it matches the client's view. Most replies pass through `answer`. Code that sends one in another way calls `finish`.
 *
 * Hot path: `npm run bench -- proxy`.
 */
import {Flight} from './flight.ts'
import {MessageCursor} from './message-cursor.ts'
import {Postponed} from './postponed.ts'
import {ABORTED, lineText, MINUS, NO_MASTER, OK, OUTCOME_UNKNOWN, QUEUED, startsWith} from './replies.ts'
import {RequestQueue, type QueuedRequest} from './request-queue.ts'
import {ReplyMode} from './reply-mode.ts'
import {Settings} from './settings.ts'
import {Subscriptions} from './subscriptions.ts'
import {Transaction} from './transaction.ts'
import {unbundle} from './bundle.ts'
import type {DisconnectReason, SessionHost, Task} from '../host.ts'
import type {ClientEnd} from './client-end.ts'

/** Errors that depend only on the request, so that every node would return them. */
const MALFORMED = /^ERR (wrong number of arguments|unknown (sub)?command)/

const UNKNOWN_START = '-ERR outcome unknown'

/** The session, as its parts see it. */
export interface Owner extends Task {
  readonly isOver: boolean
  /** Schedules the session's `advance` for the end of the current event. */
  wake(): void
  /** Ends the session. `words` is an optional last reply for the client. */
  disconnect(reason: DisconnectReason, why: string, words?: Buffer): void
  /** Like `disconnect`, but discards the replies that the client has not read. */
  cutOff(reason: DisconnectReason, why: string): void
}

export class Conversation {
  readonly queue = new RequestQueue()
  readonly settings = new Settings()
  readonly transaction = new Transaction()
  readonly subscriptions = new Subscriptions()
  readonly replyMode = new ReplyMode()
  readonly cursor: MessageCursor
  readonly flight: Flight
  readonly postponed: Postponed
  readonly client: ClientEnd
  readonly owner: Owner
  /** True if the client has learned its connection's id, which it may use in CLIENT UNBLOCK or REDIRECT. */
  knowsId = false
  /**
   * When the client last changed its database, published or ran an unrepeatable command, by the clock's `nowMs`. The
   * session does not move soon after that, because messages through two nodes could overtake each other.
   */
  unsettledAtMs = 0
  readonly #host: SessionHost

  constructor(host: SessionHost, client: ClientEnd, owner: Owner) {
    this.#host = host
    this.client = client
    this.owner = owner
    this.cursor = new MessageCursor(host)
    this.flight = new Flight(host, this.queue, this.transaction, this.settings)
    this.postponed = new Postponed(this.queue, this.flight)
  }

  /** Answers the oldest request with this complete reply. */
  answer(bytes: Buffer, from = 0, to = bytes.length): void {
    const request = this.queue.head!
    const {ownReply} = request
    if (ownReply !== null && ownReply !== bytes) return this.answer(ownReply)
    const isError = bytes[from] === MINUS
    if (isError && startsWith(bytes, from, to, UNKNOWN_START)) {
      if (request.kind === 'exec' && ownReply === null && this.transaction.isAlwaysSpoiled) return this.answer(ABORTED)
      if (this.#closesInstead()) return
    }
    if (request.bundled !== null) return this.#answerBundle(request, bytes.subarray(from, to))
    if (!this.postponed.isEmpty) return this.postponed.keepReply(Buffer.from(bytes.subarray(from, to)))
    if (isError && this.transaction.isOpen && request.kind !== 'multi' && request.kind !== 'watch')
      this.transaction.isAlwaysSpoiled ||=
        !this.flight.isInDoubt || ownReply !== null || MALFORMED.test(lineText(bytes, from, to))
    if (isError && request.kind === 'multi' && this.flight.isMultiRepeated)
      return this.owner.disconnect('unknown_outcome', 'a node refuses a MULTI that was sent again')
    if (request.kind === 'exec') this.transaction.applySettings(this.settings, bytes, from, to)
    if (!this.replyMode.mutes(request)) this.client.write(bytes, from, to)
    this.finish(isError)
  }

  #answerBundle(bundle: QueuedRequest, reply: Buffer): void {
    const {client, queue} = this
    if (reply[0] !== MINUS) client.write(reply, reply.indexOf('\n') + 1, reply.length)
    else if (startsWith(reply, 0, reply.length, UNKNOWN_START)) bundle.bundled!.forEach(() => client.write(reply))
    else {
      this.flight.answered(queue.shift())
      return unbundle(queue, bundle)
    }
    this.finish(false)
  }

  /** Like `answer`, for a long reply. The pieces are not copied, so they must never change. */
  answerInPieces(pieces: readonly Buffer[]): void {
    if (!this.replyMode.mutes(this.queue.head!)) this.client.give(pieces)
    this.finish(false)
  }

  #answerFollower(follower: QueuedRequest): void {
    if (!this.replyMode.mutes(follower)) this.client.write(follower.ownReply!)
    this.replyMode.answered(follower)
  }

  /** Removes the oldest request and updates the state. Called once the client has been sent its whole reply. */
  finish(isError: boolean): void {
    const {queue, transaction} = this
    const request = queue.shift()
    const {kind} = request
    this.flight.answered(request)
    this.replyMode.answered(request)
    if (request.followers !== null) for (const follower of request.followers) this.#answerFollower(follower)
    if (transaction.isOpen) this.#noteInTransaction(request, isError)
    else if (kind === 'read' || kind === 'write') this.settings.caching = null
    else this.#note(request, isError)
    if (queue.head === null && !transaction.isOpen) queue.recycle()
  }

  /**
   * Answers all queued requests locally, mostly with errors, because no node is available. Nothing may be in flight.
   */
  giveUp(): void {
    const {queue, transaction, flight} = this
    for (this.postponed.requeue(); queue.head !== null && !this.owner.isOver; this.postponed.requeue()) {
      if (queue.head.kind === 'quit') break
      const {kind} = queue.head
      const {isOpen} = transaction
      // Let a transaction fail only at EXEC. If MULTI failed, the commands after it would run one by one.
      if (isOpen ? kind === 'discard' : kind === 'multi' || kind === 'unwatch') this.answer(OK)
      else if (isOpen && kind !== 'exec' && kind !== 'reset') this.answer(QUEUED)
      // Disconnect a publisher: client libraries handle a closed connection, but many publishers ignore an error.
      else if (kind === 'publish') this.owner.disconnect('no_node', 'no node has taken its message')
      else if (flight.isInDoubt || queue.head.named !== null) this.answer(OUTCOME_UNKNOWN)
      else {
        this.#host.counts.noMasterErrors++
        this.answer(NO_MASTER)
        if (kind === 'watch') transaction.watch = 'lost'
        // Disconnect, or the following requests would run under the wrong login or in the wrong database.
        if (kind === 'setting' || kind === 'reset') this.owner.disconnect('no_node', 'no node has taken its settings')
      }
    }
    flight.release()
    transaction.lose()
  }

  /** Called when the subscriber may have missed messages. Disconnects it, unless the policy forbids that. */
  noteGap(): void {
    this.#host.counts.gaps++
    if (this.#host.policy.onMessageGap === 'close') this.owner.disconnect('gap', 'it may have missed messages')
  }

  #closesInstead(): boolean {
    const {policy, nodes, counts} = this.#host
    counts.unknownOutcomes++
    const wanted = policy.onUnknownOutcome ?? nodes.hello?.onUnknownOutcome
    if (wanted !== 'close' && nodes.hello?.state !== 'passing') return false
    this.owner.disconnect('unknown_outcome', 'the outcome of its request is unknown')
    return true
  }

  #note({kind, command: {name}, words}: QueuedRequest, isError: boolean): void {
    const {settings, transaction} = this
    const {database} = settings
    if (kind === 'multi' && isError) return this.flight.multiFailed()
    if (kind !== 'multi' && kind !== 'setting') settings.caching = null
    if (isError) return
    if (kind === 'setting') settings.apply(name, words!)
    else if (kind === 'multi') transaction.isOpen = true
    else if (kind === 'watch' && transaction.watch === 'none') transaction.watch = 'held'
    else if (kind === 'unwatch') transaction.watch = 'none'
    else if (kind === 'monitor') this.subscriptions.isMonitor = true
    else if (kind === 'reset') this.#reset()
    this.knowsId ||= name === 'client|id' || name === 'client|info'
    if (kind === 'unrepeatable' || kind === 'publish' || database !== settings.database)
      this.unsettledAtMs = this.#host.clock.nowMs
  }

  #noteInTransaction(request: QueuedRequest, isError: boolean): void {
    const {transaction} = this
    const {kind} = request
    if (kind === 'exec' || (kind === 'discard' && !isError)) {
      transaction.end()
      this.settings.caching = null
    } else if (kind === 'reset' && !isError) this.#reset()
    // A node rejects MULTI and WATCH inside a transaction without aborting the transaction.
    else if (kind === 'multi' || kind === 'watch') return
    else if (isError) transaction.spoil()
    else transaction.keep(request)
  }

  #reset(): void {
    this.settings.clear()
    this.transaction.end()
    this.subscriptions.clear()
  }
}
