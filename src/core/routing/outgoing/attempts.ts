/**
 * The part of a batch sender (batch-sender.ts) that depends on the protocol: what a master is told before the requests,
 * and what follows from losing it.
 */
import {stateOf, type MasterStream} from './master-stream.ts'
import {IS_BLOCKING, IS_TRANSACTION_CONTROL} from '../../execution/command/command.ts'
import {NO_BUCKET, type Session} from '../../execution/session/session.ts'
import type {BorrowedSession} from '../../../protocol/retry-sessions.ts'
import type {Databases} from '../../execution/database/databases.ts'
import type {Carrier} from '../../../tunnel/stream.ts'
import type {Unanswered} from './unanswered.ts'

/** A command with one of these bits always travels as an `ExclusiveRequest`. */
export const IS_EXCLUSIVE = IS_BLOCKING | IS_TRANSACTION_CONTROL

/** A request that nothing follows until it is answered. */
export interface ExclusiveRequest {
  /** `unrepeatable`: see `isUnrepeatable` (unanswered.ts). */
  readonly kind: 'blocking' | 'watch' | 'transaction' | 'watched transaction' | 'unrepeatable' | 'other'
  readonly isExcepted: boolean
  /** When the client sent it, monotonic ms. */
  readonly since: number
}

/** What the senders of one session share (session-streams.ts). */
export interface Origin {
  readonly session: Session
  /** The session as its masters are told it; empty: it may have changed. */
  state: string
  /**
   * A retry session with a new batch number. `isShared`: batches for other buckets that begin with this one may have
   * the same.
   */
  borrow(isShared: boolean): BorrowedSession
}

/** What a session wants to have forwarded. */
export class Outgoing<Streams extends Origin = Origin> {
  /** It changes only while no request is unanswered. */
  streams: Streams
  readonly unanswered: Unanswered
  /**
   * Of the unanswered requests. The bucket of their keys counts if the database is spread; NO_BUCKET: it was not, when
   * they came.
   */
  database = 0
  keyBucket = NO_BUCKET
  exclusive: ExclusiveRequest | null = null
  /** Called in place of a reply, when the request that waits for a key was called back. */
  recalled: (() => void) | null = null

  constructor(streams: Streams, unanswered: Unanswered) {
    this.streams = streams
    this.unanswered = unanswered
  }

  get session(): Session {
    return this.streams.session
  }

  bucketIn(databases: Databases): number {
    const {isSpread, bucket} = databases.of(this.database)
    return isSpread ? this.keyBucket : bucket
  }

  /** Tells the master the session's state, unless it has that. A transaction, or CLIENT CACHING, changes it there. */
  tellState(master: MasterStream): void {
    const {exclusive, session} = this
    if (exclusive === null || (exclusive.kind === 'blocking' && !exclusive.isExcepted))
      master.tell((this.streams.state ||= stateOf(session)), true)
    else master.tell(stateOf(session, exclusive.isExcepted), false)
  }
}

export interface Attempts {
  /** A master that was lost may have executed the first unanswered request. */
  readonly isInDoubt: boolean
  /** Unanswered requests have outlived a master, and must finish in this protocol. */
  readonly isRetrying: boolean
  /** The bucket whose master gets the next attempt. NO_BUCKET: the database has become a spread one. */
  readonly bucket: number
  /** So many of the unanswered requests may be under way. */
  readonly sendable: number
  /** The reply to the first request, if no master can give a better one. */
  finalError(): string | null
  /** The requests are about to be sent to this master. */
  begin(master: MasterStream, isWatchLost: boolean): void
  /** So many requests were answered and dropped. `master` null: by the sender itself. */
  answered(count: number, master: MasterStream | null): void
  /** The stream that carried the requests is lost. */
  lost(tunnel: Carrier): void
  /** A master says that no attempt has executed the requests. */
  unserved(): void
  /** An error for each unanswered request, when there is no master. */
  errors(): string[]
}
