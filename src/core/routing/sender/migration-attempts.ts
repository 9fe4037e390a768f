/**
 * How requests go to the old server of a migration. That server knows no batches and keeps no receipts, so no request
 * is sent to it twice. Its connection (node/passing/source-connection.ts) answers or hands back every request.
 */
import {ERR_NO_MASTER, ERR_OUTCOME_UNKNOWN} from '../../../protocol/kvbatch.ts'
import type {Attempts, Outgoing} from '../outgoing/attempts.ts'
import type {Dispatch} from '../outgoing/dispatch.ts'
import type {MasterStream} from '../outgoing/master-stream.ts'

export class MigrationAttempts implements Attempts {
  readonly #dispatch: Dispatch
  readonly #outgoing: Outgoing
  /** The number of unanswered requests, from the front, that were in flight when a stream was lost. */
  #lostCount = 0

  constructor(dispatch: Dispatch, outgoing: Outgoing) {
    this.#dispatch = dispatch
    this.#outgoing = outgoing
  }

  get isInDoubt(): boolean {
    return this.#lostCount > 0
  }

  get isRetrying(): boolean {
    return this.isInDoubt
  }

  get bucket(): number {
    return this.#outgoing.bucketIn(this.#dispatch.engine.databases)
  }

  /** After the cutover no new request is sent this way. Otherwise a connection that is never idle would not switch. */
  get sendable(): number {
    const {count, sentCount} = this.#outgoing.unanswered
    return this.#dispatch.sendsBatches ? sentCount : count
  }

  finalError(): string | null {
    return this.isInDoubt ? ERR_OUTCOME_UNKNOWN : null
  }

  begin(master: MasterStream): void {
    this.#outgoing.tellState(master)
  }

  answered(count: number): void {
    this.#lostCount = Math.max(0, this.#lostCount - count)
  }

  lost(): void {
    this.#lostCount = this.#outgoing.unanswered.sentCount
  }

  /** A request that was handed back has not been in doubt. */
  unserved(): void {}

  errors(): string[] {
    const {count} = this.#outgoing.unanswered
    return Array.from({length: count}, (_, i) => (i < this.#lostCount ? ERR_OUTCOME_UNKNOWN : ERR_NO_MASTER))
  }
}
