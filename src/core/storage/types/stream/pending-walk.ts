/** Iterates in batches over the pending entries of a group or consumer. The stream's node may move between batches. */
import {CONSUMER_PENDING_ID_AT, PartName} from './part-name.ts'
import {readId} from './id.ts'
import {pendingAt} from './part-value.ts'
import type {Id} from './id.ts'
import type {Consumer, Pending} from './part-value.ts'
import type {StreamStore} from './stream-store.ts'

export interface PendingRange {
  readonly group: number
  /** The consumer whose pending entries are wanted, or null for those of the whole group. */
  readonly consumer: Consumer | null
  readonly first: Id
  readonly last: Id
  readonly count: number
  /** Entries that were delivered after this time (Unix ms) are skipped. */
  readonly until: number
}

export class PendingWalk {
  given = 0
  readonly #store: StreamStore
  readonly #range: PendingRange
  readonly #visit: (pending: Pending) => void
  /** The name at which the next step continues, and the last name in the range. */
  readonly #next = new PartName()
  readonly #end = new PartName()
  readonly #name = new PartName()

  constructor(store: StreamStore, range: PendingRange, visit: (pending: Pending) => void) {
    const {group, consumer, first, last} = range
    this.#store = store
    this.#range = range
    this.#visit = visit
    if (consumer === null) {
      this.#next.pending(group, first)
      this.#end.pending(group, last)
    } else {
      this.#next.pendingOf(group, consumer.number, first)
      this.#end.pendingOf(group, consumer.number, last)
    }
  }

  /** Visits about `budget` pending entries. Returns the remaining budget, which is 0 or less if there may be more. */
  step(node: number, budget: number): number {
    const {cursor} = this.#store
    const {count, until} = this.#range
    let left = budget
    let isThere = cursor.seek(node, this.#next)
    for (; isThere && this.given < count && cursor.at.compare(this.#end) <= 0; isThere = cursor.forward()) {
      cursor.at.readName(this.#next)
      if (left <= 0) return left
      left -= 0.2
      const pending = this.#read(node)
      if (pending === null || pending.time > until) continue
      this.#visit(pending)
      this.given++
      left -= 0.8
    }
    return Math.max(left, 1)
  }

  /**
   * Reads the pending entry at the cursor. A consumer's list holds only ids, so the details come from the group's list.
   */
  #read(node: number): Pending | null {
    const {cursor} = this.#store
    const {group, consumer} = this.#range
    if (consumer === null) return pendingAt(cursor, this.#name, group)
    return this.#store.pending(node, group, readId(this.#next.bytes, CONSUMER_PENDING_ID_AT))
  }
}
