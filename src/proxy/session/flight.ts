/**
 * Decides which of a client's requests are in flight together, and under which header (protocol/kvbatch.ts). A flight
 * is one of these:
 *
 *   batch         writes and the reads between them, or one blocking command, or WATCH. It is resent unchanged
 *   plain         no header: first any requests with an effect, then any without. After a lost connection the
 *                 former get `outcome unknown`, and the latter are sent again
 *   transaction   MULTI and the commands after it, up to EXEC, which has the header
 *
 * A flight begins only when the previous one is answered, so a read that is sent again cannot see a later write. Plain
 * flights and transactions can grow while they are in flight.
 *
 * Hot path: `npm run bench -- proxy`.
 */
import {assert} from '../../base/assert.ts'
import {SentBatch} from '../../client/routing/sent-batch.ts'
import {ERR_SWAPPED} from '../../protocol/spread-rules.ts'
import {hasEffect, isBlocking, type Kind} from '../commands/kinds.ts'
import {FLIGHT_BYTES_MAX} from '../limits.ts'
import {ABORT, ABORTED, OUTCOME_UNKNOWN, PING, SPOILER, WATCH_FAILED, errorReply} from './replies.ts'
import {SPREAD_TAG} from '../../base/spread.ts'
import {encodeRequest} from '../../resp/request-encoder.ts'
import type {AttemptFlags} from '../../protocol/batch-state.ts'
import type {HandBack} from '../../protocol/kvbatch.ts'
import type {Channel, SessionHost} from '../host.ts'
import type {QueuedRequest, RequestQueue} from './request-queue.ts'
import type {Settings} from './settings.ts'
import type {Transaction} from './transaction.ts'
import type {BatchName} from '../../tunnel/lane-header.ts'

/** The node connection on which a flight is sent. */
export interface Route {
  readonly channel: Channel
  readonly stamp: number
  /** True if the node reports blocked requests, and supports KVBATCH MESSAGE (protocol/proxy-talk.ts). */
  readonly hasNotices: boolean
}

export class Flight {
  mode: 'batch' | 'plain' | 'transaction' = 'plain'
  /** When the current flight began, by the clock's `nowMs`. */
  beganAtMs = 0
  /** True if the blocking request at the head of the queue was cancelled, and must not wait any longer. */
  isRecalled = false
  /** True if the node has reported that this attempt of the request is blocked. So no attempt has popped anything. */
  isBlocked = false
  /** The number of requests that were in flight when the node reported CLIENT PAUSE, and are still unanswered. */
  pausedCount = 0
  /** True once any request of this attempt has been answered. */
  hasProgressed = false
  /**
   * True if MULTI is resent after it was lost together with later commands. If it fails now, it may also have failed
   * then, so those commands may have run.
   */
  isMultiRepeated = false
  /** The client's generation as a publisher (protocol/message-ids.ts). */
  generation = 0
  /** The client's secret name as a publisher. The name of its first message is reused for this. */
  #publisher: string | null = null
  readonly #host: SessionHost
  readonly #queue: RequestQueue
  readonly #transaction: Transaction
  readonly #settings: Settings
  readonly #batch: SentBatch
  /** In a flight without a header, the number of requests at the head of the queue that must not be sent again. */
  #riskyCount = 0
  /** True if no more requests may join the current flight. */
  #isClosed = false
  /** The database tag in the last hand-back, or -1. A transaction may use a database other than the selected one. */
  #toldTag = -1
  /** When the blocking request at the head was first sent, by the clock's `realMs`, or -1 if there is none. */
  #waitsSinceMs = -1

  constructor(host: SessionHost, queue: RequestQueue, transaction: Transaction, settings: Settings) {
    this.#host = host
    this.#queue = queue
    this.#transaction = transaction
    this.#settings = settings
    this.#batch = new SentBatch(host.retrySessions)
  }

  /** True if an earlier attempt may have run the request at the head, or the transaction that it belongs to. */
  get isInDoubt(): boolean {
    return this.#batch.doubtCount > 0 || (this.#riskyCount > 0 && this.#queue.sentCount === 0)
  }

  /** True if losing the connection now would leave a request's outcome unknown. */
  get isRisky(): boolean {
    return (
      this.#riskyCount > 0 || (this.mode === 'transaction' && this.#transaction.hasEffect && this.#batch.count === 0)
    )
  }

  /** True if the request at the head may have run, and cannot be sent again safely. Nothing may be in flight. */
  isLostForGood(takesBatches: boolean): boolean {
    if (this.#riskyCount > 0) return true
    return this.mode === 'batch' && this.#batch.doubtCount > 0 && !this.#canRepeat(takesBatches)
  }

  /** Parses an error as a hand-back of the batch. Returns null if the error is the request's own reply. */
  handBackIn(error: string): HandBack | null {
    return this.#batch.count > 0 ? this.#batch.handBackIn(error) : null
  }

  /** True if SWAPDB has kept the oldest request from running, and it may be sent again after the rest of its flight. */
  isSwapRefusal(error: string): boolean {
    if (this.mode === 'batch' && this.#batch.isSwapRefusal(error)) return true
    const {head, sentCount} = this.#queue
    return error === ERR_SWAPPED && sentCount === 1 && !head!.command.isScript && this.mode !== 'transaction'
  }

  send(route: Route, takesBatches: boolean): void {
    if (this.#queue.sentCount === 0) this.#begin(route, takesBatches)
    if (this.#isClosed) return
    if (this.mode === 'plain') this.#growPlain(route, takesBatches)
    else this.#growTransaction(route, takesBatches)
  }

  /**
   * Starts a flight in which the first `count` requests are sent on lanes (lane-flight.ts). Returns the name of their
   * batch, or null if none of them writes.
   */
  beginOnLanes(count: number, writeCount: number, stamp: number): BatchName | null {
    this.release()
    this.mode = this.#queue.head!.kind === 'multi' ? 'transaction' : 'batch'
    this.pausedCount = 0
    if (writeCount === 0) return null
    this.#batch.begin({count, writeCount, stamp, tag: SPREAD_TAG}, this.#host.clock.realMs)
    return this.#batch.nextAttempt(this.#host.clock.realMs)
  }

  lostOnLanes(): void {
    this.isMultiRepeated = this.mode === 'transaction'
    this.#batch.lost()
  }

  /** Called when a request has left the queue, with a reply from the node or from the proxy. */
  answered({kind}: QueuedRequest): void {
    const isOfBatch = this.mode === 'batch' || (this.mode === 'transaction' && kind === 'exec')
    if (isOfBatch && this.#batch.count > 0) this.#batch.answered(1)
    if (isOfBatch) this.#toldTag = -1
    if (this.#riskyCount > 0) this.#riskyCount--
    if (this.pausedCount > 0) this.pausedCount--
    this.#waitsSinceMs = -1
    this.hasProgressed = true
    this.isRecalled = this.isMultiRepeated = this.isBlocked = false
  }

  /** Called when MULTI has failed. The commands already sent after it then run one by one, and leave no receipt. */
  multiFailed(): void {
    this.release()
    this.mode = 'plain'
    this.#riskyCount = this.#queue.sentCount
    this.#isClosed = true
  }

  /** Called when the connection is lost. The requests in flight may or may not have run. */
  lost(): void {
    const queue = this.#queue
    this.isBlocked = false
    if (queue.sentCount === 0) return
    if (this.mode === 'batch') this.#batch.lost()
    else if (this.mode === 'transaction') this.#transactionLost()
    queue.rewind()
  }

  /** Marks the requests in flight as unsent, when it is certain that this attempt ran none of them. */
  notRun(): void {
    if (this.isBlocked) this.release()
    this.isBlocked = false
    this.#riskyCount = 0
    this.#queue.rewind()
  }

  handedBack(handBack: HandBack): void {
    const queue = this.#queue
    this.isBlocked = false
    this.#batch.handedBack(handBack)
    this.#toldTag = handBack.tag
    if (!this.#transaction.hasSettings) this.#host.nodes.tags.set(this.#settings.database, handBack.tag)
    queue.rewind()
    if (handBack.rephrased !== undefined) queue.rewrite(queue.head!, handBack.rephrased)
  }

  /** Ends the current batch, and returns its retry session to the pool. */
  release(): void {
    if (this.#batch.count > 0) this.#batch.answered(this.#batch.count)
  }

  #canRepeat(takesBatches: boolean): boolean {
    return takesBatches && !this.#batch.isTooOld(this.#host.clock.realMs)
  }

  #begin(route: Route, takesBatches: boolean): void {
    assert(this.#riskyCount === 0, 'a request that may have run without a receipt is not sent again')
    const head = this.#queue.head!
    const {kind} = head
    this.beganAtMs = this.#host.clock.nowMs
    this.#isClosed = this.hasProgressed = false
    this.pausedCount = 0
    if (head.mayWait && !(route.hasNotices && takesBatches)) head.hasBlocked = true
    if (this.#transaction.isOpen || kind === 'multi') this.mode = 'transaction'
    else if (this.#batch.doubtCount > 0 || (takesBatches && this.#beginBatch(route, kind))) this.#sendBatch(route)
    else {
      this.release()
      this.mode = 'plain'
    }
  }

  /** Numbers a batch for the requests at the head of the queue. Returns false if they need no batch. */
  #beginBatch(route: Route, kind: Kind): boolean {
    if (this.#queue.head!.bundled !== null) {
      this.#number(route, 1, 1, false)
      return true
    }
    if (kind === 'watch' || isBlocking(kind)) {
      this.#number(route, 1, kind === 'blockingWrite' ? 1 : 0, kind !== 'watch')
      return true
    }
    let count = 0
    let writeCount = 0
    let bytes = 0
    for (
      let one = this.#queue.head;
      one !== null && count < this.#batch.countMax && bytes < FLIGHT_BYTES_MAX;
      one = one.next
    ) {
      if (one.kind === 'write') writeCount = count + 1
      else if (one.kind !== 'read') break
      count++
      bytes += one.length
    }
    // CLIENT CACHING applies to the very next request, so no batch header may come between it and a read.
    if (writeCount === 0 || (kind === 'read' && this.#settings.caching !== null)) return false
    this.#number(route, count, writeCount, false)
    return true
  }

  #number({stamp}: Route, count: number, writeCount: number, isBlocking: boolean): void {
    const {nodes, clock} = this.#host
    const {database} = this.#settings
    const tag = this.#toldTag >= 0 ? this.#toldTag : (nodes.tags.get(database) ?? database)
    this.#batch.begin({count, writeCount, stamp, tag, isBlocking}, clock.realMs)
  }

  #sendBatch({channel}: Route): void {
    const queue = this.#queue
    this.mode = 'batch'
    this.#isClosed = true
    this.#writeHeader(channel, isBlocking(queue.head!.kind) ? this.#blockingFlags() : undefined)
    for (let left = this.#batch.count; left > 0; left--) queue.sendNext(channel)
  }

  #blockingFlags(): AttemptFlags {
    const {realMs} = this.#host.clock
    if (this.#waitsSinceMs < 0) this.#waitsSinceMs = realMs
    return {waitedMs: realMs - this.#waitsSinceMs, isRecalled: this.isRecalled}
  }

  #writeHeader(channel: Channel, flags: AttemptFlags | undefined): void {
    const header = this.#batch.header(this.#host.clock.realMs, flags)
    channel.write(header, 0, header.length)
  }

  #growPlain(route: Route, takesBatches: boolean): void {
    const queue = this.#queue
    while (queue.unsent !== null && queue.maySendMore && !this.#isClosed) {
      const {kind} = queue.unsent
      if (kind === 'publish' && route.hasNotices) this.#writeName(route.channel, queue.unsent)
      else if (kind === 'publish' && queue.unsent.named !== null) {
        queue.rewrite(queue.unsent, PING)
        queue.unsent.ownReply = OUTCOME_UNKNOWN
      } else if (kind !== 'read') {
        const isAlone = kind === 'watch' || isBlocking(kind) || queue.unsent.bundled !== null
        if (kind === 'multi' || kind === 'quit' || (kind === 'write' && takesBatches)) return
        if ((isAlone || this.#transaction.needsWatchAtNode(kind)) && queue.sentCount > 0) return
        if (hasEffect(kind) && this.#riskyCount < queue.sentCount) return
        if (hasEffect(kind)) this.#riskyCount++
        this.#isClosed = isAlone
      }
      queue.sendNext(route.channel)
    }
  }

  #writeName(channel: Channel, request: QueuedRequest): void {
    const named = (request.named ??= {name: this.#host.newToken(), attempts: 0})
    const publisher = [(this.#publisher ??= named.name), String(this.generation)]
    const header = encodeRequest(['KVBATCH', 'MESSAGE', named.name, String(++named.attempts), ...publisher])
    channel.write(header, 0, header.length)
  }

  #growTransaction(route: Route, takesBatches: boolean): void {
    const queue = this.#queue
    while (queue.unsent !== null && queue.maySendMore && !this.#isClosed) {
      const request = queue.unsent
      const {kind} = request
      if (kind === 'quit') return
      if (kind === 'subscribe' || kind === 'monitor' || request.command.name === 'client|reply') {
        // Wait for the reply to MULTI: only that shows whether this request is inside a transaction.
        if (!this.#transaction.isOpen) return
        this.#refuseInTransaction(request)
      } else if (kind === 'exec') this.#prepareExec(request, route, takesBatches)
      this.#transaction.note(kind)
      this.#isClosed = kind === 'exec' || kind === 'discard' || kind === 'reset' || this.isMultiRepeated
      queue.sendNext(route.channel)
    }
  }

  #refuseInTransaction(request: QueuedRequest): void {
    this.#queue.rewrite(request, SPOILER)
    request.kind = 'harmless'
    request.nextMode = null
    const {name} = request.command
    const refusal = name === 'client|reply' ? 'Command not allowed' : `kv proxy does not allow ${name.toUpperCase()}`
    request.ownReply = errorReply(`ERR ${refusal} inside a transaction`)
  }

  #prepareExec(exec: QueuedRequest, route: Route, takesBatches: boolean): void {
    const {watch, isSpoiled, onlyPublishes, hasEffect} = this.#transaction
    assert(watch !== 'on a lane', 'EXEC goes where its keys are watched')
    if (this.#batch.doubtCount > 0) {
      if (this.#canRepeat(takesBatches)) return this.#writeHeader(route.channel, {isWatchLost: watch !== 'none'})
      return this.#abort(exec, OUTCOME_UNKNOWN)
    }
    this.release()
    if (exec.ownReply !== null) return
    if (isSpoiled) return this.#abort(exec, ABORTED)
    if (watch === 'lost') return this.#abort(exec, WATCH_FAILED[this.#settings.protocol])
    if (hasEffect && onlyPublishes && watch === 'none' && route.hasNotices) return this.#writeName(route.channel, exec)
    if (exec.named !== null) return this.#abort(exec, OUTCOME_UNKNOWN)
    if (!takesBatches || !this.#transaction.usesDatabase || !hasEffect) return
    this.#number(route, 1, 1, false)
    this.#writeHeader(route.channel, undefined)
  }

  #abort(exec: QueuedRequest, reply: Buffer): void {
    this.release()
    this.#queue.rewrite(exec, ABORT)
    exec.ownReply = reply
  }

  #transactionLost(): void {
    const queue = this.#queue
    let last = queue.head!
    for (let i = 1; i < queue.sentCount; i++) last = last.next!
    this.isMultiRepeated ||= !this.#transaction.isOpen && queue.sentCount > 1
    queue.rewind()
    if (last.kind !== 'exec' || last.ownReply !== null || last.named !== null) return
    if (this.#batch.count > 0) this.#batch.lost()
    else if (this.#transaction.hasEffect) this.#abort(last, OUTCOME_UNKNOWN)
  }
}
