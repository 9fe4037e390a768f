/**
 * The calls for one bucket, or for the database of a standalone port, while some of them write. They leave in their
 * order, one batch at a time (sent-batch.ts says why). Hot path; `npm run bench -- client` measures it.
 *
 *   rest  -> front -> header and requests -> replies, in order
 *              ^  |                           '-> a setback or a loss: the unanswered calls stay in front
 *              |  '-> no write among them, not batchable, or the node takes no batches: each goes alone (operation.ts)
 *              '---- at once, or after a backoff or a change of the map
 *
 * A cancelled call keeps its place while the batch is in doubt, and fails with the outcome `maybe`. Otherwise it is
 * left out of the next batch.
 */
import {ANY_BUCKET, isScript, type Command} from '../commands/command.ts'
import {CLIENT_REDIRECTS_MAX} from '../limits.ts'
import {isError, type Reply} from '../protocol/reply.ts'
import {Attempts, type Sender, type Setback} from './attempts.ts'
import {backoffMs, isHopeless, noNodeServes, withDoubt} from './retry.ts'
import type {Connection, ReplySink} from '../connection/connection.ts'
import type {ServerLink} from '../connection/server-link.ts'
import type {ClientError} from '../errors.ts'
import type {Call, Routes, Waiter} from './routes.ts'

/** A batch takes no more requests once it has about this size. Requests that the node hands back are sent again. */
const BATCH_BYTES_MAX = 256 * 1024

/** The interface that a queue needs from the set of all queues. */
export interface CallQueueOwner {
  readonly routes: Routes
  readonly sender: Sender
  /**
   * True if calls for this bucket were sent outside a batch and have not ended. The queue is advanced when the last one
   * ends.
   */
  hasLoneCalls(bucket: number): boolean
  /** Calls `advance` when the callers that have just got replies have made their next calls. */
  advanceSoon(queue: CallQueue): void
  remove(queue: CallQueue): void
}

/**
 * True if the command can be sent in a batch. A group with `ahead` only reads, and a command without keys applies to
 * one node, so neither can. A script in a database can, even without keys.
 */
export function isBatchMaterial(command: Command<unknown>): boolean {
  return !command.ahead && !command.leavesNoReceipt && (command.bucket !== ANY_BUCKET || isScript(command))
}

export class CallQueue implements ReplySink, Waiter {
  readonly bucket: number
  /** True while the queue is on its owner's list for `advance`. */
  isDue = false
  readonly #owner: CallQueueOwner
  readonly #attempts: Attempts
  /** The unanswered calls of the batch, or those that the next batch begins with. */
  #front: Call[] = []
  /** The calls behind them, from `#restAt` on. */
  #rest: Call[] = []
  #restAt = 0
  /** Requests of the attempt in flight that the connection has not reported yet, and those that had a setback. */
  #owedCount = 0
  #heldCount = 0
  /** The first setback of the last attempt. */
  #setback: Setback | undefined
  /** Setbacks since the last reply. */
  #failures = 0
  /** Set while the queue waits for a connection or for the end of a pause. Each wait has a new object. */
  #wait: {timer?: NodeJS.Timeout} | undefined

  constructor(owner: CallQueueOwner, bucket: number) {
    this.#owner = owner
    this.bucket = bucket
    this.#attempts = new Attempts(owner.sender)
  }

  add(call: Call): void {
    this.#rest.push(call)
  }

  /** Sends what can be sent now. */
  advance(nowMs: number): void {
    if (this.#owedCount > 0 || this.#wait) return
    if (this.#attempts.isInDoubt && !this.#front.some(isAwaitedWrite)) this.#endBatch()
    for (;;) {
      if (!this.#attempts.isInDoubt) this.#fillFront()
      if (this.#front.length === 0) return this.#owner.remove(this)
      const link = this.#owner.routes.topology.linkFor(this.bucket)
      const writeCount = isBatchMaterial(this.#front[0]!.command) ? this.#front.findLastIndex(isWrite) + 1 : 0
      if (writeCount > 0 && !this.#trySend(link, writeCount, nowMs)) return
      for (const call of this.#front.splice(0)) call.goAlone(link)
    }
  }

  /** Sends the front calls as a batch if that is possible now. Returns true if they must be sent without one. */
  #trySend(link: ServerLink | undefined, writeCount: number, nowMs: number): boolean {
    const connection = link?.connection
    if (!connection) {
      this.#connect(link)
      return false
    }
    try {
      const way = this.#attempts.wayOn(connection, nowMs)
      if (way === 'plain') return true
      if (way !== 'batch') this.#pause(way)
      // A read that is sent again must not see a later write.
      else if (this.#attempts.isInDoubt || !this.#owner.hasLoneCalls(this.bucket))
        this.#send(connection, writeCount, nowMs)
    } catch (error) {
      this.giveUp(error as ClientError)
    }
    return false
  }

  #send(connection: Connection, writeCount: number, nowMs: number): void {
    this.#owedCount = this.#front.length
    this.#heldCount = 0
    this.#setback = undefined
    this.#attempts.sendHeader(connection, this.#owedCount, writeCount, nowMs)
    for (const call of this.#front) {
      call.mayHaveRun = true
      connection.request(call.args, this, call.command.isText)
    }
  }

  /** Fills the front with the next batch, or with one call that cannot be batched. */
  #fillFront(): void {
    if (this.#front.length > 0) this.#front = this.#front.filter(isAwaited)
    const front = this.#front
    const rest = this.#rest
    const {countMax} = this.#attempts
    if (front.length > countMax) rest.splice(this.#restAt, 0, ...front.splice(countMax))
    let bytes = 0
    for (const call of front) bytes += sizeOf(call)
    while (this.#restAt < rest.length && front.length < countMax && bytes < BATCH_BYTES_MAX) {
      const call = rest[this.#restAt]!
      const isMaterial = isBatchMaterial(call.command)
      if (!isMaterial && front.length > 0) break
      this.#restAt++
      if (call.isOver) continue
      front.push(call)
      if (!isMaterial) break
      bytes += sizeOf(call)
    }
    if (this.#restAt * 2 < rest.length) return
    this.#rest = rest.slice(this.#restAt)
    this.#restAt = 0
  }

  onReply(reply: Reply, connection: Connection): void {
    const call = this.#front[this.#heldCount]!
    const setback = isError(reply) ? this.#attempts.setbackIn(reply.text, call.command, connection) : undefined
    if (setback) return this.#hold(setback)
    if (this.#heldCount > 0) this.#passOverHeld(connection)
    this.#front.shift()
    this.#attempts.answered(1)
    this.#failures = 0
    call.mayHaveRun = false
    if (!call.isOver) call.onReply(reply, connection)
    if (--this.#owedCount === 0) this.#attemptEnded()
  }

  onLoss(error: ClientError, connection: Connection): void {
    this.#hold(this.#attempts.lost(error, connection))
  }

  #hold(setback: Setback): void {
    this.#setback ??= setback
    this.#heldCount++
    if (--this.#owedCount === 0) this.#attemptEnded()
  }

  /**
   * The node answered a later request after what looked like a refusal, such as a script's own TRYAGAIN. The held calls
   * have lost their place in the order, and retry as lone calls do.
   */
  #passOverHeld(connection: Connection): void {
    const error = withDoubt(this.#setback!.error, this.#attempts.isInDoubt)
    for (const call of this.#front.splice(0, this.#heldCount)) {
      call.mayHaveRun = false
      if (!call.isOver) call.onLoss(error, connection)
    }
    this.#attempts.answered(this.#heldCount)
    this.#heldCount = 0
    this.#setback = undefined
  }

  #attemptEnded(): void {
    const setback = this.#setback
    const {hasProgressed} = this.#attempts
    if (setback === undefined) {
      return this.#restAt === this.#rest.length ? this.#owner.remove(this) : this.#owner.advanceSoon(this)
    }
    if (!this.#attempts.isInDoubt) this.#endBatch()
    if (!hasProgressed && !(setback.isResolved && this.#failures < CLIENT_REDIRECTS_MAX))
      return this.#pause(setback.error)
    if (!hasProgressed) this.#failures++
    this.#owner.advanceSoon(this)
  }

  #endBatch(): void {
    this.#attempts.end()
    for (const call of this.#front) call.mayHaveRun = false
  }

  #connect(link: ServerLink | undefined): void {
    if (!link) return this.#pause(noNodeServes(this.bucket))
    const wait = this.#beginWait()
    if (this.#owner.routes.closed) return
    link.connect().then(
      () => void (wait === this.#wait && this.wake()),
      (error: ClientError) => {
        if (wait !== this.#wait) return
        if (isHopeless(error)) this.giveUp(error)
        else this.#pause(error)
      },
    )
  }

  #pause(error: ClientError): void {
    const {routes} = this.#owner
    this.#setback = {error, isResolved: false}
    routes.refreshSoon()
    this.#beginWait().timer = setTimeout(() => this.wake(), backoffMs(routes.settings.backoff, this.#failures++))
  }

  #beginWait(): {timer?: NodeJS.Timeout} {
    this.#owner.routes.wait(this)
    return (this.#wait = {})
  }

  wake(): void {
    clearTimeout(this.#wait?.timer)
    this.#wait = undefined
    this.#owner.routes.stopWaiting(this)
    this.#owner.advanceSoon(this)
  }

  /** Fails every call. No attempt is in flight. */
  giveUp(error: ClientError): void {
    for (const call of this.#calls()) call.giveUp(error)
    this.wake()
  }

  /** Fails the calls that have timed out. Returns the milliseconds until the next one times out. */
  expire(nowMs: number): number {
    let nextMs = Infinity
    for (const call of this.#calls()) {
      const leftMs = call.patienceMs(nowMs)
      if (leftMs === 0) call.timeOut(this.#setback?.error)
      else nextMs = Math.min(nextMs, leftMs)
    }
    return nextMs
  }

  /**
   * Returns the calls that have not ended. Also drops the others from the rest, where they would pile up during an
   * outage.
   */
  #calls(): Call[] {
    this.#rest = this.#rest.slice(this.#restAt).filter(isAwaited)
    this.#restAt = 0
    return this.#front.filter(isAwaited).concat(this.#rest)
  }
}

function isWrite(call: Call): boolean {
  return !call.command.isRead
}

function isAwaited(call: Call): boolean {
  return !call.isOver
}

function isAwaitedWrite(call: Call): boolean {
  return isWrite(call) && isAwaited(call)
}

function sizeOf({args}: Call): number {
  let bytes = 0
  for (const arg of args) if (typeof arg === 'string' || typeof arg === 'object') bytes += arg.length
  return bytes
}
