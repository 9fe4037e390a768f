/**
 * Records what clients saw in each second, and when a key was unavailable. An outage lasts from the first attempt that failed or had to wait until the next
 * good reply. Its length is known only for keys that are tried repeatedly. While all nodes are down no key is tried that often, so every attempt also
 * counts for `ALL_KEYS`. A lost node makes hundreds of keys unavailable at once, so outages that begin or end together count as one, with the length of the worst key.
 */
import {CHAOS_OUTAGE_MS} from '../limits.ts'
import type {Ended} from '../../workload/sender.ts'
import type {FaultKind, FaultRecord} from '../driver.ts'
import type {Outage, Sample} from '../run-record.ts'

const ALL_KEYS = 'all keys'
/** Outages that begin or end within this time of each other are one: the worst key stands for all. */
const CHAOS_OUTAGE_SPAN_MS = 1_000
/** A fault that ended so long before an outage may still be its cause. */
const AFTERMATH_MS = 2_000
/** Between two attempts of an outage. */
const GAP_MS_MAX = 500
/** Faults that are looked through for those at a time; older ones have long ended. */
const FAULTS_LOOKED_AT = 40
/** Outages that a later one may still belong to. */
const OPEN_OUTAGES = 8

interface KeyState {
  okEndMs: number
  /** When the first attempt since then began that came to nothing; Infinity: there was none. */
  failedSinceMs: number
  /** When the last attempt ended. */
  triedMs: number
}

interface Counters {
  ok: number
  failed: number
  unknown: number
}

export class Meter {
  readonly samples: Sample[] = []
  readonly outages: Outage[] = []
  readonly #faults: () => readonly FaultRecord[]
  readonly #keys = new Map<string, KeyState>()
  #counters: Counters = {ok: 0, failed: 0, unknown: 0}
  #latencies: number[] = []

  constructor(faults: () => readonly FaultRecord[]) {
    this.#faults = faults
  }

  ended({key, outcome, span, isWait}: Ended): void {
    this.#counters[outcome]++
    const {endMs = 0} = span
    // Who waited for another client was answered when there was something to say.
    const startMs = isWait && outcome === 'ok' ? endMs : (span.startMs ?? 0)
    if (outcome === 'ok') this.#latencies.push(endMs - startMs)
    this.#attempt(key, outcome === 'ok', startMs, endMs)
    this.#attempt(ALL_KEYS, outcome === 'ok', startMs, endMs)
  }

  /** Closes a second. */
  sample(atMs: number): Sample {
    const sorted = Float64Array.from(this.#latencies).sort()
    const at = (share: number): number => round(sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))])
    const sample = {atMs: Math.round(atMs), ...this.#counters, p50Ms: at(0.5), p99Ms: at(0.99), maxMs: at(1)}
    this.samples.push(sample)
    this.#counters = {ok: 0, failed: 0, unknown: 0}
    this.#latencies = []
    return sample
  }

  #attempt(key: string, isOk: boolean, startMs: number, endMs: number): void {
    let state = this.#keys.get(key)
    if (!state) this.#keys.set(key, (state = {okEndMs: 0, failedSinceMs: Infinity, triedMs: startMs}))
    // A long time without an attempt does not show that the key was away.
    if (startMs - state.triedMs > GAP_MS_MAX) state.failedSinceMs = Infinity
    state.triedMs = Math.max(state.triedMs, endMs)
    const beganMs = Math.max(Math.min(state.failedSinceMs, startMs), state.okEndMs)
    state.failedSinceMs = isOk ? Infinity : beganMs
    if (!isOk) return
    state.okEndMs = endMs
    if (endMs - beganMs >= CHAOS_OUTAGE_MS) this.#outage(key, beganMs, endMs)
  }

  #outage(key: string, beganMs: number, endedMs: number): void {
    const {outages} = this
    for (let i = outages.length - 1; i >= Math.max(0, outages.length - OPEN_OUTAGES); i--) {
      const known = outages[i]!
      const apartMs = Math.min(Math.abs(known.beganMs - beganMs), Math.abs(known.endedMs - endedMs))
      if (apartMs > CHAOS_OUTAGE_SPAN_MS) continue
      if (endedMs - beganMs > known.endedMs - known.beganMs) outages[i] = this.#describe(key, beganMs, endedMs)
      return
    }
    outages.push(this.#describe(key, beganMs, endedMs))
  }

  #describe(key: string, beganMs: number, endedMs: number): Outage {
    const during = new Set<FaultKind>()
    for (const fault of this.#faults().slice(-FAULTS_LOOKED_AT)) {
      const isOver = fault.endedMs !== null && fault.endedMs + AFTERMATH_MS < beganMs
      if (!isOver && fault.beganMs <= endedMs && fault.error === '') during.add(fault.kind)
    }
    return {beganMs: Math.round(beganMs), endedMs: Math.round(endedMs), key, during: [...during]}
  }
}

function round(ms: number | undefined): number {
  return ms === undefined ? 0 : Math.round(ms * 100) / 100
}
