/** One try's conversation with one master, over the client's stream to it (branch-protocol.ts). */
import {isErrorReply, repliesIn} from '../../../resp/reply-elements.ts'
import {ReplyWriter} from '../../../resp/reply-writer.ts'
import {CONTROL_ABORT, CONTROL_VOTE, numbersOf, parseVote, type Vote} from '../branch-protocol.ts'
import {NOTE_FAILED, NOTE_HELD_MESSAGES, NOTE_WAITS, controlRequest, writeRequest} from '../stream-protocol.ts'
import {OK_REPLY, type Call} from './plan.ts'
import type {Carrier} from '../../../tunnel/stream.ts'
import type {Tunnel} from '../../../tunnel/tunnel.ts'
import type {MasterStream, Passenger} from '../outgoing/master-stream.ts'

/** What a reply belongs to, if not to the call with that index. */
const OF_HOLD = -1
const OF_VOTE = -2

/** One buffer in which all links write their requests. A stream copies what it is sent. */
const OUT = new ReplyWriter()

export interface LinkOwner {
  replied(index: number, reply: Buffer): void
  /** Frames of the messages that the call with this index has published. */
  published(index: number, frames: Buffer): void
  /** Called when the link has all its replies, or has begun to wait for a bucket. */
  progressed(): void
  fail(reason: string, bucket?: number): void
  tunnelTo(bucket: number): Tunnel | null
}

export class Link implements Passenger {
  readonly awaitsPop = false
  readonly master: MasterStream
  /** The buckets that were asked of this master. */
  readonly buckets: number[] = []
  /** Null until the master has voted. */
  vote: Vote | null = null
  /** True while the master waits for a bucket. */
  isWaiting = false
  /** The bucket for which it has last waited. */
  awaited: number | null = null
  isLost = false
  /** The master's clock at its last HOLD, in Unix ms. */
  clock = 0
  /** After a HOLD with TAKES_ALL: the number of buckets that the master holds, and one of them. */
  heldCount = 0
  oneHeld = 0
  /** The next round: the indexes of its calls, and how many of `buckets` the master has been asked for. */
  readonly calls: number[] = []
  askedCount = 0
  isNew = true
  readonly #owner: LinkOwner
  readonly #expected: number[] = []
  #next = 0
  #hasFailed = false

  constructor(owner: LinkOwner, master: MasterStream) {
    this.#owner = owner
    this.master = master
  }

  get owesReplies(): boolean {
    return !this.isLost && this.#next < this.#expected.length
  }

  /** Sends a round's requests. `head` is HOLD or PEEK, and `vote` is the flags of a VOTE, if one follows. */
  send(head: readonly Buffer[], calls: readonly Call[], vote: number | null): void {
    const expected = this.#expected
    expected.length = this.#next = 0
    if (head.length > 0) expected.push(OF_HOLD)
    for (const bytes of head) OUT.raw(bytes)
    for (const index of this.calls) {
      writeRequest(OUT, calls[index]!.request)
      expected.push(index)
    }
    if (vote !== null) {
      OUT.raw(controlRequest(CONTROL_VOTE, `${vote}`))
      expected.push(OF_VOTE)
    }
    this.calls.length = 0
    this.askedCount = this.buckets.length
    this.isNew = false
    this.master.carry(this, expected.length)
    this.master.stream.send(OUT.buf, 0, OUT.pos)
    OUT.clear()
  }

  /** Sends a control request that gets no reply. */
  tell(request: Buffer): void {
    if (!this.isLost) this.master.stream.send(request)
  }

  abort(): void {
    const {stream} = this.master
    if (this.isNew) return
    if (this.owesReplies) stream.tunnel.recall(stream.id)
    this.tell(ABORT)
  }

  replies(bytes: Buffer, from: number, to: number, count: number): void {
    if (count === 1) this.#take(bytes.subarray(from, to))
    else for (const reply of repliesIn(bytes, from, to)) this.#take(reply)
  }

  longReply(pieces: readonly Buffer[]): void {
    this.#take(Buffer.concat(pieces))
  }

  #take(reply: Buffer): void {
    const index = this.#expected[this.#next++]!
    this.isWaiting = false
    if (index >= 0) this.#owner.replied(index, reply)
    // A job of the master that has thrown gets an error, in place of a vote.
    else if (isErrorReply(reply)) this.#owner.fail(reply.toString('latin1', 1, reply.length - 2))
    else if (index === OF_VOTE && !(this.#hasFailed && reply.equals(OK_REPLY))) this.vote = parseVote(reply)
    else if (index === OF_HOLD && !reply.equals(OK_REPLY)) this.#held(reply)
    if (!this.owesReplies) this.#owner.progressed()
  }

  #held(reply: Buffer): void {
    const [clock, count, bucket] = numbersOf(reply.toString('latin1', 1))
    this.clock = clock!
    this.heldCount = count ?? this.heldCount
    this.oneHeld = bucket ?? this.oneHeld
  }

  note(_: MasterStream, kind: number, body: Buffer): void {
    if (kind === NOTE_HELD_MESSAGES) this.#owner.published(this.#expected[this.#next]!, body)
    else if (kind === NOTE_FAILED) {
      this.#hasFailed = true
      this.#owner.fail(body.toString(), this.buckets[0])
    } else if (kind === NOTE_WAITS) {
      this.isWaiting = true
      if (body.length > 0) this.awaited = Number(body.toString())
      this.#owner.progressed()
    }
  }

  hasMovedFrom(tunnel: Carrier): boolean {
    return this.buckets.some((bucket) => this.#owner.tunnelTo(bucket) !== tunnel)
  }

  /** The try hears of it from the session's streams, also if no reply is owed. */
  streamEnded(): void {
    this.isLost = true
  }
}

const ABORT = controlRequest(CONTROL_ABORT)
