/**
 * How requests are forwarded without batches: below feature level 8, and to the old server of a migration. This folder
 * has all that only kv 0.7 needs.
 *
 *   the stream is    unsent requests and reads go to the next master. Writes in flight get an error, except one that
 *                    leaves a
 *   lost             receipt key (receipt-keys.ts): that is sent again, and runs once
 *   a second stream  the request may be what kills its masters, so it does not run again. A read gets an error, too.
 *                    For a write with a
 *   is lost          receipt key the next master only looks that up; without one the client gets CLUSTERDOWN. Blocked
 *                    clients keep waiting. The same applies to the first stream if its master was declared down for
 *                    being busy too long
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
  /** Where the first unanswered request leaves a receipt key; null: it leaves none. */
  receiptIn: Database | null = null
  isInDoubt = false
  readonly #dispatch: Dispatch
  readonly #outgoing: Outgoing
  /** Those whose masters may hold a receipt key of a reply that is here. */
  readonly #unconfirmed = new Set<MasterStream>()
  #requestNumber = 0
  /** So many of the unanswered requests, from the front, were under way when a stream was lost. */
  #lostCount = 0
  /** The request with a receipt key must not run again. */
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
   * Where a receipt key can be left now. Only the old server of a migration takes the spread database's requests in
   * this protocol.
   */
  get #database(): Database | null {
    const {databases, roles} = this.#dispatch.engine
    const database = databases.of(this.#outgoing.database)
    return database.isSpread && !roles.isPassing ? null : database
  }

  /**
   * Once the cluster has batches, later requests wait for them. Otherwise a connection that is never idle would not
   * change over.
   */
  get sendable(): number {
    const {count, sentCount} = this.#outgoing.unanswered
    return this.#dispatch.sendsBatches ? Math.max(sentCount, this.#lostCount) : count
  }

  finalError(): string | null {
    if (!this.isInDoubt) return this.#isSpent ? ERR_NO_MASTER : null
    // SWAPDB has taken the receipt key elsewhere.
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
   * Lets the masters drop the session's receipt keys. Masters of 0.6 know no control request for that, so it travels in
   * a state.
   */
  confirm(): void {
    const {session, exclusive, unanswered} = this.#outgoing
    if (this.receiptIn !== null && !this.#dispatch.sendsBatches) return
    // The state that a master has for such a request must stay until it is answered.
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
    // It must not be answered as one whose watched keys have changed.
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
 * A receipt key costs records, so not every write has one. Where jobs are taken, those do that are not pipelined behind
 * others: a worker that gets an error between its pop and its work ends, and the job with it.
 */
export function leavesReceiptKey({inTransaction, queue}: Session, command: Command, {hasQueue}: Database): boolean {
  if (!inTransaction)
    return (command.bits & IS_BLOCKING) !== 0 || (hasQueue && mayWrite(command) && staysInDatabase(command))
  return queue.some((queued) => mayWrite(queued.command)) && queue.every((queued) => staysInDatabase(queued.command))
}

function staysInDatabase({bits, fullName}: Command): boolean {
  return (bits & CROSSES_DATABASES) === 0 && fullName !== 'select'
}
