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
/** A silent master that last reported keys to evict counts as late for this long after that report. */
const LATE_MS = 5000
/** While this node is near its memory limit, it requests a new offer at this interval. */
const RENEW_MS = 100
/** After this time an offer is outdated, and the master's state counts as unknown. */
const OFFER_MS = 1000
const NOTHING: Offer = {order: 0, keyCount: 0, ranks: []}

export class Helper {
  offer = NOTHING
  readonly #link: Link
  #offeredAt = Number.NEGATIVE_INFINITY
  /** When the master last reported keys to evict. -Infinity if its latest answer had none. */
  #hadKeysAt = Number.NEGATIVE_INFINITY
  #serial = 0
  /** How long the last request has been unanswered, or null if it was answered. */
  #waitedMs: number | null = null
  #isNeeded = false

  constructor(link: Link) {
    this.#link = link
  }

  /** True if this master's answer is needed before the round can end or the next can begin. */
  get isAwaited(): boolean {
    return this.#waitedMs !== null && this.#isNeeded && this.#link.isConnected
  }

  get hasKeys(): boolean {
    return this.offer.ranks.length > 0 && this.#link.isConnected
  }

  /** True if the master has keys to evict, or may have because its offer is outdated. `now` is in monotonic ms. */
  canHelp(now: number): boolean {
    return this.hasKeys || (this.#isUnknown(now) && this.#link.isConnected)
  }

  /** True if the master recently had keys to evict and has stopped answering. */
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
