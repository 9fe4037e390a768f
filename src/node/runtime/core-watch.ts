/** Notices when the node's thread has to share its core with other processes. */

/** The thread counts as crowded if it has waited for a core for this share of the time between two looks. */
const WAITING_SHARE = 0.15
/** The state lasts this long, because a thread that reacts by resting no longer sees the other processes. */
const CROWDED_MS = 2_000

/** Totals since the thread began, in ms. */
export interface ThreadTimes {
  /** Monotonic time. */
  readonly now: number
  /** The time in which the event loop had work. */
  readonly busy: number
  /** The part of `busy` in which the thread ran on a core. */
  readonly cpu: number
}

export class CoreWatch {
  #last: ThreadTimes | null = null
  #crowdedUntil = Number.NEGATIVE_INFINITY

  get isCrowded(): boolean {
    return this.#last !== null && this.#last.now < this.#crowdedUntil
  }

  /** Called ten times a second. */
  look(times: ThreadTimes): void {
    const last = this.#last ?? times
    const waited = times.busy - last.busy - (times.cpu - last.cpu)
    if (waited > WAITING_SHARE * (times.now - last.now)) this.#crowdedUntil = times.now + CROWDED_MS
    this.#last = times
  }
}
