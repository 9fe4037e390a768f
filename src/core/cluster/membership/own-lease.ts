/**
 * A node's side of its lease: when to ask, what a grant is worth, and what the leader must know about the link
 * (leases.ts). All times are monotonic ms.
 *
 * A grant counts from its request, and only once the log is applied up to its index. So a node may get an answer to
 * every request and never hold a lease. It then reports that it is late. A refusal is timed like a grant of REFUSAL_MS,
 * so that a node which is down learns when its link is good again.
 */
import {CLOCK_DRIFT, HEARTBEAT_MS} from '../../../constants.ts'
import {REFUSAL_MS, type Grant} from './leases.ts'
import type {Gate} from '../replication/gate.ts'

/** A node requests a renewal this many times per lease, and at least once per heartbeat. */
const RENEWALS = 6
/** A node reports the shortest round trip within this window, so that one stall does not look like a slow link. */
const TRIP_WINDOW_MS = 250

export interface LeaseRequest {
  readonly sentAt: number
  readonly tripMs: number
  /** True if the answers that arrived in time had all expired when the previous request was sent. */
  readonly isLate: boolean
}

interface Answer {
  readonly index: number
  readonly isGranted: boolean
  until: number
}

interface OwnLeaseContext {
  readonly gate: Gate
  appliedIndex(): number
  now(): number
}

export class OwnLease {
  readonly #c: OwnLeaseContext
  #askedAt = Number.NEGATIVE_INFINITY
  /**
   * Answers that take effect once the Raft log is applied up to their index. A newer one does not replace an older one,
   * because a node that lags behind a growing log might never reach the newest index.
   */
  #pending: Answer[] = []
  /** When the latest answer that arrived in time expires. */
  #answeredUntil = Number.NEGATIVE_INFINITY
  /** The total time that the machine slept, which `now` does not include. It is added to the `sentAt` of requests. */
  #sleptMs = 0
  #tripMs = 0
  #trips = {since: Number.NEGATIVE_INFINITY, shortestMs: 0}
  #isGivenUp = false

  constructor(context: OwnLeaseContext) {
    this.#c = context
  }

  /** Returns the request to send now, or null if none is due. `grantMs` is the current length of leases. */
  nextRequest(grantMs: number): LeaseRequest | null {
    const now = this.#c.now()
    if (now - this.#askedAt < Math.min(HEARTBEAT_MS, grantMs / RENEWALS)) return null
    const isLate = this.#answeredUntil < this.#askedAt
    this.#askedAt = now
    return {sentAt: now + this.#sleptMs, tripMs: this.#tripMs, isLate}
  }

  askAtOnce(): void {
    this.#askedAt = Number.NEGATIVE_INFINITY
  }

  /** Handles the leader's answer to the request with this `sentAt`. */
  answered(sentAt: number, grant: Pick<Grant, 'durationMs' | 'index'>): void {
    this.#noteTrip(this.#c.now() + this.#sleptMs - sentAt)
    this.take(sentAt - this.#sleptMs, grant)
  }

  take(askedAt: number, {durationMs, index}: Pick<Grant, 'durationMs' | 'index'>): void {
    const isGranted = durationMs > 0
    this.#pending.push({index, isGranted, until: askedAt + (isGranted ? durationMs * (1 - CLOCK_DRIFT) : REFUSAL_MS)})
    this.applied()
  }

  /** Puts the pending answers into effect whose Raft index is now applied. */
  applied(): void {
    if (this.#pending.length === 0) return
    const {gate} = this.#c
    const [now, applied] = [this.#c.now(), this.#c.appliedIndex()]
    const due = this.#pending.filter(({index}) => index <= applied)
    this.#pending = this.#pending.filter(({index, until}) => index > applied && until > now)
    for (const {until, isGranted} of due) {
      if (until > now) this.#answeredUntil = Math.max(this.#answeredUntil, until)
      if (!isGranted || until <= gate.leaseUntil || this.#isGivenUp) continue
      gate.leaseUntil = until
      gate.progress(now)
    }
  }

  /** Shortens the lease by `ms`, a time for which the machine slept and which `now` does not include. */
  slept(ms: number): void {
    this.#c.gate.leaseUntil -= ms
    this.#sleptMs += ms
    for (const answer of this.#pending) answer.until -= ms
    this.askAtOnce()
  }

  /** Gives up the lease permanently, so that this process answers no more reads. */
  giveUp(): void {
    this.#isGivenUp = true
    this.#c.gate.leaseUntil = Number.NEGATIVE_INFINITY
  }

  #noteTrip(tripMs: number): void {
    const now = this.#c.now()
    const trips = this.#trips
    trips.shortestMs = Math.min(trips.shortestMs, tripMs)
    if (now - trips.since < TRIP_WINDOW_MS) return
    this.#tripMs = Math.round(trips.shortestMs)
    this.#trips = {since: now, shortestMs: tripMs}
  }
}
