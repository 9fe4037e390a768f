/**
 * The requests of one client that have no reply yet, as bytes that can be sent again. The first `sentCount` are in
 * flight.
 *
 * Hot path: `npm run bench -- proxy`. Requests are copied into one buffer, which is used again whenever the queue is
 * empty.
 */
import {copyBytes} from '../../base/bytes.ts'
import {BATCH_REQUESTS_MAX} from '../../client/routing/sent-batch.ts'
import {FLIGHT_BYTES_MAX} from '../limits.ts'
import type {PutBack} from '../../protocol/put-back.ts'
import type {Kind, KnownCommand} from '../commands/kinds.ts'
import type {Channel} from '../host.ts'

export type Mode = 'on' | 'off' | 'skip'

const CHUNK_BYTES_MIN = 512
const CHUNK_BYTES_MAX = 64 * 1024
const NO_BYTES = Buffer.alloc(0)
const NO_VIEW = new DataView(NO_BYTES.buffer, 0, 0)

export class QueuedRequest {
  readonly command: KnownCommand
  /** The command's, unless the arguments make it another. */
  kind: Kind
  bytes: Buffer
  from: number
  to: number
  /** The mode of CLIENT REPLY after this request's reply, if it changes. */
  nextMode: Mode | null = null
  /** The client gets this instead of the node's reply. */
  ownReply: Buffer | null = null
  /** Of a setting or a subscription: its arguments, in Latin-1. */
  words: readonly string[] | null = null
  /** It may wait for a key. XREAD without BLOCK does not. */
  mayWait = false
  /** The request has found its keys empty, or may have. */
  hasBlocked = false
  /** For KVBATCH MESSAGE: the name of a request that only publishes, and how often it was sent. */
  named: {readonly name: string; attempts: number} | null = null
  /** Of a blocking pop: what undoes it. */
  putBack: PutBack | null = null
  /** The bucket of a plain request's key; -1: the request takes no lane. */
  bucket = -1
  /** The requests right behind this one that lanes have answered already. Each has its `ownReply`. */
  followers: QueuedRequest[] | null = null
  next: QueuedRequest | null = null

  constructor(command: KnownCommand, bytes: Buffer, from = 0, to = bytes.length) {
    this.command = command
    this.kind = command.kind
    this.bytes = bytes
    this.from = from
    this.to = to
  }

  get length(): number {
    return this.to - this.from
  }

  writeTo(channel: Channel): void {
    // No chunk is so large, so these bytes are the request's own.
    if (this.length > CHUNK_BYTES_MAX) channel.give(this.bytes.subarray(this.from, this.to))
    else channel.write(this.bytes, this.from, this.to)
  }
}

export class RequestQueue {
  head: QueuedRequest | null = null
  /** The first that is not in flight. */
  unsent: QueuedRequest | null = null
  sentCount = 0
  tail: QueuedRequest | null = null
  #count = 0
  #bytes = 0
  #sentBytes = 0
  #chunk: Buffer = NO_BYTES
  #view: DataView = NO_VIEW
  #used = 0

  get bytes(): number {
    return this.#bytes
  }

  /** There is enough for the batch in flight and the next one. */
  get isFull(): boolean {
    return this.#count >= 2 * BATCH_REQUESTS_MAX || (this.#bytes >= 2 * FLIGHT_BYTES_MAX && this.#count > 1)
  }

  get maySendMore(): boolean {
    return this.sentCount < BATCH_REQUESTS_MAX && this.#sentBytes < FLIGHT_BYTES_MAX
  }

  /** Adds a request whose bytes are about to be overwritten. */
  addCopy(command: KnownCommand, bytes: Buffer, from: number, to: number): QueuedRequest {
    const length = to - from
    if (length > CHUNK_BYTES_MAX) return this.add(new QueuedRequest(command, Buffer.from(bytes.subarray(from, to))))
    if (this.#used + length > this.#chunk.length) this.#grow(length)
    const at = this.#used
    copyBytes(this.#chunk, this.#view, at, bytes, from, length)
    this.#used += length
    return this.add(new QueuedRequest(command, this.#chunk, at, at + length))
  }

  add(request: QueuedRequest): QueuedRequest {
    if (this.tail === null) this.head = request
    else this.tail.next = request
    this.tail = request
    this.unsent ??= request
    this.#count++
    this.#bytes += request.length
    return request
  }

  /** Gives other bytes to a request that is not in flight. */
  rewrite(request: QueuedRequest, bytes: Buffer): void {
    this.#bytes += bytes.length - request.length
    request.bytes = bytes
    request.from = 0
    request.to = bytes.length
  }

  sendNext(channel: Channel): void {
    const request = this.unsent!
    request.writeTo(channel)
    this.unsent = request.next
    this.sentCount++
    this.#sentBytes += request.length
  }

  /** Nothing is in flight any more. */
  rewind(): void {
    this.unsent = this.head
    this.sentCount = this.#sentBytes = 0
  }

  shift(): QueuedRequest {
    const request = this.head!
    this.head = request.next
    request.next = null
    if (this.head === null) this.tail = null
    this.#count--
    this.#bytes -= request.length
    if (this.sentCount === 0) this.unsent = this.head
    else {
      this.sentCount--
      this.#sentBytes -= request.length
    }
    return request
  }

  /** Makes the request behind `before` a follower of it, so that it is not sent again. Nothing may be in flight. */
  answerEarly(before: QueuedRequest, reply: Buffer): void {
    const request = before.next!
    request.ownReply = reply
    ;(before.followers ??= []).push(request, ...(request.followers ?? []))
    before.next = request.next
    if (this.tail === request) this.tail = before
    this.#count--
    this.#bytes -= request.length
  }

  /** The client's newest request without a reply. */
  get last(): QueuedRequest | null {
    return this.tail?.followers?.at(-1) ?? this.tail
  }

  /** Drops all requests but the first. At most that one may be in flight. */
  keepOnlyHead(): void {
    const head = this.head!
    head.next = null
    this.tail = head
    this.unsent = this.sentCount === 0 ? head : null
    this.#count = 1
    this.#bytes = head.length
  }

  clear(): void {
    this.head = this.unsent = this.tail = null
    this.#count = this.#bytes = this.sentCount = this.#sentBytes = 0
  }

  /** The queue is empty, and no request that it had is needed any more. */
  recycle(): void {
    this.#used = 0
  }

  /** Lets go of the room that a burst has taken. */
  shrink(): void {
    if (this.head !== null || this.#chunk.length <= CHUNK_BYTES_MIN) return
    this.#chunk = NO_BYTES
    this.#view = NO_VIEW
    this.#used = 0
  }

  #grow(length: number): void {
    const size = Math.max(length, CHUNK_BYTES_MIN, Math.min(2 * this.#chunk.length, CHUNK_BYTES_MAX))
    this.#chunk = Buffer.allocUnsafeSlow(size)
    this.#view = new DataView(this.#chunk.buffer, 0, size)
    this.#used = 0
  }
}
