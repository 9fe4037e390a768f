/** Counts the work of one command, so that its generators know when to yield. A unit is about a microsecond. */

/** Work in steps, each of which yields its cost. */
export type Work<Result = void> = Generator<number, Result, void>

/** The bytes that one unit of work can scan one by one, and the bytes that it can copy. */
export const SCANNED_BYTES = 256
export const COPIED_BYTES = 1024

export class Meter {
  total = 0
  #yielded = 0
  readonly #stepCost: number

  constructor(stepCost = 50) {
    this.#stepCost = stepCost
  }

  /** Adds the cost. True if the caller should now `yield meter.take()`. */
  spend(cost: number): boolean {
    return (this.total += cost) - this.#yielded >= this.#stepCost
  }

  /** Adds a cost to the next yield, but not to `total`. */
  yieldSooner(cost: number): void {
    this.#yielded -= cost
  }

  take(): number {
    const cost = this.total - this.#yielded
    this.#yielded = this.total
    return cost
  }
}

/** Runs steps without yielding, and leaves their cost to the next yield. Null if they cost more than `costMax`. */
export function finishWithin<Result>(work: Work<Result>, meter: Meter, costMax: number): Result | null {
  const until = meter.total + costMax
  let [taken, step] = [0, work.next()]
  for (; step.done !== true && meter.total < until; step = work.next()) taken += step.value
  meter.yieldSooner(taken)
  return step.done === true ? step.value : null
}

/** Runs all steps at once, for callers that serve no other client meanwhile. */
export function finish<Result>(work: Work<Result>): Result {
  for (;;) {
    const step = work.next()
    if (step.done === true) return step.value
  }
}
