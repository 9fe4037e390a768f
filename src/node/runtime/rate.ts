/** The rate of a counter over the last second, for INFO. */
/** The sampling interval is a little under a second, because a one-second timer may fire early. */
const SAMPLE_MS = 950

export class Rate {
  perSecond = 0
  /** The time of the last sample, in monotonic ms. */
  #sampledAt = 0
  #sampled = 0

  /**
   * Samples the counter, and may be called at any frequency. If the counter was reset, the rate is 0 and not negative.
   */
  look(count: number, monotonicMs: number): void {
    const elapsed = monotonicMs - this.#sampledAt
    if (elapsed < SAMPLE_MS) return
    this.perSecond = Math.max(0, ((count - this.#sampled) * 1000) / elapsed)
    this.#sampledAt = monotonicMs
    this.#sampled = count
  }
}
