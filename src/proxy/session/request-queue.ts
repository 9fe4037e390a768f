/**
 * The requests of one client that have no reply yet, as bytes that can be sent again. The first `sentCount` are in
 * flight.
 *
 * Hot path: `npm run bench -- proxy`. Requests are copied into one buffer, which is used again whenever the queue is
 * empty.
 */
import {assert} from '../../base/assert.ts'
import {copyBytes} from '../../base/bytes.ts'
import {BATCH_REQUESTS_MAX} from '../../client/routing/sent-batch.ts'
import {FLIGHT_BYTES_MAX} from '../limits.ts'
import type {PutBack} from '../../protocol/put-back.ts'
import type {KeyBuckets, Kind, KnownCommand} from '../commands/kinds.ts'
import type {Channel} from '../host.ts'

export type Mode = 'on' | 'off' | 'skip'

const CHUNK_BYTES_MIN = 512
const CHUNK_BYTES_MAX = 64 * 1024
const KEEPS_ORDER = 'requests in flight keep their places, because replies come in their order'
const NO_BYTES = Buffer.alloc(0)
const NO_VIEW = new DataView(NO_BYTES.buffer, 0, 0)

export class QueuedRequest implements KeyBuckets {
  readonly command: KnownCommand
  /** The command's kind, unless the request's arguments change it. */
  kind: Kind
  bytes: Buffer
  from: number
  to: number
  /** The mode of CLIENT REPLY after this request's reply, if it changes. */
  nextMode: Mode | null = null
  /** If set, the client gets this reply instead of the node's. */
  ownReply: Buffer | null = null
  /** The arguments of a setting or subscription command, in Latin-1. Null for other commands. */
  words: readonly string[] | null = null
  /** True if the request may block on a key. XREAD without BLOCK does not. */
  mayWait = false
  /** True if the request has blocked because its keys were empty, or may have done so. */
  hasBlocked = false
  /** For KVBATCH MESSAGE: the name of a request that only publishes, and how often it was sent. */
  named: {readonly name: string; attempts: number} | null = null
  /** For a blocking pop, describes how to push the element back. */
  putBack: PutBack | null = null
  bucket = -1
  crosses = false
  /** For a script that can take a lane: the CRC-32 of its source or name. */
  scriptHash = 0
  /** True for a write whose reply is short. A bundle has the requests that it stands for (bundle.ts). */
  mayJoinBundle = false
  bundled: readonly QueuedRequest[] | null = null
  /** The requests directly after this one that lanes have already answered. Each has its reply in `ownReply`. */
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
    // A request this large has a buffer of its own that is never reused, so it can be sent without copying.
    if (this.length > CHUNK_BYTES_MAX) channel.give(this.bytes.subarray(this.from, this.to))
    else channel.write(this.bytes, this.from, this.to)
  }
}

export class RequestQueue {
  head: QueuedRequest | null = null
  /** The first request that is not in flight. */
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

  /** True if the queue has enough requests for the batch in flight and the next one. */
  get isFull(): boolean {
    return this.#count >= 2 * BATCH_REQUESTS_MAX || (this.#bytes >= 2 * FLIGHT_BYTES_MAX && this.#count > 1)
  }

  get maySendMore(): boolean {
    return this.sentCount < BATCH_REQUESTS_MAX && this.#sentBytes < FLIGHT_BYTES_MAX
  }

  /** Adds a request and copies its bytes, because the caller's buffer will be overwritten. */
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

  /** Adds a request before all others. Nothing may be in flight. */
  addFirst(request: QueuedRequest): void {
    assert(this.sentCount === 0, KEEPS_ORDER)
    request.next = this.head
    this.head = this.unsent = request
    this.tail ??= request
    this.#count++
    this.#bytes += request.length
  }

  /** Replaces the bytes of a request that is not in flight. */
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

  /** Marks all requests as unsent. */
  rewind(): void {
    this.unsent = this.head
    this.sentCount = this.#sentBytes = 0
  }

  shift(): QueuedRequest {
    const request = this.head
    assert(request !== null, 'each reply has a request')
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

  /**
   * Stores the reply of the request after `before`, and moves that request into `before.followers`, so that it is not
   * sent again. Nothing may be in flight.
   */
  answerEarly(before: QueuedRequest, reply: Buffer): void {
    assert(this.sentCount === 0, KEEPS_ORDER)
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
    assert(this.sentCount <= 1, KEEPS_ORDER)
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

  /**
   * Reuses the buffer from its start. The queue must be empty, and none of its earlier requests may still be needed.
   */
  recycle(): void {
    assert(this.head === null, 'an unanswered request keeps its bytes')
    this.#used = 0
  }

  /** Frees the buffer that a burst has enlarged, if the queue is empty. */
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
