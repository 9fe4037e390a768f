/**
 * Keeps clients busy until a run is over.
 *
 * - Closed loop: a client sends a batch, waits for all its replies, sends the next. It measures what a busy client
 * sees. - Open loop (a rate is given): request k is due at start + k / rate, whatever the server does meanwhile, and
 * its
 *   latency counts from then. If the server stalls for a second, every request that was due in that second shows it.
 *
 *   running --limit reached, or told to stop--> draining --all answered, or too long--> over
 *
 * A client that loses its connection reconnects while the run lasts, and its requests in flight count as lost. A client
 * whose master has changed switches once its requests are answered.
 */
import type {Address} from '../../base/address.ts'
import {CLIENT_REPLY_TIMEOUT_MS} from '../../constants.ts'
import type {KvError} from '../../errors.ts'
import type {BenchClient} from './bench-client.ts'

const REOPEN_DELAY_MS = 100
const TICK_INTERVAL_MS = 100
/** Below this the wait for the next due request is spent spinning: timers are only good to a millisecond. */
const SPIN_MS = 2

export interface DriveOptions {
  readonly clientCount: number
  /** Opens a client to its current master. */
  readonly openClient: (index: number) => Promise<BenchClient>
  /** The address of a client's current master. The object stays the same while the address does. */
  readonly homeOf: (index: number) => Address
  /** Requests in one batch of the closed loop. */
  readonly pipeline: number
  /** The run ends when this many requests were sent; each client also ends with its source. */
  readonly requests: number
  readonly durationMs: number
  /** Requests per second for the open loop; undefined for the closed one. */
  readonly ratePerSecond: number | undefined
  /** The replies so far, over all clients. A hung server is detected when this stops growing. */
  readonly replies: () => number
  /** True if a lost connection ends the run. */
  readonly isLossFatal: boolean
  readonly signal: AbortSignal
  readonly onTick: (elapsedMs: number) => void
}

export interface DriveOutcome {
  readonly elapsedMs: number
  /** True if the server fell silent and the run was given up. */
  readonly isHung: boolean
}

/** Resolves when the run is over. Errors: those of `openClient` at the start, and E_CLOSED_MAYBE if a loss is fatal. */
export async function drive(options: DriveOptions): Promise<DriveOutcome> {
  const opened = await Promise.allSettled(
    Array.from({length: options.clientCount}, (_, index) => options.openClient(index)),
  )
  const clients = opened.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []))
  const failure = opened.find((result) => result.status === 'rejected')
  if (failure) {
    for (const client of clients) client.close()
    throw failure.reason
  }
  return new Drive(options, clients).over
}

class Drive {
  readonly over: Promise<DriveOutcome>
  readonly #options: DriveOptions
  readonly #clients: (BenchClient | undefined)[]
  readonly #startMs = performance.now()
  #settle!: {resolve: (outcome: DriveOutcome) => void; reject: (error: Error) => void}
  #left: number
  /** Requests that were due so far; open loop only. */
  #dueCount = 0
  #isDraining = false
  #isOver = false
  #lastReplies = 0
  #lastReplyMs = this.#startMs
  readonly #timers: NodeJS.Timeout[] = []

  constructor(options: DriveOptions, clients: readonly BenchClient[]) {
    this.#options = options
    this.#clients = [...clients]
    this.#left = options.requests
    this.over = new Promise((resolve, reject) => {
      this.#settle = {resolve, reject}
    })
    this.#timers.push(setInterval(() => this.#tick(), TICK_INTERVAL_MS))
    if (Number.isFinite(options.durationMs)) this.#timers.push(setTimeout(() => this.#drain(), options.durationMs))
    options.signal.addEventListener('abort', this.#onAbort)
    for (let index = 0; index < clients.length; index++) this.#adopt(index, clients[index]!)
    if (options.ratePerSecond !== undefined) this.#pump()
    if (options.signal.aborted) this.#drain()
  }

  #adopt(index: number, client: BenchClient): void {
    this.#clients[index] = client
    const isClosedLoop = this.#options.ratePerSecond === undefined
    client.onReplies = () => {
      if (client.inFlight > 0) return
      if (isClosedLoop) this.#feed(index, client)
      else this.#finishIfDone()
    }
    client.onLost = (error) => this.#lose(index, error)
    if (isClosedLoop) this.#feed(index, client)
  }

  /** Closed loop: sends a client's next batch, once its last one is answered. */
  #feed(index: number, client: BenchClient): void {
    if (!this.#isDraining && this.#isAstray(index, client)) return
    const count = this.#isDraining ? 0 : Math.min(this.#options.pipeline, this.#left, client.source.remaining)
    if (count === 0) return this.#finishIfDone()
    this.#left -= count
    const nowMs = performance.now()
    client.send(count, () => nowMs)
  }

  /** Open loop: sends what is due, client by client, and comes back for the next. */
  #pump(): void {
    if (this.#isDraining || this.#isOver) return
    const intervalMs = 1_000 / this.#options.ratePerSecond!
    const clients = this.#clients.filter(
      (client, index) => client !== undefined && !this.#isAstray(index, client),
    ) as BenchClient[]
    let due = Math.min(Math.floor((performance.now() - this.#startMs) / intervalMs) + 1 - this.#dueCount, this.#left)
    for (let index = 0; index < clients.length && due > 0; index++) {
      const client = clients[(this.#dueCount + index) % clients.length]!
      // A client whose ring is full leaves its requests due: they go out later and count as late.
      const count = Math.min(Math.ceil(due / (clients.length - index)), client.room)
      if (count === 0) continue
      const first = this.#dueCount
      client.send(count, (place) => this.#startMs + (first + place) * intervalMs)
      this.#dueCount += count
      this.#left -= count
      due -= count
    }
    if (this.#left === 0) return this.#drain()
    const waitMs = this.#startMs + this.#dueCount * intervalMs - performance.now()
    if (waitMs > SPIN_MS) setTimeout(() => this.#pump(), waitMs - 1)
    else setImmediate(() => this.#pump())
  }

  /**
   * True if the client's master has changed. The client gets no more requests, and is replaced when the last is
   * answered.
   */
  #isAstray(index: number, client: BenchClient): boolean {
    if (client.address === this.#options.homeOf(index)) return false
    if (client.inFlight > 0) return true
    client.close()
    this.#clients[index] = undefined
    this.#open(index)
    return true
  }

  #open(index: number): void {
    this.#options.openClient(index).then(
      (client) => (this.#isOver || this.#isDraining ? client.close() : this.#adopt(index, client)),
      (reason: unknown) => this.#isOver || this.#lose(index, reason as KvError),
    )
  }

  #lose(index: number, error: KvError): void {
    this.#clients[index] = undefined
    if (this.#options.isLossFatal) return this.#fail(error)
    if (this.#isDraining) return this.#finishIfDone()
    this.#timers.push(setTimeout(() => this.#open(index), REOPEN_DELAY_MS))
  }

  #tick(): void {
    const nowMs = performance.now()
    const replies = this.#options.replies()
    if (replies > this.#lastReplies) this.#lastReplyMs = nowMs
    this.#lastReplies = replies
    this.#options.onTick(nowMs - this.#startMs)
    if (nowMs - this.#lastReplyMs > CLIENT_REPLY_TIMEOUT_MS && this.#isWaiting()) this.#finish(true)
  }

  /** True if the run waits for the server: a reply is due, or a connection is gone. */
  #isWaiting(): boolean {
    return this.#clients.some((client) => client === undefined || client.inFlight > 0)
  }

  readonly #onAbort = (): void => this.#drain()

  #drain(): void {
    this.#isDraining = true
    this.#finishIfDone()
  }

  #finishIfDone(): void {
    const hasMore =
      !this.#isDraining && this.#left > 0 && this.#clients.some((client) => client && client.source.remaining > 0)
    if (hasMore || this.#clients.some((client) => client && client.inFlight > 0)) return
    // The run is not over while a lost connection may come back and continue it.
    const isCutOff = !this.#isDraining && this.#left > 0 && this.#clients.includes(undefined)
    if (!isCutOff) this.#finish(false)
  }

  #finish(isHung: boolean): void {
    if (this.#isOver) return
    const elapsedMs = performance.now() - this.#startMs
    this.#end()
    this.#settle.resolve({elapsedMs, isHung})
  }

  #fail(error: Error): void {
    if (this.#isOver) return
    this.#end()
    this.#settle.reject(error)
  }

  #end(): void {
    this.#isOver = true
    for (const timer of this.#timers) clearTimeout(timer)
    this.#options.signal.removeEventListener('abort', this.#onAbort)
    for (const client of this.#clients) client?.close()
  }
}
