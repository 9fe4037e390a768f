/**
 * Measures when the tester or one of its processes did not get the CPU. An outage that such a process causes says
 * nothing about kv. A node that computes or blocks for too long is not stalled in this sense.
 */
import {LEASE_MS_DEFAULT} from '../../../constants.ts'
import {CHAOS_RECORD_KEPT_MS} from '../limits.ts'
import type {Period} from './moments.ts'

/** The name of the tester's own process. All links pass through it, so it is on every route. */
export const TESTER = 'tester'
const WINDOW_MS = 1_000
/** A thread is starved if it waits for a processor for more than this share of a window. */
const WAIT_SHARE_MAX = 0.5

export interface Stall extends Period {
  /** A node, a proxy or TESTER. */
  readonly name: string
}

/** By name: how many ms the process's main thread has waited for a processor so far. */
type Waits = ReadonlyMap<string, number>

export class Stalls {
  /** In the order of their ends. */
  readonly periods: Stall[] = []
  /** The time so far in which any process was stalled. */
  totalMs = 0
  readonly #looks: {readonly atMs: number; readonly waits: Waits}[] = []

  /** Call this many times within a lease. A late call is a stall of the tester. */
  look(atMs: number, waits: Waits): void {
    const looks = this.#looks
    const lastMs = looks.at(-1)?.atMs ?? atMs
    looks.push({atMs, waits})
    while (looks[0]!.atMs < atMs - WINDOW_MS) looks.shift()
    const first = looks[0]!
    for (const [name, ms] of waits) {
      const waitedMs = ms - (first.waits.get(name) ?? ms)
      // Linux counts a wait only when it is over, so a long one has begun before the window.
      if (waitedMs > WAIT_SHARE_MAX * WINDOW_MS) this.#add(name, Math.min(first.atMs, atMs - waitedMs), atMs)
    }
    if (atMs - lastMs > LEASE_MS_DEFAULT) this.#add(TESTER, lastMs, atMs)
  }

  #add(name: string, beganMs: number, endedMs: number): void {
    const {periods} = this
    this.totalMs += endedMs - Math.max(beganMs, periods.at(-1)?.endedMs ?? beganMs)
    const at = periods.findLastIndex((stall) => stall.name === name && stall.endedMs >= beganMs)
    const joinedMs = at < 0 ? beganMs : periods.splice(at, 1)[0]!.beganMs
    periods.push({name, beganMs: Math.min(joinedMs, beganMs), endedMs})
    while (periods[0]!.endedMs < endedMs - CHAOS_RECORD_KEPT_MS) periods.shift()
  }
}
