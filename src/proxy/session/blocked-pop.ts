/**
 * Makes sure that an element that was popped for a client reaches that client or goes back (protocol/put-back.ts). The
 * proxy is the only one to put it back, and does so under the client's own login.
 */
import {encodeRequest} from '../../client/protocol/encoder.ts'
import {putBackRequest, type PutBack} from '../../protocol/put-back.ts'
import {UNKNOWN_COMMAND} from '../commands/kinds.ts'
import {MINUS, lineText} from './replies.ts'
import {QueuedRequest} from './request-queue.ts'
import type {SessionHost, Task} from '../host.ts'
import type {Conversation} from './conversation.ts'

export class BlockedPop implements Task {
  readonly #host: SessionHost
  readonly #talk: Conversation
  /** It waits for the end of the turn, in which the client's EOF may come too. */
  #popped: {readonly putBack: PutBack; readonly reply: Buffer} | null = null
  /** The request that puts it back, until a node has answered that. */
  #undoing: QueuedRequest | null = null

  constructor(host: SessionHost, talk: Conversation) {
    this.#host = host
    this.#talk = talk
  }

  /** Looks at a node's reply to the oldest request. True: it has dealt with it. */
  takes(request: QueuedRequest, bytes: Buffer, from: number, to: number): boolean {
    const {putBack} = request
    if (request === this.#undoing) {
      this.#undoing = null
      if (bytes[from] === MINUS) this.#warn(lineText(bytes, from, to))
    }
    if (putBack === null || !request.hasBlocked || bytes[from] === MINUS) return false
    if (this.#talk.transaction.isOpen || this.#talk.replyMode.mutes(request)) return false
    this.#popped = {putBack, reply: Buffer.from(bytes.subarray(from, to))}
    this.#talk.finish(false)
    this.#host.afterReads(this)
    return true
  }

  /** Nothing else may happen to the session meanwhile. */
  get isHolding(): boolean {
    return this.#popped !== null
  }

  /** At the end of the turn. */
  advance(): void {
    this.deliver()
    this.#talk.owner.wake()
  }

  deliver(): void {
    if (this.#popped === null) return
    const {client, queue} = this.#talk
    const {putBack, reply} = this.#popped
    this.#popped = null
    const args = client.hasEnded ? putBackRequest(putBack, reply) : null
    if (args === null) return client.write(reply)
    this.#host.counts.putBacks++
    this.beLast()
    queue.clear()
    this.#undoing = queue.add(new QueuedRequest(UNKNOWN_COMMAND, encodeRequest(args)))
    this.#undoing.kind = 'write'
    this.#talk.replyMode.set('off')
  }

  /** The session lives on only to deliver the element or to put it back, so a gap in its messages must not end it. */
  beLast(): void {
    this.#talk.subscriptions.isForgotten = true
    this.#talk.settings.stopTracking()
  }

  /** The session ends. */
  close(): void {
    this.deliver()
    if (this.#undoing !== null) this.#warn('no node has confirmed it')
    this.#undoing = null
  }

  #warn(error: string): void {
    const {database} = this.#talk.settings
    this.#host.log.warn({database, error}, 'cannot put back what was popped for a disconnected client')
  }
}
