/**
 * Measures when the tester or one of its processes did not get the CPU. An outage at such a time says nothing about kv.
 * A node that computes or blocks for too long is not stalled in this sense.
 */
import {readFileSync} from 'node:fs'
import {LEASE_MS_DEFAULT} from '../../../constants.ts'
import {CHAOS_RECORD_KEPT_MS} from '../limits.ts'
import type {Period} from './moments.ts'

const WINDOW_MS = 1_000
/** A thread is starved if it waits for a processor for more than this share of a window. */
const WAIT_SHARE_MAX = 0.5

/** By pid: how many ms its main thread has waited for a processor so far. */
type Waits = ReadonlyMap<number, number>

export class Stalls {
  readonly periods: Period[] = []
  readonly #looks: {readonly atMs: number; readonly waits: Waits}[] = []

  /** Call this many times within a lease. A late call is a stall too, because all links pass through this thread. */
  look(atMs: number, waits: Waits): void {
    const looks = this.#looks
    const lastMs = looks.at(-1)?.atMs ?? atMs
    looks.push({atMs, waits})
    while (looks[0]!.atMs < atMs - WINDOW_MS) looks.shift()
    const first = looks[0]!
    const isStarved = [...waits].some(([pid, ms]) => ms - (first.waits.get(pid) ?? ms) > WAIT_SHARE_MAX * WINDOW_MS)
    if (isStarved) this.#add(first.atMs, atMs)
    else if (atMs - lastMs > LEASE_MS_DEFAULT) this.#add(lastMs, atMs)
  }

  #add(beganMs: number, endedMs: number): void {
    const {periods} = this
    const joined = (periods.at(-1)?.endedMs ?? -Infinity) >= beganMs ? periods.pop()!.beganMs : beganMs
    periods.push({beganMs: Math.min(joined, beganMs), endedMs})
    while (periods[0]!.endedMs < endedMs - CHAOS_RECORD_KEPT_MS) periods.shift()
  }
}

export function processorWaits(pids: readonly number[]): Waits {
  const waits = new Map<number, number>()
  for (const pid of pids) {
    try {
      waits.set(pid, Number(readFileSync(`/proc/${pid}/schedstat`, 'latin1').split(' ')[1]) / 1e6)
    } catch {
      // The process has just ended, or the system is not Linux.
    }
  }
  return waits
}
