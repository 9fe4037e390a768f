/**
 * Latency statistics. The core reads no clock, so the driver times each chunk of a client's input, each slice of
 * background work and each turn of the loop. Commands are therefore sampled, one per chunk (see slowlog.ts). The sample
 * is the command's own time if the client waits for each reply, and its share of the pipeline's time otherwise.
 *
 * Each command keeps its own samples (command/latency-histogram.ts). This file keeps the events that took longer than
 * `latency-monitor-threshold`, for LATENCY LATEST, HISTORY and DOCTOR.
 */

/** The most samples kept for each event. As in Redis, there is at most one a second. */
const SAMPLES_MAX = 160
/** The most kinds of events that are kept. Only a handful exist. */
const EVENTS_MAX = 16

export interface LatencySample {
  /** Unix seconds. */
  readonly time: number
  /** The highest latency in that second, in whole ms. */
  readonly ms: number
}

export class LatencyEvent {
  readonly name: string
  samples: LatencySample[] = []
  /** The highest latency ever recorded for this event. */
  maxMs = 0

  constructor(name: string) {
    this.name = name
  }

  get latest(): LatencySample {
    return this.samples[this.samples.length - 1]!
  }

  add(time: number, ms: number): void {
    this.maxMs = Math.max(this.maxMs, ms)
    const last = this.samples.at(-1)
    if (last?.time === time) this.samples[this.samples.length - 1] = {time, ms: Math.max(last.ms, ms)}
    else this.samples.push({time, ms})
    if (this.samples.length > SAMPLES_MAX) this.samples.shift()
  }
}

export class LatencyMonitor {
  /** Events shorter than this are not recorded. 0 turns recording off. */
  thresholdMs = 0
  /** Whether commands keep latency histograms. INFO latencystats reports their `percentiles`. */
  isTracking = true
  percentiles: readonly number[] = [50, 99, 99.9]
  readonly #events = new Map<string, LatencyEvent>()

  get events(): readonly LatencyEvent[] {
    return [...this.#events.values()]
  }

  event(name: string): LatencyEvent | undefined {
    return this.#events.get(name)
  }

  /** Records an event that took `ms`, if that reaches the threshold. `name` is a key of `ADVICE`. */
  note(name: string, unixMs: number, ms: number): void {
    if (this.thresholdMs === 0 || ms < this.thresholdMs) return
    const event = this.#events.get(name) ?? new LatencyEvent(name)
    if (!this.#events.has(name) && this.#events.size >= EVENTS_MAX) return
    this.#events.set(name, event)
    event.add(Math.floor(unixMs / 1000), Math.round(ms))
  }

  /** Deletes the named events, or all if `names` is empty. Returns how many were deleted. */
  reset(names: readonly string[]): number {
    const wanted = names.length === 0 ? [...this.#events.keys()] : names
    return wanted.filter((name) => this.#events.delete(name)).length
  }
}

/** The explanation of each event, for LATENCY DOCTOR. */
export const ADVICE: Readonly<Record<string, string>> = {
  command:
    'Commands took long. SLOWLOG GET shows which: large hashes read in full, KEYS, FLUSHALL, or long pipelines, whose time counts as one.',
  'fast-command':
    'Commands that are always quick took long: the process did not get its core, or very long values were sent.',
  'background-work': 'Expiry, eviction, freeing or copying of buckets held the loop up.',
  'loop-stall': 'The event loop was delayed, for any reason: see which other event has the same times.',
  gc: 'The garbage collector of the JavaScript heap stopped the process. Data is not kept there: many clients or long pipelines are.',
}
