/**
 * A client that the proxy has moved here may have messages in flight from any node. Waiting for them takes one call for
 * each pair of nodes, and a planned stop moves thousands of clients at once. So these clients share their rounds of
 * calls: every round that began after a client arrived covers that client.
 */

interface Round {
  readonly number: number
  readonly waiting: (() => void)[]
}

export class DeliveryRounds {
  readonly #run: (done: () => void) => void
  #latest: Round = {number: 0, waiting: []}
  /** The highest number of a round that has ended. */
  #endedNumber = 0

  /** `run` calls `done` later, when the messages that all nodes have published so far are delivered. */
  constructor(run: (done: () => void) => void) {
    this.#run = run
  }

  /** The number of the first round that covers a client who arrives now. */
  get nextNumber(): number {
    return this.#latest.number + 1
  }

  /** Returns false if this round or a later one has ended. Otherwise it calls `done` when one has. */
  waitsFor(number: number, done: () => void): boolean {
    if (number <= this.#endedNumber) return false
    if (number > this.#latest.number) this.#begin()
    this.#latest.waiting.push(done)
    return true
  }

  #begin(): void {
    const round: Round = (this.#latest = {number: this.nextNumber, waiting: []})
    this.#run(() => {
      this.#endedNumber = Math.max(this.#endedNumber, round.number)
      for (const done of round.waiting.splice(0)) done()
    })
  }
}
