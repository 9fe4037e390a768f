/**
 * Sends a batch on the library's connections, attempt after attempt, and reads what the node says about it.
 * sent-batch.ts keeps the numbers. CallQueues, blocking calls and transactions all use it, and differ only in the
 * requests that they put behind the header.
 *
 * A refusal such as MOVED or CLUSTERDOWN is about one attempt. A batch in doubt stays in doubt, and goes on under its
 * number to a node that takes batches.
 */
import {randomBytes} from 'node:crypto'
import {formatAddress} from '../../base/address.ts'
import {RetrySessions} from '../../protocol/retry-sessions.ts'
import {mayHaveWritten, type Command} from '../commands/command.ts'
import {ClientError, ReplyError} from '../errors.ts'
import {SentBatch, type StampedContent} from './sent-batch.ts'
import type {AttemptFlags} from '../../protocol/batch-state.ts'
import type {HandBack} from '../../protocol/kvbatch.ts'
import type {Connection} from '../connection/connection.ts'
import type {Topology} from './topology.ts'

/** A node searches the receipts of a session one by one. */
const SESSION_BUCKETS_MAX = 64

/** The reason why an attempt got no reply. Another attempt will follow. */
export interface Setback {
  readonly error: ClientError
  /** The client has learnt what was wrong, so the next attempt needs no pause. */
  readonly isResolved: boolean
}

/** The state that all batches of one client share. */
export class Sender {
  readonly sessions = new RetrySessions(randomBytes(8).toString('hex'), 'outside')
  readonly topology: Topology
  /** The tag of the client's database. */
  tag: number
  /** The batch whose session the next one may share, and how many have it; undefined outside `together`. */
  #company: {first: SentBatch | undefined; count: number} | undefined

  constructor(topology: Topology, db = 0) {
    this.topology = topology
    this.tag = db
  }

  /** The batches that `send` begins share retry sessions. Each must have a bucket of its own. */
  together(send: () => void): void {
    this.#company = {first: undefined, count: 0}
    try {
      send()
    } finally {
      this.#company = undefined
    }
  }

  begin(batch: SentBatch, content: StampedContent, nowMs: number): void {
    const company = this.#company
    if (company === undefined) return batch.begin(content, nowMs)
    if (company.count++ % SESSION_BUCKETS_MAX === 0) company.first = undefined
    batch.begin(content, nowMs, company.first)
    company.first ??= batch
  }
}

/** True if writes go to this connection without a batch header, as they do to Redis. */
export function lacksBatches({batches}: Connection): boolean {
  if (batches.state === 'on') return false
  batches.askAgain()
  return batches.state !== 'unknown'
}

export class Attempts {
  readonly #sender: Sender
  readonly #batch: SentBatch
  /** A request of the current attempt has had a setback. */
  #isSetBack = false
  #hasProgressed = false

  constructor(sender: Sender) {
    this.#sender = sender
    this.#batch = new SentBatch(sender.sessions)
  }

  /** An earlier attempt may have run, so the next one must have the same requests. */
  get isInDoubt(): boolean {
    return this.#batch.doubtCount > 0
  }

  /** See `SentBatch.countMax`. */
  get countMax(): number {
    return this.#batch.countMax
  }

  /** The last attempt has brought a reply. */
  get hasProgressed(): boolean {
    return this.#hasProgressed
  }

  /**
   * Decides how the next attempt is sent on this connection. Returns an error if it cannot be sent there now. Errors:
   * E_TIMEOUT if the batch's receipt may have expired.
   */
  wayOn(connection: Connection, nowMs: number): 'batch' | 'plain' | ClientError {
    if (this.#batch.isTooOld(nowMs)) throw new ClientError('E_TIMEOUT', 'maybe', 'A write has had no reply for hours.')
    if (connection.batches.state === 'on') return 'batch'
    if (lacksBatches(connection) && !this.isInDoubt) return 'plain'
    this.#sender.topology.shun(connection)
    const why = connection.batches.state === 'unknown' ? 'is not ready yet' : 'cannot tell whether the write has run'
    return new ClientError('E_CONNECT', 'none', `${formatAddress(connection.address)} ${why}.`)
  }

  /**
   * Sends the batch header. The caller must send `count` requests right after it. `writeCount` counts the requests up
   * to and including the last write.
   */
  sendHeader(connection: Connection, count: number, writeCount: number, nowMs: number): void {
    const content = {count, writeCount, stamp: connection.batches.stamp, tag: this.#sender.tag}
    this.#sendHeader(connection, content, nowMs)
  }

  /** As `sendHeader`, for EXEC or a blocking command. */
  sendLoneHeader(connection: Connection, isBlocking: boolean, flags?: AttemptFlags): void {
    const content = {count: 1, writeCount: 1, stamp: connection.batches.stamp, tag: this.#sender.tag, isBlocking}
    this.#sendHeader(connection, content, performance.now(), flags)
  }

  #sendHeader(connection: Connection, content: StampedContent, nowMs: number, flags?: AttemptFlags): void {
    if (!this.isInDoubt) this.#sender.begin(this.#batch, content, nowMs)
    this.#isSetBack = this.#hasProgressed = false
    connection.announce(this.#batch.header(nowMs, flags))
  }

  /** Interprets an error reply to a request of the batch. Undefined if the error is the command's real result. */
  setbackIn(text: string, command: Pick<Command<unknown>, 'args'>, connection: Connection): Setback | undefined {
    const setback = this.#read(text, command, connection)
    this.#isSetBack ||= setback !== undefined
    return setback
  }

  #read(text: string, command: Pick<Command<unknown>, 'args'>, connection: Connection): Setback | undefined {
    const handBack = this.#batch.handBackIn(text)
    if (handBack !== null) return this.#handedBack(handBack, connection)
    if (mayHaveWritten(command, text)) return undefined
    const error = new ReplyError(text)
    const failure = this.#sender.topology.learnFrom(error, connection)
    if (failure === 'final' || failure === 'unknown') return undefined
    return {error, isResolved: failure === 'redirected'}
  }

  #handedBack(handBack: HandBack, connection: Connection): Setback {
    const {reason, stamp, tag} = handBack
    const {batches, address} = connection
    if (!this.#isSetBack || reason === 'lost') this.#batch.handedBack(handBack)
    // The node may be cut off from its cluster.
    if (reason === 'back' && !this.#hasProgressed && !this.#isSetBack) this.#sender.topology.shun(connection)
    batches.stamp = stamp
    if (reason === 'off') batches.turnOff()
    else if (this.#sender.topology.isStandalone) this.#sender.tag = tag
    const why = reason === 'lost' ? 'has lost the master' : 'has handed the request back'
    const error = new ClientError('E_CONNECT', 'none', `${formatAddress(address)} ${why}.`)
    return {error, isResolved: reason !== 'back' && reason !== 'lost'}
  }

  /** Records that the first `count` unanswered requests have their replies. */
  answered(count: number): void {
    this.#hasProgressed = true
    this.#batch.answered(count)
  }

  /** Records that the attempt failed because the connection was lost or timed out. */
  lost(error: ClientError, connection: Connection): Setback {
    if (error.outcome === 'maybe') this.#batch.lost()
    if (error.code === 'E_TIMEOUT') this.#sender.topology.suspect(connection)
    return {error, isResolved: false}
  }

  /** No further attempt will have this batch's number. Its retry session is free again. */
  end(): void {
    this.#batch.answered(this.#batch.count)
  }
}
