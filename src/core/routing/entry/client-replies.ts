/**
 * Passes the replies of forwarded requests to the client. There are three exceptions: CLIENT REPLY drops them, an
 * unknown outcome may close the connection, and elements that were popped for a client that has left go back.
 */
import {BLOCKED_NOTICE, PAUSED_NOTICE} from '../../../protocol/proxy-talk.ts'
import {ReplyWriter} from '../../../resp/reply-writer.ts'
import {putBackOf, putBackRequest, type PutBack} from './put-back.ts'
import {UNKNOWN_REPLY, findUnknownOutcome} from '../../execution/database/unknown-outcome.ts'
import type {BatchSender} from '../sender/batch-sender.ts'
import type {Dispatch} from '../outgoing/dispatch.ts'
import type {ClientConnection} from '../host.ts'
import type {LastPops} from './last-pops.ts'

export interface PutBackDispatch extends Dispatch {
  readonly lastPops: LastPops
  /** Runs this write exactly once on the master of the database. */
  putBack(database: number, args: readonly (string | Buffer)[]): void
}

export class ClientReplies {
  /** The command that undoes the last blocking request. */
  putBack: PutBack | null = null
  /** True if the last blocking request has found its keys empty, and really blocks. */
  hasBlocked = false
  /** True if the unanswered requests were sent under CLIENT REPLY OFF or SKIP. */
  isMuted = false
  /** True if the connection is being closed because a write's outcome is unknown. */
  isClosing = false
  readonly #dispatch: PutBackDispatch
  readonly #connection: ClientConnection
  readonly #sender: BatchSender
  /** Like `putBack`, if the request is a proxy's. The proxy then decides whether to undo it. */
  #proxyPutBack: PutBack | null = null
  #isAbandoned = false
  /** True if the first unanswered request went to the old server of a migration. */
  #wasPassing = false

  constructor(dispatch: PutBackDispatch, connection: ClientConnection, sender: BatchSender) {
    this.#dispatch = dispatch
    this.#connection = connection
    this.#sender = sender
  }

  /** Call this before the first of a series of requests is forwarded. */
  start(): void {
    const {session} = this.#connection
    this.hasBlocked = false
    this.#proxyPutBack = null
    this.#wasPassing = this.#dispatch.engine.roles.isPassing
    this.isMuted = session.isAnswerMuted
    session.isAnswerMuted = false
  }

  /** Call this after `start`, for a blocking request. `putBack` is the command that undoes it. */
  expectPop(putBack: PutBack | null): void {
    this.putBack = this.#sender.passed === null ? putBack : null
    this.#proxyPutBack = this.#connection.session.proxyToken === null ? null : putBack
  }

  /** True if the client is a proxy that is told when CLIENT PAUSE holds its request. */
  get reportsPauses(): boolean {
    return this.#connection.session.proxyToken !== null && this.#dispatch.reportsPauses
  }

  /** Called when CLIENT PAUSE holds a forwarded request at its master. */
  paused(): void {
    if (this.reportsPauses) this.#connection.relay(PAUSED_NOTICE, 0, PAUSED_NOTICE.length)
    this.#connection.progressed?.()
  }

  /** Called when the forwarded request has found its keys empty. */
  blocked(): void {
    this.hasBlocked = true
    if (this.#connection.session.proxyToken !== null) this.#connection.relay(BLOCKED_NOTICE, 0, BLOCKED_NOTICE.length)
    this.#connection.progressed?.()
  }

  relay(bytes: Buffer, from: number, to: number): void {
    if (this.#hasLeftBlocked && this.#putsBack(this.putBack, [bytes.subarray(from, to)])) return
    if (this.isMuted) return
    if (this.hasBlocked && from < to) this.#noteServed([bytes.subarray(from, to)])
    const end = this.#closesWhenUnknown ? findUnknownOutcome(bytes, from, to) : -1
    if (end >= 0) this.#connection.session.closesAfterReply = this.isClosing = this.isMuted = true
    this.#connection.relay(bytes, from, end < 0 ? to : end)
  }

  relayPieces(pieces: readonly Buffer[]): void {
    if (this.#hasLeftBlocked && this.#putsBack(this.putBack, pieces)) return
    if (this.hasBlocked) this.#noteServed(pieces)
    const bytes = pieces.reduce((sum, {length}) => sum + length, 0)
    if (bytes === UNKNOWN_REPLY.length) this.relay(Buffer.concat(pieces), 0, bytes)
    else if (!this.isMuted) this.#connection.relayPieces(pieces)
  }

  /** Only a request that has blocked counts, because a client could make up the reply in a receipt. */
  #noteServed(reply: readonly Buffer[]): void {
    const {lastPops, loop} = this.#dispatch
    if (this.#proxyPutBack !== null)
      lastPops.note(this.#connection.session, this.#proxyPutBack, Buffer.concat(reply), loop.now())
    this.#proxyPutBack = null
  }

  /** Called when the client has disconnected. Elements that were popped for it are put back. */
  abandon(): void {
    this.#isAbandoned = true
    if (this.#sender.passed !== null) return
    // This node may be the master, and may have served the pop just before it read the client's EOF.
    const served = this.#dispatch.engine.blocking.takeReply(this.#connection.session)
    if (served === null) return
    const out = new ReplyWriter()
    served.write(out)
    this.#putsBack(putBackOf(served.blocked.command, served.blocked.request), [out.take()])
  }

  get #hasLeftBlocked(): boolean {
    return this.#isAbandoned && this.#connection.router!.isBlocked
  }

  /**
   * True if an unknown outcome closes the connection. That always applies during a migration: the failure is then the
   * old server's, which the application expects as a closed connection.
   */
  get #closesWhenUnknown(): boolean {
    const {roles, databases} = this.#dispatch.engine
    return (this.#wasPassing || roles.isPassing || databases.onUnknownOutcome === 'close') && !this.#sender.passed
  }

  /** If the reply has elements that were popped for the disconnected client, pushes them back and returns true. */
  #putsBack(name: PutBack | null, reply: readonly Buffer[]): boolean {
    const request = name && putBackRequest(name, Buffer.concat(reply))
    if (request !== null) this.#dispatch.putBack(this.#connection.session.database, request)
    return request !== null
  }
}
