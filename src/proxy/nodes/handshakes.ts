/**
 * Limits the handshakes that are under way. When a node dies, all its sessions dial at once. Thousands would overflow
 * the other nodes' listen queues, and time out behind each other.
 */

const HANDSHAKES_MAX = 128

interface Waiter {
  wake(): void
}

export class Handshakes {
  #count = 0
  readonly #waiting = new Set<Waiter>()

  /** True if a handshake may start now. Otherwise the waiter is queued, and woken when a handshake ends. */
  mayBegin(waiter: Waiter): boolean {
    const mayBegin = this.#count < HANDSHAKES_MAX
    if (mayBegin) this.#waiting.delete(waiter)
    else this.#waiting.add(waiter)
    return mayBegin
  }

  begin(): void {
    this.#count++
  }

  end(): void {
    this.#count--
    const [next] = this.#waiting
    if (next === undefined) return
    this.#waiting.delete(next)
    next.wake()
  }

  forget(waiter: Waiter): void {
    this.#waiting.delete(waiter)
  }
}
