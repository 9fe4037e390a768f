/**
 * A full node's state for one master of its replicas: that master's last offer, and whether an answer is outstanding
 * (shared-eviction.ts).
 */
import {MESSAGE_EVICT} from '../peer/message.ts'
import {encodeEvict, type Evicted, type Offer, type Quota} from './eviction-messages.ts'
import {NO_QUOTA} from './quotas.ts'
import type {Link} from '../peer/link.ts'

/** A master that does not answer in this time counts as having nothing to evict, until it answers. */
const PATIENCE_MS = 500
/** One that had keys is still expected to answer for this long. */
const LATE_MS = 5000
/** Near the limit an offer is renewed this often. */
const RENEW_MS = 100
/** An older offer is not used. */
const OFFER_MS = 1000
const NOTHING: Offer = {order: 0, keyCount: 0, ranks: []}

export class Helper {
  offer = NOTHING
  readonly #link: Link
  #offeredAt = Number.NEGATIVE_INFINITY
  /** When it last said that it has keys, unless it has said otherwise since. */
  #hadKeysAt = Number.NEGATIVE_INFINITY
  #serial = 0
  /** How long the last request has been without an answer; null: it has one. */
  #waitedMs: number | null = null
  #isNeeded = false

  constructor(link: Link) {
    this.#link = link
  }

  /** The round cannot end, nor the next one begin, without its answer. */
  get isAwaited(): boolean {
    return this.#waitedMs !== null && this.#isNeeded && this.#link.isConnected
  }

  get hasKeys(): boolean {
    return this.offer.ranks.length > 0 && this.#link.isConnected
  }

  /** It has keys to evict, or may have. `now`: monotonic ms. */
  canHelp(now: number): boolean {
    return this.hasKeys || (this.#isUnknown(now) && this.#link.isConnected)
  }

  /** It had keys, and has been silent since. */
  isLate(now: number): boolean {
    return !this.hasKeys && now - this.#hadKeysAt < LATE_MS
  }

  ask(quota: Quota): void {
    this.#link.append(MESSAGE_EVICT, encodeEvict({...quota, serial: ++this.#serial}))
    this.#waitedMs = 0
    this.#isNeeded = quota.samples > 0
  }

  /** Asks for a new offer if it is time. */
  renew(now: number): void {
    if (!this.#link.isConnected || now - this.#offeredAt < RENEW_MS) return
    if (this.#waitedMs === null) this.ask(NO_QUOTA)
    this.#isNeeded ||= this.#isUnknown(now)
  }

  answered(answer: Evicted, now: number): void {
    this.offer = answer
    this.#offeredAt = now
    this.#hadKeysAt = answer.ranks.length > 0 ? now : Number.NEGATIVE_INFINITY
    if (answer.serial === this.#serial) this.#waitedMs = null
  }

  wait(ms: number, now: number): void {
    if (this.#waitedMs === null || (this.#waitedMs += ms) <= PATIENCE_MS) return
    this.offer = NOTHING
    this.#offeredAt = now
    this.#waitedMs = null
  }

  #isUnknown(now: number): boolean {
    return now - this.#offeredAt > OFFER_MS
  }
}
