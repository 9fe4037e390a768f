/**
 * Sends one client's requests of one bucket each to the masters of the spread database, and collects their replies.
 * Entry nodes and `kv proxy` share it. A *lane* is the client's stream to one master, and carries the requests for all
 * its buckets under one header. The lanes of all clients share a tunnel, so a master gets one packet a turn.
 *
 * Lanes carry first attempts only. Their writes leave ordinary receipts, so the batch's owner repeats what is lost or
 * handed back as it does with any other batch.
 *
 * Hot path: `npm run bench -- spread` and `npm run bench -- route`.
 */
import {BUCKET_COUNT} from '../constants.ts'
import {ReplyWriter} from '../resp/reply-writer.ts'
import {isHandedBack, writeLaneHeader, type BatchName} from './lane-header.ts'
import {TUNNEL_SESSION_BYTES, TUNNEL_SESSION_REQUESTS} from './limits.ts'
import {bytesOf} from '../record/frames/frame-rows.ts'
import type {Stream} from './stream.ts'

/** A longer request does not take a lane. It takes the ordinary route, which does not copy it. */
export const LANE_REQUEST_BYTES_MAX = 64 * 1024
const NOTHING = Buffer.alloc(0)
const HEADER = new ReplyWriter()
/** Scratch space while a batch is sent: for each bucket, 1 plus the index of its last request so far. */
const LAST = new Uint16Array(BUCKET_COUNT)

export class LaneRequest {
  /** `back` means that the request was handed back and has not run. `lost` means that it may have run. */
  state: 'unsent' | 'running' | 'answered' | 'back' | 'lost' = 'unsent'
  /** Holds the request in RESP, and later its reply. The bytes must not change. */
  bytes: Buffer
  from: number
  to: number
  /** Holds a long reply, instead of `bytes`. */
  pieces: readonly Buffer[] | null = null
  readonly bucket: number
  readonly isWrite: boolean
  isScript = false
  position = 0
  /** The position after the batch's last write to this bucket, or zero if no write comes at or after this request. */
  writeEnd = 0
  nextInBucket: LaneRequest | null = null
  lane: Lane | null = null

  constructor(bytes: Buffer, from: number, to: number, bucket: number, isWrite: boolean) {
    this.bytes = bytes
    this.from = from
    this.to = to
    this.bucket = bucket
    this.isWrite = isWrite
  }

  get reply(): readonly Buffer[] {
    return this.pieces ?? [this.bytes.subarray(this.from, this.to)]
  }
}

export interface LaneOwner {
  /** How request positions are numbered. This must match the owner's later attempts. */
  readonly positions: 'in each bucket' | 'in the batch'
  /** Returns null if the bucket's master is unreachable. */
  laneTo(bucket: number): Lane | null
  /** Called when the batch is settled, or holds so many reply bytes that the first replies should be sent. */
  progressed(): void
}

export class LaneBatch {
  requests: LaneRequest[] = []
  /** The number of requests up to and including the last one that may write. */
  writeCount = 0
  /** The total bytes of the replies that the owner has not taken yet. */
  heldBytes = 0
  readonly #owner: LaneOwner
  #lanes: Lane[] = []
  #takenCount = 0
  #owedCount = 0
  #requestBytes = 0
  /** The bucket of all requests, or -1 if they have several. */
  #onlyBucket = -1
  #hasScript = false

  constructor(owner: LaneOwner) {
    this.#owner = owner
  }

  /** True if no request is still waiting for its reply. */
  get isSettled(): boolean {
    return this.#owedCount === 0
  }

  /**
   * True if the request may join the batch. Buckets run in parallel, so a request that can wake another client joins
   * only a batch that has no other bucket. So does a request after a script, which may turn out to use any key.
   */
  takes(bucket: number, mayWake: boolean): boolean {
    const {length} = this.requests
    if (length >= TUNNEL_SESSION_REQUESTS || this.#requestBytes + this.heldBytes >= TUNNEL_SESSION_BYTES) return false
    return !(mayWake || this.#hasScript) || length === 0 || bucket === this.#onlyBucket
  }

  add(request: LaneRequest): void {
    const count = this.requests.push(request)
    this.#onlyBucket = count === 1 || request.bucket === this.#onlyBucket ? request.bucket : -1
    this.#requestBytes += request.to - request.from
    this.#owedCount++
    this.#hasScript ||= request.isScript
    if (request.isWrite) this.writeCount = count
  }

  /** Reserves a place in the reply order for a request that the owner runs itself. */
  addLocal(bucket: number): LaneRequest {
    const request = new LaneRequest(NOTHING, 0, 0, bucket, false)
    request.state = 'running'
    this.add(request)
    return request
  }

  /** Sends the requests on their lanes. `name` is null if no request writes. */
  send(name: BatchName | null): void {
    const {requests} = this
    this.#linkBuckets()
    for (const first of requests) {
      if (first.state !== 'unsent') continue
      const {writeEnd} = requests[LAST[first.bucket]! - 1]!
      const lane = this.#owner.laneTo(first.bucket)
      if (first.position >= writeEnd) this.#assign(first, lane, 0)
      // Send a bucket's requests up to its last write together, because one receipt covers them.
      for (let one: LaneRequest | null = first; one !== null && one.position < writeEnd; one = one.nextInBucket)
        this.#assign(one, lane, writeEnd)
    }
    for (const {bucket} of requests) LAST[bucket] = 0
    for (const lane of this.#lanes) lane.send(name)
    if (this.isSettled) this.#owner.progressed()
  }

  #assign(request: LaneRequest, lane: Lane | null, writeEnd: number): void {
    request.writeEnd = writeEnd
    request.lane = lane
    request.state = lane === null ? 'back' : 'running'
    if (lane === null) this.#owedCount--
    else if (lane.requests.push(request) === 1) this.#lanes.push(lane)
  }

  #linkBuckets(): void {
    const {requests} = this
    const countsAll = this.#owner.positions === 'in the batch'
    for (let i = 0; i < requests.length; i++) {
      const one = requests[i]!
      if (one.state !== 'unsent') continue
      const before = LAST[one.bucket] === 0 ? null : requests[LAST[one.bucket]! - 1]!
      LAST[one.bucket] = i + 1
      if (before !== null) before.nextInBucket = one
      one.position = countsAll ? i : before === null ? 0 : before.position + 1
      one.writeEnd = one.isWrite ? one.position + 1 : (before?.writeEnd ?? 0)
    }
  }

  answer(request: LaneRequest, bytes: Buffer, from: number, to: number): void {
    request.bytes = bytes
    request.from = from
    request.to = to
    this.heldBytes += to - from
    this.settle(request, 'answered')
  }

  answerInPieces(request: LaneRequest, pieces: readonly Buffer[]): void {
    request.pieces = pieces
    this.answer(request, NOTHING, 0, bytesOf(pieces))
  }

  settle(request: LaneRequest, state: 'answered' | 'back' | 'lost'): void {
    request.state = state
    if (--this.#owedCount === 0 || this.heldBytes > TUNNEL_SESSION_BYTES) this.#owner.progressed()
  }

  /** The request whose reply the client must get next, or null if that reply has not arrived. */
  get nextAnswered(): LaneRequest | null {
    const next = this.#takenCount < this.requests.length ? this.requests[this.#takenCount]! : null
    return next?.state === 'answered' ? next : null
  }

  /** Releases the reply of `nextAnswered`, after the owner has sent it to the client. */
  dropNext(): void {
    const request = this.requests[this.#takenCount++]!
    this.heldBytes -= request.to - request.from
    request.bytes = NOTHING
    request.pieces = null
  }

  /**
   * Applies backpressure; call it after taking replies. While many reply bytes wait for an earlier reply, only that
   * reply's master may send more. With `isClientBehind` all lanes pause, unless that could delay a write of the batch.
   */
  throttle(isClientBehind = false): void {
    const pausesAll = isClientBehind && this.writeCount === 0 && !this.isSettled
    const next = this.heldBytes > TUNNEL_SESSION_BYTES ? this.requests[this.#takenCount] : undefined
    for (const lane of this.#lanes)
      if (pausesAll || (next?.state === 'running' && next.lane?.stream !== lane.stream)) lane.stream.pause()
      else lane.stream.resume()
  }

  /** Empties the batch. Returns the requests whose replies the owner has not taken. */
  end(): LaneRequest[] {
    const rest = this.requests.slice(this.#takenCount)
    this.requests = []
    this.#lanes = []
    this.#hasScript = false
    this.writeCount = this.heldBytes = this.#takenCount = this.#owedCount = this.#requestBytes = 0
    return rest
  }
}

/** The sender's end of a lane. */
export class Lane {
  /** A reply splitter gives a lane one reply at a time. */
  readonly runMax = 1
  readonly stream: Stream
  /** The batch's requests on this lane, in the order in which they are sent and answered. */
  requests: LaneRequest[] = []
  /** The batch's retry session. Empty if no request writes, so that running a script again does no harm. */
  session = ''
  readonly #batch: LaneBatch
  #next = 0

  constructor(batch: LaneBatch, stream: Stream) {
    this.#batch = batch
    this.stream = stream
  }

  send(name: BatchName | null): void {
    this.session = name?.session ?? ''
    HEADER.pos = 0
    writeLaneHeader(HEADER, name, this.requests)
    this.stream.send(HEADER.buf, 0, HEADER.pos)
    for (const {bytes, from, to} of this.requests) this.stream.send(bytes, from, to)
  }

  replies(bytes: Buffer, from: number, to: number): void {
    if (this.requests.length === 0) return
    const request = this.#take()
    if (isHandedBack(bytes, from, request.isScript ? this.session : '')) this.#batch.settle(request, 'back')
    else this.#batch.answer(request, bytes, from, to)
  }

  longReply(pieces: readonly Buffer[]): void {
    const length = bytesOf(pieces)
    if (length <= LANE_REQUEST_BYTES_MAX) this.replies(Buffer.concat(pieces), 0, length)
    else if (this.requests.length > 0) this.#batch.answerInPieces(this.#take(), pieces)
  }

  note(): void {
    // The sender needs none of the notes that these requests can cause.
  }

  /** Marks the unanswered requests as lost, because the stream has ended. */
  lose(): void {
    while (this.requests.length > 0) this.#batch.settle(this.#take(), 'lost')
  }

  #take(): LaneRequest {
    const request = this.requests[this.#next++]!
    if (this.#next < this.requests.length) return request
    this.requests = []
    this.#next = 0
    return request
  }
}
