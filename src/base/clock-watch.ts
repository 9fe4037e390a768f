/**
 * Detects a jump of the wall clock, caused by a time service, an operator or a suspend. The monotonic clock, and all
 * durations measured with it, are not affected.
 */

/** A reading that takes longer is discarded: the process was paused during it, so the clocks cannot be compared. */
const READING_MS_MAX = 5

export class ClockWatch {
  readonly #now: () => number
  readonly #wallMs: () => number
  readonly #stepMs: number
  #aheadMs: number

  /** `now`: monotonic ms; `wallMs`: Unix ms. Jumps below `stepMs` are not reported until they add up to `stepMs`. */
  constructor(now: () => number, wallMs: () => number, stepMs: number) {
    this.#now = now
    this.#wallMs = wallMs
    this.#stepMs = stepMs
    this.#aheadMs = wallMs() - now()
  }

  /** Returns the ms by which the wall clock has jumped since the last reported jump: negative if back, 0 if none. */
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
