/**
 * The entry node's side of a standalone session. Requests go to the engine. If the engine answers ELSEWHERE, the request goes to the batch sender, and so do
 * the following ones for the same database. Any other request waits until those are answered, so that replies and effects stay in order.
 *
 * Hot path: `npm run bench -- standalone`.
 */
import {lackOf, userOf} from '../acl/guard.ts'
import {IS_BLOCKING, IS_TRANSACTION_CONTROL, MAY_REPLICATE, USES_DATABASE, mayWrite} from '../command/command.ts'
import {DONE, ELSEWHERE, PARKED} from '../context.ts'
import {isElsewhere, transactionDatabase} from '../database/route.ts'
import {untagged} from '../database/tagging.ts'
import {REPLY_OFF, REPLY_ON} from '../session.ts'
import {endTransaction} from '../transaction/queue.ts'
import {ReplyWriter} from '../../../resp/reply-writer.ts'
import {BatchSender} from './batch-sender.ts'
import {ERR_NO_MASTER} from '../../../protocol/kvbatch.ts'
import {MAY_PUBLISH, MessageOrder} from './message-order.ts'
import {leavesReceiptKey} from './older/older-attempts.ts'
import {putBackOf, putBackRequest, type PutBack} from './put-back.ts'
import {isUnrepeatable} from './unanswered.ts'
import {UNKNOWN_REPLY, findUnknownOutcome} from './unknown-outcome.ts'
import type {Command} from '../command/command.ts'
import type {BlockedRequest} from '../waiting/blocking.ts'
import type {QueuedCommand, Session} from '../session.ts'
import type {ClientConnection, ForwardingEngine, Router} from './host.ts'
import type {ExclusiveRequest, Outgoing} from './attempts.ts'
import type {Addressee} from './batch-sender.ts'
import type {Dispatch} from './dispatch.ts'
import type {MasterStream} from './master-stream.ts'
import type {PassedAttempts} from './outside/passed-attempts.ts'
import type {SwitchPause} from './switch-pause.ts'
import type {Request} from '../../../resp/request.ts'

const IS_EXCLUSIVE = IS_BLOCKING | IS_TRANSACTION_CONTROL
/** What these do in a transaction on another node is done to the session here, too. */
const CHANGES_SESSION = /^(select|auth|hello|[ps]?(un)?subscribe|client\|(setname|setinfo|tracking|no-touch|no-evict))$/

export interface ForwarderDispatch extends Dispatch {
  readonly switchPause: SwitchPause
  /** Has the master of the database execute this write exactly once. */
  putBack(database: number, args: readonly (string | Buffer)[]): void
}

export class Forwarder implements Router, Addressee {
  readonly session: Session
  readonly #connection: ClientConnection
  readonly #dispatch: ForwarderDispatch
  readonly #engine: ForwardingEngine
  readonly #listeners: Set<Forwarder>
  readonly #sender: BatchSender
  readonly #order: MessageOrder
  /** Undoes the last request that may block. */
  #putBack: PutBack | null = null
  #isAbandoned = false
  /** The unanswered requests fell under CLIENT REPLY OFF or SKIP. */
  #isMuted = false
  /** The first of them went to the old server of a migration. */
  #wasPassing = false
  /** An unknown outcome has ended the connection. */
  #isClosing = false
  #isParked = false
  #sessionChanges: readonly QueuedCommand[] = []
  #whenDrained: (() => void) | null = null
  /** Over which it hears its master; null: that is this node, or out of reach. */
  #heard: MasterStream | null = null

  /** `listeners`: those whose `listen` is called again and again. */
  constructor(dispatch: ForwarderDispatch, connection: ClientConnection, listeners: Set<Forwarder>) {
    this.session = connection.session
    this.#connection = connection
    this.#dispatch = dispatch
    this.#engine = dispatch.engine
    this.#listeners = listeners
    this.#sender = new BatchSender(dispatch, this)
    this.#order = new MessageOrder(this.#engine, this.session, () => connection.wake())
  }

  get isWaiting(): boolean {
    return this.#sender.unanswered.count > 0
  }

  get isBlocked(): boolean {
    return this.#sender.exclusive?.kind === 'blocking'
  }

  get isPaused(): boolean {
    return this.#dispatch.switchPause.has(this.#connection)
  }

  get outgoing(): Outgoing {
    return this.#sender
  }

  /** The next requests are of this batch of another sender (outside/batch-receiver.ts); null: of none. No request may be unanswered. */
  pass(attempts: PassedAttempts | null): void {
    this.#sender.passed = attempts
  }

  /** The connection is woken when a reply has come. */
  park(): number {
    this.#isParked = true
    return PARKED
  }

  unwatch(): void {
    this.#sender.unwatch()
  }

  execute(request: Request, out: ReplyWriter): number {
    const {switchPause} = this.#dispatch
    if (this.#isClosing || (switchPause.isOn && switchPause.holds(this.#connection))) return PARKED
    const sender = this.#sender
    if (sender.unanswered.count > 0) return this.#follow(request)
    const command = request.argc === 0 ? null : this.#engine.table.find(request)
    if (command !== null && this.#waitsForMessages(command)) return PARKED
    const {session} = this
    const {watchesElsewhere} = session
    const isExcepted = session.tracking !== null && session.tracking.isExcepted
    const verdict = this.#engine.execute(session, request, out)
    if (verdict === ELSEWHERE) return this.#begin(request, isExcepted)
    if (watchesElsewhere && !session.watchesElsewhere) sender.unwatch()
    this.changed()
    return verdict
  }

  /** The session may have changed. */
  changed(): void {
    this.#sender.state = ''
    if (this.session.tracking !== null || this.session.isMonitor) this.listen()
  }

  #waitsForMessages(command: Command): boolean {
    return (command.bits & MAY_PUBLISH) !== 0 && this.#order.mustWait(command)
  }

  #begin(request: Request, isExcepted: boolean): number {
    const {session} = this
    const sender = this.#sender
    const {lastCommand, databases} = this.#engine
    const {bits, fullName} = lastCommand
    const database = databases.of(session.database)
    sender.older.receiptIn = leavesReceiptKey(session, lastCommand, database) ? database : null
    let kind: ExclusiveRequest['kind'] =
      (bits & IS_BLOCKING) !== 0 ? 'blocking' : fullName === 'watch' ? 'watch' : 'other'
    if (kind === 'blocking') this.#putBack = sender.passed === null ? putBackOf(lastCommand, request) : null
    session.lastCommand = fullName
    sender.database = session.database
    if (session.inTransaction) kind = this.#takeTransaction()
    else if (isUnrepeatable(lastCommand, request)) {
      kind = 'unrepeatable'
      sender.unanswered.add(request)
    } else this.#add(lastCommand, request)
    this.#start(kind !== 'other' || isExcepted ? {kind, isExcepted, since: this.#dispatch.loop.now()} : null)
    return DONE
  }

  #add(command: Command, request: Request): void {
    const {unanswered} = this.#sender
    unanswered.add(request)
    if (mayWrite(command)) unanswered.markWrite()
  }

  #takeTransaction(): ExclusiveRequest['kind'] {
    const {session} = this
    const {queue, watchesElsewhere, tracking} = session
    const {databases, effects} = this.#engine
    const used = transactionDatabase(session, databases.count)
    this.#sender.database = used < 0 ? session.database : used
    this.#sender.unanswered.addTransaction(queue.map(({request}) => request))
    if (queue.some(({command}) => mayWrite(command) || (command.bits & MAY_REPLICATE) !== 0))
      this.#sender.unanswered.markWrite()
    this.#sessionChanges = queue.filter(({command}) => CHANGES_SESSION.test(command.fullName))
    endTransaction({session, effects})
    this.#engine.uncountLast()
    if (tracking !== null) tracking.isExcepted = false
    return watchesElsewhere ? 'watched transaction' : 'transaction'
  }

  #start(exclusive: ExclusiveRequest | null): void {
    this.#wasPassing = this.#engine.roles.isPassing
    this.#isMuted = this.session.isAnswerMuted
    this.session.isAnswerMuted = false
    this.#sender.exclusive = exclusive
    this.#sender.plan()
  }

  #follow(request: Request): number {
    if (request.argc === 0) return DONE
    const sender = this.#sender
    const {table, roles, databases, now} = this.#engine
    const command = table.find(request)
    this.#isParked =
      command === null ||
      (command.bits & (USES_DATABASE | IS_EXCLUSIVE)) !== USES_DATABASE ||
      !this.#isPermitted(command, request) ||
      isUnrepeatable(command, request) ||
      sender.exclusive !== null ||
      sender.unanswered.isFull ||
      this.session.replyMode !== (this.#isMuted ? REPLY_OFF : REPLY_ON) ||
      !isElsewhere(roles, databases.of(sender.database).bucket)
    if (this.#isParked || this.#waitsForMessages(command!)) return PARKED
    this.session.activeAt = now
    this.#add(command!, request)
    sender.plan()
    return DONE
  }

  /** False also for one that the engine has more to say of. */
  #isPermitted(command: Command, request: Request): boolean {
    const {session} = this
    const user = userOf(this.#engine, session)
    if (!session.isAuthenticated || user.mayDoAll) return session.isAuthenticated
    const isWhole = command.subcommands === null && command.acceptsArity(request.argc)
    return isWhole && lackOf(user, command, request, session.database, this.#engine.databases.count) === null
  }

  /** A request that has waited for a key on this node goes on at the next master. */
  handBack(blocked: BlockedRequest | null): void {
    if (blocked === null) return this.#connection.complete((out) => out.error(ERR_NO_MASTER))
    const waitedMs = Math.max(0, this.#engine.now - this.session.activeAt)
    this.#sender.database = this.session.database
    this.#sender.older.receiptIn = this.#engine.databases.of(this.session.database)
    this.#putBack = putBackOf(blocked.command, blocked.request)
    this.#add(blocked.command, untagged(blocked))
    this.#start({kind: 'blocking', isExcepted: false, since: this.#dispatch.loop.now() - waitedMs})
    this.#connection.complete(() => undefined)
  }

  unblock(write: (out: ReplyWriter) => void): void {
    const out = new ReplyWriter()
    out.proto = this.session.proto
    write(out)
    this.#recall(() => this.#sender.answerHere(out.take().toString(), 0))
  }

  drain(then: () => void): void {
    this.#whenDrained = then
    if (this.isBlocked) this.#recall(then)
  }

  #recall(then: () => void): void {
    this.#sender.recalled = then
    this.#sender.plan()
  }

  /** MONITOR and tracking with BCAST hear from the master of the selected database without asking it anything. */
  listen(): void {
    const {session} = this
    const {roles, databases, tracking} = this.#engine
    if (!session.isMonitor && !session.tracking?.options.isBroadcast) return void this.#listeners.delete(this)
    const isAway = isElsewhere(roles, databases.of(session.database).bucket)
    const tunnel = isAway ? this.#dispatch.tunnelTo(session.database) : null
    const master = tunnel && this.#sender.listenOver(tunnel)
    // It may have missed changes.
    if (master !== this.#heard && this.#listeners.has(this)) tracking.pass(session, null)
    this.#heard = master
    this.#listeners.add(this)
  }

  relay(bytes: Buffer, from: number, to: number): void {
    if (this.#isAbandoned && this.isBlocked && this.#putsBack(this.#putBack, [bytes.subarray(from, to)])) return
    if (this.#isMuted) return
    const end = this.#closesWhenUnknown ? findUnknownOutcome(bytes, from, to) : -1
    if (end >= 0) this.session.closesAfterReply = this.#isClosing = this.#isMuted = true
    this.#connection.relay(bytes, from, end < 0 ? to : end)
  }

  /** During a migration it is the old server that fails, and the application knows that as a closed connection. */
  get #closesWhenUnknown(): boolean {
    const {roles, databases} = this.#engine
    return (this.#wasPassing || roles.isPassing || databases.onUnknownOutcome === 'close') && !this.#sender.passed
  }

  relayPieces(pieces: readonly Buffer[]): void {
    if (this.#isAbandoned && this.isBlocked && this.#putsBack(this.#putBack, pieces)) return
    const bytes = pieces.reduce((sum, {length}) => sum + length, 0)
    if (bytes === UNKNOWN_REPLY.length) this.relay(Buffer.concat(pieces), 0, bytes)
    else if (!this.#isMuted) this.#connection.relayPieces(pieces)
  }

  abandon(): void {
    this.#isAbandoned = true
    if (this.#sender.passed !== null) return
    // This node may be the master, and may have read the push just before the EOF.
    const served = this.#engine.blocking.takeReply(this.session)
    if (served === null) return
    const out = new ReplyWriter()
    served.write(out)
    this.#putsBack(putBackOf(served.blocked.command, served.blocked.request), [out.take()])
  }

  /** True if the reply has elements that were popped for the client that has left. They go back instead. */
  #putsBack(name: PutBack | null, reply: readonly Buffer[]): boolean {
    const request = name && putBackRequest(name, Buffer.concat(reply))
    if (request !== null) this.#dispatch.putBack(this.session.database, request)
    return request !== null
  }

  push(write: (out: ReplyWriter) => void): void {
    this.#connection.push(write)
  }

  executed(): void {
    if (this.#sessionChanges.length === 0) return
    const out = new ReplyWriter()
    this.session.isReplaying = true
    for (const {request} of this.#sessionChanges) {
      this.#engine.execute(this.session, request, out)
      this.#engine.uncountLast()
    }
    this.session.isReplaying = false
    this.#sender.state = ''
    this.listen()
  }

  answered(): void {
    // What its own write invalidates follows the reply, and must come before the next one.
    if (this.session.tracking === null) this.#goOn()
    else this.#dispatch.loop.afterInput(() => this.#goOn())
  }

  #goOn(): void {
    if (this.#isParked) {
      this.#isParked = false
      this.#connection.wake()
    }
    const then = this.#whenDrained
    if (then === null) return
    this.#whenDrained = null
    if (this.isWaiting) this.drain(then)
    else then()
  }

  close(): void {
    this.#listeners.delete(this)
    this.abandon()
    // The master may have popped something already: only its answer tells.
    if (this.isBlocked && this.#putBack !== null) this.drain(() => this.#sender.close())
    else this.#sender.close()
  }
}
