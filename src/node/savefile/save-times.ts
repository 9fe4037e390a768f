/** How many saves, or rewrites of the log, there were, and how long they take: for INFO. */
export class SaveTimes {
  /** Those that succeeded. */
  count = 0
  /** Whole seconds of the last one, -1: there was none. */
  lastS = -1
  /** Monotonic ms; null: none is running. */
  #beganAt: number | null = null

  /** Whole seconds since the running one began, -1: none is running. */
  get currentS(): number {
    return this.#beganAt === null ? -1 : secondsSince(this.#beganAt)
  }

  /** Passes on what comes of a save that begins now. */
  async of(save: Promise<void>): Promise<void> {
    const beganAt = performance.now()
    this.#beganAt = beganAt
    try {
      await save
      this.count++
    } finally {
      this.lastS = secondsSince(beganAt)
      this.#beganAt = null
    }
  }
}

function secondsSince(monotonicMs: number): number {
  return Math.floor((performance.now() - monotonicMs) / 1000)
}
