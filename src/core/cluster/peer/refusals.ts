/**
 * The refusals that a peer has not acknowledged yet. A stream that breaks forgets its messages, but must not forget
 * these: the peer would take the next acknowledgement to mean that its records were applied.
 */

interface Refusal {
  readonly body: Buffer
  /** Of the packet that ends it; Infinity until that is sealed. */
  seq: number
}

export class Refusals {
  #open: Refusal[] = []

  get isEmpty(): boolean {
    return this.#open.length === 0
  }

  /** The bytes are kept. */
  add(body: Buffer): void {
    this.#open.push({body, seq: Number.POSITIVE_INFINITY})
  }

  /** All of them are in the packets up to this one. */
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
