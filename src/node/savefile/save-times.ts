/** How many saves, or rewrites of the log, there were, and how long they take: for INFO. */
export class SaveTimes {
  /** The number of successful saves. */
  count = 0
  /** The duration of the last save in whole seconds, or -1 if there was none. */
  lastS = -1
  /** When the running save started, in monotonic ms. Null if none is running. */
  #beganAt: number | null = null

  /** Whole seconds since the running save started, or -1 if none is running. */
  get currentS(): number {
    return this.#beganAt === null ? -1 : secondsSince(this.#beganAt)
  }

  /** Times a save that starts now, and settles as that save does. */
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
