/**
 * The monotonic clock of a simulated process. It runs faster or slower than virtual time, and stops while its machine
 * is suspended.
 */
import type {Schedule} from './schedule.ts'

export class SimClock {
  /** The clock's speed relative to virtual time. */
  readonly drift: number
  readonly #schedule: Schedule
  readonly #offsetMs: number
  #sleptMs = 0
  /** When the clock stopped, in virtual ms. Null while it runs. */
  #stoppedAt: number | null = null

  /** `offsetMs` is the clock's reading at the beginning of virtual time. */
  constructor(schedule: Schedule, drift: number, offsetMs: number) {
    this.#schedule = schedule
    this.drift = drift
    this.#offsetMs = offsetMs
  }

  now(): number {
    return this.#offsetMs + (this.#stoppedAt ?? this.#schedule.now) * this.drift - this.#sleptMs
  }

  get isStopped(): boolean {
    return this.#stoppedAt !== null
  }

  stop(): void {
    this.#stoppedAt ??= this.#schedule.now
  }

  /** Restarts the clock, and returns the time that it missed, in its own ms. Returns 0 if it was not stopped. */
  goOn(): number {
    const ms = (this.#schedule.now - (this.#stoppedAt ?? this.#schedule.now)) * this.drift
    this.#stoppedAt = null
    this.#sleptMs += ms
    return ms
  }
}
