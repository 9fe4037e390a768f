/**
 * The proxy's time. A frozen process sees no progress, which says nothing about the nodes, so timeouts count only the
 * time in which it ran.
 */

/** The proxy reads its clock several times within this, unless it is frozen. */
const STEP_MS_MAX = 250

export class Clock {
  /** For timeouts. */
  nowMs = 0
  /** With the time in which the process was frozen. */
  realMs: number

  constructor(monotonicMs: number) {
    this.realMs = monotonicMs
  }

  set(monotonicMs: number): void {
    this.nowMs += Math.min(monotonicMs - this.realMs, STEP_MS_MAX)
    this.realMs = monotonicMs
  }
}
