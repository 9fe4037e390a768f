/**
 * A session's stream to one master, at the entry node. It stays open between requests, since that master may watch and
 * track keys for it.
 */
import {BATCH_HEADER_BYTES, type BatchHeader} from '../../../protocol/batch-header.ts'
import {
  CONTROL_BATCH,
  CONTROL_STATE,
  NOTE_INVALIDATE,
  NOTE_MESSAGE,
  NOTE_PUBLISHED,
  NOTE_SPLIT,
  NOTE_TRANSACTION,
  controlRequest,
  readNote,
} from '../stream-protocol.ts'
import {ReplySplitter} from '../../../tunnel/reply-splitter.ts'
import type {Attempt, Session} from '../../execution/session/session.ts'
import type {SessionState} from '../stream-protocol.ts'
import type {ReplySink} from '../../../tunnel/reply-splitter.ts'
import type {Stream, StreamReader} from '../../../tunnel/stream.ts'

/** All streams fill it in turn. */
const HEADER_REQUEST = controlRequest(CONTROL_BATCH, '0'.repeat(BATCH_HEADER_BYTES))
const HEADER_AT = HEADER_REQUEST.length - BATCH_HEADER_BYTES - '\r\n'.length
const END_OF_BATCH = controlRequest(CONTROL_BATCH)

export interface MasterStreamOwner {
  /** NOTE_INVALIDATE, NOTE_MESSAGE or NOTE_PUBLISHED. */
  note(kind: number, body: Buffer): void
  leave(master: MasterStream, isLost: boolean): void
}

/** A sender whose requests the stream carries. */
export interface Passenger extends Omit<ReplySink, 'note'> {
  note(master: MasterStream, kind: number, body: Buffer): void
  streamEnded(master: MasterStream, isLost: boolean): void
  /** The next reply may hold popped elements. */
  readonly awaitsPop: boolean
}

export class MasterStream implements StreamReader, ReplySink {
  readonly stream: Stream
  /** The master may wait for more requests of another sender's batch. */
  isBatchOpen = false
  /** It has carried requests since this was last cleared. */
  wasUsed = false
  /** From `#next` on: whose the next replies are, and how many. */
  readonly #passengers: Passenger[] = []
  readonly #counts: number[] = []
  #next = 0
  /** Null: it has let go of this stream. */
  #owner: MasterStreamOwner | null
  readonly #splitter = new ReplySplitter(this)
  /** The state that the master has; empty: not known. */
  #told = ''
  /** Bytes that wait until this turn has read all sockets. */
  readonly #deferred: Buffer[] = []

  constructor(stream: Stream, owner: MasterStreamOwner) {
    this.stream = stream
    this.#owner = owner
    stream.reader = this
  }

  get isCarrying(): boolean {
    return this.#next < this.#passengers.length
  }

  get runMax(): number {
    return this.isCarrying ? (this.#passengers[this.#next]!.runMax ?? this.#counts[this.#next]!) : 0
  }

  /** So many requests of this sender were sent. */
  carry(passenger: Passenger, count: number): void {
    if (count === 0) return
    const last = this.#passengers.length - 1
    this.wasUsed = true
    if (this.isCarrying && this.#passengers[last] === passenger) this.#counts[last]! += count
    else {
      this.#passengers.push(passenger)
      this.#counts.push(count)
    }
  }

  /** Returns the sender that gets the next so many replies. */
  #take(count: number): Passenger | null {
    if (!this.isCarrying) return null
    const passenger = this.#passengers[this.#next]!
    if ((this.#counts[this.#next]! -= count) > 0 || 2 * ++this.#next < this.#passengers.length) return passenger
    for (const list of [this.#passengers, this.#counts]) {
      list.copyWithin(0, this.#next)
      for (let i = 0; i < this.#next; i++) list.pop()
    }
    this.#next = 0
    return passenger
  }

  /** `isLasting` false: the next request may change it there. */
  tell(state: string, isLasting: boolean): void {
    if (state !== this.#told) this.stream.send(controlRequest(CONTROL_STATE, state))
    this.#told = isLasting ? state : ''
  }

  beginBatch(header: BatchHeader): void {
    header.write(HEADER_REQUEST, HEADER_AT)
    this.stream.send(HEADER_REQUEST)
    this.isBatchOpen = false
  }

  /** The next requests belong to no batch. */
  endBatch(): void {
    if (this.isBatchOpen) this.stream.send(END_OF_BATCH)
    this.isBatchOpen = false
  }

  /** Returns the senders that wait for its replies. */
  close(): Passenger[] {
    this.#owner = null
    this.stream.destroy()
    return this.#passengers.splice(this.#next)
  }

  /**
   * One turn reads its sockets in any order. If the client's EOF is among them, it must be seen before popped elements
   * are relayed (put-back.ts).
   */
  data(bytes: Buffer, from: number, to: number): void {
    if (this.#deferred.length === 0 && !(this.isCarrying && this.#passengers[this.#next]!.awaitsPop))
      return this.#splitter.receive(bytes, from, to)
    if (this.#deferred.push(bytes.subarray(from, to)) === 1)
      this.stream.tunnel.loop.afterReads(() => this.#readDeferred())
  }

  #readDeferred(): void {
    for (const bytes of this.#deferred.splice(0)) this.#splitter.receive(bytes, 0, bytes.length)
  }

  closed(): void {
    this.#readDeferred()
    this.#owner?.leave(this, true)
  }

  replies(bytes: Buffer, from: number, to: number, count: number): void {
    this.#take(count)?.replies(bytes, from, to, count)
  }

  longReply(pieces: readonly Buffer[]): void {
    this.#take(1)?.longReply(pieces)
  }

  note(note: Buffer): void {
    const {kind, body} = readNote(note)
    if (kind === NOTE_INVALIDATE || kind === NOTE_MESSAGE || kind === NOTE_PUBLISHED)
      return this.#owner?.note(kind, body)
    // After a split the rest of the batch gets no reply.
    this.#take(kind === NOTE_TRANSACTION ? 1 : kind === NOTE_SPLIT ? this.runMax : 0)?.note(this, kind, body)
  }
}

export function stateOf(session: Session, isExcepted = false, attempt: Attempt | null = null): string {
  const {id, database, proto, name, isNoTouch, isMonitor} = session
  const tracking = session.tracking && {
    ...session.tracking.options,
    redirect: null,
    prefixes: session.tracking.prefixes,
  }
  const state: SessionState = {id, database, proto, name, isNoTouch, isMonitor, tracking, isExcepted, attempt}
  return JSON.stringify(session.user === null ? state : {...state, user: session.user.name})
}
