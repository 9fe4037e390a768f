/** The runtime's statistics of the event loop, for INFO. */
import {Rate} from './rate.ts'

export class LoopMeter {
  readonly #cycles = new Rate()
  readonly #busyUs = new Rate()

  /** Turns of the loop. */
  get cycles(): number {
    return performance.nodeTiming.uvMetricsInfo.loopCount
  }

  /** Time that it did not wait for something to do. */
  get busyUs(): number {
    return Math.round(performance.eventLoopUtilization().active * 1000)
  }

  get cyclesPerSecond(): number {
    return Math.round(this.#cycles.perSecond)
  }

  /** Of the last second, on average. */
  get busyUsPerCycle(): number {
    return Math.round(this.#busyUs.perSecond / Math.max(1, this.#cycles.perSecond))
  }

  /** Called ten times a second. */
  look(monotonicMs: number): void {
    this.#cycles.look(this.cycles, monotonicMs)
    this.#busyUs.look(this.busyUs, monotonicMs)
  }
}
