/**
 * The part of a batch sender (batch-sender.ts) that depends on the protocol: what is sent to a master before the
 * requests, and what happens when that master is lost.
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

/** A request that travels alone: no other request is sent until it is answered. */
export interface ExclusiveRequest {
  /** For `unrepeatable`, see `isUnrepeatable` (unanswered.ts). */
  readonly kind: 'blocking' | 'watch' | 'transaction' | 'watched transaction' | 'unrepeatable' | 'other'
  readonly isExcepted: boolean
  /** When the client sent the request, in monotonic ms. */
  readonly since: number
}

/** The state that all senders of one session share (session-streams.ts). */
export interface Origin {
  readonly session: Session
  /** The cached session state that is sent to masters. Empty if it must be computed again. */
  state: string
  /**
   * Borrows a retry session with a new batch number. With `isShared`, batches for other buckets that begin at the same
   * time may get the same session and number.
   */
  borrow(isShared: boolean): BorrowedSession
}

/** A session's requests that are to be forwarded. */
export class Outgoing<Streams extends Origin = Origin> {
  /** Changes only while no request is unanswered. */
  streams: Streams
  readonly unanswered: Unanswered
  /**
   * The database of the unanswered requests. `keyBucket` is the bucket of their keys if the database is spread, and
   * NO_BUCKET if it was not spread when they arrived.
   */
  database = 0
  keyBucket = NO_BUCKET
  exclusive: ExclusiveRequest | null = null
  /** Set while the blocked request is being recalled. It is called instead of a reply when the recall succeeds. */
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

  /**
   * Sends the session's state to the master, unless it already has it. A transaction or CLIENT CACHING changes the
   * state there, so it is sent again afterwards.
   */
  tellState(master: MasterStream): void {
    const {exclusive, session} = this
    if (exclusive === null || (exclusive.kind === 'blocking' && !exclusive.isExcepted))
      master.tell((this.streams.state ||= stateOf(session)), true)
    else master.tell(stateOf(session, exclusive.isExcepted), false)
  }
}

export interface Attempts {
  /** True if a lost master may have executed the first unanswered request. */
  readonly isInDoubt: boolean
  /** True if unanswered requests were in flight to a lost master, so that they must finish in this protocol. */
  readonly isRetrying: boolean
  /** The bucket whose master gets the next attempt. NO_BUCKET if the database has meanwhile become the spread one. */
  readonly bucket: number
  /** How many of the unanswered requests may be in flight. */
  readonly sendable: number
  /** The error for the first request if no master can give it a better reply. Otherwise null. */
  finalError(): string | null
  /** Called just before the requests are sent to this master. */
  begin(master: MasterStream, isWatchLost: boolean): void
  /** Called when `count` requests were answered and dropped. */
  answered(count: number): void
  /** Called when the stream that carried the requests is lost. */
  lost(tunnel: Carrier): void
  /** Called when a master reports that no attempt has executed the requests. */
  unserved(): void
  /** An error for each unanswered request, when there is no master. */
  errors(): string[]
}
