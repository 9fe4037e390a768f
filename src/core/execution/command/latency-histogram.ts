/** The sampled times of one command, for LATENCY HISTOGRAM and INFO latencystats (see stats/latency.ts). */

/** Each doubling of the time is divided into this many steps, so a percentile is accurate to a fifth. */
const STEPS = 4
const STEP_BITS = 2
/** The range ends at 2^30 us = 18 minutes. Longer times are counted in the last doubling. */
const DOUBLINGS = 31
/** `merge` has no separate rows for times above 2^24 us = 17 s. */
const MERGED_DOUBLINGS = 24
const CELLS = DOUBLINGS * STEPS

/** A histogram of 1 KB with logarithmic steps. Times are whole microseconds, at least 1. */
export class LatencyHistogram {
  readonly #cells = new Float64Array(CELLS)
  count = 0
  sumUs = 0

  add(us: number): void {
    const whole = us < 1 ? 1 : us > 2 ** 30 ? 2 ** 30 : us | 0
    const doubling = 31 - Math.clz32(whole)
    const step = doubling < STEP_BITS ? 0 : (whole >>> (doubling - STEP_BITS)) & (STEPS - 1)
    this.#cells[doubling * STEPS + step]! += 1
    this.count++
    this.sumUs += us
  }

  /** The time that this share (0..1) of the samples did not exceed, us; 0 without samples. */
  percentile(share: number): number {
    const wanted = Math.max(1, Math.ceil(share * this.count))
    let seen = 0
    for (let cell = 0; cell < CELLS && this.count > 0; cell++) {
      seen += this.#cells[cell]!
      if (seen >= wanted) return upperBound(cell)
    }
    return 0
  }

  /**
   * Merges histograms into cumulative counts for the bounds 1, 3, 7 ... us and infinity. Empty steps are included, so
   * that the bounds are the same each time.
   */
  static merge(histograms: readonly LatencyHistogram[]): [us: number, count: number][] {
    const rows: [number, number][] = []
    let seen = 0
    for (let doubling = 0; doubling < DOUBLINGS; doubling++) {
      for (const one of histograms) seen += one.#inDoubling(doubling)
      if (doubling < MERGED_DOUBLINGS) rows.push([2 ** (doubling + 1) - 1, seen])
    }
    return [...rows, [Infinity, seen]]
  }

  /** Cumulative counts for the bounds 1, 3, 7, 15 ... us. Steps without samples are left out. */
  cumulative(): [us: number, count: number][] {
    const rows: [number, number][] = []
    let seen = 0
    for (let doubling = 0; doubling < DOUBLINGS; doubling++) {
      const here = this.#inDoubling(doubling)
      seen += here
      if (here > 0) rows.push([2 ** (doubling + 1) - 1, seen])
    }
    return rows
  }

  #inDoubling(doubling: number): number {
    let count = 0
    for (let step = 0; step < STEPS; step++) count += this.#cells[doubling * STEPS + step]!
    return count
  }
}

/** The longest time that falls into the cell. */
function upperBound(cell: number): number {
  const doubling = Math.floor(cell / STEPS)
  if (doubling < STEP_BITS) return 2 ** (doubling + 1) - 1
  return 2 ** doubling + ((cell % STEPS) + 1) * 2 ** (doubling - STEP_BITS) - 1
}
