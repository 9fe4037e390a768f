/** The runtime's statistics of the event loop, for INFO. */
import {Rate} from './rate.ts'

export class LoopMeter {
  readonly #cycles = new Rate()
  readonly #busyUs = new Rate()

  /** The number of event loop iterations so far. */
  get cycles(): number {
    return performance.nodeTiming.uvMetricsInfo.loopCount
  }

  /** The total time in which the event loop was not idle. */
  get busyUs(): number {
    return Math.round(performance.eventLoopUtilization().active * 1000)
  }

  get cyclesPerSecond(): number {
    return Math.round(this.#cycles.perSecond)
  }

  /** The average busy time of one iteration during the last second. */
  get busyUsPerCycle(): number {
    return Math.round(this.#busyUs.perSecond / Math.max(1, this.#cycles.perSecond))
  }

  /** Called ten times a second. */
  look(monotonicMs: number): void {
    this.#cycles.look(this.cycles, monotonicMs)
    this.#busyUs.look(this.busyUs, monotonicMs)
  }
}
