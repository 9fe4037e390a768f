/**
 * Passes one attempt of another sender's batch to a master (batch-receiver.ts). Only that sender repeats it: whatever
 * goes wrong here, the requests are handed back to it.
 */
import {handBackText, type HandBack, type HandBackReason} from '../../../protocol/kvbatch.ts'
import type {BatchHeader} from '../../../protocol/batch-header.ts'
import type {Attempts, Outgoing} from '../outgoing/attempts.ts'
import type {Dispatch} from '../outgoing/dispatch.ts'
import type {MasterStream} from '../outgoing/master-stream.ts'

export class PassedAttempts implements Attempts {
  readonly isRetrying = false
  readonly header: BatchHeader
  /** Why the attempt has ended. Null while it continues. */
  handBack: HandBack | null = null
  /** True if the request is XREAD with `$`. */
  mayBeRephrased = false
  readonly #dispatch: Dispatch
  readonly #outgoing: () => Outgoing
  /** The stream on which the header was sent. */
  #master: MasterStream | null = null

  constructor(dispatch: Dispatch, header: BatchHeader, outgoing: () => Outgoing) {
    this.#dispatch = dispatch
    this.#outgoing = outgoing
    this.header = header
  }

  /** Call this when the header has been filled for a new attempt. */
  reset(): void {
    this.handBack = this.#master = null
  }

  /**
   * Ends the attempt, so that no further request of it runs. Only the first reason is kept. `stamp` is a Raft index
   * that the master has applied.
   */
  end(reason: HandBackReason, stamp = 0, rephrased?: Buffer): void {
    const {cluster, databases} = this.#dispatch.engine
    this.handBack ??= {
      reason,
      stamp: Math.max(stamp, cluster?.appliedIndex ?? 0),
      tag: databases.of(this.header.database).tag,
      ...(rephrased && {rephrased}),
    }
  }

  /**
   * Called when the master has handed the next request back. `promotedAt` is the Raft index at which it became master.
   */
  handedBack(promotedAt: number): void {
    this.end(promotedAt > this.header.stamp ? 'stale' : 'back', promotedAt)
  }

  get isInDoubt(): boolean {
    const reason = this.handBack?.reason
    return reason === 'lost' || (this.header.attempt > 1 && reason !== 'unserved')
  }

  get bucket(): number {
    return this.header.bucket
  }

  get sendable(): number {
    return this.#outgoing().unanswered.count
  }

  finalError(): string | null {
    if (!this.#dispatch.sendsBatches) this.end('off')
    return this.handBack && handBackText(this.header.session, this.handBack)
  }

  /**
   * Sends the header only once on a stream. The requests may arrive in several chunks, and the master keeps counting
   * their positions from that header.
   */
  begin(master: MasterStream, isWatchLost: boolean): void {
    this.#outgoing().tellState(master)
    if (master === this.#master) return
    this.#master = master
    this.header.isWatchLost ||= isWatchLost
    master.beginBatch(this.header)
    master.isBatchOpen = true
  }

  answered(count: number): void {
    this.header.first += count
  }

  lost(): void {
    this.end('lost')
  }

  unserved(): void {
    this.end('unserved')
  }

  errors(): string[] {
    this.end('back')
    return new Array<string>(this.#outgoing().unanswered.count).fill(this.finalError()!)
  }
}
