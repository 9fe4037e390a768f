/**
 * Receives the batches of a sender outside the cluster (protocol/kvbatch.ts). It wraps a connection's usual router from
 * KVBATCH HELLO on, so other clients pay nothing for it.
 *
 *   this node is the master    the requests run here, as those from a tunnel do (master/batch-runner.ts)
 *   another node is            the standalone port passes them on under the sender's header (passed-attempts.ts); the
 *                              cluster port answers MOVED
 *   the database is spread     a batch for several buckets is split, and its pieces are passed on
 *                              (spread/passed-pieces.ts)
 *
 * An attempt takes one of these ways. When anything else happens, the rest of it is handed back, and the sender
 * decides. This node neither repeats a request nor puts back what it has popped: the sender may get the same element
 * from the receipt.
 *
 * Hot path: `npm run bench -- proxy`.
 */
import {BATCH_HEADER_BYTES, BatchHeader} from '../../protocol/batch-header.ts'
import {ERR_OUTCOME_UNKNOWN, handBackText, type HandBackReason} from '../../protocol/kvbatch.ts'
import {BLOCKED_NOTICE} from '../../protocol/proxy-talk.ts'
import {isOutside} from '../../record/receipt.ts'
import {ROLE_DOWN, ROLE_FOREIGN} from '../cluster/replication/roles.ts'
import {userOf} from '../execution/admission/guard.ts'
import {SPREAD_TAG} from '../../base/spread.ts'
import {BatchRunner, type BatchSource} from './master/batch-runner.ts'
import {IS_ADMIN, IS_BLOCKING, MAY_REPLICATE, mayWrite, type Command} from '../execution/command/command.ts'
import {DONE, ELSEWHERE, PARKED, WAITING} from '../execution/context.ts'
import {isElsewhere} from '../execution/database/reach.ts'
import {MANY_BUCKETS} from '../execution/session/session.ts'
import {PassedPieces, bucketOfBatch} from './spread/passed-pieces.ts'
import {movedError} from '../execution/admission/redirects.ts'
import {endTransaction} from '../execution/admission/transaction-queue.ts'
import {Forwarder} from './entry/forwarder.ts'
import {PassedAttempts} from './sender/passed-attempts.ts'
import {readsFromNow, unblockAndRephrase} from './read-from-now.ts'
import {ProxyNotes} from './proxy-notes.ts'
import {isCrossing} from '../execution/database/crossing.ts'
import {isBundle, readBundle} from './crossing/bundled.ts'
import {NO_TARGET, targetOf} from './batch-target.ts'
import {ERR_BUNDLE} from './branch-protocol.ts'
import type {ReplyWriter} from '../../resp/reply-writer.ts'
import type {Request} from '../../resp/request.ts'
import type {Session} from '../execution/session/session.ts'
import type {BlockedRequest} from '../execution/waiting/blocking.ts'
import type {Dispatch} from './outgoing/dispatch.ts'
import type {ClientConnection, ForwardingEngine, Router, ReplyKeeper} from './host.ts'

const ERR_HEADER = 'ERR Protocol error: invalid header of KVBATCH RUN'

export class BatchReceiver implements Router, BatchSource {
  /** Requests that have not begun must not run after a close, because the sender repeats them on another connection. */
  readonly stopsAtClose = true
  readonly #connection: ClientConnection
  readonly #session: Session
  readonly #dispatch: Dispatch
  readonly #engine: ForwardingEngine
  /** Null on the cluster port. */
  readonly #forwarder: Forwarder | null
  readonly #header = new BatchHeader()
  readonly #attempt: PassedAttempts
  readonly #runner: BatchRunner
  /** The number of the attempt's requests that have not arrived yet. */
  #left = 0
  /** How the attempt is run. Null until its first request has arrived. */
  #way: 'here' | 'passed' | 'scattered' | 'crossing' | null = null
  /** The pieces of a `scattered` attempt. Null once no further request may join. */
  #pieces: PassedPieces | null = null
  /** The attempt's database, or on the cluster port its bucket. */
  #target = NO_TARGET
  /** True if the last request belonged to a batch. */
  #isInBatch = false
  readonly #notes = new ProxyNotes()
  /**
   * Set if the last request that started may block. If that request is handed back, the sender repeats it, and its
   * client counts as blocked in between. `unblocksWithError` is set once CLIENT UNBLOCK has named that client.
   */
  #wait: {unblocksWithError?: boolean} | null = null

  constructor(dispatch: Dispatch, connection: ClientConnection, unfinished: Map<string, BatchRunner>) {
    this.#connection = connection
    this.#session = connection.session
    this.#dispatch = dispatch
    this.#engine = dispatch.engine
    this.#forwarder = connection.router instanceof Forwarder ? connection.router : null
    this.#attempt = new PassedAttempts(dispatch, this.#header, () => this.#forwarder!.outgoing)
    this.#runner = new BatchRunner(dispatch.engine, connection.session, this, unfinished)
  }

  get isWaiting(): boolean {
    return this.#forwarder?.isWaiting ?? false
  }

  get lanes(): ReplyKeeper | null {
    return this.#forwarder?.lanes ?? null
  }

  get heldBytes(): number {
    return this.#forwarder?.heldBytes ?? 0
  }

  get isBlocked(): boolean {
    return this.#forwarder?.isBlocked ?? false
  }

  get isPaused(): boolean {
    return this.#forwarder?.isPaused ?? false
  }

  execute(request: Request, out: ReplyWriter): number {
    if (request.argc === 0) return DONE
    if (this.#left > 0) {
      const verdict = this.#inBatch(request, out)
      if (verdict !== PARKED) this.#left--
      if (verdict !== PARKED && (this.#wait !== null || verdict === WAITING || this.isBlocked))
        this.#followWait(request)
      return verdict
    }
    const isHeader = this.#isHeader(request)
    if ((isHeader || this.#isInBatch) && this.isWaiting) return this.#forwarder!.park()
    if (this.#isInBatch) this.#leaveBatch()
    if (isHeader) return this.#begin(request, out)
    if (this.#notes.messageSource !== null) return this.#runNamed(request, out)
    return this.#notes.takes(this.#engine, this.#session, request) ? DONE : this.run(request, out)
  }

  /**
   * Updates `#wait` after a request has started, and applies a CLIENT UNBLOCK that the request's previous attempt
   * missed.
   */
  #followWait(request: Request): void {
    const mayBlock = ((this.#engine.table.find(request)?.bits ?? 0) & IS_BLOCKING) !== 0
    this.#wait = mayBlock ? (this.#wait ?? {}) : null
    const isError = this.#wait?.unblocksWithError
    if (isError === undefined) return
    if (!this.#engine.blocking.unblock(this.#session, isError)) this.unblock(isError)
  }

  #runNamed(request: Request, out: ReplyWriter): number {
    const {pubsub} = this.#engine
    pubsub.source = this.#notes.messageSource
    try {
      const verdict = this.run(request, out)
      if (verdict !== PARKED) this.#notes.messageSource = null
      return verdict
    } finally {
      pubsub.source = null
    }
  }

  run(request: Request, out: ReplyWriter): number {
    const forwarder = this.#forwarder
    return forwarder === null ? this.#engine.execute(this.#session, request, out) : forwarder.execute(request, out)
  }

  #isHeader(request: Request): boolean {
    const {argc, len} = request
    return argc === 3 && len[2] === BATCH_HEADER_BYTES && this.#engine.table.find(request)?.fullName === 'kvbatch'
  }

  #leaveBatch(): void {
    this.#isInBatch = false
    this.#runner.end()
    this.#forwarder?.pass(null)
  }

  #begin({buf, off, len}: Request, out: ReplyWriter): number {
    const header = this.#header
    if (!header.read(buf, off[2]!, len[2]!) || !isOutside(header.session)) {
      out.error(ERR_HEADER)
      this.#session.closesAfterReply = true
      return DONE
    }
    header.database = Math.max(0, this.#session.database)
    this.#left = header.end - header.first
    this.#way = this.#pieces = null
    if (this.#attempt.handBack === null) this.#wait = null
    this.#attempt.reset()
    return DONE
  }

  #inBatch(request: Request, out: ReplyWriter): number {
    const attempt = this.#attempt
    const command = this.#engine.table.resolve(request)
    const target = targetOf(this.#engine, this.#session, this.#header, command, request)
    if (this.#way === null && attempt.handBack === null) {
      if (target === NO_TARGET)
        return isBundle(this.#engine, request) ? this.#runBundle(request, out) : this.#runAlone(command, request, out)
      this.#chooseWay(target, command!, request)
      // Its replies or its receipt could not be kept in order with those of other requests, so it is alone.
      if (this.#way === 'crossing') return this.#cross(command!, request, out)
    }
    if (attempt.handBack === null && target === this.#target) {
      if (this.#way === 'here') return this.#runHere(request, out)
      if (this.#pieces !== null) return this.#scatter(this.#pieces, command!, request, out)
      if (this.#way === 'passed' && (this.isWaiting || isElsewhere(this.#engine.roles, this.#header.bucket)))
        return this.#passOn(command!, request, out)
    }
    this.#endScatter()
    // Hand the request back only after the earlier requests have their replies.
    return this.isWaiting ? this.#forwarder!.park() : this.#handBack('back', out)
  }

  /** A parked request chooses its way again. It must not be handed back, because that would end its watches. */
  #cross(command: Command, request: Request, out: ReplyWriter): number {
    const verdict = this.#passOn(command, request, out)
    if (verdict === PARKED) this.#way = null
    return verdict
  }

  /** Adds the request to the scattered attempt. A request that cannot join the earlier ones ends the attempt. */
  #scatter(pieces: PassedPieces, command: Command, request: Request, out: ReplyWriter): number {
    pieces.position = this.#header.end - this.#left
    const verdict = this.#passOn(command, request, out)
    if (verdict === PARKED ? this.isWaiting : this.#left === 1) this.#endScatter()
    return verdict
  }

  #endScatter(): void {
    this.#pieces?.release()
    this.#pieces = null
  }

  #runBundle(request: Request, out: ReplyWriter): number {
    const session = this.#session
    if (!session.isAuthenticated || session.inTransaction || this.#forwarder === null)
      return this.#refuse(this.#header.attempt > 1 ? ERR_OUTCOME_UNKNOWN : ERR_BUNDLE, out)
    this.#checkAttempt()
    if (this.#attempt.handBack !== null) return this.#handBack('back', out)
    const bundle = this.#header.tag === SPREAD_TAG ? readBundle(this.#engine, session, request) : null
    if (bundle === null) return this.#refuse(ERR_BUNDLE, out)
    this.#isInBatch = true
    this.#way = 'crossing'
    this.#forwarder.pass(this.#attempt, null, true)
    return this.#forwarder.runBundle(bundle)
  }

  /** Ends the attempt if this node cannot take it now. */
  #checkAttempt(): void {
    const header = this.#header
    const attempt = this.#attempt
    const {cluster, databases, isLoading} = this.#engine
    if (!this.#dispatch.sendsBatches) return attempt.end('off')
    // Hand back instead of waiting: the stamp may come from another cluster, or from before a forced recovery.
    if (isLoading || (cluster !== null && cluster.appliedIndex < header.stamp)) return attempt.end('back')
    if (header.attempt === 1 && header.tag !== databases.of(header.database).tag) attempt.end('unserved')
  }

  #chooseWay(target: number, command: Command, request: Request): void {
    const header = this.#header
    const attempt = this.#attempt
    const {roles, databases} = this.#engine
    const forwarder = this.#forwarder
    this.#target = target
    if (forwarder === null) header.tag = databases.of(header.database).tag
    else header.database = target
    this.#checkAttempt()
    if (attempt.handBack !== null) return
    this.#isInBatch = true
    header.bucket = forwarder === null ? target : bucketOfBatch(databases, header, this.#session, command, request)
    if (forwarder !== null && header.tag === SPREAD_TAG && isCrossing(databases, this.#session, {command, request}))
      this.#way = 'crossing'
    else if (header.bucket === MANY_BUCKETS) {
      this.#way = 'scattered'
      this.#pieces = new PassedPieces(this.#dispatch, attempt)
    } else this.#way = forwarder !== null && isElsewhere(roles, header.bucket) ? 'passed' : 'here'
    forwarder?.pass(attempt, this.#pieces, this.#way === 'crossing')
    if (this.#way === 'here') this.#runner.begin(header, userOf(this.#engine, this.#session).name)
  }

  #runHere(request: Request, out: ReplyWriter): number {
    const verdict = this.#runner.execute(request, out)
    if (verdict === WAITING) return this.#waits(request, out)
    if (verdict !== ELSEWHERE) return verdict
    if (this.#runner.isUnserved) return this.#handBack('unserved', out)
    const {roles, cluster} = this.#engine
    const {bucket} = this.#header
    const isForeign = roles.role[bucket] === ROLE_FOREIGN || roles.role[bucket] === ROLE_DOWN
    if (isForeign && this.#forwarder === null) return this.#refuse(movedError(this.#engine, bucket, this.#session), out)
    this.#attempt.handedBack(isForeign ? 0 : (cluster?.master.promotedAt[bucket] ?? 0))
    return this.#handBack('back', out)
  }

  #waits(request: Request, out: ReplyWriter): number {
    const rephrased = unblockAndRephrase(this.#engine, this.#session, request)
    if (rephrased !== null) {
      this.#attempt.end('unserved', 0, rephrased)
      return this.#handBack('unserved', out)
    }
    if (this.#session.proxyToken !== null && this.#engine.blocking.has(this.#session)) out.raw(BLOCKED_NOTICE)
    return WAITING
  }

  /**
   * Forwards the request to the master that the batch's header determines. After SWAPDB that is not the master of the
   * selected database, and it only looks for the receipt.
   */
  #passOn(command: Command, request: Request, out: ReplyWriter): number {
    const session = this.#session
    const attempt = this.#attempt
    // This node is about to exit, and would refuse a transaction that an earlier attempt may have run. The check is not
    // in `#chooseWay`, because the stop may pause the transaction first, and refuse it only after the final save.
    if (this.#engine.pause.isRefusing && !this.isWaiting) return this.#handBack('back', out)
    const start = out.pos
    attempt.mayBeRephrased = readsFromNow(command, request)
    session.isPassingOn = true
    const verdict = this.#forwarder!.execute(request, out)
    session.isPassingOn = false
    if (verdict !== DONE || this.isWaiting) return verdict
    // This node has refused the request, but an earlier attempt may have run it.
    attempt.end('back')
    if (this.#header.attempt === 1 || this.#header.first >= this.#header.writeEnd) return DONE
    out.rewind(start)
    return this.#refuse(ERR_OUTCOME_UNKNOWN, out)
  }

  /**
   * Handles an attempt whose first request cannot leave a receipt. The request runs outside any batch, and the rest is
   * handed back.
   */
  #runAlone(command: Command | null, request: Request, out: ReplyWriter): number {
    const session = this.#session
    const {attempt, isWatchLost} = this.#header
    const {inTransaction, isTransactionBad, queue} = session
    // The transaction's commands were redirected while they were queued, so the sender must try the new master.
    if (attempt > 1 && isTransactionBad && this.#forwarder === null) return this.#handBack('back', out)
    const mayHaveRun = inTransaction
      ? isTransactionBad || queue.some((queued) => hasEffect(queued.command))
      : command !== null && hasEffect(command) && command.acceptsArity(request.argc)
    if (attempt > 1 && mayHaveRun) return this.#refuse(ERR_OUTCOME_UNKNOWN, out)
    session.isDirty ||= isWatchLost && inTransaction
    const verdict = this.run(request, out)
    if (verdict !== PARKED) this.#attempt.end('back')
    return verdict
  }

  #handBack(reason: HandBackReason, out: ReplyWriter): number {
    this.#session.strayed = null
    this.#attempt.end(reason)
    this.#endTransaction()
    out.error(handBackText(this.#header.session, this.#attempt.handBack!))
    return DONE
  }

  #refuse(error: string, out: ReplyWriter): number {
    this.#wait = null
    this.#attempt.end('back')
    this.#endTransaction()
    this.#engine.stats.countError(error)
    out.error(error)
    return DONE
  }

  #endTransaction(): void {
    if (!this.#session.inTransaction) return
    endTransaction({session: this.#session, effects: this.#engine.effects})
    this.#forwarder?.unwatch()
  }

  // ---- for the runner

  wakeSoon(): void {
    this.#dispatch.wakeSoon(this.#connection)
  }

  split(out: ReplyWriter): void {
    this.#handBack('unserved', out)
  }

  superseded(): void {
    this.#engine.host.close(this.#session)
  }

  invalidate(): void {
    this.#engine.tracking.pass(this.#session, null)
  }

  // ---- for the connection

  beforeSeal(): void {
    this.#runner.close()
  }

  handBack(blocked: BlockedRequest | null): void {
    if (!this.#isInBatch) return this.#forwarder!.handBack(blocked)
    this.#connection.complete((out) => void this.#handBack('unserved', out))
  }

  /** Called when the sender has closed its side. Elements that were already popped for it are still sent to it. */
  abandon(): void {
    const served = this.#isInBatch ? this.#engine.blocking.takeReply(this.#session) : null
    this.#forwarder?.abandon()
    if (served === null) return
    this.#engine.gate?.touch(served.blocked.bucket, true)
    this.#connection.complete(served.write)
  }

  drain(then: () => void): void {
    this.#forwarder!.drain(then)
  }

  unblock(isError: boolean): boolean {
    const isSentAgain = this.#attempt.handBack !== null || this.#left > 0
    if (this.#wait !== null) this.#wait.unblocksWithError = isError
    return this.#forwarder?.unblock(isError, () => (this.#wait = null)) || (this.#wait !== null && isSentAgain)
  }

  changed(): void {
    this.#forwarder?.changed()
  }

  close(): void {
    this.#runner.disconnect()
    this.#forwarder?.close()
  }
}

function hasEffect(command: Command): boolean {
  return mayWrite(command) || (command.bits & (MAY_REPLICATE | IS_ADMIN)) !== 0
}
