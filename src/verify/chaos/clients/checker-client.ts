/**
 * The run's side of the checker, which has its own thread (checker-worker.ts). Operations are sent in batches, because
 * sending them singly would cost more than checking them.
 *
 * Unchecked operations wait in the thread's queue. `behind` counts them, and no client starts a new operation while
 * there are too many.
 */
import {Worker} from 'node:worker_threads'
import {NO_TOTALS} from '../../checker/totals.ts'
import type {CheckerTotals, Finding, HistorySink, Operation} from '../../checker/history.ts'
import type {CheckerAnswer, CheckerRequest} from './checker-worker.ts'

/** Operations are handed to the checker's thread in batches of this size... */
export const CHECKER_BATCH_OPERATIONS = 1_000
/** ... or after this time. */
const CHECKER_BATCH_MS = 50
/**
 * Without this limit, V8 grows the thread's young generation by over 100 MB at some point of a long run, which looks
 * like a leak in the report.
 */
const YOUNG_GENERATION_MB = 24

/** The worker's file is next to this one, both in the sources and in the build. */
const WORKER = new URL(`./checker-worker${import.meta.url.endsWith('.ts') ? '.ts' : '.js'}`, import.meta.url)

export interface CheckerEvents {
  /** Called for each finding, as soon as the batch that revealed it is checked. */
  onFinding?(finding: Finding): void
  /** Called when the checker dies, which makes the run inconclusive. Not called for an error that `finish` throws. */
  onFailure?(error: Error): void
}

export interface CheckerOutcome {
  readonly totals: CheckerTotals
  readonly findings: readonly Finding[]
}

export class CheckerClient implements HistorySink {
  readonly #worker: Worker
  readonly #events: CheckerEvents
  #batch: Operation[] = []
  #floor = 0
  #sentFloor = 0
  #timer: NodeJS.Timeout | null = null
  #totals = NO_TOTALS
  #heapBytes = 0
  #behind = 0
  #behindMost = 0
  readonly #findings: Finding[] = []
  #failure: Error | null = null
  #isEnding = false
  readonly #outcome = Promise.withResolvers<CheckerOutcome>()
  #isAwaited = false

  /** `worker` lets tests run another file in the thread, to see what happens when it fails. */
  constructor(events: CheckerEvents = {}, worker: URL = WORKER) {
    this.#events = events
    const resourceLimits = {maxYoungGenerationSizeMb: YOUNG_GENERATION_MB}
    // The thread must not inherit this process's flags: those of a test runner or a profiler would break it.
    this.#worker = new Worker(worker, {resourceLimits, execArgv: [], name: 'checker'})
    this.#worker.on('message', (answer: CheckerAnswer) => this.#answered(answer))
    this.#worker.on('messageerror', (error) => this.#fail(error))
    this.#worker.on('error', (error) => this.#fail(error instanceof Error ? error : new Error(String(error))))
    this.#worker.on('exit', (code) => this.#fail(new Error(`the checker ended by itself (${code})`)))
    // The checker may fail before any caller awaits the outcome. Avoid an unhandled rejection.
    this.#outcome.promise.catch(() => undefined)
  }

  /** The totals of the operations checked so far. */
  get totals(): CheckerTotals {
    return this.#totals
  }

  /** The findings so far, at most one for each key. */
  get findings(): readonly Finding[] {
    return this.#findings
  }

  /** The heap size of the checker's thread, including garbage. */
  get heapBytes(): number {
    return this.#heapBytes
  }

  /** Operations that were taken and are not checked yet. */
  get behind(): number {
    return this.#behind
  }

  /** The peak of `behind`. */
  get behindMost(): number {
    return this.#behindMost
  }

  take(operation: Operation): void {
    this.#batch.push(operation)
    this.#behind++
    if (this.#behind > this.#behindMost) this.#behindMost = this.#behind
    if (this.#batch.length >= CHECKER_BATCH_OPERATIONS) this.#send(false)
    else this.#timer ??= setTimeout(() => this.#send(false), CHECKER_BATCH_MS).unref()
  }

  advance(floor: number): void {
    // The watermark applies only to later operations, so it is sent together with those that wait in the batch.
    this.#floor = Math.max(this.#floor, floor)
    if (this.#floor > this.#sentFloor) this.#timer ??= setTimeout(() => this.#send(false), CHECKER_BATCH_MS).unref()
  }

  /** Ends the history, and resolves when all of it is checked. Rejects if the checker dies or has died. */
  finish(): Promise<CheckerOutcome> {
    if (!this.#isAwaited) {
      this.#isAwaited = true
      if (this.#failure === null) this.#send(true)
    }
    return this.#outcome.promise
  }

  /**
   * Stops the thread at once, and leaves the remaining operations unchecked. May be called at any time, and more than
   * once.
   */
  async end(): Promise<void> {
    this.#isEnding = true
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#outcome.reject(new Error('the checker was stopped'))
    await this.#worker.terminate()
  }

  #send(isLast: boolean): void {
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#timer = null
    const request: CheckerRequest = {operations: this.#batch, floor: this.#floor, isLast}
    this.#batch = []
    this.#sentFloor = this.#floor
    if (this.#failure === null && !this.#isEnding) this.#worker.postMessage(request)
  }

  #answered({taken, totals, findings, heapBytes, isLast}: CheckerAnswer): void {
    this.#behind -= taken
    this.#totals = totals
    this.#heapBytes = heapBytes
    for (const finding of findings) {
      this.#findings.push(finding)
      this.#events.onFinding?.(finding)
    }
    if (!isLast) return
    this.#outcome.resolve({totals, findings: this.#findings})
    this.#isEnding = true
    void this.#worker.terminate()
  }

  #fail(error: Error): void {
    if (this.#isEnding || this.#failure !== null) return
    this.#failure = error
    this.#outcome.reject(error)
    if (!this.#isAwaited) this.#events.onFailure?.(error)
  }
}
