/**
 * The event loop of a simulated process: it decides which inputs share a turn. A node sends and writes its records at
 * the end of a turn, so a later input of the same turn meets changes that are in memory only. The busier a real process
 * is, the more inputs each of its turns has.
 */
import type {Schedule} from './schedule.ts'

export interface LoopOwner {
  beginTurn(): void
  runInput(run: () => void): void
  endTurn(): void
}

export class SimLoop {
  isPaused = false
  readonly #schedule: Schedule
  readonly #turnMs: number
  readonly #owner: LoopOwner
  readonly #waiting: (() => void)[] = []
  #isPlanned = false

  /** Inputs gather for `turnMs` and then make one turn. With 0 each input is a turn, at once. */
  constructor(schedule: Schedule, turnMs: number, owner: LoopOwner) {
    this.#schedule = schedule
    this.#turnMs = turnMs
    this.#owner = owner
  }

  enter(run: () => void): void {
    if (this.isPaused || this.#turnMs > 0) {
      this.#waiting.push(run)
      return this.#plan()
    }
    this.#owner.beginTurn()
    this.#owner.runInput(run)
    this.#owner.endTurn()
  }

  /** Removes and returns the inputs that have not run. */
  takeWaiting(): (() => void)[] {
    return this.#waiting.splice(0)
  }

  #plan(): void {
    if (this.isPaused || this.#isPlanned) return
    this.#isPlanned = true
    this.#schedule.after(this.#turnMs, () => {
      this.#isPlanned = false
      if (!this.isPaused && this.#waiting.length > 0) this.#runWaiting()
    })
  }

  #runWaiting(): void {
    this.#owner.beginTurn()
    // An input may pause or end the process.
    while (!this.isPaused && this.#waiting.length > 0) this.#owner.runInput(this.#waiting.shift()!)
    this.#owner.endTurn()
  }
}
