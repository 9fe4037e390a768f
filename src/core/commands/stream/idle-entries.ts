/**
 * Finds the pending entries that one XREADGROUP with CLAIM takes over. They are ordered by id, so this reads all of a
 * group's. A blocked client searches again only when an entry may have become idle for long enough, not after each
 * change of the stream.
 */
import {ID_MAX} from '../../storage/types/stream/id.ts'
import {PendingWalk} from '../../storage/types/stream/pending-walk.ts'
import type {Context} from '../../execution/context.ts'
import type {Pending} from '../../storage/types/stream/part-value.ts'

export class IdleEntries {
  /** Unix ms before which no further entry can be claimed. */
  dueAt: number
  readonly #c: Context
  readonly #idleMs: number
  readonly #isDue: boolean

  constructor(c: Context, idleMs: number) {
    const {blocking} = c.engine
    const knownDueAt = blocking.isRetrying ? (blocking.of(c.session)?.retryAt ?? 0) : 0
    this.#c = c
    this.#idleMs = idleMs
    this.#isDue = knownDueAt <= c.now
    this.dueAt = this.#isDue ? c.now + idleMs : knownDueAt
  }

  /**
   * Up to `count` claimable entries of the open stream, the longest idle first. Deleted entries stay with their
   * consumers.
   */
  find(group: number, count: number): Pending[] {
    if (!this.#isDue) return []
    const {types, node, now} = this.#c
    const found: Pending[] = []
    const range = {group, consumer: null, first: 0n, last: ID_MAX, count: Infinity, until: Infinity}
    new PendingWalk(types.streams, range, (pending) => {
      const dueAt = pending.time + this.#idleMs
      if (dueAt > now) this.dueAt = Math.min(this.dueAt, dueAt)
      else found.push(pending)
    }).step(node, Infinity)
    const claimed: Pending[] = []
    for (const pending of found.sort((a, b) => a.time - b.time)) {
      if (claimed.length === count) break
      if (types.streams.hasEntry(node, pending.id)) claimed.push(pending)
    }
    return claimed
  }
}
