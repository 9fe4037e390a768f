/**
 * Records what clients saw in each second, and when a key was unavailable. An outage lasts from the first attempt that
 * failed or had to wait until the next good reply. Its length is known only for keys that are tried repeatedly. While
 * all nodes are down no key is tried that often, so every attempt also counts for `ALL_KEYS`. A lost node makes
 * hundreds of keys unavailable at once, so outages that begin or end together count as one, with the length of the
 * worst key.
 */
import {CHAOS_OUTAGE_MS} from '../limits.ts'
import {formatAddress} from '../../../base/address.ts'
import type {Ended} from '../../workload/sender.ts'
import type {Outcome} from '../../workload/types.ts'
import type {Driver, FaultKind} from '../driver.ts'
import type {Outage, Sample} from '../run-record.ts'

const ALL_KEYS = 'all keys'
/** Outages that begin or end within this time of each other are one: the worst key stands for all. */
const CHAOS_OUTAGE_SPAN_MS = 1_000
/** A fault that ended at most this long before an outage may still be its cause. */
const AFTERMATH_MS = 2_000
/** The longest gap between two attempts of the same outage. */
const GAP_MS_MAX = 500
/** Queues come and go, so a key that no client tries for this long is forgotten. No attempt takes as long. */
const IDLE_MS_MAX = 300_000
/** Forgetting idle keys scans all keys, so it runs only once in this many samples. */
const FORGET_EVERY_SAMPLES = 60
/** Only this many recent faults are considered as causes of an outage. Older ones have long ended. */
const FAULTS_LOOKED_AT = 40
/** A new outage may be merged with any of this many latest ones. */
const OPEN_OUTAGES = 8
const ENDINGS = {ok: 'answered by', failed: 'refused by', unknown: 'unanswered by'} as const

interface Attempt {
  readonly outcome: Outcome
  readonly startMs: number
  readonly endMs: number
  /** The address of the last node that the attempt reached, unless that node redirected it. */
  readonly node: string | undefined
}

interface KeyState {
  okEndMs: number
  /** The start of the first unsuccessful attempt since `okEndMs`, or Infinity if there was none. */
  failedSinceMs: number
  /** When the last attempt ended. */
  triedMs: number
  /** Counts the attempts since `failedSinceMs`, by how they ended. */
  attempts: Record<string, number> | null
}

interface Counters {
  ok: number
  failed: number
  unknown: number
}

export class Meter {
  readonly samples: Sample[] = []
  readonly outages: Outage[] = []
  readonly #cluster: Pick<Driver, 'faults' | 'places'>
  readonly #keys = new Map<string, KeyState>()
  #counters: Counters = {ok: 0, failed: 0, unknown: 0}
  #latencies: number[] = []

  constructor(cluster: Pick<Driver, 'faults' | 'places'>) {
    this.#cluster = cluster
  }

  /** The number of keys that it remembers. */
  get held(): number {
    return this.#keys.size
  }

  ended({key, outcome, span, isWait}: Ended): void {
    this.#counters[outcome]++
    const {endMs = 0} = span
    // A blocking request waits for another client, so its duration is not latency.
    const startMs = isWait && outcome === 'ok' ? endMs : (span.startMs ?? 0)
    if (outcome === 'ok') this.#latencies.push(endMs - startMs)
    const attempt = {outcome, startMs, endMs, node: span.node}
    this.#attempt(key, attempt)
    this.#attempt(ALL_KEYS, attempt)
  }

  /** Records the sample for the second that ends now, and resets the counters. */
  sample(atMs: number): Sample {
    const sorted = Float64Array.from(this.#latencies).sort()
    const at = (share: number): number => round(sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))])
    const sample = {atMs: Math.round(atMs), ...this.#counters, p50Ms: at(0.5), p99Ms: at(0.99), maxMs: at(1)}
    this.samples.push(sample)
    this.#counters = {ok: 0, failed: 0, unknown: 0}
    this.#latencies = []
    if (this.samples.length % FORGET_EVERY_SAMPLES === 0) this.#forgetIdleKeys(atMs)
    return sample
  }

  #forgetIdleKeys(atMs: number): void {
    for (const [key, {triedMs}] of this.#keys) if (atMs - triedMs > IDLE_MS_MAX) this.#keys.delete(key)
  }

  #attempt(key: string, attempt: Attempt): void {
    const {outcome, startMs, endMs} = attempt
    let state = this.#keys.get(key)
    if (!state) this.#keys.set(key, (state = {okEndMs: 0, failedSinceMs: Infinity, triedMs: startMs, attempts: null}))
    // A long time without an attempt does not show that the key was unavailable.
    if (startMs - state.triedMs > GAP_MS_MAX) state.failedSinceMs = Infinity
    state.triedMs = Math.max(state.triedMs, endMs)
    const beganMs = Math.max(Math.min(state.failedSinceMs, startMs), state.okEndMs)
    if (state.failedSinceMs === Infinity) state.attempts = null
    state.failedSinceMs = outcome === 'ok' ? Infinity : beganMs
    if (outcome !== 'ok') return void this.#count(state, attempt)
    state.okEndMs = endMs
    if (endMs - beganMs < CHAOS_OUTAGE_MS) return
    const span = {beganMs: Math.round(beganMs), endedMs: Math.round(endMs)}
    this.#add({...span, key, during: this.#faultsBetween(beganMs, endMs), attempts: this.#count(state, attempt)})
  }

  #count(state: KeyState, {outcome, node}: Attempt): Outage['attempts'] {
    const name = this.#cluster.places.find(({address}) => formatAddress(address) === node)?.name ?? node
    const ending = name === undefined ? 'reached no master' : `${ENDINGS[outcome]} ${name}`
    const attempts = (state.attempts ??= {})
    attempts[ending] = (attempts[ending] ?? 0) + 1
    return attempts
  }

  #add(outage: Outage): void {
    const {beganMs, endedMs} = outage
    const {outages} = this
    for (let i = outages.length - 1; i >= Math.max(0, outages.length - OPEN_OUTAGES); i--) {
      const known = outages[i]!
      const apartMs = Math.min(Math.abs(known.beganMs - beganMs), Math.abs(known.endedMs - endedMs))
      if (apartMs > CHAOS_OUTAGE_SPAN_MS) continue
      if (endedMs - beganMs > known.endedMs - known.beganMs) outages[i] = outage
      return
    }
    outages.push(outage)
  }

  #faultsBetween(beganMs: number, endedMs: number): FaultKind[] {
    const during = new Set<FaultKind>()
    for (const fault of this.#cluster.faults.slice(-FAULTS_LOOKED_AT)) {
      const isOver = fault.endedMs !== null && fault.endedMs + AFTERMATH_MS < beganMs
      if (!isOver && fault.beganMs <= endedMs && fault.error === '') during.add(fault.kind)
    }
    return [...during]
  }
}

function round(ms: number | undefined): number {
  return ms === undefined ? 0 : Math.round(ms * 100) / 100
}
