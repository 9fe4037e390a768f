/**
 * Has a prepared transaction decided by the master of its home, and tells the other branches. The decision is a write
 * like any other: it travels in a batch, and so runs once through any failover (sender/batch-sender.ts).
 */
import {RECEIPT_REPLY_BYTES_MAX} from '../../../constants.ts'
import {BatchHeader} from '../../../protocol/batch-header.ts'
import {CONTROL_ASK_HOME, CONTROL_COMMIT, CONTROL_DECIDE, CONTROL_FORGET} from '../branch-protocol.ts'
import {askOnce} from '../outgoing/ask-once.ts'
import {BatchSender, type Addressee} from '../sender/batch-sender.ts'
import {PassedAttempts} from '../sender/passed-attempts.ts'
import {controlRequest} from '../stream-protocol.ts'
import {OK_REPLY, ONE} from './plan.ts'
import type {Home} from '../../../record/intent.ts'
import type {Dispatch} from '../outgoing/dispatch.ts'
import type {Passenger} from '../outgoing/master-stream.ts'
import type {SessionStreams} from '../outgoing/session-streams.ts'
import type {Try} from './try.ts'

const ASK_HOME = controlRequest(CONTROL_ASK_HOME)
const NOTHING = Buffer.alloc(0)

/**
 * `committed`: this try has. `aborted`: no try has, so another may begin. A buffer is the client's reply: that of an
 * earlier attempt, a hand-back, or an error if the outcome is unknown.
 */
export type Outcome = 'committed' | 'aborted' | Buffer

export interface DeciderDispatch extends Dispatch {
  readonly finished: FinishedTransactions
}

/** Tells the homes, ten times a second, which decisions of this node's transactions they may forget. */
export class FinishedTransactions {
  readonly #dispatch: Dispatch
  #homes: Home[] = []

  constructor(dispatch: Dispatch) {
    this.#dispatch = dispatch
  }

  add(home: Home): void {
    if (this.#homes.push(home) === 1) this.#dispatch.confirmSoon(this)
  }

  confirm(): void {
    const dispatch = this.#dispatch
    const byTunnel = Map.groupBy(this.#homes, ({bucket}) => (dispatch.sendsBatches ? dispatch.tunnelTo(bucket) : null))
    this.#homes = []
    for (const [tunnel, homes] of byTunnel) {
      const text = homes.map(({bucket, id}) => `${bucket} ${id}`).join(' ')
      if (tunnel !== null) askOnce(tunnel, ['', CONTROL_FORGET, text], () => undefined)
    }
  }
}

export class Decider implements Addressee {
  readonly #dispatch: DeciderDispatch
  readonly #sender: BatchSender
  #reply: readonly Buffer[] = []
  /** From NOTE_DECIDED. Null if the reply is not the home's decision. */
  #time: number | null = null
  #done: (() => void) | null = null

  constructor(dispatch: DeciderDispatch, streams: SessionStreams) {
    this.#dispatch = dispatch
    this.#sender = new BatchSender(dispatch, streams, this)
  }

  /** Asks the home whether an earlier attempt of another sender has run the request. */
  lookUp(database: number, home: number, passed: PassedAttempts, done: (outcome: Outcome) => void): void {
    this.#ask(database, home, passed, ['', NOTHING, NOTHING], () =>
      done(this.#time === null ? Buffer.concat(this.#reply) : 'aborted'),
    )
  }

  decide(database: number, attempt: Try, passed: PassedAttempts | null, done: (outcome: Outcome) => void): void {
    const {home, links, messages} = attempt
    const time = Math.max(...links.map(({vote}) => vote!.time))
    const prepared = links.flatMap(({vote}) => vote!.prepared)
    // This node keeps the reply for its own client. Another sender may ask for it through another node.
    const kept = passed === null ? OK_REPLY : attempt.reply!.length > RECEIPT_REPLY_BYTES_MAX ? NOTHING : attempt.reply!
    this.#ask(
      database,
      home.bucket,
      passed,
      [`${home.id} ${time} ${prepared.join()}`, kept, Buffer.concat(messages)],
      () => {
        const reply = Buffer.concat(this.#reply)
        const isCommitted = this.#time === null ? passed === null && reply.equals(OK_REPLY) : this.#time > 0
        if (isCommitted) this.#commit(attempt, time)
        else if (this.#time === 0) for (const link of links) link.abort()
        else for (const link of links) link.tell(ASK_HOME)
        done(isCommitted ? 'committed' : this.#time === 0 ? 'aborted' : reply)
      },
    )
  }

  #ask(
    database: number,
    home: number,
    passed: PassedAttempts | null,
    args: (string | Buffer)[],
    done: () => void,
  ): void {
    const sender = this.#sender
    const own = passed && new PassedAttempts(this.#dispatch, headerFor(passed.header, home), () => sender)
    this.#time = null
    this.#done = () => {
      if (own?.handBack) passed!.end(own.handBack.reason, own.handBack.stamp)
      done()
    }
    sender.passed = own
    sender.database = database
    sender.unanswered.addArguments(['', CONTROL_DECIDE, ...args])
    sender.unanswered.markWrite()
    sender.sendTo(home)
  }

  /** A branch that does not hear of the commit asks the home, and the home then asks it before it forgets. */
  #commit({home, links}: Try, time: number): void {
    const prepared = links.filter(({vote}) => vote!.prepared.length > 0)
    let owed = prepared.length
    const passenger: Passenger = {
      awaitsPop: false,
      replies: (bytes, from) => {
        if (ONE.equals(bytes.subarray(from, from + ONE.length)) && --owed === 0) this.#dispatch.finished.add(home)
      },
      longReply: (pieces) => passenger.replies(Buffer.concat(pieces), 0, 0, 1),
      note: () => undefined,
      streamEnded: () => undefined,
    }
    for (const link of prepared) {
      if (link.isLost) continue
      link.master.endBatch()
      link.master.carry(passenger, 1)
      link.tell(controlRequest(CONTROL_COMMIT, `${time}`))
    }
  }

  relay(bytes: Buffer, from: number, to: number): void {
    this.#reply = [bytes.subarray(from, to)]
  }

  relayPieces(pieces: readonly Buffer[]): void {
    this.#reply = pieces
  }

  decided(time: number): void {
    this.#time = time
  }

  answered(): void {
    const done = this.#done
    this.#done = null
    done?.()
  }

  executed(): void {
    // Nothing to do: the decision is no transaction of the session.
  }

  reroute(): void {
    // Nothing to do: the sender always knows its bucket.
  }

  close(): void {
    this.#done = null
    this.#sender.close()
  }
}

/** The other sender's header, for its first request alone. */
function headerFor(header: BatchHeader, bucket: number): BatchHeader {
  return Object.assign(new BatchHeader(), header, {bucket, end: header.first + 1, writeEnd: header.first + 1})
}
