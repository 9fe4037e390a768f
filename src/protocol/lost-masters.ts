/**
 * A sender's count of the masters that its unanswered requests have outlived. A request may be what kills its masters,
 * so after two of them it is *spent*: the next master only looks for its receipt.
 *
 * The sender cannot tell a crash from a broken network, nor always a new master from one that it had not heard of. So
 * after exactly two losses it lets the next master decide (core/cluster/map/failed-masters.ts). After a third loss, or
 * a master that was too busy, the request never runs again.
 */
import type {BatchHeader} from './batch-header.ts'

export class LostMasters {
  /** These count the unanswered requests, from the front, that have outlived at least one, two and three masters. */
  #onceCount = 0
  #twiceCount = 0
  #thriceCount = 0
  /** When the oldest of these requests was sent, in monotonic ms. */
  #sentAt = 0

  get isAnySpent(): boolean {
    return this.#twiceCount > 0
  }

  /**
   * Records that a master was lost with the first `count` requests, which were sent at `sentAt`. One that was too busy
   * counts as three.
   */
  add(count: number, sentAt: number, wasTooBusy = false): void {
    if (this.#onceCount === 0) this.#sentAt = sentAt
    this.#thriceCount = Math.max(this.#thriceCount, wasTooBusy ? count : Math.min(count, this.#twiceCount))
    this.#twiceCount = Math.max(this.#twiceCount, wasTooBusy ? count : Math.min(count, this.#onceCount))
    this.#onceCount = Math.max(this.#onceCount, count)
  }

  /** Records that the first `count` requests have their replies, or were given up. */
  answered(count: number): void {
    this.#onceCount = Math.max(0, this.#onceCount - count)
    this.#twiceCount = Math.max(0, this.#twiceCount - count)
    this.#thriceCount = Math.max(0, this.#thriceCount - count)
  }

  /** Marks the spent requests in a header whose `first` and `waitedMs` are set. */
  mark(header: BatchHeader, now: number): void {
    header.spentEnd = header.first + this.#twiceCount
    header.mayRunOnceMore = this.#twiceCount > 0 && this.#thriceCount === 0
    if (header.mayRunOnceMore) header.waitedMs = Math.max(0, Math.ceil(now - this.#sentAt))
  }
}
