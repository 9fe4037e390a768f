/**
 * The entry node's side of a standalone session. Requests go to the engine. If the engine answers ELSEWHERE, the
 * request goes to the batch sender, and so do the following ones for the same database. Any other request waits until
 * those are answered, so that replies and effects stay in order.
 *
 * Hot path: `npm run bench -- standalone`.
 */
import {assert} from '../../../base/assert.ts'
import {PRESUMED_BLOCKED_MS} from '../../../constants.ts'
import {isSurelyPermitted} from '../../execution/admission/guard.ts'
import {IS_BLOCKING, USES_DATABASE, mayWrite, type Command} from '../../execution/command/command.ts'
import {DONE, ELSEWHERE, PARKED, WAITING} from '../../execution/context.ts'
import {isElsewhere} from '../../execution/database/reach.ts'
import {untagged} from '../../execution/command/tagging.ts'
import {mayHavePublished, messageCount} from '../waking.ts'
import {MANY_BUCKETS, NO_BUCKET, REPLY_OFF, REPLY_ON} from '../../execution/session/session.ts'
import {requestRefusal, requestBucketOf, transactionBucketOf} from '../../execution/database/spread-buckets.ts'
import {notePassed} from '../spread/foretell.ts'
import {databaseOfTransaction, takeTransaction, takeQueue} from './take-transaction.ts'
import {BatchSender, type Addressee} from '../sender/batch-sender.ts'
import {ERR_NO_MASTER} from '../../../protocol/kvbatch.ts'
import {PAUSED_NOTICE} from '../../../protocol/proxy-talk.ts'
import {MessageOrder, type OrderDispatch} from './message-order.ts'
import {putBackOf} from './put-back.ts'
import {SessionStreams} from '../outgoing/session-streams.ts'
import {Listening} from '../spread/listening.ts'
import {withNewScript} from '../spread/new-scripts.ts'
import {reroute} from '../spread/reroute.ts'
import {Scatter} from '../spread/scatter.ts'
import {IS_EXCLUSIVE, type ExclusiveRequest, type Outgoing} from '../outgoing/attempts.ts'
import {isUnrepeatable} from '../outgoing/unanswered.ts'
import {ClientReplies, type PutBackDispatch} from './client-replies.ts'
import {LaneSender, type LaneDispatch} from '../spread/lane-sender.ts'
import {repeatSessionChanges, sessionChangesIn} from './session-changes.ts'
import {unblockedReply, type BlockedRequest} from '../../execution/waiting/blocking.ts'
import type {QueuedCommand, Session} from '../../execution/session/session.ts'
import type {ClientConnection, ForwardingEngine, Router} from '../host.ts'
import type {QueuePool} from '../spread/bucket-queue.ts'
import type {PassedPieces} from '../spread/passed-pieces.ts'
import type {PassedAttempts} from '../sender/passed-attempts.ts'
import type {SwitchPause} from './switch-pause.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import {copyRequest, type Request} from '../../../resp/request.ts'
import {crosses, transactionCrosses} from '../../execution/database/crossing.ts'
import {Crossing, type CrossingDispatch} from '../crossing/crossing.ts'
import {uncheckedRequest, type CrossingRequest} from '../crossing/task.ts'

const ONE_ROUTE = "a session's unanswered requests all take one route"

export interface ForwarderDispatch extends PutBackDispatch, LaneDispatch, OrderDispatch, CrossingDispatch {
  readonly switchPause: SwitchPause
  readonly queues: QueuePool
  readonly listeners: Set<Listening>
}

export class Forwarder implements Router, Addressee {
  readonly session: Session
  readonly #connection: ClientConnection
  readonly #dispatch: ForwarderDispatch
  readonly #engine: ForwardingEngine
  readonly #streams: SessionStreams
  readonly #listening: Listening
  /** At most one of `#sender`, `#scatter`, `#crossing` and `lanes` has unanswered requests. */
  readonly #sender: BatchSender
  #scatter: Scatter | null = null
  #crossing: Crossing | null = null
  lanes: LaneSender | null = null
  /** True if another sender's request is a transaction over several buckets. */
  #isPassedCrossing = false
  #passedPieces: PassedPieces | null = null
  readonly #order: MessageOrder
  readonly #replies: ClientReplies
  #isParked = false
  #sessionChanges: readonly QueuedCommand[] = []
  #whenDrained: (() => void) | null = null

  constructor(dispatch: ForwarderDispatch, connection: ClientConnection) {
    this.session = connection.session
    this.#connection = connection
    this.#dispatch = dispatch
    this.#engine = dispatch.engine
    this.#streams = new SessionStreams(dispatch, this)
    this.#listening = new Listening(dispatch, this.#streams, dispatch.listeners)
    this.#sender = new BatchSender(dispatch, this.#streams, this)
    this.#order = new MessageOrder(dispatch, connection)
    this.#replies = new ClientReplies(dispatch, connection, this.#sender)
  }

  get isWaiting(): boolean {
    if (this.lanes?.isWaiting || this.#crossing?.isWaiting) return true
    return this.#sender.unanswered.count > 0 || (this.#scatter !== null && this.#scatter.count > 0)
  }

  get heldBytes(): number {
    return (this.lanes?.heldBytes ?? 0) + (this.#scatter?.heldBytes ?? 0)
  }

  get isBlocked(): boolean {
    return this.#blockedSince !== null
  }

  get #blockedSince(): number | null {
    const {exclusive} = this.#sender
    return exclusive?.kind === 'blocking' ? exclusive.since : (this.#crossing?.blockedSince ?? null)
  }

  get isPaused(): boolean {
    return this.#streams.isPaused || this.#crossing?.isPaused === true
  }

  /**
   * True if the client is held for a change of master, paused or really blocked. A blocking command that finds an
   * element at once is treated like any other request.
   */
  get stopsAtClose(): boolean {
    const {switchPause, sendsBatches, loop} = this.#dispatch
    if (switchPause.has(this.#connection) || this.isPaused) return true
    if (!this.isBlocked) return false
    return this.#replies.hasBlocked || !sendsBatches || loop.now() - this.#blockedSince! > PRESUMED_BLOCKED_MS
  }

  get outgoing(): Outgoing {
    return this.#sender
  }

  /**
   * Makes the next requests part of another sender's batch (batch-receiver.ts), or of none if `attempts` is null.
   * `pieces` is set if that batch is split by bucket. No request may be unanswered.
   */
  pass(attempts: PassedAttempts | null, pieces: PassedPieces | null = null, isCrossing = false): void {
    this.#isPassedCrossing = isCrossing
    this.#passedPieces = pieces
    this.#sender.passed = attempts
  }

  /** Parks the current request. The connection is woken when a reply arrives. */
  park(): number {
    this.#isParked = true
    return PARKED
  }

  unwatch(): void {
    this.#streams.unwatch()
  }

  execute(request: Request, out: ReplyWriter): number {
    const {switchPause} = this.#dispatch
    if (this.#replies.isClosing || (switchPause.isOn && switchPause.holds(this.#connection))) return PARKED
    if (this.isWaiting) return this.#follow(request, out)
    const command = request.argc === 0 ? null : this.#engine.table.find(request)
    if (command?.spec.group === 'pubsub' && this.#order.waitsForRelay(command)) return PARKED
    const mayPublish = command !== null && this.#order.mayPublish(command)
    if (mayPublish && this.#order.mustWait(command, request)) return PARKED
    const messages = mayPublish ? messageCount(this.#engine) : 0
    const {session} = this
    const {watchesElsewhere} = session
    const isExcepted = session.tracking !== null && session.tracking.isExcepted
    const verdict = this.#engine.execute(session, request, out)
    // A script of another sender's batch that has strayed here goes back to that sender.
    if (verdict === ELSEWHERE)
      return session.batch !== null && session.strayed !== null ? verdict : this.#begin(request, isExcepted)
    if (verdict === PARKED && session.isPaused && this.#replies.reportsPauses) out.raw(PAUSED_NOTICE)
    if (mayPublish && mayHavePublished(this.#engine, session, messages, verdict === WAITING)) this.#order.published()
    if (watchesElsewhere && !session.watchesElsewhere) this.unwatch()
    // A command with keys does not change its session.
    if (command === null || command.firstKey === 0) this.changed()
    return verdict
  }

  /** Called when the session's state may have changed, so that its masters get the new state. */
  changed(): void {
    this.#streams.state = ''
    if (this.session.tracking !== null || this.session.isMonitor) this.#listening.listen()
  }

  published(index: number): void {
    this.#order.published(index)
  }

  #begin(request: Request, isExcepted: boolean): number {
    assert(!this.isWaiting, ONE_ROUTE)
    const {session} = this
    const sender = this.#sender
    const {lastCommand} = this.#engine
    const {bits, fullName} = lastCommand
    this.#replies.start()
    session.lastCommand = fullName
    if (session.inTransaction) return this.#takeTransaction(request, isExcepted)
    let kind: ExclusiveRequest['kind'] =
      (bits & IS_BLOCKING) !== 0 ? 'blocking' : fullName === 'watch' ? 'watch' : 'other'
    if (kind === 'blocking') this.#replies.expectPop(putBackOf(lastCommand, request))
    else if (isUnrepeatable(lastCommand, request)) kind = 'unrepeatable'
    const bucket = this.#isSpread(session.database)
      ? requestBucketOf(this.#engine.databases, lastCommand, request)
      : NO_BUCKET
    if (this.#crosses({command: lastCommand, request}, bucket)) {
      const commands = [{command: lastCommand, request: copyRequest(request)}]
      return this.#cross({commands, isTransaction: false, database: session.database, isExcepted})
    }
    if (bucket >= 0 && sender.passed === null && !this.#replies.isMuted) {
      this.lanes ??= new LaneSender(this.#dispatch, this.#streams, this)
      if (this.lanes.begin(lastCommand, request, bucket)) return DONE
    }
    if (this.#passedPieces !== null || bucket === MANY_BUCKETS || (bucket >= 0 && kind === 'other')) {
      this.beginScatter(session.database, isExcepted).add(lastCommand, request, bucket)
      return DONE
    }
    if (kind === 'unrepeatable') sender.unanswered.add(request)
    else this.#add(lastCommand, withNewScript(this.#engine, session, session.database, lastCommand, request))
    return this.#send(session.database, bucket, kind, isExcepted)
  }

  /** `bucket` is NO_BUCKET unless the database is spread. */
  #crosses(queued: QueuedCommand, bucket: number): boolean {
    if (this.#sender.passed !== null) return this.#isPassedCrossing
    return bucket !== NO_BUCKET && crosses(this.#engine.databases, this.session, queued, bucket)
  }

  #cross(request: CrossingRequest): number {
    const crossing = (this.#crossing ??= new Crossing(this.#dispatch, this.#streams, this))
    this.session.strayed = null
    crossing.passed = this.#sender.passed
    crossing.add(request)
    return DONE
  }

  /** For the only request of another sender's batch, after `pass`. */
  runBundle(bundle: CrossingRequest): number {
    this.#replies.start()
    return this.#cross(bundle)
  }

  takeOver(database: number, requests: readonly Request[]): void {
    const {table, databases} = this.#engine
    for (const request of requests)
      this.#cross(uncheckedRequest(databases, database, {command: table.resolve(request)!, request}))
  }

  /**
   * True if this node must find each request's bucket, because the database is spread. For another sender's batch, the
   * header decides instead.
   */
  #isSpread(index: number): boolean {
    const {databases, roles} = this.#engine
    if (this.#sender.passed !== null) return this.#passedPieces !== null
    return databases.of(index).isSpread && !roles.isPassing
  }

  beginScatter(database = this.session.database, isExcepted = false): Scatter {
    const scatter = this.#needScatter()
    scatter.database = database
    scatter.isExcepted = isExcepted
    scatter.passed = this.#passedPieces
    return scatter
  }

  #add(command: Command, request: Request): void {
    const {unanswered} = this.#sender
    if (this.#engine.roles.isPassing) notePassed(this.#engine, this.session.database, this.session, command, request)
    unanswered.add(request)
    if (mayWrite(command)) unanswered.markWrite()
  }

  #takeTransaction(exec: Request, isExcepted: boolean): number {
    const {session} = this
    const kind = session.watchesElsewhere ? 'watched transaction' : 'transaction'
    const database = databaseOfTransaction(this.#engine, session)
    const bucket = this.#isSpread(database) ? transactionBucketOf(session) : NO_BUCKET
    this.#sessionChanges = sessionChangesIn(session.queue)
    const isCrossing =
      this.#sender.passed === null
        ? bucket !== NO_BUCKET && transactionCrosses(this.#engine.databases, session)
        : this.#isPassedCrossing
    if (isCrossing) return this.#cross({commands: takeQueue(session), isTransaction: true, database, isExcepted})
    const {commands, hasEffect} = takeTransaction(this.#engine, session, database, exec)
    if (bucket === MANY_BUCKETS) {
      this.beginScatter(database, isExcepted).addTransaction(commands)
      return DONE
    }
    this.#sender.unanswered.addTransaction(commands.map(({request}) => request))
    if (hasEffect) this.#sender.unanswered.markWrite()
    return this.#send(database, bucket, kind, isExcepted)
  }

  /**
   * Sends the request that was just added to the sender. `waitedMs` is how long it has already been blocked on a key.
   */
  #send(database: number, bucket: number, kind: ExclusiveRequest['kind'], isExcepted: boolean, waitedMs = 0): number {
    const sender = this.#sender
    sender.database = database
    sender.exclusive =
      kind !== 'other' || isExcepted ? {kind, isExcepted, since: this.#dispatch.loop.now() - waitedMs} : null
    sender.sendTo(bucket)
    return DONE
  }

  #follow(request: Request, out: ReplyWriter): number {
    if (request.argc === 0) return DONE
    if (this.#crossing?.isWaiting) return this.park()
    if (this.lanes?.isWaiting) {
      const verdict = this.lanes.follow(request, out)
      return verdict === ELSEWHERE ? this.park() : verdict
    }
    const command = this.#engine.table.find(request)
    this.#isParked =
      command === null ||
      (command.bits & (USES_DATABASE | IS_EXCLUSIVE)) !== USES_DATABASE ||
      !isSurelyPermitted(this.#engine, this.session, command, request) ||
      isUnrepeatable(command, request) ||
      this.session.replyMode !== (this.#replies.isMuted ? REPLY_OFF : REPLY_ON) ||
      !(this.#sender.unanswered.count > 0 ? this.#joinsBatch(command, request) : this.#joinsScatter(command, request))
    if (this.#isParked) return PARKED
    this.session.activeAt = this.#engine.now
    return DONE
  }

  #joinsBatch(command: Command, request: Request): boolean {
    const sender = this.#sender
    const {roles, databases} = this.#engine
    const isAway = this.session.isPassingOn || isElsewhere(roles, databases.of(sender.database).bucket)
    if (sender.exclusive !== null || sender.unanswered.isFull || !isAway || this.#isSpread(sender.database))
      return false
    if (sender.keyBucket !== NO_BUCKET || this.#order.holds(command, request)) return false
    this.#add(command, request)
    sender.plan()
    return true
  }

  /**
   * Adds the request to the scatter if it may join now. A multi-bucket request that must be refused does not join, so
   * that the engine refuses it as a whole.
   */
  #joinsScatter(command: Command, request: Request): boolean {
    const scatter = this.#scatter!
    if (scatter.isFull || !this.#isSpread(scatter.database) || !command.acceptsArity(request.argc)) return false
    const {databases} = this.#engine
    const bucket = requestBucketOf(databases, command, request)
    if (bucket === NO_BUCKET || !scatter.takesNow(command, request, bucket)) return false
    if (bucket === MANY_BUCKETS && requestRefusal(databases, {command, request}, bucket) !== null) return false
    if (crosses(databases, this.session, {command, request}, bucket)) return false
    if (this.#order.holds(command, request)) return false
    scatter.add(command, request, bucket)
    return true
  }

  /** Forwards a request that was blocked on this node to the bucket's next master. */
  handBack(blocked: BlockedRequest | null): void {
    const {strayed, database} = this.session
    if (strayed !== null) {
      this.#replies.start()
      this.#cross({commands: [strayed], isTransaction: false, database, isExcepted: false})
      return this.#connection.complete(() => undefined)
    }
    if (blocked === null) return this.#connection.complete((out) => out.error(ERR_NO_MASTER))
    const waitedMs = Math.max(0, this.#engine.now - this.session.activeAt)
    this.#replies.start()
    this.#replies.expectPop(putBackOf(blocked.command, blocked.request))
    this.#replies.hasBlocked = true
    this.blockAgain({command: blocked.command, request: untagged(blocked)}, waitedMs)
    this.#connection.complete(() => undefined)
  }

  blockAgain({command, request}: QueuedCommand, waitedMs: number): void {
    assert(!this.isWaiting, ONE_ROUTE)
    this.#add(command, request)
    this.#send(this.session.database, NO_BUCKET, 'blocking', false, waitedMs)
  }

  /**
   * Ends a forwarded blocking request for CLIENT UNBLOCK. `onEnded` is called only if that succeeds, and not if the
   * request is served or handed back first.
   */
  unblock(isError: boolean, onEnded?: () => void): boolean {
    if (!this.isBlocked) return false
    const reply = unblockedReply(this.session.proto, isError)
    if (this.#crossing?.isWaiting) this.#crossing.recall(reply, onEnded)
    else
      this.#recall(() => {
        onEnded?.()
        this.#sender.answerHere(reply, 0)
      })
    return true
  }

  drain(then: () => void): void {
    this.#whenDrained = then
    this.#passedPieces?.release()
    if (this.isBlocked && this.#crossing?.isWaiting) this.#crossing.recall(null)
    else if (this.isBlocked) this.#recall(then)
    else if (this.isPaused) this.#dropPaused()
  }

  /**
   * A master drops a paused request when its stream closes. Requests for other masters may have run, so the connection
   * must close without a goodbye.
   */
  #dropPaused(): void {
    this.session.closesAfterReply = true
    this.#closeStreams()
    this.#dispatch.loop.afterInput(() => this.#goOn())
  }

  paused(): void {
    if (this.#whenDrained !== null) this.drain(this.#whenDrained)
    else this.#replies.paused()
  }

  #recall(then: () => void): void {
    this.#sender.recalled = then
    this.#sender.plan()
  }

  reroute(): void {
    reroute(this.#engine, this.#sender, this.#needScatter(), (request) => this.#cross(request))
  }

  #needScatter(): Scatter {
    return (this.#scatter ??= new Scatter(this.#dispatch, this.#dispatch.queues, this.#streams, this))
  }

  relay(bytes: Buffer, from: number, to: number): void {
    this.#replies.relay(bytes, from, to)
  }

  relayPieces(pieces: readonly Buffer[]): void {
    this.#replies.relayPieces(pieces)
  }

  abandon(): void {
    this.#replies.abandon()
  }

  push(write: (out: ReplyWriter) => void): void {
    this.#connection.push(write)
  }

  executed(): void {
    if (this.#sessionChanges.length === 0) return
    repeatSessionChanges(this.#engine, this.session, this.#sessionChanges)
    this.#streams.state = ''
    this.#listening.listen()
  }

  blocked(): void {
    this.#replies.blocked()
  }

  answered(): void {
    // With tracking, wait: the invalidations of the client's own write follow its reply, and must precede the next.
    if (this.session.tracking === null) this.#goOn()
    else this.#dispatch.loop.afterInput(() => this.#goOn())
  }

  #goOn(): void {
    if (this.#isParked) {
      this.#isParked = false
      this.#connection.wake()
    }
    this.#connection.progressed?.()
    const then = this.#whenDrained
    if (then === null) return
    this.#whenDrained = null
    if (this.isWaiting) this.drain(then)
    else then()
  }

  close(): void {
    this.#listening.stop()
    this.abandon()
    // The master may already have popped an element, so wait for its answer before closing the streams.
    if (this.isBlocked && this.#replies.putBack !== null) this.drain(() => this.#closeStreams())
    else this.#closeStreams()
  }

  #closeStreams(): void {
    this.#streams.close()
    this.#sender.close()
    this.#scatter?.close()
    this.#crossing?.close()
    this.lanes?.close()
  }
}
