/**
 * The engine's heartbeat: a tick ten times a second, and background work in slices of well under a ms between turns of
 * the loop while there is any.
 */
import {getHeapStatistics} from 'node:v8'
import {Trimmer} from '../../threads/trimmer.ts'
import {ClockWatch} from '../../base/clock-watch.ts'
import {CoreWatch} from './core-watch.ts'
import {LoopMeter} from './loop-meter.ts'
import {Rate} from './rate.ts'
import type {Engine} from '../../core/engine.ts'
import type {JobPace} from '../../core/execution/waiting/job-pace.ts'
import type {Collector} from './garbage-collection.ts'
import type {NodeClock} from '../cluster/node-clock.ts'

const TICK_MS = 100
/** A change of the wall clock by this much, in one step or gradually, is logged, because it shifts when keys expire. */
const CLOCK_STEP_MS = 1_000
/** The number of keyspace nodes (keys or parts) that one slice of background work may process. */
const WORK_BUDGET = 1000
/** The pause between two steps of a paced job. */
const JOB_REST_MS = 1

export class Ticker {
  readonly #engine: Engine
  readonly #collector: Collector
  readonly #trimmer = new Trimmer()
  readonly #nodeClock: NodeClock
  readonly #clock = new ClockWatch(
    () => performance.now(),
    () => Date.now(),
    CLOCK_STEP_MS,
  )
  readonly #onClockSet: (stepMs: number) => void
  readonly #core = new CoreWatch()
  #timer: NodeJS.Timeout | null = null
  /** Resumes background work after a pause that throttles the sending of snapshots to peers. */
  #restTimer: NodeJS.Timeout | null = null
  #isScheduled = false
  #isStopped = false
  readonly operations = new Rate()
  readonly loop = new LoopMeter()
  /** When the last tick came, monotonic ms. */
  #tickedAt = 0

  /** `onClockSet` is called when the wall clock was set. `stepMs` is negative if it was set back. */
  constructor(engine: Engine, collector: Collector, clock: NodeClock, onClockSet: (stepMs: number) => void) {
    this.#engine = engine
    this.#collector = collector
    this.#nodeClock = clock
    this.#onClockSet = onClockSet
  }

  start(): void {
    this.#tickedAt = performance.now()
    this.#timer = setInterval(() => this.#tick(), TICK_MS)
  }

  stop(): void {
    this.#isStopped = true
    if (this.#timer) clearInterval(this.#timer)
    if (this.#restTimer) clearTimeout(this.#restTimer)
  }

  requestWork(): void {
    if (this.#isScheduled || this.#isStopped) return
    this.#isScheduled = true
    setImmediate(this.#work)
  }

  readonly #work = (): void => {
    this.#isScheduled = false
    if (this.#isStopped) return
    const engine = this.#engine
    engine.setTime(Date.now())
    const began = performance.now()
    if (engine.work(WORK_BUDGET)) this.requestWork()
    const ended = this.#nodeClock.now()
    engine.stats.latency.note('background-work', engine.now, ended - began)
    const restMs = engine.cluster?.master.copier.pace.worked(began, ended) ?? 0
    if (restMs > 0) this.#restTimer ??= setTimeout(this.#endRest, Math.ceil(restMs))
    this.#restJobs(engine.parking.pace)
    // With a core to itself, the thread serves clients between two steps, so a rest would only slow searches down.
    if (this.#core.isCrowded) this.#restJobs(engine.search.pace)
    engine.cluster?.flush(ended)
  }

  #restJobs(pace: JobPace): void {
    if (!pace.hasWorked) return
    pace.hasWorked = false
    if (pace.isResting) return
    pace.isResting = true
    setTimeout(() => {
      pace.isResting = false
      this.requestWork()
    }, JOB_REST_MS)
  }

  readonly #endRest = (): void => {
    this.#restTimer = null
    this.requestWork()
  }

  #tick(): void {
    this.#nodeClock.look()
    const stepMs = this.#clock.look()
    if (stepMs !== 0) {
      this.#engine.pause.clockSet(stepMs)
      this.#onClockSet(stepMs)
    }
    const now = Date.now()
    const monotonic = performance.now()
    // A tick's lateness measures how long the event loop was blocked.
    this.#engine.stats.latency.note('loop-stall', now, monotonic - this.#tickedAt - TICK_MS)
    this.#tickedAt = monotonic
    this.#engine.tick(now)
    this.#collector.tick(now)
    this.#trimmer.tick(monotonic, getHeapStatistics().external_memory)
    this.operations.look(this.#engine.stats.commandsEver, monotonic)
    this.loop.look(monotonic)
    const {user, system} = process.threadCpuUsage()
    this.#core.look({now: monotonic, busy: this.loop.busyUs / 1000, cpu: (user + system) / 1000})
  }
}
