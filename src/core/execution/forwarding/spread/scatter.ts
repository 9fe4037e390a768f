/**
 * Forwards a session's requests to the spread database. Each bucket's requests go through a batch sender of their own (bucket-queue.ts), and the replies are put
 * back in order. So the requests for one bucket run in order and once, and different buckets have no order among each other.
 *
 * Hot path: `npm run bench -- spread`.
 */
import {isErrorReply} from '../../../../resp/reply-elements.ts'
import {copyRequest, type Request} from '../../../../resp/request.ts'
import {mayWrite, type Command} from '../../command/command.ts'
import {MANY_BUCKETS} from '../../session.ts'
import {firstKeyBucket, isSplit} from '../../spread/buckets.ts'
import {isGathered} from '../../spread/gather.ts'
import {TUNNEL_SESSION_BYTES, TUNNEL_SESSION_REQUESTS} from '../limits.ts'
import {Slot, type BucketQueue, type QueueOwner, type QueuePool} from './bucket-queue.ts'
import {splitRequest, type Split} from './split.ts'
import type {Addressee} from '../batch-sender.ts'
import type {Dispatch} from '../dispatch.ts'
import type {SessionStreams} from '../session-streams.ts'
import type {PassedPieces} from './passed-pieces.ts'

/** A merged reply up to this size is copied into one piece. */
const JOINED_BYTES_MAX = 256 * 1024

export type ScatterClient = Pick<Addressee, 'relay' | 'relayPieces' | 'answered'>

export class Scatter implements QueueOwner {
  /** The index of the database. It changes only while no request is unanswered. */
  database = 0
  /** Null: the requests are not those of another sender's batch. The same holds for it. */
  passed: PassedPieces | null = null
  readonly #dispatch: Dispatch
  readonly #pool: QueuePool
  readonly #streams: SessionStreams
  readonly #client: ScatterClient
  /** By bucket. */
  readonly #queues = new Map<number, BucketQueue>()
  /** The unanswered ones begin at `#next`. */
  readonly #slots: Slot[] = []
  #next = 0
  /** Of the requests since it was last empty. Infinity: nothing may follow the last one. */
  #bytes = 0
  /** The only request, while it is tried master by master (spread/gather.ts). */
  #gathered: {readonly command: Command; readonly request: Request} | null = null

  constructor(dispatch: Dispatch, pool: QueuePool, streams: SessionStreams, client: ScatterClient) {
    this.#dispatch = dispatch
    this.#pool = pool
    this.#streams = streams
    this.#client = client
  }

  /** Of the client's requests that have no reply yet. */
  get count(): number {
    return this.#slots.length - this.#next
  }

  /** It stays so until all requests are answered. */
  get isFull(): boolean {
    return this.#slots.length >= TUNNEL_SESSION_REQUESTS || this.#bytes >= TUNNEL_SESSION_BYTES
  }

  /** `bucket`: as `spreadBucketOf` gives it, but not NO_BUCKET. A request for several that cannot be split goes to a master, which refuses it. */
  add(command: Command, request: Request, bucket: number): void {
    const last = request.argc - 1
    this.#bytes += request.off[last]! + request.len[last]! - request.off[0]!
    if (bucket === MANY_BUCKETS && isSplit(command)) return this.#addKeys(command, request)
    const queue = this.#queueOf(bucket === MANY_BUCKETS ? firstKeyBucket(command, request) : bucket)
    queue.sender.unanswered.add(request)
    this.#added(queue, this.#open(1, null), 0, mayWrite(command))
  }

  #addKeys(command: Command, request: Request): void {
    const masters = this.#dispatch.engine.cluster?.map.master
    if (!masters || this.count > 0 || this.passed !== null || !isGathered(command, request, this.#streams.session))
      return this.addSplit(splitRequest(command, request))
    this.#gathered = {command, request: copyRequest(request)}
    this.#bytes = Infinity
    this.addSplit(splitRequest(command, request, masters))
  }

  /** True if that try has failed, and the request is sent again bucket by bucket. */
  #gathersAgain({replies}: Slot): boolean {
    const {command, request} = this.#gathered!
    this.#gathered = null
    if (!replies.some((reply) => isErrorReply(reply[0]!))) return false
    this.#slots.length = this.#next = 0
    this.addSplit(splitRequest(command, request))
    return true
  }

  addSplit({pieces, isTransaction, merge}: Split): void {
    const slot = this.#open(pieces.length, merge)
    if (isTransaction) this.#bytes = Infinity
    for (const [i, {bucket, requests, isWrite}] of pieces.entries()) {
      const queue = this.#queueOf(bucket)
      const {sender} = queue
      if (isTransaction) {
        sender.unanswered.addTransaction(requests)
        sender.exclusive = {kind: 'transaction', isExcepted: false, since: this.#dispatch.loop.now()}
      } else sender.unanswered.add(requests[0]!)
      this.#added(queue, slot, i, isWrite)
    }
  }

  /** A request that gets this error in its turn. `flush` must follow. */
  addRefused(error: string): void {
    this.#open(0, null).replies.push([Buffer.from(`-${error}\r\n`)])
  }

  #open(pieces: number, merge: Slot['merge']): Slot {
    const slot = new Slot(pieces, merge)
    this.#slots.push(slot)
    return slot
  }

  #queueOf(bucket: number): BucketQueue {
    let queue = this.#queues.get(bucket)
    if (queue === undefined) {
      this.#queues.set(bucket, (queue = this.#pool.take(this.#streams, this)))
      queue.sender.database = this.database
      queue.sender.keyBucket = bucket
      queue.sender.isOneTry = this.#gathered !== null
    }
    this.passed?.beforeRequest(queue.sender)
    return queue
  }

  #added(queue: BucketQueue, slot: Slot, piece: number, isWrite: boolean): void {
    const {sender} = queue
    queue.expect(slot, piece)
    if (isWrite) sender.unanswered.markWrite()
    if (this.passed === null) sender.plan()
    else this.passed.afterRequest(sender, isWrite)
  }

  take(queue: BucketQueue, slot: Slot, piece: number, reply: readonly Buffer[]): void {
    slot.replies[piece] = reply
    slot.owed--
    this.passed?.note(queue.sender, slot)
  }

  answered(queue: BucketQueue): void {
    if (queue.sender.unanswered.count === 0) {
      this.#queues.delete(queue.sender.keyBucket)
      this.#pool.giveBack(queue)
    }
    this.flush()
  }

  /** Sends the replies whose turn it is. */
  flush(): void {
    const slots = this.#slots
    while (this.#next < slots.length && slots[this.#next]!.owed === 0) {
      const slot = slots[this.#next]!
      if (this.#gathered !== null && this.#gathersAgain(slot)) return
      // Why it is handed back depends on what has become of the requests behind it.
      if (slot.handBacks !== null && this.#queues.size > 0) return
      this.#relay(this.passed?.replyInstead(slots, this.#next) ?? replyOf(slot))
      slot.replies.length = 0
      this.#next++
    }
    if (this.#next < slots.length || slots.length === 0) return
    slots.length = this.#next = this.#bytes = 0
    this.#client.answered()
  }

  #relay(reply: readonly Buffer[]): void {
    const bytes = reply.length === 1 ? reply[0]!.length : reply.reduce((sum, {length}) => sum + length, 0)
    if (bytes > JOINED_BYTES_MAX) this.#client.relayPieces(reply)
    else this.#client.relay(joined(reply), 0, bytes)
  }

  /** Its queues are not used again: replies to them may be on their way. */
  close(): void {
    for (const {sender} of this.#queues.values()) sender.close()
    this.#queues.clear()
    this.#gathered = null
    this.#slots.length = this.#next = 0
  }
}

function replyOf({merge, replies}: Slot): readonly Buffer[] {
  return merge === null ? replies[0]! : merge(replies.map(joined))
}

function joined(pieces: readonly Buffer[]): Buffer {
  return pieces.length === 1 ? pieces[0]! : Buffer.concat(pieces)
}
