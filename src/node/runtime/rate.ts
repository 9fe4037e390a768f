/** The rate of a counter over the last second, for INFO. */
/** A little less than a second: a timer of that length may come early. */
const SAMPLE_MS = 950

export class Rate {
  perSecond = 0
  /** Monotonic ms. */
  #sampledAt = 0
  #sampled = 0

  /** Called as often as one likes, with the count. One that was set to zero meanwhile has not grown. */
  look(count: number, monotonicMs: number): void {
    const elapsed = monotonicMs - this.#sampledAt
    if (elapsed < SAMPLE_MS) return
    this.perSecond = Math.max(0, ((count - this.#sampled) * 1000) / elapsed)
    this.#sampledAt = monotonicMs
    this.#sampled = count
  }
}
