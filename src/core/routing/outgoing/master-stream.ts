/**
 * A session's stream to one master, at the entry node. It stays open between requests, since that master may watch and
 * track keys for it.
 */
import {assert} from '../../../base/assert.ts'
import {BATCH_HEADER_BYTES, type BatchHeader} from '../../../protocol/batch-header.ts'
import {
  CONTROL_BATCH,
  CONTROL_STATE,
  NOTE_INVALIDATE,
  NOTE_MESSAGE,
  NOTE_PAUSED,
  NOTE_PUBLISHED,
  NOTE_SPLIT,
  NOTE_TRANSACTION,
  controlRequest,
  readNote,
  NOTE_WAKE,
  NOTE_WOUNDED,
  NOTE_STRAYED,
} from '../stream-protocol.ts'
import {ReplySplitter} from '../../../tunnel/reply-splitter.ts'
import type {Session} from '../../execution/session/session.ts'
import type {SessionState} from '../stream-protocol.ts'
import type {ReplySink} from '../../../tunnel/reply-splitter.ts'
import type {Carrier, Stream, StreamReader} from '../../../tunnel/stream.ts'

/** One buffer for the batch header, which all streams reuse. */
const HEADER_REQUEST = controlRequest(CONTROL_BATCH, '0'.repeat(BATCH_HEADER_BYTES))
const HEADER_AT = HEADER_REQUEST.length - BATCH_HEADER_BYTES - '\r\n'.length
const END_OF_BATCH = controlRequest(CONTROL_BATCH)
const SESSION_NOTES = new Set([NOTE_INVALIDATE, NOTE_MESSAGE, NOTE_PUBLISHED, NOTE_PAUSED, NOTE_WOUNDED, NOTE_WAKE])

export interface MasterStreamOwner {
  /** Receives the notes that concern the whole session. */
  note(kind: number, body: Buffer): void
  leave(master: MasterStream, isLost: boolean): void
}

/** A sender whose requests the stream carries. */
export interface Passenger extends Omit<ReplySink, 'note'> {
  note(master: MasterStream, kind: number, body: Buffer): void
  streamEnded(master: MasterStream, isLost: boolean): void
  /** True if the next reply may contain popped elements. */
  readonly awaitsPop: boolean
  /** True if a request's bucket has left the master behind this tunnel, and the request may be sent again. */
  hasMovedFrom?(tunnel: Carrier): boolean
}

export class MasterStream implements StreamReader, ReplySink {
  readonly stream: Stream
  /** True if the master may still expect more requests of another sender's batch. */
  isBatchOpen = false
  /** True if the stream has carried requests since the last check for idleness. */
  wasUsed = false
  /** True from NOTE_PAUSED until the master answers that request. */
  isPaused = false
  /**
   * A queue, from `#next` on, of the senders that get the next replies. `#counts` has the number of replies for each.
   */
  readonly #passengers: Passenger[] = []
  readonly #counts: number[] = []
  #next = 0
  /** Null once the owner has closed this stream. */
  #owner: MasterStreamOwner | null
  readonly #splitter = new ReplySplitter(this)
  /** The session state that the master has. Empty if that is not known. */
  #told = ''
  /** Received bytes whose processing waits until this turn has read all sockets. */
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

  /** Records that `count` requests of this sender were sent, so that it gets their replies. */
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

  /** Returns the sender that gets the next `count` replies, and removes those from the queue. */
  #take(count: number): Passenger | null {
    this.isPaused = false
    if (!this.isCarrying) return null
    const passenger = this.#passengers[this.#next]!
    assert(count <= this.#counts[this.#next]!, "a sender gets no other sender's replies")
    if ((this.#counts[this.#next]! -= count) > 0 || 2 * ++this.#next < this.#passengers.length) return passenger
    for (const list of [this.#passengers, this.#counts]) {
      list.copyWithin(0, this.#next)
      for (let i = 0; i < this.#next; i++) list.pop()
    }
    this.#next = 0
    return passenger
  }

  /**
   * Sends the session state, unless the master has it. `isLasting` is false if the next request may change the state on
   * the master.
   */
  tell(state: string, isLasting: boolean): void {
    if (state !== this.#told) this.stream.send(controlRequest(CONTROL_STATE, state))
    this.#told = isLasting ? state : ''
  }

  beginBatch(header: BatchHeader): void {
    header.write(HEADER_REQUEST, HEADER_AT)
    this.stream.send(HEADER_REQUEST)
    this.isBatchOpen = false
  }

  /** Ends the master's open batch, so that the next requests belong to no batch. */
  endBatch(): void {
    if (this.isBatchOpen) this.stream.send(END_OF_BATCH)
    this.isBatchOpen = false
  }

  /** Closes the stream, and returns the senders that still wait for its replies. */
  close(): Passenger[] {
    this.#owner = null
    this.stream.destroy()
    return this.#passengers.splice(this.#next)
  }

  /**
   * Defers a reply that may have popped elements until this turn has read all sockets. Sockets are read in any order,
   * and a client's EOF must be seen before popped elements are relayed to it (put-back.ts).
   */
  data(bytes: Buffer, from: number, to: number): void {
    if (this.#deferred.length === 0 && !(this.isCarrying && this.#passengers.at(-1)!.awaitsPop))
      return this.#splitter.receive(bytes, from, to)
    if (this.#deferred.push(bytes.subarray(from, to)) === 1)
      this.stream.tunnel.loop.afterReads(() => this.#readDeferred())
  }

  #readDeferred(): void {
    for (const bytes of this.#deferred.splice(0)) this.#splitter.receive(bytes, 0, bytes.length)
  }

  /**
   * A master that stalls just after a handover cannot hand that bucket's requests back. The stream then counts as lost,
   * so that they go to the new master. Requests for other buckets go to the busy master again, and still run once.
   */
  overdue(): void {
    const waiting = this.#passengers.slice(this.#next)
    if (waiting.some((passenger) => passenger.hasMovedFrom?.(this.stream.tunnel))) this.closed()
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
    this.isPaused ||= kind === NOTE_PAUSED
    if (SESSION_NOTES.has(kind)) return this.#owner?.note(kind, body)
    // After a split the rest of the batch gets no reply.
    this.#take(kind === NOTE_TRANSACTION ? 1 : kind === NOTE_SPLIT || kind === NOTE_STRAYED ? this.runMax : 0)?.note(
      this,
      kind,
      body,
    )
  }
}

export function stateOf(session: Session, isExcepted = false): string {
  const {id, database, proto, name, isNoTouch, isMonitor} = session
  const tracking = session.tracking && {
    ...session.tracking.options,
    redirect: null,
    prefixes: session.tracking.prefixes,
  }
  const state: SessionState = {id, database, proto, name, isNoTouch, isMonitor, tracking, isExcepted, attempt: null}
  return JSON.stringify(session.user === null ? state : {...state, user: session.user.name})
}
