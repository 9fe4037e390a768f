/**
 * The proxy's clock. Timeouts count only the time in which the process ran, because a lack of progress while the proxy
 * was frozen is not the nodes' fault.
 */

/** The most that `nowMs` advances in one step. The clock is set far more often, unless the process is frozen. */
const STEP_MS_MAX = 250

export class Clock {
  /** The time for timeouts, which excludes periods in which the process was frozen. */
  nowMs = 0
  /** The monotonic time, which includes periods in which the process was frozen. */
  realMs: number

  constructor(monotonicMs: number) {
    this.realMs = monotonicMs
  }

  set(monotonicMs: number): void {
    this.nowMs += Math.min(monotonicMs - this.realMs, STEP_MS_MAX)
    this.realMs = monotonicMs
  }
}
