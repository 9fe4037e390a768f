/**
 * Drives the requests over several buckets that arrive on a proxy's lane (crossing/). The proxy sends each to the
 * master of its first key, so the transaction is decided on the node that drives it.
 *
 * It makes one attempt. The proxy repeats a request through its client's own node.
 */
import {SPREAD_TAG} from '../../../base/spread.ts'
import {BatchHeader} from '../../../protocol/batch-header.ts'
import {ReplyWriter} from '../../../resp/reply-writer.ts'
import {writeHandBack, type BatchName} from '../../../tunnel/lane-header.ts'
import {PARKED} from '../../execution/context.ts'
import {Crossing, type CrossingClient, type CrossingDispatch} from '../crossing/crossing.ts'
import {SessionStreams} from '../outgoing/session-streams.ts'
import {PassedAttempts} from '../sender/passed-attempts.ts'
import type {QueuedCommand} from '../../execution/session/session.ts'
import type {ClientConnection} from '../host.ts'

export class LaneDriver implements CrossingClient {
  readonly #host: CrossingDispatch['engine']['host']
  readonly #connection: ClientConnection
  readonly #streams: SessionStreams
  readonly #crossing: Crossing
  readonly #header = Object.assign(new BatchHeader(), {attempt: 1, tag: SPREAD_TAG, end: 1})
  readonly #attempt: PassedAttempts
  readonly #onHandBack: () => void
  #isParked = false
  #whenDrained: (() => void) | null = null

  constructor(dispatch: CrossingDispatch, connection: ClientConnection, onHandBack: () => void) {
    this.#host = dispatch.engine.host
    this.#connection = connection
    this.#onHandBack = onHandBack
    this.#streams = new SessionStreams(dispatch, connection)
    this.#crossing = new Crossing(dispatch, this.#streams, this)
    this.#crossing.passed = this.#attempt = new PassedAttempts(dispatch, this.#header, () => {
      throw new Error('only the decision of a transaction is sent as a batch')
    })
  }

  get isWaiting(): boolean {
    return this.#crossing.isWaiting
  }

  /** A request that may write must be the only one of its batch. */
  drive({session, batch, stamp}: BatchName, commands: readonly QueuedCommand[], isTransaction: boolean): void {
    const {database} = this.#connection.session
    Object.assign(this.#header, {session, batch, stamp, database, writeEnd: batch === 0 ? 0 : 1})
    this.#attempt.reset()
    this.#crossing.add({commands, isTransaction, database, isExcepted: false})
  }

  /** Parks the lane's next request until the current one is answered. */
  park(): number {
    this.#isParked = true
    return PARKED
  }

  drain(then: () => void): void {
    if (this.isWaiting) this.#whenDrained = then
    else then()
  }

  relay(bytes: Buffer, from: number, to: number): void {
    if (this.#attempt.handBack === null) this.#connection.relay(bytes, from, to)
    // A lane's hand-back means that the request has not run. So the proxy learns of a doubt by losing the lane.
    else if (this.#attempt.isInDoubt) this.#host.close(this.#connection.session)
    else this.#handBack()
  }

  relayPieces(pieces: readonly Buffer[]): void {
    this.#connection.relayPieces(pieces)
  }

  #handBack(): void {
    const out = new ReplyWriter(64)
    this.#onHandBack()
    writeHandBack(out, this.#header.session)
    this.#connection.relay(out.buf, 0, out.pos)
  }

  /** A lane cannot report that a request is paused. The try has been undone, so the client's own node may take over. */
  paused(): void {
    this.#crossing.close()
    this.#handBack()
    this.answered()
  }

  answered(): void {
    const [isParked, then] = [this.#isParked, this.#whenDrained]
    this.#isParked = false
    this.#whenDrained = null
    if (isParked) this.#connection.wake()
    this.#connection.progressed?.()
    then?.()
  }

  executed(): void {
    // Nothing to do: every command on a lane has keys, and so leaves its session as it is.
  }

  blocked(): void {
    throw new Error('no request blocks on a lane')
  }

  blockAgain(): void {
    this.blocked()
  }

  close(): void {
    this.#streams.close()
    this.#crossing.close()
  }
}
