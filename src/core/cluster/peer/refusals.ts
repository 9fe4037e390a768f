/**
 * The refusals that a peer has not acknowledged yet. A stream that breaks forgets its messages, but must not forget
 * these: the peer would take the next acknowledgement to mean that its records were applied.
 */

interface Refusal {
  readonly body: Buffer
  /** The seq of the packet that completes this refusal, or Infinity until that packet is sealed. */
  seq: number
}

export class Refusals {
  #open: Refusal[] = []

  get isEmpty(): boolean {
    return this.#open.length === 0
  }

  /** Adds a refusal. `body` is not copied, so it must not change. */
  add(body: Buffer): void {
    this.#open.push({body, seq: Number.POSITIVE_INFINITY})
  }

  /** Notes that all refusals added so far are in sealed packets up to this seq. */
  sealed(seq: number): void {
    for (let i = this.#open.length - 1; i >= 0 && this.#open[i]!.seq > seq; i--) this.#open[i]!.seq = seq
  }

  acked(seq: number): void {
    if (this.#open.length > 0) this.#open = this.#open.filter((refusal) => refusal.seq > seq)
  }

  takeAll(): Buffer[] {
    return this.#open.splice(0).map(({body}) => body)
  }
}
