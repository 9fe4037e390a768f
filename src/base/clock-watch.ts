/**
 * Detects a jump of the wall clock, caused by a time service, an operator or a suspend. The monotonic clock, and all
 * durations measured with it, are not affected.
 */

/** The wall clock was read in the middle of it: a process that was stopped there has nothing to compare. */
const READING_MS_MAX = 5

export class ClockWatch {
  readonly #now: () => number
  readonly #wallMs: () => number
  readonly #stepMs: number
  #aheadMs: number

  /** `now`: monotonic ms; `wallMs`: Unix ms. Less than `stepMs` is not told, until several of them come to so much. */
  constructor(now: () => number, wallMs: () => number, stepMs: number) {
    this.#now = now
    this.#wallMs = wallMs
    this.#stepMs = stepMs
    this.#aheadMs = wallMs() - now()
  }

  /** By how many ms the wall clock was set forward (or back, below 0) since that was told last; 0 if it was not. */
  look(): number {
    const before = this.#now()
    const wallMs = this.#wallMs()
    const after = this.#now()
    if (after - before > READING_MS_MAX) return 0
    const stepMs = Math.round(wallMs - after - this.#aheadMs)
    if (Math.abs(stepMs) < this.#stepMs) return 0
    this.#aheadMs += stepMs
    return stepMs
  }
}
