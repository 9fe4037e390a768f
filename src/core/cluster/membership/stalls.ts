/**
 * Stalls of this node: times in which its event loop did not turn, for example during a long command or a garbage collection.
 *
 * After a stall the timers run before the sockets are read, so every peer looks silent and every wait looks overdue.
 * Timeouts therefore count only the time in which this node was running. A lease never does: it runs out in real time.
 */
import {HEARTBEAT_MS} from '../../../constants.ts'

/** The part of a gap between two ticks that exceeds this is a stall. So a node whose every turn is slow still times out. */
const TICK_GAP_MS_MAX = HEARTBEAT_MS
/** Longer than every timeout that discounts stalls. */
const REMEMBERED_MS = 60_000

interface Stall {
  readonly endedAt: number
  readonly ms: number
}

/** All times are monotonic ms. */
export class Stalls {
  /** Newest first. */
  readonly #own: Stall[] = []
  #tickedAt: number

  constructor(now: number) {
    this.#tickedAt = now
  }

  tick(now: number): void {
    const own = this.#own
    const ms = this.#sinceLastTick(now)
    if (ms > 0) own.unshift({endedAt: now, ms})
    while (own.length > 0 && now - own.at(-1)!.endedAt > REMEMBERED_MS) own.pop()
    this.#tickedAt = now
  }

  /** The moment since which this node has been running for `ms`. A wait that began before it has timed out. */
  ago(ms: number, now: number): number {
    let then = now - ms - this.#sinceLastTick(now)
    for (const stall of this.#own) {
      if (stall.endedAt <= then) break
      then -= stall.ms
    }
    return then
  }

  /** The length of a stall that no tick has recorded yet. */
  #sinceLastTick(now: number): number {
    return Math.max(0, now - this.#tickedAt - TICK_GAP_MS_MAX)
  }
}
