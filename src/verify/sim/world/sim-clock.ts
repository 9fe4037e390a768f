/**
 * The monotonic clock of a simulated process. It runs faster or slower than virtual time, and stops while its machine
 * is suspended.
 */
import type {Schedule} from './schedule.ts'

export class SimClock {
  /** Its speed against virtual time. */
  readonly drift: number
  readonly #schedule: Schedule
  readonly #offsetMs: number
  #sleptMs = 0
  /** Virtual ms: since when it stands still. */
  #stoppedAt: number | null = null

  /** `offsetMs`: what it shows at the beginning of virtual time. */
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

  /** Returns what it has not counted since it was stopped, in its own ms; 0 if it was not. */
  goOn(): number {
    const ms = (this.#schedule.now - (this.#stoppedAt ?? this.#schedule.now)) * this.drift
    this.#stoppedAt = null
    this.#sleptMs += ms
    return ms
  }
}
