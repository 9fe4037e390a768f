/**
 * Makes sure that an element that was popped for a client either reaches that client or is pushed back
 * (protocol/put-back.ts). The proxy pushes it back under the client's own login. If that is refused for lack of
 * permission or memory, it asks the node that saw the pop to do it (core/routing/entry/last-pops.ts).
 */
import {crc32} from 'node:zlib'
import {putBackRequest, type PutBack} from '../../protocol/put-back.ts'
import {UNKNOWN_COMMAND} from '../commands/kinds.ts'
import {MINUS, lineText} from './replies.ts'
import {QueuedRequest} from './request-queue.ts'
import {encodeRequest} from '../../resp/request-encoder.ts'
import type {SessionHost, Task} from '../host.ts'
import type {Conversation} from './conversation.ts'
import type {Link} from './link.ts'

export class BlockedPop implements Task {
  readonly #host: SessionHost
  readonly #talk: Conversation
  /**
   * A popped element whose reply is held until the end of the turn, in case the client's EOF arrives in the same turn.
   */
  #popped: {readonly putBack: PutBack; readonly reply: Buffer; readonly token: string} | null = null
  /** The request that pushes the element back, until a node has answered it. */
  #undoing: QueuedRequest | null = null
  /** The request that asks a node to push the element back instead, or null if that was tried or is not possible. */
  #fallback: Buffer | null = null

  constructor(host: SessionHost, talk: Conversation) {
    this.#host = host
    this.#talk = talk
  }

  /**
   * Inspects a node's reply to the oldest request. Returns true if it has a popped element, which this class then
   * delivers. `link` is the connection that has brought the reply.
   */
  takes(request: QueuedRequest, link: Link, bytes: Buffer, from: number, to: number): boolean {
    const {putBack} = request
    if (request === this.#undoing) this.#undone(bytes[from] === MINUS ? lineText(bytes, from, to) : null)
    if (putBack === null || !request.hasBlocked || bytes[from] === MINUS) return false
    if (this.#talk.transaction.isOpen || this.#talk.replyMode.mutes(request)) return false
    this.#popped = {putBack, reply: Buffer.from(bytes.subarray(from, to)), token: link.token}
    this.#talk.finish(false)
    this.#host.afterReads(this)
    return true
  }

  #undone(error: string | null): void {
    const fallback = error !== null && /^(NOPERM|OOM) /.test(error) ? this.#fallback : null
    this.#undoing = fallback && this.#talk.queue.add(new QueuedRequest(UNKNOWN_COMMAND, fallback))
    this.#fallback = null
    if (error !== null && fallback === null) this.#warn(error)
  }

  /** True while a popped element's reply is held. The session must not advance meanwhile. */
  get isHolding(): boolean {
    return this.#popped !== null
  }

  /** Delivers the held reply. Called at the end of the turn. */
  advance(): void {
    this.deliver()
    this.#talk.owner.wake()
  }

  deliver(): void {
    if (this.#popped === null) return
    const {client, queue} = this.#talk
    const {putBack, reply, token} = this.#popped
    this.#popped = null
    const args = client.hasEnded ? putBackRequest(putBack, reply) : null
    if (args === null) return client.write(reply)
    this.#host.counts.putBacks++
    this.beLast()
    queue.clear()
    this.#undoing = queue.add(new QueuedRequest(UNKNOWN_COMMAND, encodeRequest(args)))
    this.#undoing.kind = 'write'
    this.#fallback = token === '' ? null : encodeRequest(['KVBATCH', 'PUTBACK', token, String(crc32(reply))])
    this.#talk.replyMode.set('off')
  }

  /**
   * Drops the subscriptions and tracking. The session continues only to deliver the element or push it back, so a gap
   * in its messages must not end it.
   */
  beLast(): void {
    this.#talk.subscriptions.isForgotten = true
    this.#talk.settings.stopTracking()
  }

  /** Called when the session ends. Logs a warning if an element could not be pushed back. */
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
