/**
 * How requests are forwarded without batches: below feature level 8, and to the old server of a migration. This folder
 * has all the code that only kv 0.7 needs.
 *
 * When a stream is lost, unsent requests and reads go to the next master. Writes in flight get an error, except for a
 * write that leaves a receipt key (receipt-keys.ts): that one is sent again, and runs once.
 *
 * When a second stream is lost, the request may be what kills its masters, so it does not run again. Then a read gets
 * an error too. For a write with a receipt key, the next master only looks up the key; if there is none, the client
 * gets CLUSTERDOWN. Blocked clients keep waiting. The same applies to the first stream if its master was declared down
 * for being busy too long.
 */
import {CROSSES_DATABASES, IS_BLOCKING, mayWrite, type Command} from '../../execution/command/command.ts'
import {ERR_NO_MASTER, ERR_OUTCOME_UNKNOWN} from '../../../protocol/kvbatch.ts'
import {stateOf, type MasterStream} from '../outgoing/master-stream.ts'
import {UNKNOWN, giveUpWrites} from './lost-writes.ts'
import type {Database} from '../../execution/database/databases.ts'
import type {Attempt, Session} from '../../execution/session/session.ts'
import type {Attempts, Outgoing} from '../outgoing/attempts.ts'
import type {Dispatch} from '../outgoing/dispatch.ts'
import type {Carrier} from '../../../tunnel/stream.ts'

export class OlderAttempts implements Attempts {
  /** The database in which the first unanswered request leaves a receipt key, or null if it leaves none. */
  receiptIn: Database | null = null
  isInDoubt = false
  readonly #dispatch: Dispatch
  readonly #outgoing: Outgoing
  /** The streams whose masters may still hold the receipt key of a reply that has arrived here. */
  readonly #unconfirmed = new Set<MasterStream>()
  #requestNumber = 0
  /** The number of unanswered requests, from the front, that were in flight when a stream was lost. */
  #lostCount = 0
  /** True if the request with a receipt key must not run again. */
  #isSpent = false

  constructor(dispatch: Dispatch, outgoing: Outgoing) {
    this.#dispatch = dispatch
    this.#outgoing = outgoing
  }

  get isRetrying(): boolean {
    return this.#lostCount > 0
  }

  get bucket(): number {
    return this.#outgoing.bucketIn(this.#dispatch.engine.databases)
  }

  /**
   * The database in which a receipt key can be left now. Null for the spread database, whose requests only the old
   * server of a migration accepts in this protocol.
   */
  get #database(): Database | null {
    const {databases, roles} = this.#dispatch.engine
    const database = databases.of(this.#outgoing.database)
    return database.isSpread && !roles.isPassing ? null : database
  }

  /**
   * Once the cluster supports batches, no new request is sent in this protocol. Otherwise a connection that is never
   * idle would never switch over.
   */
  get sendable(): number {
    const {count, sentCount} = this.#outgoing.unanswered
    return this.#dispatch.sendsBatches ? Math.max(sentCount, this.#lostCount) : count
  }

  finalError(): string | null {
    if (!this.isInDoubt) return this.#isSpent ? ERR_NO_MASTER : null
    // If SWAPDB has moved the receipt key to another database, the outcome cannot be looked up.
    return this.receiptIn === this.#database ? null : ERR_OUTCOME_UNKNOWN
  }

  begin(master: MasterStream, isWatchLost: boolean): void {
    const {session, exclusive} = this.#outgoing
    if (this.receiptIn !== null) this.receiptIn = this.#database
    if (this.receiptIn === null) this.#outgoing.tellState(master)
    else master.tell(stateOf(session, exclusive?.isExcepted, this.#attempt(isWatchLost)), false)
  }

  #attempt(isWatchLost: boolean): Attempt {
    const {name, loop} = this.#dispatch
    const {session, exclusive, recalled} = this.#outgoing
    return {
      client: `${name}:${session.id}`,
      request: this.#requestNumber,
      waitedMs: exclusive === null ? 0 : Math.floor(loop.now() - exclusive.since),
      isWatchLost,
      isRecalled: recalled !== null || this.#isSpent,
    }
  }

  answered(count: number, master: MasterStream | null): void {
    this.#lostCount = Math.max(0, this.#lostCount - count)
    if (this.receiptIn === null) return
    if (master !== null) {
      this.#unconfirmed.add(master)
      this.#dispatch.confirmSoon(this)
    }
    this.receiptIn = null
    this.isInDoubt = this.#isSpent = false
    this.#requestNumber++
  }

  /**
   * Lets the masters delete the session's receipt keys. Masters of 0.6 have no control request for that, so the
   * confirmation travels in the session state.
   */
  confirm(): void {
    const {session, exclusive, unanswered} = this.#outgoing
    if (this.receiptIn !== null && !this.#dispatch.sendsBatches) return
    // Confirm later: a new state would overwrite the one that the master needs for an unanswered request.
    if (exclusive !== null || (unanswered.count > 0 && this.#dispatch.sendsBatches))
      return this.#dispatch.confirmSoon(this)
    const state = JSON.stringify({...JSON.parse(stateOf(session)), received: this.#requestNumber - 1})
    for (const master of this.#unconfirmed) master.tell(state, false)
    this.#unconfirmed.clear()
  }

  lost(tunnel: Carrier): void {
    const outgoing = this.#outgoing
    const {unanswered, exclusive} = outgoing
    const suspects = this.#dispatch.wasTooBusy(tunnel) ? unanswered.sentCount : this.#lostCount
    const spent = exclusive?.kind === 'blocking' ? 0 : suspects
    this.#lostCount = unanswered.sentCount
    this.isInDoubt = this.receiptIn !== null
    this.#isSpent = this.isInDoubt && spent > 0
    const hasGivenUp = giveUpWrites(unanswered, this.#dispatch.engine, Number(this.isInDoubt), spent)
    // Change the kind, so that the client gets the error and not the null reply of a broken WATCH.
    if (hasGivenUp && exclusive !== null) outgoing.exclusive = {...exclusive, kind: 'other'}
  }

  unserved(): void {
    this.isInDoubt = false
  }

  errors(): string[] {
    return this.#outgoing.unanswered
      .all()
      .map((bytes, i) => ((this.isInDoubt && i === 0) || bytes.equals(UNKNOWN) ? ERR_OUTCOME_UNKNOWN : ERR_NO_MASTER))
  }
}

/**
 * True if the request leaves a receipt key. That costs records, so only blocking commands, transactions that write, and
 * writes to a database with a job queue do, unless they are pipelined behind other requests. A worker that gets an
 * error between its pop and its work exits, and its job is lost.
 */
export function leavesReceiptKey({inTransaction, queue}: Session, command: Command, {hasQueue}: Database): boolean {
  if (!inTransaction)
    return (command.bits & IS_BLOCKING) !== 0 || (hasQueue && mayWrite(command) && staysInDatabase(command))
  return queue.some((queued) => mayWrite(queued.command)) && queue.every((queued) => staysInDatabase(queued.command))
}

function staysInDatabase({bits, fullName}: Command): boolean {
  return (bits & CROSSES_DATABASES) === 0 && fullName !== 'select'
}
