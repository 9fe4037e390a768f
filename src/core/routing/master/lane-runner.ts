/**
 * Runs the requests of a lane (tunnel/lane-batch.ts) on a master. The requests for each bucket run as the first attempt
 * of an ordinary batch, so later attempts find their receipts. A request that cannot run here is handed back, and so
 * are the later ones for its bucket. The lane stays open.
 *
 * A transaction counts as one request, from MULTI to EXEC, and gets only the reply of EXEC. A proxy's request over
 * several buckets goes to lane-driver.ts.
 *
 * Hot path: `npm run bench -- spread`.
 */
import {SPREAD_TAG} from '../../../base/spread.ts'
import {BatchHeader} from '../../../protocol/batch-header.ts'
import {isOutside} from '../../../record/receipt.ts'
import {LaneHeader, isHandedBack, writeHandBack} from '../../../tunnel/lane-header.ts'
import {isSurelyPermitted} from '../../execution/admission/guard.ts'
import {DONE, ELSEWHERE, PARKED} from '../../execution/context.ts'
import {NO_BUCKET, type QueuedCommand} from '../../execution/session/session.ts'
import {takesLane} from '../plain.ts'
import {notifiesOfWrites} from '../waking.ts'
import {BatchRunner, type BatchSource} from './batch-runner.ts'
import {IS_READ_ONLY, IS_TRANSACTION_CONTROL, RUNS_SCRIPT, type Command} from '../../execution/command/command.ts'
import {spreadBucketOf, transactionBucketOf} from '../../execution/database/spread-buckets.ts'
import {scriptName} from '../../execution/database/strays.ts'
import {endQueue, endWatches} from '../../execution/admission/transaction-queue.ts'
import {copyRequest, type Request} from '../../../resp/request.ts'
import {isCrossing} from '../../execution/database/crossing.ts'
import {takeQueue} from '../entry/take-transaction.ts'
import {LaneDriver} from './lane-driver.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {ClientConnection, ForwardingEngine} from '../host.ts'
import type {CrossingDispatch} from '../crossing/crossing.ts'

const PLUS = 43

export class LaneRunner implements BatchSource {
  readonly #dispatch: CrossingDispatch
  readonly #connection: ClientConnection
  readonly #runner: BatchRunner
  /** True if the sender is a proxy, so that no node has looked at the requests yet. */
  readonly #isOfProxy: boolean
  readonly #lane = new LaneHeader()
  readonly #header = new BatchHeader()
  #user = ''
  /** The index of the next request within the lane's current batch. */
  #next = 0
  #bucket = NO_BUCKET
  #writeEnd = 0
  /** The buckets for which this batch has handed a request back. */
  #handedBack: Set<number> | null = null
  /** True once a request without one bucket was handed back. So are all later ones of the batch then. */
  #isSpoiled = false
  /** A `refused` transaction will be handed back. */
  #transaction: 'none' | 'open' | 'refused' = 'none'
  /** Null until a request has needed it. */
  driver: LaneDriver | null = null

  constructor(
    dispatch: CrossingDispatch,
    connection: ClientConnection,
    unfinished: Map<string, BatchRunner>,
    sender: 'node' | 'proxy',
  ) {
    this.#dispatch = dispatch
    this.#connection = connection
    this.#runner = new BatchRunner(dispatch.engine, connection.session, this, unfinished)
    this.#isOfProxy = sender === 'proxy'
    this.#header.attempt = 1
    this.#header.tag = SPREAD_TAG
  }

  /** True while the session's current request belongs to the lane. */
  get isActive(): boolean {
    return this.#lane.count > 0
  }

  /** Begins a batch with this control request. Returns false if it is not a valid header. */
  begin({argc, buf, off, len}: Request, user: string): boolean {
    const lane = this.#lane
    if (argc !== 3 || !lane.read(buf, off[2]!, len[2]!)) return false
    this.#header.session = lane.session
    this.#header.batch = lane.batch
    this.#header.database = this.#connection.session.database
    this.#user = user
    this.#next = 0
    this.#bucket = NO_BUCKET
    this.#handedBack = null
    this.#isSpoiled = false
    return lane.batch === 0 || isOutside(lane.session) === this.#isOfProxy
  }

  /**
   * Call this before each request of the session. Returns true if the request belongs to the lane, and must be passed
   * to `execute`.
   */
  takesNext(): boolean {
    if (this.#next < this.#lane.count) return true
    if (this.isActive) this.#runner.end()
    this.#lane.count = 0
    return false
  }

  /** Like `Engine.execute`, but never returns ELSEWHERE. */
  execute(request: Request, out: ReplyWriter): number {
    const command = this.#dispatch.engine.table.resolve(request)
    const isControl = command !== null && (command.bits & IS_TRANSACTION_CONTROL) !== 0
    if (this.#transaction === 'none' ? isControl && command.fullName === 'multi' : command?.fullName !== 'exec')
      return this.#queue(command, request, out)
    const bucket = this.#bucketOfNext(command, request)
    const isDriven = bucket !== NO_BUCKET && this.#mayDrive(command!, request, bucket)
    this.#isSpoiled ||= bucket < 0 && !isDriven
    let verdict = ELSEWHERE
    if (!this.#isSpoiled)
      verdict = isDriven ? this.#drive(command!, request, out) : this.#tryToRun(command!, request, bucket, out)
    if (verdict === PARKED) return verdict
    this.#transaction = 'none'
    this.#next++
    if (verdict === ELSEWHERE) this.split(out)
    if (isControl && !isDriven) this.#forgetEmptyWatch()
    return verdict === ELSEWHERE ? DONE : verdict
  }

  /** For EXEC, WATCH and any command outside a transaction. NO_BUCKET if it may not travel on a lane. */
  #bucketOfNext(command: Command | null, request: Request): number {
    if (this.#transaction !== 'none')
      return this.#transaction === 'open' ? transactionBucketOf(this.#connection.session) : NO_BUCKET
    const isWatch = this.#isOfProxy && command?.fullName === 'watch' && request.argc > 1
    return isWatch || fitsLane(command, request) ? spreadBucketOf(command!, request) : NO_BUCKET
  }

  /** A WATCH that has failed leaves its bucket in the session, where the next transaction would find it. */
  #forgetEmptyWatch(): void {
    const {session} = this.#connection
    if (session.watched.size === 0) endWatches({session, effects: this.#dispatch.engine.effects})
  }

  /** Runs MULTI, or queues a command. If one is refused, the client's own node must do that, in its place. */
  #queue(command: Command | null, request: Request, out: ReplyWriter): number {
    const before = this.#transaction
    const start = out.pos
    if (before === 'none') this.#enter(NO_BUCKET, 0, 0)
    const fits = before === 'none' || (before === 'open' && fitsLane(command, request))
    const isRun = fits && this.#mayRun(command!, request, false)
    if (isRun && this.run(request, out) === PARKED) return PARKED
    this.#transaction = isRun && out.buf[start] === PLUS ? 'open' : 'refused'
    out.rewind(start)
    return DONE
  }

  /** True for a transaction over several buckets whose batch lets it have a receipt, if it needs one. */
  #mayDrive(command: Command, request: Request, bucket: number): boolean {
    if (bucket >= 0 && this.#transaction === 'none' && !runsScript(command)) return false
    const {session} = this.#connection
    const {batch, count} = this.#lane
    const commands = session.inTransaction ? session.queue : [{command, request}]
    const isWatched = session.inTransaction && session.watched.size > 0
    const isRead = !isWatched && commands.every((one) => (one.command.bits & IS_READ_ONLY) !== 0)
    if (!this.#isOfProxy || (batch === 0 ? !isRead : count > 1)) return false
    return isCrossing(this.#dispatch.engine.databases, session, {command, request})
  }

  #drive(command: Command, request: Request, out: ReplyWriter): number {
    const {session} = this.#connection
    const {inTransaction} = session
    this.#enter(NO_BUCKET, 0, 0)
    this.#isSpoiled = !this.#mayRun(command, request, this.#lane.batch !== 0)
    if (this.#isSpoiled) return ELSEWHERE
    session.isPassingOn = true
    const verdict = this.run(request, out)
    session.isPassingOn = false
    if (verdict !== ELSEWHERE) return verdict
    this.driver ??= new LaneDriver(this.#dispatch, this.#connection, () => (this.#isSpoiled = true))
    const name = {session: this.#lane.session, batch: this.#lane.batch, stamp: this.#stamp}
    this.driver.drive(
      name,
      inTransaction ? takeQueue(session) : [{command, request: copyRequest(request)}],
      inTransaction,
    )
    return DONE
  }

  /** A first attempt needs no earlier receipt, so it need not wait until this node has caught up with its stamp. */
  get #stamp(): number {
    return Math.min(this.#lane.stamp, this.#dispatch.engine.cluster?.appliedIndex ?? 0)
  }

  #tryToRun(command: Command, request: Request, bucket: number, out: ReplyWriter): number {
    const position = this.#lane.positions[this.#next]!
    const writeEnd = this.#lane.writeEnds[this.#next]!
    if (bucket !== this.#bucket || writeEnd !== this.#writeEnd) this.#enter(bucket, position, writeEnd)
    if (this.#handedBack?.has(bucket) || !this.#mayRun(command, request, writeEnd > 0)) return ELSEWHERE
    if (writeEnd === 0) return this.run(request, out)
    this.#runner.skipTo(position)
    const start = out.pos
    const verdict = this.#runner.execute(request, out)
    // The runner writes its own hand-back if there is no room for the retry session. Replace it with the lane's.
    if (out.pos === start || !isHandedBack(out.buf, start, this.#lane.session)) return verdict
    out.rewind(start)
    return ELSEWHERE
  }

  #enter(bucket: number, position: number, writeEnd: number): void {
    const header = this.#header
    this.#runner.end()
    this.#bucket = bucket
    this.#writeEnd = writeEnd
    if (writeEnd === 0) return
    header.bucket = bucket
    header.first = position
    header.end = header.writeEnd = writeEnd
    header.stamp = this.#stamp
    this.#runner.begin(header, this.#user)
  }

  /**
   * Returns false if the request must be handed back. That includes a request that would be refused, because the
   * client's own node refuses and logs it.
   */
  #mayRun(command: Command, request: Request, hasWrites: boolean): boolean {
    const {engine} = this.#dispatch
    const {session} = this.#connection
    if (engine.isLoading || engine.pause.isRefusing || !engine.databases.of(session.database).isSpread) return false
    // A lane cannot report that a request is paused, and its sender must drop such a request if the client closes.
    if (engine.pause.isOfClient) return false
    // Hand back writes that cause notifications, because only the client's own node keeps those in order.
    if (hasWrites && notifiesOfWrites(engine)) return false
    if (!this.#isOfProxy) return true
    if (runsScript(command) && !isSettled(engine, {command, request})) return false
    return isSurelyPermitted(engine, session, command, request)
  }

  /** Hands back the WAITING request, whose job was cancelled without any change. */
  handBack(): void {
    this.#connection.complete((out) => this.split(out))
  }

  beforeSeal(): void {
    this.#runner.close()
  }

  run(request: Request, out: ReplyWriter): number {
    return this.#dispatch.engine.execute(this.#connection.session, request, out)
  }

  wakeSoon(): void {
    this.#dispatch.wakeSoon(this.#connection)
  }

  split(out: ReplyWriter): void {
    const {session} = this.#connection
    session.strayed = null
    // The watches stay, because the proxy asks about them when it moves them to the client's node.
    endQueue(session)
    this.#handedBack ??= new Set()
    this.#handedBack.add(this.#bucket)
    writeHandBack(out, this.#lane.session)
  }
}

function fitsLane(command: Command | null, {argc}: Request): boolean {
  return command !== null && takesLane(command) && command.acceptsArity(argc)
}

function runsScript(command: Command | null): boolean {
  return command !== null && (command.bits & RUNS_SCRIPT) !== 0
}

/**
 * A script that other nodes may lack must pass its client's node, which keeps it for the next EVALSHA
 * (spread/new-scripts.ts). Below feature level 10, only that node keeps a client's messages in order.
 */
function isSettled({scripting, databases}: ForwardingEngine, queued: QueuedCommand): boolean {
  if (!databases.hasCommits) return false
  return queued.command.fullName.startsWith('fcall') || scripting.isEverywhere(scriptName(queued))
}
