/**
 * A simulated process's graceful stop. It drives the real stop duty (core/cluster/membership/stop-duty.ts) in the order
 * of node/lifecycle/shutdown.ts.
 */
import type {Cluster} from '../../core/cluster/cluster.ts'
import type {StopWish} from '../../core/cluster/membership/stop-duty.ts'
import type {Engine} from '../../core/engine.ts'
import type {Schedule} from './world/schedule.ts'

const POLL_MS = 10
const REDIRECT_MS = 200
const DRAIN_MS = 1_000

export interface StoppingProcess {
  readonly engine: Engine
  readonly cluster: Cluster
  /** Some request is not answered. */
  readonly isBusy: boolean
  /** Runs this as a turn of the process, unless it is dead. */
  turn(run: () => void): void
  kill(): void
}

export class SimShutdown {
  /** True once the process accepts no new clients. */
  isClosed = false
  /** True once this stop has ended the process. */
  hasEnded = false
  readonly #process: StoppingProcess
  readonly #schedule: Schedule
  #isRunning = false

  constructor(process: StoppingProcess, schedule: Schedule) {
    this.#process = process
    this.#schedule = schedule
  }

  /** Returns false if the node is already stopping, or cannot stop in this mode. */
  begin(wish: StopWish): boolean {
    const {cluster} = this.#process
    if (this.#isRunning || cluster.stop.obstacle(wish.mode) !== null) return false
    this.#process.turn(() => {
      cluster.stop.begin(wish, cluster.now)
      this.follow()
    })
    return true
  }

  /** Follows the stop duty until the process ends or the stop is cancelled. */
  follow(): void {
    if (this.#isRunning) return
    this.#isRunning = true
    const steps = this.#steps()
    const next = (): void => {
      if (steps.next().done) this.#isRunning = false
      else this.#schedule.after(POLL_MS, () => this.#process.turn(next))
    }
    this.#schedule.after(0, () => this.#process.turn(next))
  }

  *#steps(): Generator<void, void, void> {
    const {engine, cluster} = this.#process
    const {stop} = cluster
    const isLeaving = (): boolean => stop.phase === 'leaving' && !cluster.memory.isStranded
    while (stop.phase === 'announcing' || stop.phase === 'handing-over' || isLeaving()) yield
    if (stop.phase === 'running' || stop.phase === 'refused') return
    if (stop.phase === 'handed-over') yield* this.#until(() => false, REDIRECT_MS)
    this.isClosed = true
    engine.release(true)
    yield* this.#until(() => !this.#process.isBusy, DRAIN_MS)
    const isLogged = (): boolean => !cluster.journal?.isOn || cluster.journal.isComplete
    yield* this.#until(() => engine.parking.bucketOfOtherHold < 0 && isLogged())
    stop.withdraw(cluster.now)
    yield* this.#until(() => (stop.isDone || !cluster.isAdmitted) && isLogged())
    cluster.record()
    this.hasEnded = true
    this.#process.kill()
  }

  *#until(isDone: () => boolean, limitMs = Infinity): Generator<void, void, void> {
    const end = this.#schedule.now + limitMs
    while (!isDone() && this.#schedule.now < end) yield
  }
}
