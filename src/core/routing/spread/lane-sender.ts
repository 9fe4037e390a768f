/**
 * Sends a session's plain requests for the spread database over lanes (tunnel/lane-batch.ts). A batch is the requests
 * of one chunk of input. No bucket changes its master within a chunk, so the requests for this node's buckets run in
 * place, and only their replies wait for their turn.
 *
 * If a request is handed back or lost, the scatter takes over the rest of the batch.
 *
 * Hot path: `npm run bench -- spread`.
 */
import {ReplyWriter} from '../../../resp/reply-writer.ts'
import {RequestDecoder} from '../../../resp/request-decoder.ts'
import {LANE_REQUEST_BYTES_MAX, Lane, LaneBatch, LaneRequest, type LaneOwner} from '../../../tunnel/lane-batch.ts'
import {isSurelyPermitted} from '../../execution/admission/guard.ts'
import {mayWrite, type Command} from '../../execution/command/command.ts'
import {DONE, ELSEWHERE, WAITING} from '../../execution/context.ts'
import {isElsewhere} from '../../execution/database/reach.ts'
import {spreadBucketOf} from '../../execution/database/spread-buckets.ts'
import {isPlain} from '../plain.ts'
import {writeRequest} from '../stream-protocol.ts'
import {mayWake, notifiesOfWrites} from '../waking.ts'
import type {BorrowedSession} from '../../../protocol/retry-sessions.ts'
import type {Request} from '../../../resp/request.ts'
import type {BatchName} from '../../../tunnel/lane-header.ts'
import type {Carrier} from '../../../tunnel/stream.ts'
import type {Dispatch} from '../outgoing/dispatch.ts'
import type {MasterStream, Passenger} from '../outgoing/master-stream.ts'
import type {SessionStreams} from '../outgoing/session-streams.ts'
import type {Scatter, ScatterClient} from './scatter.ts'

/** The buffer starts small, because there may be 10,000 sessions. */
const INITIAL_BYTES = 256
const KEEP_BYTES_MAX = 16 * 1024

export interface LaneDispatch extends Dispatch {
  /** One buffer in which replies are concatenated. All sessions reuse it. */
  readonly joinedReplies: ReplyWriter
}

export interface LaneClient extends ScatterClient {
  beginScatter(): Scatter
}

/** A lane over the session's stream to a master, for one batch. */
class MasterLane extends Lane implements Passenger {
  readonly awaitsPop = false
  readonly master: MasterStream
  readonly #dispatch: Dispatch

  constructor(dispatch: Dispatch, batch: LaneBatch, master: MasterStream) {
    super(batch, master.stream)
    this.#dispatch = dispatch
    this.master = master
  }

  override send(name: BatchName | null): void {
    this.master.isBatchOpen = false
    this.master.carry(this, this.requests.length)
    super.send(name)
  }

  hasMovedFrom(tunnel: Carrier): boolean {
    return this.requests.some(({state, bucket}) => state === 'running' && this.#dispatch.tunnelTo(bucket) !== tunnel)
  }

  streamEnded(): void {
    this.lose()
  }
}

export class LaneSender implements LaneOwner {
  readonly positions = 'in each bucket'
  readonly #dispatch: LaneDispatch
  readonly #streams: SessionStreams
  readonly #client: LaneClient
  readonly #batch = new LaneBatch(this)
  /** Holds the batch's requests, and the replies of those that ran in place. */
  #bytes = new ReplyWriter(INITIAL_BYTES)
  /** True while more requests may join the batch. */
  #isOpen = false
  /** The request that runs in place, until `keepReply` has its reply. */
  #local: LaneRequest | null = null
  /** The batch's lanes, by the master's index in the cluster map. */
  #lanes: (MasterLane | null | undefined)[] = []
  /** Pairs of a bucket of the batch and its epoch when the batch was sent. */
  #epochs: number[] = []
  #retrySession: BorrowedSession | null = null
  #stamp = 0
  #sentAt = 0

  constructor(dispatch: LaneDispatch, streams: SessionStreams, client: LaneClient) {
    this.#dispatch = dispatch
    this.#streams = streams
    this.#client = client
  }

  get isWaiting(): boolean {
    return this.#batch.requests.length > 0
  }

  get heldBytes(): number {
    return this.#batch.heldBytes
  }

  /**
   * Begins a batch with a request that the engine has found to be for another node. Returns false if the request cannot
   * take a lane.
   */
  begin(command: Command, request: Request, bucket: number): boolean {
    const {engine, sendsBatches} = this.#dispatch
    const {tracking, subscriptions, isMonitor} = this.#streams.session
    // Sessions that get pushes take no lanes, because pushes must keep their order among the replies.
    if (tracking !== null || subscriptions !== null || isMonitor || notifiesOfWrites(engine)) return false
    if (!sendsBatches || engine.cluster === null || !fitsLane(command, request)) return false
    this.#isOpen = true
    this.#add(command, request, bucket)
    this.#dispatch.soon(this)
    return true
  }

  /**
   * Like `Engine.execute`, for a later request of the batch. ELSEWHERE means that the request must wait until the batch
   * is answered.
   */
  follow(request: Request, out: ReplyWriter): number {
    const {engine} = this.#dispatch
    const {session} = this.#streams
    const command = this.#isOpen ? engine.table.find(request) : null
    if (command === null || !fitsLane(command, request)) return ELSEWHERE
    const bucket = spreadBucketOf(command, request)
    if (!this.#batch.takes(bucket, mayWake(engine, command))) return ELSEWHERE
    if (isElsewhere(engine.roles, bucket)) {
      if (!isSurelyPermitted(engine, session, command, request)) return ELSEWHERE
      this.#add(command, request, bucket)
      return DONE
    }
    const verdict = engine.execute(session, request, out)
    if (verdict === DONE || verdict === WAITING) this.#local = this.#batch.addLocal(bucket)
    return verdict
  }

  #add(command: Command, request: Request, bucket: number): void {
    const bytes = this.#bytes
    const from = bytes.pos
    writeRequest(bytes, request)
    this.#batch.add(new LaneRequest(bytes.buf, from, bytes.pos, bucket, mayWrite(command)))
  }

  /** Takes the reply of a request that ran in place out of the connection's output. */
  keepReply(out: ReplyWriter, start: number): void {
    if (this.#local === null) return
    const bytes = this.#bytes
    const length = out.pos - start
    if (length > LANE_REQUEST_BYTES_MAX) this.keepPieces([Buffer.from(out.buf.subarray(start, out.pos))])
    else {
      bytes.rawRange(out.buf, start, length)
      this.#batch.answer(this.#local, bytes.buf, bytes.pos - length, bytes.pos)
      this.#local = null
    }
    out.rewind(start)
  }

  /** Like `keepReply`, for a long reply. Returns the pieces that the connection should send now. */
  keepPieces(pieces: readonly Buffer[]): readonly Buffer[] {
    if (this.#local === null) return pieces
    this.#batch.answerInPieces(this.#local, pieces)
    this.#local = null
    return []
  }

  /** Closes the batch to further requests, at the end of a chunk of input. */
  seal(): void {
    this.#isOpen = false
  }

  send(): void {
    const {engine, retrySessions, loop} = this.#dispatch
    const batch = this.#batch
    if (!this.isWaiting) return
    if (batch.requests.length > 1) this.#dispatch.confirmSoon(this)
    if (batch.writeCount === 0) return batch.send(null)
    const session = (this.#retrySession = retrySessions.borrow())
    this.#stamp = engine.cluster!.appliedIndex
    this.#sentAt = loop.now()
    batch.send({session: session.id, batch: session.batch, stamp: this.#stamp})
  }

  laneTo(bucket: number): Lane | null {
    const {map} = this.#dispatch.engine.cluster!
    const index = map.master[bucket]!
    this.#epochs.push(bucket, map.epoch[bucket]!)
    const known = this.#lanes[index]
    if (known !== undefined) return known
    const tunnel = this.#dispatch.sendsBatches ? this.#dispatch.tunnelTo(bucket) : null
    return (this.#lanes[index] =
      tunnel && new MasterLane(this.#dispatch, this.#batch, this.#streams.toldOver(tunnel, true)))
  }

  progressed(): void {
    // Nothing may be relayed while the connection writes the reply of a request that ran in place.
    if (this.#local === null) this.confirm()
    else this.#dispatch.loop.afterInput(() => this.confirm())
  }

  /**
   * Sends the replies that are next in order. A batch's replies usually leave together, but early ones do not wait long
   * for a slow later one.
   */
  confirm(): void {
    if (!this.isWaiting) return
    this.#relayAnswered()
    this.#batch.throttle()
    if (!this.#batch.isSettled) return this.#dispatch.confirmSoon(this)
    const rest = this.#batch.end()
    if (rest.length > 0) this.#handOver(rest)
    this.#reset()
    if (rest.length === 0) this.#client.answered()
  }

  #relayAnswered(): void {
    const batch = this.#batch
    const {joinedReplies: joined, engine} = this.#dispatch
    // Injected bug: the previous client's reply stays in the buffer if it has the same length.
    const staleBytes = engine.cluster!.map.injectedBugs.has('lane-wrong-client') ? joined.pos : -1
    joined.clear()
    for (let one = batch.nextAnswered; one !== null; one = batch.nextAnswered) {
      const {bytes, from, to, pieces} = one
      batch.dropNext()
      if (to - from === staleBytes && batch.requests.length === 1) joined.pos = staleBytes
      else if (pieces === null) joined.rawRange(bytes, from, to - from)
      else {
        this.#client.relay(joined.buf, 0, joined.pos)
        joined.clear()
        this.#client.relayPieces(pieces)
      }
    }
    if (joined.pos > 0) this.#client.relay(joined.buf, 0, joined.pos)
  }

  #handOver(rest: readonly LaneRequest[]): void {
    const {table, cluster} = this.#dispatch.engine
    const scatter = this.#client.beginScatter()
    const decoder = new RequestDecoder()
    /** Each bucket's first request without a reply. If that was handed back, so were the later ones. */
    const firsts = new Map<number, LaneRequest>()
    for (const one of rest) {
      if (one.state === 'answered') scatter.addAnswered(one.reply)
      else {
        decoder.next(one.bytes, one.from, one.to)
        scatter.add(table.find(decoder.request)!, decoder.request, one.bucket)
        if (!firsts.has(one.bucket)) firsts.set(one.bucket, one)
      }
    }
    if (cluster!.map.injectedBugs.has('lane-twice')) return
    const attempt = {session: this.#retrySession, stamp: this.#stamp, sentAt: this.#sentAt}
    for (let i = 0; i < this.#epochs.length; i += 2) {
      const [bucket, epoch] = [this.#epochs[i]!, this.#epochs[i + 1]!]
      const first = firsts.get(bucket)
      if (first?.state !== 'lost') continue
      const {tunnel} = first.lane!.stream
      firsts.delete(bucket)
      scatter.senderOf(bucket).batches.lostOnLane({...attempt, first: first.position, epoch, tunnel})
    }
  }

  #reset(): void {
    if (this.#retrySession !== null) this.#dispatch.retrySessions.giveBack(this.#retrySession)
    this.#retrySession = this.#local = null
    this.#lanes = []
    this.#epochs = []
    this.#bytes.pos = 0
    if (this.#bytes.buf.length > KEEP_BYTES_MAX) this.#bytes = new ReplyWriter(INITIAL_BYTES)
  }

  /** Drops the batch. The caller must close the session's streams too. */
  close(): void {
    this.#batch.end()
    this.#reset()
  }
}

function fitsLane(command: Command, request: Request): boolean {
  const {argc, off, len} = request
  return isPlain(command, request) && off[argc - 1]! + len[argc - 1]! - off[0]! <= LANE_REQUEST_BYTES_MAX
}
