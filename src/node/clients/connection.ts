/**
 * One client connection: bytes in, requests to the engine, reply bytes out.
 *
 *   chunk -> decoder -> engine.execute -> the turn's replies -> one write a turn
 *
 * All connections read into one buffer and reply into another (turn.ts), and both are emptied within the turn of the
 * loop. A connection keeps only what must outlive the turn: an incomplete request (in the decoder), input that arrived
 * while a request waits (`#backlog`), and replies that may not be sent yet or that the socket did not take (`#output`,
 * bounded).
 *
 * A connection ends in one of two ways: `destroy` closes it at once, and `end` sends pending replies first. After
 * `end`, a client that does not close its side, or stops reading, is disconnected a little later. If the client closes
 * first, see leaving-client.ts.
 *
 * Hot path: measured by `npm run bench`.
 */
import {NO_TLS} from '../../base/tls-words.ts'
import {DONE, PARKED, WAITING} from '../../core/execution/context.ts'
import {NO_DATABASE} from '../../core/execution/command/database-indexes.ts'
import {LOOK_AHEAD_REQUESTS} from '../../core/execution/look-ahead.ts'
import {Backlog} from '../../resp/backlog.ts'
import {LeavingClient} from './leaving-client.ts'
import {lateRequest, meterChunk, meterLateReply, meterSizes, type LateRequest} from './chunk-meter.ts'
import {BAD, COMPLETE, NEED_MORE, RequestDecoder} from '../../resp/request-decoder.ts'
import {ReplyTooLargeError, type ReplyWriter} from '../../resp/reply-writer.ts'
import {OutputLimiter} from '../../protocol/client-limits.ts'
import {noticeOf} from '../../protocol/proxy-talk.ts'
import {lastWords} from './last-words.ts'
import {Output} from './output.ts'
import {copyRequest, releaseRequest} from '../../resp/request.ts'
import {bytesOf} from '../../record/frames/frame-rows.ts'
import type {Barrier} from '../../core/cluster/replication/gate.ts'
import type {ClientConnection, Router} from '../../core/routing/host.ts'
import type {Pool} from './connection-pool.ts'
import type {Transport} from './transport.ts'
import type {Recipient} from './turn.ts'
import type {Session} from '../../core/execution/session/session.ts'
import type {Request} from '../../resp/request.ts'

export type ConnectionPool = Pool<Connection>

/** The replies to one chunk of input are passed to the turn in pieces of about this size. */
const REPLY_PIECE_BYTES = 256 * 1024
/** A late reply up to this size joins the turn's other replies, which is cheaper than a write of its own. */
const COPIED_BYTES_MAX = 64 * 1024
/** A request buffer above this size counts towards a forced garbage collection when it is released. */
const LARGE_BYTES = 1024 * 1024
/**
 * A connection's time budget for one turn of the loop. Its remaining requests wait for the next turn, so that other
 * clients are served.
 */
const TURN_MS = 5
const monotonicMs = (): number => performance.now()

export class Connection implements ClientConnection, Recipient {
  readonly session: Session
  readonly transport: Transport
  /** Routes requests to their master. Null on the cluster port, until the client asks for batches. */
  router: Router | null = null
  readonly #pool: ConnectionPool
  readonly #output: Output
  readonly #limiter = new OutputLimiter(monotonicMs)
  readonly #decoder = new RequestDecoder()
  /** True while a request is parked or awaits a late reply. No other request may start, and the client is not idle. */
  isWaiting = false
  #parkedRequest: Request | null = null
  readonly #backlog = new Backlog()
  /** Tracks the remaining requests of a client that has closed its side. Null until then. */
  #leaving: LeavingClient | null = null
  /** Where this connection's replies begin in the turn's writer, while it is being served. */
  #replyStart = 0
  #isClosed = false
  #isEnding = false
  /** The connection is about to close, and executes no more requests. */
  #isKilled = false
  #endsWithReply = false
  /** The request that was executed last in this turn. */
  #lastRequest: Request | null = null
  /** The request that awaits a late reply (verdict WAITING), kept for the slow log and COMMANDLOG. */
  #late: LateRequest | null = null
  #commandsBefore = 0
  /**
   * `#began` is when the current serving started, in monotonic ms. `#takenMs` is the time already used in this turn.
   */
  #began = 0
  #takenMs = 0
  #turnNumber = -1
  /** True while replies of this turn are behind a barrier that may still open before the turn sends them. */
  #isPassing = false
  /** True while this connection's requests are being executed, and their replies written. */
  #isServing = false
  /** True if the waiting request is SHUTDOWN. */
  awaitsStop = false
  /** True if the connection is being closed for exceeding a limit. */
  isCutOff = false

  constructor(pool: ConnectionPool, session: Session, transport: Transport) {
    this.#pool = pool
    this.session = session
    this.transport = transport
    this.#output = new Output(pool.turn, this, transport)
    this.#decoder.isRestricted = !session.isAuthenticated
    if (session.entryNode === '') this.#decoder.limits = pool.engine.restrictions
  }

  /** True while an accepted request is unanswered. SHUTDOWN does not count, or the stop would wait for itself. */
  get isBusy(): boolean {
    if (this.awaitsStop || this.#isEnding) return false
    if (this.router?.isWaiting) return !this.router.isBlocked
    return this.#owesAnswer || this.#output.isDelaying || this.#isPassing
  }

  /** The size of the client's buffered input, plus the output that the client has not read. */
  get bufferedBytes(): number {
    const parkedBytes = this.#parkedRequest?.buf.length ?? 0
    const outputBytes = this.#output.owedBytes + (this.router?.heldBytes ?? 0)
    return parkedBytes + this.#backlog.bytes + this.#decoder.heldBytes + outputBytes
  }

  /**
   * True if a request has started and its reply comes later. A request that is blocked on a key does not count: it has
   * done nothing yet, and may wait for ever.
   */
  get #owesAnswer(): boolean {
    return this.isWaiting && this.#parkedRequest === null && !this.#pool.engine.blocking.has(this.session)
  }

  /** Handles input. `bytes` is a shared buffer, so anything kept is copied. Returns false to pause reading. */
  receive(bytes: Buffer, length: number): boolean {
    if (this.#isEnding || this.#isKilled) return true
    this.#pool.bytesIn += length
    this.#pool.turn.inputBytes += length
    this.#pool.clientMemory.note(this)
    if (this.isWaiting) {
      this.#backlog.add(bytes.subarray(0, length))
      return !this.#backlog.isFull || this.#readsOnBlocked()
    }
    this.#begin()
    try {
      this.#serve(bytes, 0, length)
      this.#finish()
    } catch (error) {
      this.#giveUp(error)
    }
    return true
  }

  /**
   * Called when the backlog is full. True if the node must keep reading, to notice when a blocked or paused client
   * disconnects.
   */
  #readsOnBlocked(): boolean {
    const {router, session} = this
    const {blocking, restrictions} = this.#pool.engine
    const isPaused = (session.isPaused && session.entryNode === '') || router?.isPaused
    if (!isPaused && !blocking.has(session) && !(router?.isBlocked && router.stopsAtClose)) return false
    if (this.#backlog.exceeds(restrictions.requestBytesMax)) this.cutOff('client-query-buffer-limit')
    return true
  }

  /** Handles input from a tunnel. Copies it into the shared read buffer, for which the decoder has a cached view. */
  receiveForwarded(bytes: Buffer, from: number, to: number): boolean {
    const {readBuffer} = this.#pool
    return this.receive(readBuffer, bytes.copy(readBuffer, 0, from, to))
  }

  /** True if the connection runs no more requests, because the node or the connection's tunnel has closed it. */
  get #isStopped(): boolean {
    return this.#isKilled || (this.transport.isDestroyed && this.session.entryNode !== '')
  }

  /** True if nothing more can be sent to the client. */
  get #isMute(): boolean {
    return this.#isEnding || (this.#leaving !== null && this.#leaving.isGone)
  }

  /** Retries the parked request, if there is one. */
  wake(): void {
    if (!this.#parkedRequest || this.#isClosed || this.#isEnding) return
    const request = this.#parkedRequest
    this.#parkedRequest = null
    this.isWaiting = false
    this.#begin()
    try {
      this.#lastRequest = request
      this.#after(this.#run(request), request)
      this.#resume()
      this.#finish()
    } catch (error) {
      this.#giveUp(error)
    }
  }

  /** Sends the late reply to the waiting request (verdict WAITING), and resumes serving the connection. */
  complete(write: (out: ReplyWriter) => void): void {
    if (this.#isClosed || this.#isEnding) return
    const {writer} = this.#pool.turn
    this.#begin()
    this.isWaiting = false
    try {
      writer.proto = this.session.proto
      if (!this.session.isAnswerMuted) this.#pool.engine.faults.writeReply(writer, write)
      this.session.isAnswerMuted = false
      this.#meterLate(writer.pos - this.#replyStart)
      this.router?.lanes?.keepReply(writer, this.#replyStart)
      this.#output.writeMessages()
      this.#resume()
      this.#finish()
    } catch (error) {
      this.#giveUp(error)
    }
  }

  /** Like `complete`, with a reply that is already encoded. The pieces of a long one are not copied. */
  completeWith(pieces: readonly Buffer[]): void {
    if (this.#isClosed || this.#isEnding) return
    const bytes = bytesOf(pieces)
    const {router} = this
    this.#meterLate(bytes)
    const own = this.session.isAnswerMuted
      ? []
      : (router?.lanes?.keepPieces(pieces) ?? router?.frame?.(pieces) ?? pieces)
    if (bytes <= COPIED_BYTES_MAX) return this.complete((out) => own.forEach((piece) => out.raw(piece)))
    if (!this.session.isAnswerMuted) this.relayPieces(own)
    this.complete(() => undefined)
  }

  #meterLate(replyBytes: number): void {
    if (this.#late !== null) meterLateReply(this.#pool.engine, this.session, this.#late, replyBytes)
    this.#late = null
  }

  /**
   * Sends complete replies that were produced elsewhere, after any pending pushes. Must not be called while any
   * connection is being served.
   */
  relay(bytes: Buffer, from: number, to: number): void {
    if (this.#isMute) return
    const {writer} = this.#pool.turn
    if (this.#output.hasMessages && !this.#owesAnswer) this.#output.addMessages()
    this.#replyStart = writer.pos
    writer.rawRange(bytes, from, to - from)
    // No early flush for a tracking client: the invalidations for its own write must be sent with this reply.
    this.#queue(null, this.session.tracking === null)
  }

  /** Like `relay`, for a reply that is too large to copy. */
  relayPieces(pieces: readonly Buffer[]): void {
    if (this.#isMute || this.#isTooSlow(this.#output.owedBytes)) return
    // Flush first, so that earlier replies stay ahead of this one, even if they are delayed.
    this.#pool.turn.flush()
    const barrier = this.#pool.engine.gate?.seal(this.session, this.#pool.clock.now()) ?? null
    for (const piece of pieces) this.#pool.bytesOut += piece.length
    if (barrier !== null || this.#output.isDelaying) this.#output.delayAll(pieces, barrier)
    else this.#output.give(pieces)
    if (barrier !== null) this.#pool.turn.endSoon()
  }

  /** Sends the delayed replies whose barriers have opened. Must not be called while a connection writes its replies. */
  releaseDelayed(): void {
    if (!this.#isEnding) this.#output.release()
  }

  /** Sends a push. It follows all replies that this session has been given so far. */
  push(write: (out: ReplyWriter) => void): void {
    if (this.#isMute || this.transport.isDestroyed) return
    if (this.#isTooSlow(this.#output.owedBytes)) return
    this.#output.push(this.session.proto, write, this.#isServing || this.#owesAnswer)
  }

  /** Checks the output limit before more is sent. If `bytes` exceeds it, closes the connection and returns true. */
  #isTooSlow(bytes: number): boolean {
    this.#pool.clientMemory.note(this)
    return this.#limiter.isExceeded(this.#pool.outputLimits.of(this.session), bytes) && this.#cutOffSlow()
  }

  /** Called once a second. Applies the limits that depend on time. */
  tick(): void {
    this.session.owedBytes = this.#output.owedBytes
    if (this.#limiter.isSoftExceeded(this.#pool.outputLimits.of(this.session), this.session.owedBytes))
      this.#cutOffSlow()
    if (this.#leaving?.isStuck()) this.destroy()
    else this.progressed()
  }

  #cutOffSlow(): true {
    if (!this.transport.isDestroyed && !this.isCutOff) this.#pool.cutOff(this, this.#output.owedBytes)
    this.cutOff('client-output-buffer-limit')
    return true
  }

  /**
   * Closes a connection that has exceeded a limit, and discards its pending replies. A proxy gets a notice with the
   * reason, or it would reconnect and hide the close from its client.
   */
  cutOff(reason: string): void {
    if (this.isCutOff) return
    this.isCutOff = true
    if (this.session.proxyToken === null || this.#isMute) return this.destroy()
    this.#isEnding = true
    this.#dropWaiting()
    this.#output.endWith(noticeOf('closed', reason))
  }

  /** Sends the pending pushes. The turn calls this after it has sent all replies. */
  sendPosted(): void {
    if (this.#output.hasMessages && !this.#isServing && !this.#owesAnswer) this.#output.sendMessages()
  }

  /** Called when the client has closed its sending side. The client may still read replies. */
  endWhenAnswered(): void {
    this.#leaving ??= new LeavingClient(this, this.#pool.engine.blocking)
    this.#endIfDone()
  }

  onClose(): void {
    const leaving = (this.#leaving ??= new LeavingClient(this, this.#pool.engine.blocking))
    if (!leaving.isGone) this.#output.closed()
    leaving.isGone = true
    this.#endIfDone()
  }

  progressed(): void {
    if (this.isWaiting && this.#backlog.isFull && this.#readsOnBlocked()) this.transport.resume()
    if (this.#leaving !== null) queueMicrotask(() => this.#endIfDone())
  }

  #endIfDone(): void {
    if (this.#isClosed || this.#leaving!.hasRequests) return
    if (this.#leaving!.isGone) return this.#release()
    this.router?.abandon?.()
    if (this.isEnding) return
    this.#dropWaiting()
    this.#endAfterReplies()
  }

  #endAfterReplies(): void {
    if (this.router?.isWaiting) return this.router.drain(() => this.#endAfterReplies())
    this.#pool.turn.flush()
    this.session.closesAfterReply = true
    if (!this.#output.isDelaying) this.end()
  }

  /**
   * Stops executing requests. A blocked request is cancelled, so that no element is popped for a client that may be
   * gone.
   */
  #dropWaiting(): void {
    this.#isKilled = true
    this.#pool.engine.blocking.forget(this.session)
    this.#parkedRequest = null
    this.#backlog.clear()
  }

  /** Sends the replies that are not delayed, then closes the connection. A waiting request is dropped. */
  end(): void {
    if (this.#isEnding || this.#isClosed) return
    if (this.router?.isWaiting) return this.#endAfter(this.router, null)
    if (this.#leaving?.isGone) return this.destroy()
    this.router?.beforeEnd?.()
    this.#pool.turn.flush()
    if (this.#isMute) return
    const words = lastWords(this.session, this.#pool.engine.pubsub, this.#isServing || this.isBusy)
    if (words.length > 0) this.transport.give(words)
    this.#isEnding = true
    this.#dropWaiting()
    this.#output.end()
  }

  get isEnding(): boolean {
    return this.#isEnding || this.#isKilled
  }

  /** Closes the connection after the next reply that leaves no request, transaction or WATCH in progress. */
  endWithReply(): void {
    this.#endsWithReply = true
    if (this.session.proxyToken === null) this.transport.prepareEnd?.()
  }

  get #isBetweenRequests(): boolean {
    const {inTransaction, watched, watchesElsewhere} = this.session
    if (inTransaction || watched.size > 0 || watchesElsewhere || this.#decoder.heldBytes > 0) return false
    return !this.#isServing && !this.isWaiting && !this.router?.isWaiting && this.#backlog.isEmpty
  }

  /** Stops executing requests, and closes when the forwarded ones are answered. `error` is sent after their replies. */
  #endAfter(router: Router, error: string | null): void {
    this.#dropWaiting()
    router.drain(() => {
      this.complete((out) => error !== null && out.error(error))
      if (error === null) this.end()
      else this.#endAfterReplies()
    })
  }

  /**
   * CLIENT KILL: stops executing requests now, and closes the connection soon. It cannot close at once, because another
   * connection's replies may be half written in the turn's buffer.
   */
  kill(): void {
    const {closeReason} = this.session
    // Below feature level 10 a master does not report that CLIENT PAUSE holds a request, which must not run later.
    const isPaused = this.#pool.engine.pause.isOfClient && this.router?.isWaiting && !this.router.isBlocked
    this.#dropWaiting()
    setImmediate(() => (isPaused && closeReason !== null ? this.cutOff(closeReason) : this.end()))
  }

  destroy(): void {
    this.#isKilled = true
    this.transport.destroy()
    this.progressed()
  }

  #release(): void {
    this.#isClosed = true
    this.#backlog.clear()
    this.#pool.droppedBytes += this.#decoder.heldBytes
    this.#decoder.dropHeld()
    this.router?.close()
    this.#pool.engine.disconnect(this.session)
    this.#pool.closed(this)
  }

  /** Prepares to serve this connection in the current turn. */
  #begin(): void {
    const {number} = this.#pool.turn
    if (number !== this.#turnNumber) this.#takenMs = 0
    this.#turnNumber = number
    this.#lastRequest = null
    if (this.#output.hasMessages && !this.#owesAnswer) this.#output.addMessages()
    this.#isServing = true
    this.#commandsBefore = this.#pool.engine.stats.commandsEver
    this.#replyStart = this.#pool.turn.writer.pos
    this.#pool.engine.setTime(Date.now())
    this.#began = performance.now()
  }

  /** Ends serving: passes the replies to the turn, records the time taken, and releases the last request's buffer. */
  #finish(): void {
    const {engine} = this.#pool
    const now = this.#pool.clock.now()
    this.#handOver(now)
    this.#isServing = false
    const count = engine.stats.commandsEver - this.#commandsBefore
    this.#takenMs += now - this.#began
    if (count > 0) meterChunk(engine, this.session, this.#lastRequest, count, (now - this.#began) * 1000)
    if (this.#lastRequest) {
      if (this.#lastRequest.buf.length > LARGE_BYTES) this.#pool.droppedBytes += this.#lastRequest.buf.length
      releaseRequest(this.#lastRequest)
    }
    this.progressed()
  }

  /** Closes the connection if a reply exceeded the maximum size. Any other error is a bug in kv, and is rethrown. */
  #giveUp(error: unknown): void {
    if (!(error instanceof ReplyTooLargeError)) throw error
    this.router?.beforeSeal?.()
    this.#pool.turn.writer.rewind(this.#replyStart)
    this.cutOff('a reply that is too large')
  }

  /** Decodes and executes the requests in `bytes[from, end)`, in small groups. */
  #serve(bytes: Buffer, from: number, end: number): void {
    const decoder = this.#decoder
    const {engine, requests, ends, turn} = this.#pool
    let at = from
    while (at < end) {
      // Decode a few requests, warm the CPU cache for their keys, then execute them one by one.
      const hasHadShare = this.#hasHadShare(at === from && this.#lastRequest === null)
      let count = 0
      let result = NEED_MORE
      // Once the time budget is used up, decode only one request. A second would overwrite the object of the last
      // executed request, which the slow log still needs.
      const limit = decoder.isRestricted || hasHadShare ? 1 : LOOK_AHEAD_REQUESTS
      while (count < limit && at < end) {
        result = decoder.next(bytes, at, end)
        at = decoder.used
        if (result !== COMPLETE) break
        requests[count] = decoder.swap(requests[count]!)
        ends[count++] = at
      }
      if (count > 1) this.#warm(count)
      const done = hasHadShare && count > 0 && this.#putOff(requests[0]!) ? 0 : this.#execute(requests, count)
      if (done < count) {
        // Request `done` is waiting, or ended the session. If it waits, the input after it is decoded again later.
        decoder.dropHeld()
        if (this.isWaiting && ends[done]! < end) this.#backlog.putBack(bytes.subarray(ends[done], end))
        return
      }
      if (result === NEED_MORE) this.session.activeAt = engine.now
      if (result === BAD) {
        if (decoder.error === NO_TLS) this.#pool.spokeTls(this.session)
        if (this.router?.isWaiting) return this.#endAfter(this.router, `ERR ${decoder.error}`)
        turn.writer.proto = this.session.proto
        turn.writer.error(`ERR ${decoder.error}`)
        this.session.closesAfterReply = true
        return
      }
    }
  }

  #hasHadShare(isFirst: boolean): boolean {
    return (isFirst ? this.#takenMs : this.#takenMs + performance.now() - this.#began) >= TURN_MS
  }

  /** Parks the request until the next turn. Returns false if it should run now: a huge request is not worth copying. */
  #putOff(request: Request): boolean {
    if (request.argc === 0 || request.buf.length > LARGE_BYTES) return false
    this.#after(PARKED, request)
    setImmediate(() => {
      this.#takenMs = 0
      this.wake()
    })
    return true
  }

  #warm(count: number): void {
    const {engine, requests} = this.#pool
    if (this.session.database === NO_DATABASE) return engine.lookAhead.warm(requests, count)
    const database = engine.databases.of(this.session.database)
    // Warm the spread database's keys only for forwarded sessions: on the entry node most belong to other nodes.
    if (database.isSpread && this.session.entryNode !== '') engine.lookAhead.warm(requests, count)
    else if (engine.roles.isServing(database.bucket)) engine.lookAhead.warm(requests, count, database)
  }

  /**
   * Executes requests until one waits or ends the session. Returns that request's index, or `count` if all are done.
   */
  #execute(requests: readonly Request[], count: number): number {
    const {turn} = this.#pool
    const {session} = this
    for (let i = 0; i < count; i++) {
      const request = requests[i]!
      if (i > 0) releaseRequest(requests[i - 1]!)
      const verdict = this.#run(request)
      this.#lastRequest = request
      if (verdict !== DONE) {
        this.#after(verdict, request)
        return i
      }
      if (turn.writer.pos - this.#replyStart > REPLY_PIECE_BYTES) this.#handOver(this.#pool.clock.now())
      // Skip the remaining requests if the connection is closing, for example because it exceeded its output limit.
      if (session.closesAfterReply || this.#isStopped) return i
    }
    if (this.#decoder.isRestricted) this.#decoder.isRestricted = !session.isAuthenticated
    return count
  }

  /** Executes a request. Pushes that the request causes for its own session are written after its reply. */
  #run(request: Request): number {
    const {engine, turn} = this.#pool
    const {router, session} = this
    const start = turn.writer.pos
    const verdict =
      router === null ? engine.execute(session, request, turn.writer) : router.execute(request, turn.writer)
    const replyBytes = turn.writer.pos - start
    if (replyBytes > 0 || (verdict !== PARKED && !router?.isWaiting)) meterSizes(engine, session, request, replyBytes)
    if (verdict === DONE) router?.lanes?.keepReply(turn.writer, start)
    if (verdict === WAITING) this.#late = lateRequest(engine, session, request)
    if (this.#output.hasMessages && verdict !== WAITING) this.#output.writeMessages()
    return verdict
  }

  #after(verdict: number, request: Request): void {
    if (verdict === WAITING || verdict === PARKED) this.isWaiting = true
    if (verdict === PARKED) this.#parkedRequest = copyRequest(request)
  }

  /** Serves the input that arrived while a request was waiting. */
  #resume(): void {
    while (!this.isWaiting && !this.#backlog.isEmpty && !this.session.closesAfterReply && !this.#isStopped) {
      const bytes = this.#backlog.take()
      this.#serve(bytes, 0, bytes.length)
    }
    if (!this.#backlog.isFull) this.transport.resume()
  }

  /**
   * Passes the replies written since the last call to the turn. `now` is in monotonic ms, and must be read after their
   * commands were executed.
   */
  #handOver(now: number): void {
    const {gate} = this.#pool.engine
    this.router?.beforeSeal?.()
    this.router?.lanes?.seal()
    this.#queue(gate === null ? null : gate.seal(this.session, now))
  }

  #queue(barrier: Barrier | null, mayFlush = true): void {
    const {turn} = this.#pool
    const start = this.#replyStart
    const isEmpty = turn.writer.pos === start
    // Queue an empty piece only if it has a barrier, which must delay the replies that are relayed later.
    if (isEmpty && barrier === null && this.#output.isDelaying) return this.#pool.turn.endSoon()
    if (this.#output.isDelaying) {
      this.#isTooSlow(this.#output.owedBytes)
      this.#output.delay(start, barrier)
    } else if (!isEmpty || barrier !== null || this.session.closesAfterReply) {
      if (barrier !== null) {
        barrier.isDelayed = false
        this.#isPassing = true
      }
      turn.add(this, start, barrier, mayFlush)
    }
    // Flush the cluster core before the turn sends its replies. Most barriers open then, so few replies are delayed.
    if (barrier !== null) this.#pool.turn.endSoon()
    this.#replyStart = turn.writer.pos
  }

  /** Called by the turn. Returns true if the socket still references `bytes`, so that the buffer must not be reused. */
  send(bytes: Buffer, barrier: Barrier | null): boolean {
    if (this.#isMute) return false
    if (this.#output.mustKeep(barrier)) {
      // The output limit applies to the bytes pending before this reply, so one reply may be of any size.
      this.#isTooSlow(this.#output.owedBytes)
      this.#output.keep(bytes, barrier)
      return false
    }
    this.#pool.bytesOut += bytes.length
    return !this.#isTooSlow(this.#output.unreadBytes) && this.#output.send(bytes)
  }

  /** Called by the turn after it has sent all of its replies. */
  sent(): void {
    this.#isPassing = false
    this.#output.endTurn()
    const isLast = this.session.closesAfterReply || (this.#endsWithReply && this.#isBetweenRequests)
    if (isLast && !this.#output.isDelaying) this.end()
  }
}
