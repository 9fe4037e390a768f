/**
 * The events in the report: joins, failovers, faults and unexpected replies. The list is bounded, and further events
 * are only counted.
 */
import type {Clock} from '../workload/types.ts'

/** The report lists at most this many events, and counts the rest. */
const CHAOS_EVENTS_MAX = 5_000

export class Events {
  readonly list: {readonly atMs: number; readonly text: string}[] = []
  readonly #clock: Clock
  #dropped = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  readonly add = (text: string): void => {
    if (this.list.length < CHAOS_EVENTS_MAX) this.list.push({atMs: Math.round(this.#clock.now()), text})
    else {
      this.#dropped++
      this.list[CHAOS_EVENTS_MAX - 1] = {
        atMs: Math.round(this.#clock.now()),
        text: `${this.#dropped + 1} more events; the last: ${text}`,
      }
    }
  }
}
