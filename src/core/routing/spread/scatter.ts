/**
 * Forwards a session's requests to the spread database. Each bucket's requests go through a batch sender of their own
 * (bucket-queue.ts), and the replies are put back in order. So the requests for one bucket run in order and once.
 *
 * Different buckets run in parallel, except that a write which can wake another client waits for all requests before
 * it. A request for very many buckets leaves in waves, so that the nodes serve other clients in between.
 *
 * Hot path: `npm run bench -- spread`.
 */
import {ERR_NO_MASTER} from '../../../protocol/kvbatch.ts'
import {isErrorReply} from '../../../resp/reply-elements.ts'
import {copyRequest, type Request} from '../../../resp/request.ts'
import {mayWrite, RUNS_SCRIPT, type Command} from '../../execution/command/command.ts'
import {mayWake} from '../waking.ts'
import {MANY_BUCKETS, type QueuedCommand} from '../../execution/session/session.ts'
import {firstKeyBucket, isSplit} from '../../execution/database/spread-buckets.ts'
import {TUNNEL_SESSION_BYTES, TUNNEL_SESSION_REQUESTS} from '../../../tunnel/limits.ts'
import {Slot, type BucketQueue, type QueueOwner, type QueuePool} from './bucket-queue.ts'
import {withNewScript} from './new-scripts.ts'
import {splitRequest, splitTransaction, whole, type Piece, type Split} from './split.ts'
import {bytesOf} from '../../../record/frames/frame-rows.ts'
import {ERR_SWAPPED} from '../../../protocol/spread-rules.ts'
import type {Addressee, BatchSender} from '../sender/batch-sender.ts'
import type {Dispatch} from '../outgoing/dispatch.ts'
import type {SessionStreams} from '../outgoing/session-streams.ts'
import type {PassedPieces} from './passed-pieces.ts'
import type {ForwardingEngine} from '../host.ts'

/** A merged reply up to this size is copied into one piece. */
const JOINED_BYTES_MAX = 256 * 1024
const WAVE_BUCKETS = 512
const NO_MASTER = [Buffer.from(`-${ERR_NO_MASTER}\r\n`)]

/** A request whose pieces have not all been given to their senders. */
interface Unsent {
  readonly split: Split
  readonly slot: Slot
  /** The request's position in another sender's batch. */
  readonly position: number
  /** If true, the first piece is sent only when all earlier requests are answered. */
  readonly waits: boolean
  next: number
}

export type ScatterClient = Pick<Addressee, 'relay' | 'relayPieces' | 'answered'> & {
  /** Takes over requests that have not run, because the first one is a script that needs other buckets. */
  takeOver?(database: number, requests: readonly Request[]): void
}

export class Scatter implements QueueOwner {
  /** The database's index. Changes only while no request is unanswered. */
  database = 0
  /** Set if the requests belong to another sender's batch. Changes only while no request is unanswered. */
  passed: PassedPieces | null = null
  /** True if CLIENT CACHING applies to the request, which is then the only one. */
  isExcepted = false
  readonly #dispatch: Dispatch
  readonly #pool: QueuePool
  readonly #streams: SessionStreams
  readonly #client: ScatterClient
  /** The queues with unanswered pieces, by bucket. */
  readonly #queues = new Map<number, BucketQueue>()
  /** One slot for each request, in order. The unanswered ones begin at `#next`. */
  readonly #slots: Slot[] = []
  #next = 0
  /** The request bytes added since the scatter was last empty. Infinity if no request may follow the last one. */
  #bytes = 0
  /** True if a script is among the requests, which may turn out to use any bucket. */
  #hasScript = false
  readonly #unsent: Unsent[] = []
  /**
   * The last unanswered request of another sender that was sent in waves. Its next attempt sends only the missing
   * pieces, because while buckets move, no single attempt might get through all of them.
   */
  #resumable: {readonly name: string; readonly slot: Slot} | null = null

  constructor(dispatch: Dispatch, pool: QueuePool, streams: SessionStreams, client: ScatterClient) {
    this.#dispatch = dispatch
    this.#pool = pool
    this.#streams = streams
    this.#client = client
    streams.replyOrder = this
  }

  /** The number of the client's requests that have no reply yet. */
  get count(): number {
    return this.#slots.length - this.#next
  }

  /** The total bytes of the replies that wait for an earlier reply. */
  get heldBytes(): number {
    return bytesOf(this.#slots.slice(this.#next).flatMap(({replies}) => replies.flat()))
  }

  /** True if no further request may join. The scatter stays full until all its requests are answered. */
  get isFull(): boolean {
    return this.isExcepted || this.#slots.length >= TUNNEL_SESSION_REQUESTS || this.#bytes >= TUNNEL_SESSION_BYTES
  }

  /** Returns false if the request must wait until the earlier ones are answered. */
  takesNow(command: Command, {argc}: Request, bucket: number): boolean {
    const queues = this.#queues
    const {engine} = this.#dispatch
    // A request that leaves in waves must be alone. A bucket gets only one header in each attempt of another sender, so
    // an earlier request may not share a bucket with a later wave.
    if (this.#unsent.length > 0 || (bucket === MANY_BUCKETS && argc > WAVE_BUCKETS)) return false
    return (
      (queues.size === 1 && queues.has(bucket)) ||
      !(this.#hasScript || mayRunAcross(engine, command) || mayWake(engine, command))
    )
  }

  /** Like `add`, for a request that may have to wait for the earlier ones. Its bytes must not change. */
  addInTurn(command: Command, request: Request, bucket: number): void {
    const own = bucket === MANY_BUCKETS && !isSplit(command) ? firstKeyBucket(command, request) : bucket
    const split = own === MANY_BUCKETS ? splitRequest(command, request) : whole({command, request}, own)
    this.addSplit(split, mayWake(this.#dispatch.engine, command))
  }

  /** Splits a transaction by bucket. Pieces that can wake a client go last. */
  addTransaction(queue: readonly QueuedCommand[]): void {
    const {engine} = this.#dispatch
    this.addSplit(splitTransaction(queue, (command) => mayWake(engine, command)))
  }

  /**
   * Adds a request. `bucket` is the result of `spreadBucketOf`, and not NO_BUCKET. A multi-bucket request that cannot
   * be split goes to one master, which refuses it.
   */
  add(command: Command, given: Request, bucket: number): void {
    const request = withNewScript(this.#dispatch.engine, this.#streams.session, this.database, command, given)
    const last = request.argc - 1
    this.#bytes += request.off[last]! + request.len[last]! - request.off[0]!
    this.#hasScript ||= mayRunAcross(this.#dispatch.engine, command)
    if (bucket === MANY_BUCKETS && (isSplit(command) || command.fullName === 'watch'))
      return this.addSplit(splitRequest(command, request.argc > WAVE_BUCKETS ? copyRequest(request) : request))
    const position = this.passed?.position ?? 0
    const queue = this.#queueOf(bucket === MANY_BUCKETS ? firstKeyBucket(command, request) : bucket, position)
    queue.sender.unanswered.add(request)
    queue.expect(this.#open(1, null), 0)
    // A script travels in a batch even if it only reads, so that the master can drop what follows it.
    this.#added(
      queue,
      position,
      mayWrite(command) || (this.passed === null && mayRunAcross(this.#dispatch.engine, command)),
    )
  }

  /** Adds a split request. With `waits`, it is sent only when the earlier requests are answered. */
  addSplit(split: Split, waits = false): void {
    const slot = this.#open(split.count, split.merge)
    const isLarge = split.count > WAVE_BUCKETS
    if (split.exclusive || isLarge) this.#bytes = Infinity
    if (isLarge && this.passed !== null) this.#resume(this.passed.requestName, slot)
    this.#unsent.push({split, slot, position: this.passed?.position ?? 0, waits, next: 0})
    this.#sendWave()
  }

  #resume(name: string, slot: Slot): void {
    const earlier = this.#resumable?.name === name ? this.#resumable.slot : null
    this.#resumable = {name, slot}
    if (earlier === null) return
    slot.replies = earlier.replies
    slot.hasRun = earlier.hasRun
  }

  /** Gives pieces to their senders, and stops at the first piece that must wait. */
  #sendWave(): void {
    for (let one = this.#unsent[0]; one !== undefined; one = this.#unsent[0]) {
      const {split, slot} = one
      for (; one.next < split.count; one.next++) {
        if (slot.replies[one.next] !== undefined) {
          slot.owed--
          continue
        }
        const piece = split.piece(one.next)
        const waits = piece.waits || (one.waits && one.next === 0)
        const limit = waits ? 1 : split.count > WAVE_BUCKETS ? WAVE_BUCKETS : Infinity
        if (this.#queues.size >= limit) return
        // After a whole wave has failed, skip the rest: each further wave would wait just as long for a master.
        if (slot.failedCount >= limit) this.#skip(one)
        else this.#sendPiece(one, piece)
      }
      this.#unsent.shift()
    }
  }

  #sendPiece({split, slot, position, next}: Unsent, {bucket, requests, isWrite}: Piece): void {
    const queue = this.#queueOf(bucket, position)
    const {sender} = queue
    if (split.exclusive === 'transaction') sender.unanswered.addTransaction(requests)
    else sender.unanswered.add(requests[0]!)
    if (split.exclusive)
      sender.exclusive = {kind: split.exclusive, isExcepted: this.isExcepted, since: this.#dispatch.loop.now()}
    queue.expect(slot, next)
    this.#added(queue, position, isWrite)
  }

  #skip({slot, next}: Unsent): void {
    slot.owed--
    if (slot.handBacks === null) slot.replies[next] = NO_MASTER
    else this.passed!.noteUnsent(slot)
  }

  /** Adds a request that gets this error, in its place among the replies. Call `flush` afterwards. */
  addRefused(error: string): void {
    this.addAnswered([Buffer.from(`-${error}\r\n`)])
  }

  addAnswered(reply: readonly Buffer[]): void {
    this.#open(0, null).replies.push(reply)
  }

  /** The bucket must have unanswered requests. */
  senderOf(bucket: number): BatchSender {
    return this.#queues.get(bucket)!.sender
  }

  #open(pieces: number, merge: Slot['merge']): Slot {
    const slot = new Slot(pieces, merge)
    this.#slots.push(slot)
    return slot
  }

  #queueOf(bucket: number, position: number): BucketQueue {
    let queue = this.#queues.get(bucket)
    if (queue === undefined) {
      this.#queues.set(bucket, (queue = this.#pool.take(this.#streams, this)))
      queue.sender.database = this.database
      queue.sender.keyBucket = bucket
    }
    if (this.isExcepted) queue.sender.exclusive = {kind: 'other', isExcepted: true, since: this.#dispatch.loop.now()}
    this.passed?.beforeRequest(queue.sender, position)
    return queue
  }

  #added({sender}: BucketQueue, position: number, isWrite: boolean): void {
    if (isWrite) sender.unanswered.markWrite()
    if (this.passed === null) sender.plan()
    else this.passed.afterRequest(sender, position, isWrite)
  }

  take(queue: BucketQueue, slot: Slot, piece: number, reply: readonly Buffer[]): void {
    const isHandedBack = this.passed?.note(queue.sender, slot)
    slot.owed--
    if (!isHandedBack) slot.replies[piece] = reply
    if (isHandedBack || lacksMaster(reply[0]!)) slot.failedCount++
  }

  answered(queue: BucketQueue): void {
    if (queue.sender.unanswered.count === 0) {
      this.#queues.delete(queue.sender.keyBucket)
      this.#pool.giveBack(queue)
      if (this.#queues.size === 0) this.#sendWave()
    }
    this.flush()
  }

  /** Only requests of the script's own bucket have joined it, so they are all that is unanswered. */
  strayed({sender}: BucketQueue): void {
    // Requests that were rerouted may share the scatter with others.
    if (this.count !== sender.unanswered.count) return sender.answerHere(`-${ERR_SWAPPED}\r\n`, 1)
    const requests = sender.unanswered.requests()
    this.close()
    this.#client.takeOver!(this.database, requests)
  }

  afterArrived(then: () => void): void {
    const last = this.#slots.findLastIndex(({replies}) => replies.length > 0)
    // After an invalidation a later attempt must read again, because the saved values may be stale.
    if (!this.#resumable?.slot.hasRun) this.#resumable = null
    if (last < this.#next) then()
    else (this.#slots[last]!.followers ??= []).push(then)
  }

  /** Sends the replies that are next in order. */
  flush(): void {
    const slots = this.#slots
    while (this.#next < slots.length && slots[this.#next]!.owed === 0) {
      const slot = slots[this.#next]!
      // Wait for the later requests, because the reason of the hand-back depends on their outcome.
      if (slot.handBacks !== null && this.#queues.size > 0) return
      this.#relay(this.passed?.replyInstead(slots, this.#next) ?? replyOf(slot))
      if (slot.handBacks === null) {
        slot.replies.length = 0
        this.#resumable = null
      }
      this.#next++
      slot.followers?.forEach((then) => then())
    }
    if (this.#next < slots.length || slots.length === 0) return
    slots.length = this.#next = this.#bytes = 0
    this.#hasScript = false
    this.#client.answered()
  }

  #relay(reply: readonly Buffer[]): void {
    const bytes = reply.length === 1 ? reply[0]!.length : reply.reduce((sum, {length}) => sum + length, 0)
    if (bytes > JOINED_BYTES_MAX) this.#client.relayPieces(reply)
    else this.#client.relay(joined(reply), 0, bytes)
  }

  /** Drops all requests. The queues do not go back to the pool, because replies to them may still arrive. */
  close(): void {
    for (const {sender} of this.#queues.values()) sender.close()
    this.#queues.clear()
    this.#resumable = null
    this.#hasScript = false
    this.#unsent.length = this.#slots.length = this.#next = this.#bytes = 0
  }
}

function mayRunAcross({databases}: ForwardingEngine, {bits}: Command): boolean {
  return (bits & RUNS_SCRIPT) !== 0 && databases.allowsCrossing
}

function lacksMaster(reply: Buffer): boolean {
  return isErrorReply(reply) && /^-(CLUSTERDOWN|ERR outcome unknown)/.test(reply.toString('latin1'))
}

function replyOf({merge, replies}: Slot): readonly Buffer[] {
  return merge === null ? replies[0]! : merge(replies.map(joined))
}

function joined(pieces: readonly Buffer[]): Buffer {
  return pieces.length === 1 ? pieces[0]! : Buffer.concat(pieces)
}
