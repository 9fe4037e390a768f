/**
 * Counts requests by key while `kv keys` asks for it, under any eviction policy. A request counts for its first key.
 *
 * A count takes bounded time and memory. The more requests it has seen, the smaller the fraction that it samples. When
 * its table is full, it drops the colder half. A hot key stays, and keeps its count.
 */
import {Prng} from '../../../base/prng.ts'
import type {HotKeyReport, KeyQuery} from '../../../base/monitoring/key-report.ts'
import type {Request} from '../../../resp/request.ts'
import type {Command} from '../command/command.ts'
import type {KeyNames} from '../../storage/keyspace/key-names.ts'

export const COUNTS_MAX = 4
const KEYS_MAX = 2_048
/** After every this many samples, the number of requests that one sample represents grows by one. */
const SAMPLES_PER_WEIGHT = 2_000

export class KeyCount {
  /** Unix ms. */
  readonly #since: number
  readonly #ms: number
  readonly #names: KeyNames
  readonly #top: number
  readonly #random: Prng
  /** The request counts, keyed by database and key name. */
  readonly #counts = new Map<string, number>()
  #requests = 0
  #samples = 0
  #weight = 1
  /** How long the count ran, or 0 while it is still running. */
  #tookMs = 0

  constructor(names: KeyNames, {top}: KeyQuery, ms: number, now: number, seed: number) {
    this.#names = names
    this.#top = top
    this.#ms = ms
    this.#since = now
    this.#random = new Prng(seed)
  }

  /** Null while the count is still running. */
  get report(): HotKeyReport | null {
    if (this.#tookMs === 0) return null
    const hottest = [...this.#counts].sort(([, a], [, b]) => b - a).slice(0, this.#top)
    const keys = hottest.map(([id, requests]) => {
      const space = id.indexOf(' ')
      return {db: space === 0 ? null : Number(id.slice(0, space)), key: id.slice(space + 1), requests}
    })
    return {ms: this.#tookMs, requests: this.#requests, keys}
  }

  add({buf, off, len}: Request, i: number): void {
    // Sample at random, not every n-th request, because clients often repeat a fixed sequence of keys.
    const weight = this.#weight
    if (weight > 1 && this.#random.below(weight) !== 0) return
    if (++this.#samples % SAMPLES_PER_WEIGHT === 0) this.#weight++
    const names = this.#names
    if (!names.select(buf, off[i]!, len[i]!)) return
    this.#requests += weight
    const id = `${names.db ?? ''} ${names.name}`
    this.#counts.set(id, (this.#counts.get(id) ?? 0) + weight)
    if (this.#counts.size > KEYS_MAX) this.#dropColder()
  }

  /** Returns false once the count's time is over, or if the clock was set back. */
  goesOn(now: number): boolean {
    if (now - this.#since >= this.#ms || now < this.#since) this.#tookMs = Math.max(now - this.#since, this.#ms)
    return this.#tookMs === 0
  }

  #dropColder(): void {
    const median = Uint32Array.from(this.#counts.values()).sort()[KEYS_MAX / 2]!
    for (const [id, count] of this.#counts)
      if (count <= median && this.#counts.size > KEYS_MAX / 2) this.#counts.delete(id)
  }
}

export class HotKeys {
  isOn = false
  #counts: KeyCount[] = []

  /** Returns false if too many counts are already running. */
  start(count: KeyCount): boolean {
    if (this.#counts.length === COUNTS_MAX) return false
    this.#counts.push(count)
    return (this.isOn = true)
  }

  count(command: Command, request: Request): void {
    const first = command.firstKeyOf(request)
    if (first > 0 && first < request.argc) for (const count of this.#counts) count.add(request, first)
  }

  /** `now`: Unix ms. */
  tick(now: number): void {
    if (!this.isOn) return
    this.#counts = this.#counts.filter((count) => count.goesOn(now))
    this.isOn = this.#counts.length > 0
  }
}
