/**
 * Keeps the subscriber counts right while `kv proxy` moves subscribers off a stopping node. Applications act on those
 * counts: Socket.IO waits for as many answers as PUBSUB NUMSUB reports servers.
 *
 * The old node reports a subscription that leaves as +1, and the new node reports its arrival as -1. Each sends that in
 * the packet that changes its own count (roster.ts), so the sum stays the same in whichever order the two arrive.
 */
import {DATABASE_PATIENCE_MS} from '../../../constants.ts'
import {hearsWrites} from '../session/subscriptions.ts'

export const LEAVES = 1
export const ARRIVES = -1

/** A subscriber that has not arrived by then has disconnected, or its proxy has ended. */
const ARRIVAL_MS = DATABASE_PATIENCE_MS
/** The old node sends its report first. If that is this much later than the new node's, it is lost. */
const OVERTAKEN_MS = 1_000

export class MovingSubscribers {
  /** The subscriptions that have left minus those that have arrived, by kind and name. No entry is 0. */
  readonly counts: readonly Map<string, number>[] = [new Map(), new Map(), new Map()]
  /** How many of the names may get the keyspace notification of a write (as `Registry.eventNames`). */
  eventNames = 0
  /** When each entry of `counts` last changed, in monotonic ms. */
  readonly #changedAt: readonly Map<string, number>[] = [new Map(), new Map(), new Map()]

  add(kind: number, name: string, change: number, now: number): void {
    const counts = this.counts[kind]!
    const count = (counts.get(name) ?? 0) + change
    if (hearsWrites(kind, name)) this.eventNames += Number(count !== 0) - Number(counts.has(name))
    if (count === 0) {
      counts.delete(name)
      this.#changedAt[kind]!.delete(name)
    } else {
      counts.set(name, count)
      this.#changedAt[kind]!.set(name, now)
    }
  }

  /** Forgets the moves of which only one report has come. */
  expire(now: number): void {
    for (const [kind, counts] of this.counts.entries()) {
      for (const [name, count] of counts) {
        const age = now - this.#changedAt[kind]!.get(name)!
        if (age > (count > 0 ? ARRIVAL_MS : OVERTAKEN_MS)) this.add(kind, name, -count, now)
      }
    }
  }
}
