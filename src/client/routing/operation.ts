/**
 * Routes, retries and times one operation. Hot path; `npm run bench -- client` measures it.
 *
 * A write, and a read near one, travels in a batch: its queue (call-queue.ts) sends it and hands it the reply. Any
 * other operation goes *alone*:
 *
 *   start -> sent to the master as known -> reply --------------------------------------------------> succeed
 *     ^                                       |-> MOVED: at once, there
 *     |                                       |-> CLUSTERDOWN, LOADING ...: nothing was done, so later
 *     |                                       |-> any other error ----------------------------------> fail (none)
 *     |                                       '-> lost or late: outcome unknown; retry if harmless, else fail (maybe)
 *     '---- wait: backoff, or a change of the map, whichever is first <--- no connection to be had: nothing was done
 *                 '-> the time of the operation is over --------------------------------------> fail (none or maybe)
 *
 * The timeout starts at the write, not at the call. They differ by less than a turn, and this saves a clock read per
 * operation. While a request is in flight, its connection's timer is enough (`patienceMs`). Only a waiting operation
 * has its own timer.
 *
 * retry.ts says which failures are retried.
 */
import {givenUp} from './deadline.ts'
import {ClientError, ReplyError} from '../errors.ts'
import {isError, type Reply} from '../protocol/reply.ts'
import {checkArguments, keptArguments} from '../protocol/request-writer.ts'
import {callLimitMs, type CallOptions} from '../options.ts'
import {mayHaveWritten, nameOf, type Command} from '../commands/command.ts'
import {CLIENT_REDIRECTS_MAX} from '../limits.ts'
import {backoffMs, classify, isHopeless, noNodeServes, withDoubt} from './retry.ts'
import type {Connection, Pending} from '../connection/connection.ts'
import type {ServerLink} from '../connection/server-link.ts'
import type {KvError} from '../../errors.ts'
import type {Call, Routes} from './routes.ts'
import type {Argument} from '../../resp/request-encoder.ts'

export class Operation<T> implements Call {
  readonly command: Command<T>
  args: readonly Argument[]
  mayHaveRun = false
  readonly #router: Routes
  readonly #options: CallOptions | undefined
  readonly #resolve: (value: T) => void
  readonly #reject: (error: KvError) => void
  readonly #limitMs: number
  /** When the timeout started, in monotonic ms; 0 until it is needed. */
  #beginMs = 0
  /** Rises with every step, so that a callback from an earlier step can be ignored. */
  #step = 0
  #delays = 0
  #redirects = 0
  /** True if an earlier try may have run. */
  #isDoubtful = false
  #lastError: KvError | undefined
  /** The last error other than a timeout. The deadline may leave the last try no time, and then this is the cause. */
  #lastCause: KvError | undefined
  #aheadError: string | undefined
  #connection: Connection | undefined
  #pending: Pending | undefined
  #timer: NodeJS.Timeout | undefined
  #isWaiting = false
  #isAlone = false
  #isOver = false

  /** One of `resolve` and `reject` is called, once. Errors: E_USAGE for a wrong option. */
  constructor(
    router: Routes,
    command: Command<T>,
    options: CallOptions | undefined,
    resolve: (value: T) => void,
    reject: (error: KvError) => void,
  ) {
    this.#router = router
    this.command = command
    this.args = command.args
    this.#options = options
    this.#resolve = resolve
    this.#reject = reject
    this.#limitMs = options === undefined ? router.settings.timeoutMs : callLimitMs(options, router.settings)
  }

  get isOver(): boolean {
    return this.#isOver
  }

  /** A try without a receipt may have been carried out. */
  get isDoubtful(): boolean {
    return this.#isDoubtful
  }

  /** The outcome to report if the operation failed now. */
  get doubt(): 'none' | 'maybe' {
    const isUnderWay = (this.#pending !== undefined || this.mayHaveRun) && !this.command.isRead
    return this.#isDoubtful || isUnderWay ? 'maybe' : 'none'
  }

  /** Never throws: every error goes to `reject`. */
  start(): void {
    const signal = this.#options?.signal
    if (signal) {
      if (signal.aborted) return this.#abort()
      signal.addEventListener('abort', this.#abort, {once: true})
    }
    const {queues} = this.#router
    if (!queues) return this.#try()
    try {
      this.args = keptArguments(this.args)
    } catch (error) {
      return this.#fail(error as KvError)
    }
    queues.add(this)
  }

  goAlone(link: ServerLink | undefined): void {
    this.#becomeAlone()
    this.#try(link)
  }

  #becomeAlone(): void {
    if (!this.#isAlone) this.#router.queues?.wentAlone(this)
    this.#isAlone = true
  }

  onReply(reply: Reply, connection: Connection): void {
    this.#pending = undefined
    if (isError(reply)) return this.#judge(this.#aheadError ?? reply.text, connection)
    let value: T
    try {
      value = this.command.convert(reply, connection)
    } catch (error) {
      return this.#fail(error as KvError)
    }
    this.#end()
    this.#resolve(value)
  }

  onLoss(error: ClientError, connection: Connection): void {
    this.#pending = undefined
    if (error.code === 'E_TIMEOUT') this.#router.suspect(connection)
    if (error.outcome === 'maybe') {
      if (!this.command.isRead && this.#options?.idempotent !== true) return this.#fail(error)
      // A read has no effect, so its outcome is never in doubt.
      this.#isDoubtful ||= !this.command.isRead
    }
    this.#again(error)
  }

  patienceMs(nowMs: number): number {
    if (this.#beginMs === 0) this.#beginMs = nowMs
    return Math.max(0, this.#beginMs + this.#limitMs - nowMs)
  }

  /** Retries a waiting operation, because the map has changed or the backoff is over. */
  wake(): void {
    this.#stopWaiting()
    this.#try()
  }

  /** The client closes, or no try can succeed any more. */
  giveUp({code, message, hint}: ClientError): void {
    this.#fail(withDoubt(new ClientError(code, 'none', message, hint), this.doubt === 'maybe'))
  }

  timeOut(lastError: KvError | undefined): void {
    const cause = lastError ? ` The last try: ${lastError.message}` : ''
    const earlier =
      this.#lastCause && this.#lastCause !== lastError ? ` An earlier try: ${this.#lastCause.message}` : ''
    const text = `${nameOf(this.command)} was not done within ${Math.round(this.#limitMs)} ms.${cause}${earlier}`
    this.#fail(new ClientError('E_TIMEOUT', this.doubt, text, lastError?.hint))
  }

  #try(link = this.#router.linkFor(this.command.bucket)): void {
    if (link?.connection) return this.#sendOn(link.connection)
    // Start the timeout here. The fast path above avoids reading the clock.
    this.patienceMs(performance.now())
    if (!link) return this.#again(noNodeServes(this.command.bucket))
    this.#wait(Infinity)
    const step = this.#step
    const settle = (then: () => void): void => {
      if (this.#isOver || step !== this.#step) return
      this.#stopWaiting()
      then()
    }
    link.connect().then(
      (connection) => settle(() => this.#sendOn(connection)),
      (error: KvError) => settle(() => this.#connectFailed(error)),
    )
  }

  #sendOn(connection: Connection): void {
    this.#step++
    this.#connection = connection
    try {
      if (this.command.ahead) this.#sendAhead(connection, this.command.ahead)
      this.#pending = connection.request(this.args, this, this.command.isText)
    } catch (error) {
      this.#fail(error as KvError)
    }
  }

  #sendAhead(connection: Connection, requests: readonly (readonly Argument[])[]): void {
    // Half of a group would leave a MULTI open on the connection that all calls share.
    for (const args of [...requests, this.command.args]) checkArguments(args)
    this.#aheadError = undefined
    const onReply = (reply: Reply): void => void (isError(reply) && (this.#aheadError ??= reply.text))
    for (const args of requests) connection.request(args, {onReply, onLoss: () => undefined})
  }

  #judge(text: string, connection: Connection): void {
    const error = new ReplyError(text)
    if (classify(error) === 'unknown') return this.onLoss(error, connection)
    // A script's own error may begin with any word.
    if (mayHaveWritten(this.command, text)) return this.#fail(new ReplyError(text, undefined, 'maybe'))
    const failure = this.#router.topology.learnFrom(error, connection)
    if (failure === 'redirected' && ++this.#redirects % (CLIENT_REDIRECTS_MAX + 1) !== 0) return this.#try()
    if (failure === 'final') this.#fail(error)
    else this.#again(error)
  }

  #connectFailed(error: KvError): void {
    if (isHopeless(error)) this.#fail(error)
    else this.#again(error)
  }

  /** Retries after a backoff, if time remains. The last try did not run, or repeating it is harmless. */
  #again(error: KvError): void {
    if (this.#isOver) return
    this.#becomeAlone()
    this.#lastError = error
    if (error.code !== 'E_TIMEOUT') this.#lastCause = error
    const nowMs = performance.now()
    const leftMs = this.patienceMs(nowMs)
    if (leftMs === 0) return this.timeOut(this.#lastError)
    this.#router.refreshSoon()
    this.#wait(backoffMs(this.#router.settings.backoff, this.#delays++))
  }

  /** Retries after the delay (Infinity: when woken), or fails when the operation times out. */
  #wait(delayMs: number): void {
    const step = ++this.#step
    this.#isWaiting = true
    this.#router.wait(this)
    const leftMs = this.patienceMs(performance.now())
    const waitMs = Math.min(leftMs, delayMs)
    if (waitMs === Infinity) return
    // If this process was stalled, several events may be due at once. `setImmediate` lets the timeout come last.
    const giveUp = (): void => void (!this.#isOver && step === this.#step && this.timeOut(this.#lastError))
    const next = leftMs <= delayMs ? (): void => void setImmediate(giveUp) : (): void => this.wake()
    this.#timer = setTimeout(next, Math.max(1, Math.ceil(waitMs)))
  }

  #stopWaiting(): void {
    this.#step++
    clearTimeout(this.#timer)
    this.#timer = undefined
    this.#isWaiting = false
    this.#router.stopWaiting(this)
  }

  readonly #abort = (): void => {
    this.#fail(givenUp(nameOf(this.command), this.#options?.signal, this.doubt))
  }

  #fail(error: KvError): void {
    if (this.#isOver) return
    const pending = this.#pending
    const connection = this.#connection
    this.#end()
    if (pending && connection) {
      connection.abandon(pending)
      // If callers always abort before the reply timeout, a hung connection would never be noticed. So check it here,
      // after the socket has been polled.
      setImmediate(() => this.#router.suspect(connection))
    }
    this.#reject(withDoubt(error, this.#isDoubtful))
  }

  #end(): void {
    this.#isOver = true
    this.#pending = undefined
    if (this.#isWaiting) this.#stopWaiting()
    if (this.#isAlone) this.#router.queues?.endedAlone(this)
    this.#options?.signal?.removeEventListener('abort', this.#abort)
  }
}
