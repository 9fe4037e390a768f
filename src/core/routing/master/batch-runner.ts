/**
 * Runs the batches of one session on a master, so that each request runs once however often it is sent
 * (protocol/batch-header.ts). For each request:
 *
 *   this node is behind the batch's stamp, or the bucket is parked    it waits
 *   a newer attempt was seen, or the stamp is older than this master  it is handed back: it may be a late original that
 *                                                                     has run elsewhere meanwhile
 *   an earlier attempt is in a job or hold here                       it waits. One that is blocked is cancelled
 *   the receipt has its position                                      it is answered from that, through the gate,
 *                                                                     before any refusal
 *   otherwise                                                         it runs
 *
 * A receipt has every reply up to the last change, those of reads too: a read that ran again could see what other
 * clients did after the batch's own later write. Plain commands that follow each other share one group of records and
 * one receipt. Scripts, transactions, blocking commands and jobs get their own, because they may take their group away
 * into later turns.
 *
 * Replies that are long or come late are not kept for a later write. The batch is split before that write instead, and
 * the sender begins a new one with it.
 *
 * Hot path: `npm run bench -- standalone`.
 */
import {assert} from '../../../base/assert.ts'
import {BatchHeader} from '../../../protocol/batch-header.ts'
import {ReplyTooLargeError, type ReplyWriter} from '../../../resp/reply-writer.ts'
import {isOutside, splitReplies, receiptKeyOf} from '../../../record/receipt.ts'
import {
  IS_BLOCKING,
  IS_TRANSACTION_CONTROL,
  RUNS_SCRIPT,
  mayWrite,
  type Command,
} from '../../execution/command/command.ts'
import {DONE, ELSEWHERE, PARKED, WAITING, type CommandPort} from '../../execution/context.ts'
import {isElsewhere} from '../../execution/database/reach.ts'
import {conversionVerdict} from '../../execution/database/conversion.ts'
import {ERR_SPENT, ERR_OUTCOME_UNKNOWN, handBackText} from '../../../protocol/kvbatch.ts'
import {endTransaction} from '../../execution/admission/transaction-queue.ts'
import {ReplyLog} from './reply-log.ts'
import type {Request} from '../../../resp/request.ts'
import type {RetrySession} from '../../storage/receipts/retry-session.ts'
import type {Session} from '../../execution/session/session.ts'
import type {RunningBatch, RunningCommand} from '../../execution/session/running-batch.ts'

/** The most reply bytes that one attempt keeps for its receipts. */
const KEPT_BYTES_MAX = 64 * 1024
const HAS_OWN_GROUP = IS_BLOCKING | IS_TRANSACTION_CONTROL | RUNS_SCRIPT
/** An extra verdict beside those of context.ts: the engine should run the request. */
const RUNS = -1
const NO_REPLIES: readonly string[] = []
const ERR_TOO_MANY_SESSIONS = 'ERR max number of retry sessions reached'

/**
 * The connection that the batches come through. A lane has neither blocking nor tracking, so it lacks the last two
 * methods.
 */
export interface BatchSource {
  /** Like `Engine.execute`. */
  run(request: Request, out: ReplyWriter): number
  /** Retries the PARKED request in a few ms. */
  wakeSoon(): void
  /** Notifies the sender that the current request and the later ones do not run in this batch. */
  split(out: ReplyWriter): void
  /** Called when a later attempt has taken over, and has cancelled this connection's blocked request. */
  superseded?(): void
  /** Invalidates all keys in the client's cache. */
  invalidate?(): void
}

export class BatchRunner implements RunningBatch {
  bucket = 0
  isWrite = false
  /** Qualifies the verdict ELSEWHERE: true if no attempt has run the request. */
  isUnserved = false
  readonly #engine: CommandPort
  readonly #session: Session
  readonly #source: BatchSource
  /** The runners whose request is blocked, or in a job or hold. All runners of the node share this map. */
  readonly #unfinished: Map<string, BatchRunner>
  #header = new BatchHeader()
  readonly #log = new ReplyLog()
  /** The retry session's key, and the session id and user that it is made of. */
  #key = ''
  #id = ''
  #user = ''
  #retrySession: RetrySession | null = null
  /**
   * From the receipt of earlier attempts: they ran the positions before `#recordedEnd`, and `#recorded` has the replies
   * from position `#recordedFrom` on.
   */
  #recorded = NO_REPLIES
  #recordedFrom = 0
  #recordedEnd = 0
  /** Requests before this position are refused unless the receipt has them. It is decided once for each attempt. */
  #spentEnd = 0
  /** When the spent requests were first sent, on this node's clock. Set only if they may run once more. */
  #spentSentAt = 0
  /** The positions in the batch of the current request and of the next. */
  #position = 0
  #next = 0
  /** The number of messages that the current request has published. */
  #messageCount = 0
  /** True once the current request's reply has been logged, or found not to need logging. */
  #isLogged = false
  /**
   * The reply bytes of this attempt so far. Infinity if a reply could not be kept, which splits the batch before its
   * next write.
   */
  #keptBytes = 0
  #isSplit = false
  /** The error for all requests of the batch, if there is no room for its retry session. */
  #refusal: string | null = null
  #isGroupOpen = false
  #state: 'idle' | 'blocked' | 'running' = 'idle'

  constructor(engine: CommandPort, session: Session, source: BatchSource, unfinished: Map<string, BatchRunner>) {
    this.#engine = engine
    this.#session = session
    this.#source = source
    this.#unfinished = unfinished
  }

  get waitedMs(): number {
    return this.#header.waitedMs
  }

  get isRepeat(): boolean {
    return this.#header.attempt > 1
  }

  nameMessage(): string {
    return `${this.#header.batch} ${this.#position} ${this.#messageCount++} ${this.#name}`
  }

  /**
   * Begins an attempt. The header must not change until the next `begin` or `end`. `user` is the name of the session's
   * user.
   */
  begin(header: BatchHeader, user: string): void {
    this.#header = header
    this.bucket = header.bucket
    if (header.session !== this.#id || user !== this.#user) this.#key = receiptKeyOf(header.session, user)
    this.#id = header.session
    this.#user = user
    this.#refusal = null
    this.#retrySession = null
    this.#next = header.first
    this.#keptBytes = 0
    this.#isSplit = false
    if (header.mayRunOnceMore) this.#spentSentAt = (this.#engine.cluster?.now ?? 0) - header.waitedMs
    this.#session.batch = this
  }

  /** Skips to this position in the batch. The skipped positions belong to other buckets. */
  skipTo(position: number): void {
    if (position > this.#next && position < this.#header.end) this.#next = position
  }

  /** Ends the attempt. The next requests belong to no batch. */
  end(): void {
    this.close()
    this.release()
    this.#session.batch = null
  }

  /** Like `Engine.execute`. It also runs the requests between batches, which leave no receipt. */
  execute(request: Request, out: ReplyWriter): number {
    const session = this.#session
    this.release()
    this.isUnserved = this.isWrite = false
    if (this.#next === this.#header.end) session.batch = null
    if (session.batch === null) return this.#source.run(request, out)
    const command = this.#engine.table.resolve(request)
    const isQueued = session.inTransaction ? command?.fullName !== 'exec' : command?.fullName === 'multi'
    if (isQueued) return this.#source.run(request, out)
    const start = out.pos
    this.#position = this.#next
    this.#isLogged = false
    let verdict = this.#isSplit ? DONE : this.#admit(command, request.len[0] === 0, out)
    if (verdict === RUNS) verdict = this.#runNamed(request, out)
    if (verdict === ELSEWHERE) this.isUnserved ||= session.strayed !== null
    if (verdict === DONE) this.#logReply(out, start, false)
    if (verdict === DONE || verdict === WAITING) this.#next++
    if (verdict === WAITING) this.#waits()
    if (verdict !== DONE || this.#next >= this.#header.writeEnd) this.close()
    return verdict
  }

  /**
   * Runs the request so that its messages get ids. Messages are sent before the request is replicated, so the next
   * master may publish them again, and the ids reveal the duplicates.
   */
  #runNamed(request: Request, out: ReplyWriter): number {
    const {pubsub} = this.#engine
    this.#messageCount = 0
    pubsub.source = this
    try {
      return this.#source.run(request, out)
    } finally {
      pubsub.source = null
    }
  }

  #waits(): void {
    this.#keptBytes = Infinity
    if (this.isWrite && this.#engine.blocking.has(this.#session)) this.#becomeUnfinished('blocked')
  }

  /** Returns RUNS if the request should run now, or else its verdict. `isDecision`: it is CONTROL_DECIDE. */
  #admit(command: Command | null, isDecision: boolean, out: ReplyWriter): number {
    const header = this.#header
    const {cluster, roles, parking, databases, eviction, pause} = this.#engine
    if (cluster !== null && cluster.appliedIndex < header.stamp && !roles.isCutOff) return this.#retrySoon()
    if (isElsewhere(roles, this.bucket)) return ELSEWHERE
    // This node is about to exit. Hand back, because a refused script would look like the script's own error.
    if (pause.isRefusing && isOutside(header.session)) return ELSEWHERE
    // A handoff waits for the transaction that holds the bucket, so the decision must not wait for the handoff.
    if (parking.isParked(this.bucket) && !(isDecision && parking.holderOf(this.bucket))) {
      parking.wait(this.#session, this.bucket)
      return PARKED
    }
    if (this.#isLate()) return ELSEWHERE
    const verdict = this.#retrySession === null ? this.#lookUp(out) : RUNS
    if (verdict !== RUNS) return verdict
    const position = this.#position
    const isChange = isDecision || this.#session.inTransaction || (command !== null && mayWrite(command))
    const isWrite = isChange && position < header.writeEnd
    if (position < this.#recordedEnd && (isWrite || !cluster?.map.injectedBugs.has('forward-rereads')))
      return this.#repeatReply(out)
    this.isUnserved = header.isRecalled || databases.of(header.database).tag !== header.tag
    if (this.isUnserved) return ELSEWHERE
    if (conversionVerdict(databases, header.tag, isChange, this.#engine.now) === 'waits') return ELSEWHERE
    if (position < this.#spentEnd) return this.#refuse(out, isWrite ? ERR_SPENT : ERR_OUTCOME_UNKNOWN)
    if (isWrite && this.#keptBytes > KEPT_BYTES_MAX) return this.#split(out)
    this.isWrite = isWrite
    this.#session.isDirty ||= header.isWatchLost
    // Close the open group first: eviction changes other buckets, and commands without keys may do anything.
    if (
      command === null ||
      command.firstKey === 0 ||
      (command.bits & HAS_OWN_GROUP) !== 0 ||
      eviction.lacksRoom(header.tag)
    )
      this.close()
    return RUNS
  }

  #retrySoon(): number {
    this.#source.wakeSoon()
    return PARKED
  }

  /** True if a later attempt may have run here, or on a master before this one. */
  #isLate(): boolean {
    const {stamp, batch, attempt} = this.#header
    const known = this.#retrySession
    if (stamp < (this.#engine.cluster?.master.promotedAt[this.bucket] ?? 0)) return true
    return known !== null && (known.batch !== batch || known.attempt !== attempt)
  }

  /** Runs before the attempt's first request: ends the earlier attempts, and reads their receipt. */
  #lookUp(out: ReplyWriter): number {
    const {batch, attempt} = this.#header
    const known = this.#refusal === null ? this.#engine.keyspace.receipts.open(this.#key, batch, attempt) : null
    if (known === null) return this.#refuse(out, (this.#refusal ??= noRoomFor(this.#header)))
    if (known.batch !== batch || known.attempt !== attempt) return ELSEWHERE
    const earlier = attempt === 1 ? undefined : this.#unfinished.get(this.#name)
    if (earlier !== undefined && earlier.#header.batch === batch && !earlier.#cancel()) return this.#retrySoon()
    this.#retrySession = known
    this.#recordedEnd = 0
    this.#recorded = NO_REPLIES
    if (attempt > 1) this.#readReceipt(known)
    this.#spentEnd = this.#mayRunOnceMore() ? 0 : this.#header.spentEnd
    this.#log.begin(known.key, batch)
    return RUNS
  }

  #mayRunOnceMore(): boolean {
    const {cluster} = this.#engine
    if (!this.#header.mayRunOnceMore || cluster === null) return false
    const {failedMasters, map} = cluster
    return (
      failedMasters.hasOneSurvived(map, this.bucket) || failedMasters.isAtMostOneSince(this.bucket, this.#spentSentAt)
    )
  }

  #readReceipt(session: RetrySession): void {
    const {receipts} = this.#engine.keyspace
    const receipt = receipts.find(session, this.bucket)
    if (receipt !== null) {
      this.#recordedFrom = receipt.from
      this.#recordedEnd = receipt.end
      this.#recorded = splitReplies(receipt.replies)
    } else if (receipts.mayHaveLost(session, this.bucket)) this.#recordedEnd = this.#header.writeEnd
  }

  /** Cancels this runner's blocked request. Returns false if the request is running, and cannot be stopped. */
  #cancel(): boolean {
    if (this.#state === 'running') return false
    this.#engine.blocking.forget(this.#session)
    this.release()
    this.#source.superseded?.()
    return true
  }

  #repeatReply(out: ReplyWriter): number {
    const {gate} = this.#engine
    const session = this.#session
    const reply = this.#recorded[this.#position - this.#recordedFrom]
    this.#isLogged = true
    gate?.touch(this.bucket, true)
    // Invalidate the client's cache, because this node does not track the keys behind the recorded reply.
    if (session.tracking !== null) this.#source.invalidate?.()
    if (!reply) return this.#refuse(out, ERR_OUTCOME_UNKNOWN)
    this.#endTransaction()
    out.raw(Buffer.from(reply, 'latin1'))
    return DONE
  }

  #refuse(out: ReplyWriter, error: string): number {
    this.#endTransaction()
    this.#engine.stats.countError(error)
    out.error(error)
    return DONE
  }

  #endTransaction(): void {
    if (this.#session.inTransaction) endTransaction({session: this.#session, effects: this.#engine.effects})
  }

  /** The rest of the attempt neither runs nor gets a reply. */
  dropRest(): void {
    this.#isSplit = true
    // The request that was handed back has not taken its position.
    if (this.#next === this.#position) this.#next++
  }

  #split(out: ReplyWriter): number {
    this.#isSplit = true
    this.#source.split(out)
    return DONE
  }

  run(c: RunningCommand, run: () => void): void {
    if (!this.isWrite) return run()
    assert(this.#retrySession !== null, 'a write runs only after its receipt was looked up')
    assert(this.#position >= this.#recordedEnd, 'a write that has a receipt does not run again')
    if ((c.command.bits & HAS_OWN_GROUP) === 0) this.#runPlain(c, run)
    else this.#runInOwnGroup(c, run)
  }

  #runPlain(c: RunningCommand, run: () => void): void {
    const {effects} = this.#engine
    const {changes} = effects
    const start = c.out.pos
    if (!this.#isGroupOpen) effects.beginBatch(this.bucket)
    this.#isGroupOpen = true
    try {
      run()
    } catch (error) {
      if (error instanceof ReplyTooLargeError && effects.changes !== changes && !this.#isLogged) this.record(null)
      throw error
    }
    if (c.verdict === DONE) this.#logReply(c.out, start, effects.changes !== changes)
  }

  /**
   * Runs a write in its own group of records, with its receipt. A request that has only published leaves a receipt too.
   * A request that becomes a hold writes its receipt when the hold ends.
   */
  #runInOwnGroup(c: RunningCommand, run: () => void): void {
    const {effects, pubsub} = this.#engine
    const {changes} = effects
    const {publishedCount} = pubsub
    const start = c.out.pos
    let reply: Buffer[] | null | undefined
    effects.beginGroup()
    // Setting `spend` makes a job run to its end at once, so that there is a reply for the receipt.
    if ((c.command.bits & IS_BLOCKING) !== 0) c.spend = () => undefined
    try {
      run()
      if (c.verdict === DONE) reply = [c.out.buf.subarray(start, c.out.pos)]
    } catch (error) {
      if (error instanceof ReplyTooLargeError) reply = null
      throw error
    } finally {
      const hasEffect = effects.changes !== changes || pubsub.publishedCount !== publishedCount
      // If the bucket is busy, its records belong to a job of another client, and this request has not changed it.
      if (reply !== undefined && hasEffect && !effects.isBusy(this.bucket)) this.record(reply)
      c.spend = null
      effects.endGroup()
    }
  }

  #logReply(out: ReplyWriter, start: number, isChange: boolean): void {
    const position = this.#position
    if (this.#isLogged) return
    this.#isLogged = true
    this.#keptBytes += out.pos - start
    const mayBeNeeded = position + 1 < this.#header.writeEnd && this.#keptBytes <= KEPT_BYTES_MAX
    if (!isChange && (!mayBeNeeded || this.#retrySession === null || position < this.#recordedEnd)) return
    this.#log.add(position, out.buf, start, out.pos)
    if (isChange) this.#log.changed(position)
  }

  record(reply: readonly Buffer[] | null): void {
    this.#isLogged = true
    this.#keptBytes += reply?.reduce((sum, {length}) => sum + length, 0) ?? 0
    this.#log.addPieces(this.#position, reply)
    this.#log.changed(this.#position)
    this.#log.flush(this.#engine.effects, this.bucket)
  }

  close(): void {
    if (!this.#isGroupOpen) return
    const {effects} = this.#engine
    this.#isGroupOpen = false
    this.#log.flush(effects, this.bucket)
    effects.endBatch()
  }

  hold(): void {
    this.#becomeUnfinished('running')
  }

  #becomeUnfinished(state: 'blocked' | 'running'): void {
    this.#state = state
    this.#unfinished.set(this.#name, this)
  }

  release(): void {
    if (this.#state === 'idle') return
    this.#state = 'idle'
    if (this.#unfinished.get(this.#name) === this) this.#unfinished.delete(this.#name)
  }

  /** Called when the connection has closed. A job or hold continues, and still writes its receipt. */
  disconnect(): void {
    if (this.#state === 'blocked') this.release()
  }

  get #name(): string {
    return `${this.bucket} ${this.#key}`
  }
}

/**
 * The error when there is no room for a retry session. A sender outside the cluster gets a hand-back instead, because
 * it can continue without batches.
 */
function noRoomFor({session, attempt, stamp, tag}: BatchHeader): string {
  if (attempt > 1) return ERR_OUTCOME_UNKNOWN
  return isOutside(session) ? handBackText(session, {reason: 'off', stamp, tag}) : ERR_TOO_MANY_SESSIONS
}
