/**
 * The requests that a node's own commands send to masters (execution/database/forwarding.ts). Each borrows a session,
 * whose streams stay open for the next one, such as the next page of a scan.
 */
import {requestOf} from '../../resp/request.ts'
import {PUT_BACK_NAME} from '../execution/database/forwarding.ts'
import {spreadBucketOf} from '../execution/database/spread-buckets.ts'
import {Crossing} from './crossing/crossing.ts'
import {SessionStreams} from './outgoing/session-streams.ts'
import {BatchSender} from './sender/batch-sender.ts'
import {Scatter, type ScatterClient} from './spread/scatter.ts'
import {sameForEach} from './spread/split.ts'
import {NO_BUCKET, type Session} from '../execution/session/session.ts'
import type {ForwarderDispatch} from './entry/forwarder.ts'
import type {ForwardingHost} from './host.ts'

/** The commands that do not count as writes, and so leave no receipt. */
const NO_WRITES = new Set(['DBSIZES', 'DBCOUNT', 'DBSCAN', 'WAIT', 'WAITAOF', 'SCRIPT', 'FUNCTION'])
const SPARE_MAX = 32

type Words = readonly (string | Buffer)[]
type Done = (reply: Buffer) => void
/** The session state that a master gets with a node's own request. */
type State = Pick<Session, 'database'> & Partial<Pick<Session, 'proto' | 'name'>>

const ignore = (): void => undefined

export class OwnRequests {
  readonly #dispatch: ForwarderDispatch
  readonly #host: ForwardingHost
  readonly #spare: SessionStreams[] = []

  constructor(dispatch: ForwarderDispatch, host: ForwardingHost) {
    this.#dispatch = dispatch
    this.#host = host
  }

  ask(state: State, args: Words, done: Done, bucket = NO_BUCKET): void {
    const {engine, loop} = this.#dispatch
    const {streams, client} = this.#borrow(state, done)
    const sender: BatchSender = new BatchSender(this.#dispatch, streams, {
      ...client,
      executed: ignore,
      reroute: () => {
        const request = sender.unanswered.requests()[0]!
        sender.sendTo(Math.max(0, spreadBucketOf(engine.table.resolve(request)!, request)))
      },
    })
    sender.database = state.database
    sender.unanswered.addArguments(args)
    const name = args[0]!.toString().toUpperCase()
    if (name === 'MOVE') sender.exclusive = {kind: 'unrepeatable', isExcepted: false, since: loop.now()}
    else if (!NO_WRITES.has(name)) sender.unanswered.markWrite()
    sender.sendTo(bucket)
  }

  putBack(database: number, args: Words): void {
    const check = (reply: Buffer): void => {
      const text = reply.toString().trim()
      if (!text.startsWith('-')) return
      this.#host.log.warn({database, error: text.slice(1)}, 'cannot put back what was popped for a disconnected client')
    }
    this.ask({database, name: PUT_BACK_NAME}, args, check)
  }

  transact(state: State, args: Words, done: Done): void {
    const {streams, client} = this.#borrow(state, done)
    const request = requestOf(...args)
    const commands = [{command: this.#dispatch.engine.table.resolve(request)!, request}]
    const listener = {...client, executed: ignore, blocked: ignore, paused: ignore, blockAgain: ignore}
    const {database} = state
    new Crossing(this.#dispatch, streams, listener).add({
      commands,
      isTransaction: false,
      database,
      isExcepted: false,
      isOwn: true,
    })
  }

  writeToEach(database: number, buckets: readonly number[], args: readonly string[], done: Done): void {
    const {streams, client} = this.#borrow({database}, done)
    const scatter = new Scatter(this.#dispatch, this.#dispatch.queues, streams, client)
    scatter.database = database
    scatter.addSplit(sameForEach(buckets, requestOf(...args)))
  }

  #borrow({database, proto = 2, name = ''}: State, done: Done): {streams: SessionStreams; client: ScatterClient} {
    const streams = this.#spare.pop() ?? this.#create()
    const {session} = streams
    let reply: readonly Buffer[] = []
    if (session.database !== database || session.proto !== proto || session.name !== name) streams.state = ''
    Object.assign(session, {database, proto, name})
    const client: ScatterClient = {
      relay: (bytes, from, to) => void (from < to && (reply = [bytes.subarray(from, to)])),
      relayPieces: (pieces) => (reply = pieces),
      answered: () => {
        this.#giveBack(streams)
        done(Buffer.concat(reply))
      },
    }
    return {streams, client}
  }

  #create(): SessionStreams {
    const session = this.#host.newSession('node', 0)
    session.user = this.#dispatch.engine.users.root
    return new SessionStreams(this.#dispatch, {session, relay: ignore, push: ignore})
  }

  #giveBack(streams: SessionStreams): void {
    streams.listener = streams.replyOrder = null
    if (this.#spare.length === SPARE_MAX) return streams.close()
    this.#spare.push(streams)
    this.#dispatch.watchIdle(streams)
  }
}
