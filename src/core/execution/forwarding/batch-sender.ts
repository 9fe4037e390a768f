/**
 * Forwards a session's requests to the current master of their database, and brings the replies back.
 *
 *   handed back      the master executed nothing further: all unanswered requests go to the next master
 *   the stream is    unsent requests and reads go to the next master. Writes in flight get an error, except one that leaves a
 *   lost             receipt (core/execution/database/receipts.ts): that is sent again, and runs once
 *   a second stream  the request may be what kills its masters, so it does not run again. A read gets an error, too. For a write with a
 *   is lost          receipt the next master only looks that up; without one the client gets CLUSTERDOWN. Blocked clients keep waiting.
 *                    The same applies to the first stream if its master was declared down for being busy too long
 *   no master        after DATABASE_PATIENCE_MS: CLUSTERDOWN
 *
 * When a stream is lost, its watched keys count as changed, and the client's cache of its tracked keys is invalidated.
 */
import {DATABASE_PATIENCE_MS} from '../../../constants.ts'
import {ERR_NO_MASTER, ERR_OUTCOME_UNKNOWN} from './forwarding.ts'
import {MasterStream, stateOf} from './master-stream.ts'
import {
  CONTROL_UNWATCH,
  NOTE_HANDED_BACK,
  NOTE_INVALIDATE,
  NOTE_MESSAGE,
  NOTE_REPHRASED,
  NOTE_TRANSACTION,
  NOTE_UNSERVED,
  controlRequest,
} from './protocol.ts'
import {UNKNOWN, Unanswered} from './unanswered.ts'
import type {Database} from '../database/databases.ts'
import type {Attempt, Session} from '../session.ts'
import type {EventLoop} from './event-loop.ts'
import type {ClientConnection, ForwardingEngine} from './host.ts'
import type {MasterStreamOwner} from './master-stream.ts'
import type {Tunnel} from './tunnel.ts'
import type {Carrier} from './stream.ts'

/** A master that kept the requests for so long was the right one: the wait for a master starts again. */
const SETTLED_MS = 1_000
/** A node that has handed requests back is not sent them again at once. */
const RETRY_MS_MIN = 2
const RETRY_MS_MAX = 100
const NOTHING = Buffer.alloc(0)
const UNWATCH = controlRequest(CONTROL_UNWATCH)

/** A request that nothing follows until it is answered. */
export interface ExclusiveRequest {
  readonly kind: 'blocking' | 'watch' | 'transaction' | 'watched transaction' | 'other'
  readonly isExcepted: boolean
  /** When the client sent it, monotonic ms. */
  readonly since: number
}

export interface Addressee extends Pick<ClientConnection, 'session' | 'relay' | 'relayPieces' | 'push'> {
  /** The transaction was executed; its reply follows. */
  executed(): void
  /** Replies were relayed, and are no longer among the unanswered. */
  answered(): void
}

export interface Dispatch {
  readonly engine: ForwardingEngine
  readonly loop: EventLoop
  /** Names this process. */
  readonly name: string
  /** The open tunnel to the master of this database; null: there is none now. */
  tunnelTo(database: number): Tunnel | null
  /** True if the tunnel ended because its master was declared down while it was busy. */
  wasTooBusy(tunnel: Carrier): boolean
  /** Have `BatchSender.send` called at the end of the turn, and in a few ms. */
  soon(sender: BatchSender): void
  later(sender: BatchSender): void
  /** Have `BatchSender.confirm` called within about 100 ms. A busy connection overwrites its receipt sooner, at no cost. */
  confirmSoon(sender: BatchSender): void
}

export class BatchSender implements MasterStreamOwner {
  readonly unanswered = new Unanswered()
  /** Of the unanswered requests. */
  database = 0
  exclusive: ExclusiveRequest | null = null
  /** Where the first of them leaves a receipt; null: it leaves none. */
  receiptIn: Database | null = null
  /** The session as its masters are told it; empty: it may have changed. */
  state = ''
  /** Called in place of a reply, when the request that waits for a key was called back. */
  recalled: (() => void) | null = null
  readonly #dispatch: Dispatch
  readonly #addressee: Addressee
  readonly #session: Session
  #masters: MasterStream[] = []
  /** Those that have the requests under way, and the watches. */
  #carrying: MasterStream | null = null
  #watching: MasterStream | null = null
  /** Those whose masters may hold a receipt of a reply that is here. */
  readonly #unconfirmed = new Set<MasterStream>()
  #isPlanned = false
  #requestNumber = 0
  /** The request with a receipt may have been executed by a master that was lost. */
  #isInDoubt = false
  /** So many of the unanswered requests, from the front, were under way when a stream was lost. */
  #lostCount = 0
  /** The request with a receipt must not run again. */
  #isSpent = false
  /** Since when the requests get nowhere, who had them last, and when they were sent or came back; monotonic ms. */
  #stuck: {readonly since: number; tunnel: Carrier | null; at: number} | null = null

  constructor(dispatch: Dispatch, addressee: Addressee) {
    this.#dispatch = dispatch
    this.#addressee = addressee
    this.#session = addressee.session
  }

  get awaitsPop(): boolean {
    return this.exclusive?.kind === 'blocking'
  }

  /** Requests were added. */
  plan(): void {
    if (this.#isPlanned) return
    this.#isPlanned = true
    this.#dispatch.soon(this)
  }

  send(): void {
    this.#isPlanned = false
    if (this.unanswered.count === 0) return
    const master = this.#carrying ?? this.#findMaster()
    if (master === null) return
    this.#carrying = master
    this.unanswered.sendRest(master.stream)
    if (this.recalled === null) return
    // Again and again: it may not have begun to wait yet.
    master.stream.tunnel.recall(master.stream.id)
    this.#dispatch.later(this)
  }

  /** The stream that takes the requests, told of the session. Null: they were answered here, or will be tried again. */
  #findMaster(): MasterStream | null {
    const {exclusive, recalled} = this
    if (recalled !== null && !this.#isInDoubt) {
      this.#drop(1)
      recalled()
      return null
    }
    const error = this.#finalError()
    if (error !== null) {
      this.#dispatch.engine.stats.countError(error)
      this.answerHere(`-${error}\r\n`, 1)
      this.plan()
      return null
    }
    const tunnel = this.#dispatch.tunnelTo(this.database)
    if ((tunnel === null || this.#stuck !== null) && !this.#mayTry(tunnel)) return null
    const master = this.#streamOver(tunnel!)
    const isWatchLost = exclusive?.kind === 'watched transaction' && master !== this.#watching
    if (isWatchLost && !this.#isInDoubt) {
      this.answerHere(this.#session.proto === 3 ? '_\r\n' : '*-1\r\n', 1)
      return null
    }
    if (exclusive === null && this.receiptIn === null) master.tell((this.state ||= stateOf(this.#session)), true)
    else master.tell(stateOf(this.#session, exclusive?.isExcepted, this.#attempt(isWatchLost)), false)
    return master
  }

  /** The reply to the request with a receipt, if no master can give a better one. */
  #finalError(): string | null {
    if (!this.#isInDoubt) return this.#isSpent ? ERR_NO_MASTER : null
    // SWAPDB has taken the receipt elsewhere.
    return this.receiptIn === this.#dispatch.engine.databases.of(this.database) ? null : ERR_OUTCOME_UNKNOWN
  }

  #attempt(isWatchLost: boolean): Attempt | null {
    if (this.receiptIn === null) return null
    const {name, engine, loop} = this.#dispatch
    const waitedMs = this.exclusive === null ? 0 : Math.floor(loop.now() - this.exclusive.since)
    this.receiptIn = engine.databases.of(this.database)
    return {
      client: `${name}:${this.#session.id}`,
      request: this.#requestNumber,
      waitedMs,
      isWatchLost,
      isRecalled: this.recalled !== null || this.#isSpent,
    }
  }

  #mayTry(tunnel: Tunnel | null): boolean {
    const now = this.#dispatch.loop.now()
    const stuck = (this.#stuck ??= {since: now, tunnel: null, at: now})
    const pause = Math.min(RETRY_MS_MAX, RETRY_MS_MIN + (stuck.at - stuck.since) / 2)
    if (this.#hasWaitedTooLong(stuck.since, now)) this.#giveUp()
    else if (tunnel === null || (tunnel === stuck.tunnel && now - stuck.at < pause)) this.#dispatch.later(this)
    else {
      stuck.at = now
      return true
    }
    return false
  }

  #hasWaitedTooLong(since: number, now: number): boolean {
    const {cluster} = this.#dispatch.engine
    if (cluster === null) return now - since > DATABASE_PATIENCE_MS
    // A node that has left hears of no new master.
    return cluster.isGone ? now - since > RETRY_MS_MAX : cluster.stalls.hasWaitedTooLong(since, now)
  }

  #giveUp(): void {
    const errors = this.unanswered
      .take()
      .map((bytes, i) => ((this.#isInDoubt && i === 0) || bytes.equals(UNKNOWN) ? ERR_OUTCOME_UNKNOWN : ERR_NO_MASTER))
    for (const error of errors) this.#dispatch.engine.stats.countError(error)
    this.answerHere(errors.map((error) => `-${error}\r\n`).join(''), 0)
  }

  /** `count`: of the unanswered that these replies are for. */
  answerHere(replies: string, count: number): void {
    this.#addressee.relay(Buffer.from(replies), 0, replies.length)
    this.#answered(count)
  }

  #streamOver(tunnel: Tunnel): MasterStream {
    for (const master of this.#masters) if (master.stream.tunnel === tunnel) return master
    const master = new MasterStream(tunnel.open(this.#session.address), this)
    this.#masters.push(master)
    return master
  }

  /** For a session that is told things unasked: the master at this tunnel's end knows it as it is now. */
  listenOver(tunnel: Tunnel): MasterStream {
    const master = this.#streamOver(tunnel)
    if (master !== this.#carrying) master.tell((this.state ||= stateOf(this.#session)), true)
    return master
  }

  unwatch(): void {
    this.#watching?.stream.send(UNWATCH)
    this.#watching = null
  }

  replies(bytes: Buffer, from: number, to: number, count: number): void {
    this.#addressee.relay(bytes, from, to)
    this.#answered(count)
  }

  longReply(pieces: readonly Buffer[]): void {
    this.#addressee.relayPieces(pieces)
    this.#answered(1)
  }

  #answered(count: number): void {
    const kind = this.exclusive?.kind
    if (kind === 'watched transaction') this.unwatch()
    if (kind === 'watch') {
      const master = this.#carrying
      if (master === null || (this.#watching !== null && this.#watching !== master)) {
        this.unwatch()
        this.#session.isDirty = true
      }
      this.#watching = master
      this.#session.watchesElsewhere = true
    }
    this.#drop(count)
    this.#addressee.answered()
  }

  #drop(count: number): void {
    this.unanswered.drop(count)
    this.#stuck = null
    if (this.#lostCount > 0) this.#lostCount = Math.min(Math.max(0, this.#lostCount - count), this.unanswered.count)
    if (this.receiptIn !== null && this.#carrying !== null) {
      this.#unconfirmed.add(this.#carrying)
      this.#dispatch.confirmSoon(this)
    }
    if (this.unanswered.sentCount === 0) this.#carrying = null
    if (this.exclusive === null && this.receiptIn === null) return
    this.exclusive = this.recalled = this.receiptIn = null
    this.#isInDoubt = this.#isSpent = false
    this.#requestNumber++
  }

  confirm(): void {
    // The state that a master has for such a request must stay until it is answered.
    if (this.exclusive !== null || this.receiptIn !== null) {
      if (this.receiptIn === null) this.#dispatch.confirmSoon(this)
      return
    }
    for (const master of this.#unconfirmed) master.confirm(this.#session, this.#requestNumber - 1)
    this.#unconfirmed.clear()
  }

  note(master: MasterStream, kind: number, body: Buffer): void {
    if (kind === NOTE_INVALIDATE) this.#invalidate(body.length === 0 ? null : body)
    else if (kind === NOTE_MESSAGE) {
      if (this.#session.isMonitor) this.#addressee.push((out) => out.raw(body))
    } else if (master !== this.#carrying) return
    else if (kind === NOTE_HANDED_BACK || kind === NOTE_UNSERVED) {
      if (kind === NOTE_UNSERVED) this.#isInDoubt = false
      this.#leave(master)
    } else if (kind === NOTE_REPHRASED) {
      this.unanswered.drop(1)
      this.unanswered.addBytes(body)
      this.unanswered.sentCount = 1
    } else if (kind === NOTE_TRANSACTION) {
      if (/^\*\d/.test(body.toString('latin1', 0, 2))) this.#addressee.executed()
      this.replies(body, 0, body.length, 1)
    }
  }

  /** Relaying nothing puts the message right behind the reply before it, so that the client reads both at once. */
  #invalidate(keys: Buffer | null): void {
    this.#dispatch.engine.tracking.pass(this.#session, keys)
    this.#addressee.relay(NOTHING, 0, 0)
  }

  lost(master: MasterStream): void {
    // Injected bug: a new number makes the master overlook the receipt, too.
    if (this.#dispatch.engine.cluster?.map.injectedBugs.has('forward-twice')) this.#requestNumber++
    else if (master === this.#carrying) this.#giveUpWrites(master.stream.tunnel)
    this.#leave(master)
  }

  #giveUpWrites(tunnel: Carrier): void {
    const {unanswered} = this
    const suspects = this.#dispatch.wasTooBusy(tunnel) ? unanswered.sentCount : this.#lostCount
    const spent = this.exclusive?.kind === 'blocking' ? 0 : suspects
    this.#lostCount = unanswered.sentCount
    this.#isInDoubt = this.receiptIn !== null
    this.#isSpent = this.#isInDoubt && spent > 0
    const hasGivenUp = unanswered.giveUpWrites(this.#dispatch.engine, Number(this.#isInDoubt), spent)
    // It must not be answered as one whose watched keys have changed.
    if (hasGivenUp && this.exclusive !== null) this.exclusive = {...this.exclusive, kind: 'other'}
  }

  #leave(master: MasterStream): void {
    master.close()
    this.#unconfirmed.delete(master)
    this.#masters = this.#masters.filter((other) => other !== master)
    this.#dispatch.engine.tracking.pass(this.#session, null)
    if (master === this.#watching) {
      this.#watching = null
      this.#session.isDirty ||= this.#session.watchesElsewhere
    }
    if (master !== this.#carrying) return
    const now = this.#dispatch.loop.now()
    const since = this.#stuck !== null && now - this.#stuck.at < SETTLED_MS ? this.#stuck.since : now
    this.#stuck = {since, tunnel: master.stream.tunnel, at: now}
    this.#carrying = null
    this.unanswered.sentCount = 0
    this.plan()
  }

  close(): void {
    for (const master of this.#masters.splice(0)) master.close()
    this.#drop(this.unanswered.count)
  }
}
