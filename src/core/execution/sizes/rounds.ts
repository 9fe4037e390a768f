/**
 * Rounds of calls to the other nodes, for INFO. Some applications send that on every connection, so it must be cheap.
 * All clients that arrive during a round share the next one. Rounds are also rationed: when INFO comes more often, it
 * shows the results of the current round, or else of the last.
 */

/** A round waits this long for a node. Then it goes on with what the others know. */
export const ROUND_PATIENCE_MS = 300

/** A token bucket: a node may start ROUNDS_SAVED_MAX rounds in a burst, and earns another one every ROUND_MS. */
const ROUNDS_SAVED_MAX = 20
const ROUND_MS = 250

export class Rounds {
  readonly #run: (end: () => void) => void
  /** The callbacks that wait for the current round, or null if none is running. `#next` has those for the next one. */
  #current: (() => void)[] | null = null
  #next: (() => void)[] = []
  /** The state of the token bucket: the rounds earned up to this monotonic ms are spent. */
  #spentUntil = Number.NEGATIVE_INFINITY

  /** `run` does a round, and calls `end` once, now or later. */
  constructor(run: (end: () => void) => void) {
    this.#run = run
  }

  get isRunning(): boolean {
    return this.#current !== null
  }

  /**
   * Calls `done` later, when a round has ended. Returns false, and never calls it, if there is nothing to wait for.
   * `insists` ignores the limit on rounds. `now` is in monotonic ms.
   */
  join(done: () => void, now: number, insists = false): boolean {
    const isOwed = this.#next.length > 0 || this.#spend(now) || insists
    if (this.#current === null) return isOwed && this.#begin([done])
    if (isOwed) this.#next.push(done)
    else this.#current.push(done)
    return true
  }

  #spend(now: number): boolean {
    const until = Math.max(this.#spentUntil, now - ROUNDS_SAVED_MAX * ROUND_MS) + ROUND_MS
    if (until <= now) this.#spentUntil = until
    return until <= now
  }

  /** Returns false if the round has ended at once. */
  #begin(waiting: (() => void)[]): boolean {
    let isOver = false
    this.#run(() => {
      isOver = true
      if (this.#current === waiting) this.#end(waiting)
    })
    if (!isOver) this.#current = waiting
    return !isOver
  }

  #end(waiting: readonly (() => void)[]): void {
    const next = this.#next
    this.#current = null
    this.#next = []
    const hasNext = next.length > 0 && this.#begin(next)
    for (const done of hasNext ? waiting : [...waiting, ...next]) done()
  }
}
