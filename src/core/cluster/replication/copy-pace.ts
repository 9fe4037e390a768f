/**
 * How fast a master sends snapshots to its peers. Without clients it sends as fast as the peer takes them. While
 * clients are active it uses a quarter of the time and keeps little data in flight, because their replicated writes
 * queue behind that data.
 *
 * A copy never starves. A rest is at most REST_MS_MAX long, and live records cannot close the window for good: whenever
 * the peer has acknowledged the last piece, another window may follow.
 */
import {SYNC_WINDOW_BYTES} from '../../../constants.ts'
import type {Link} from '../peer/link.ts'

/** Clients count as active for this long after a request for keys, or after records from another master. */
export const ACTIVE_MS = 100
export const PACED_WINDOW_BYTES = 128 * 1024
/** The share of the time that copying may use while clients are active. */
export const PACED_SHARE = 0.25
/**
 * The longest pause between two slices. It caps the pause after a slow slice, such as one with a garbage collection.
 */
export const REST_MS_MAX = 20
/** Timers fire late. Up to this much of the delay is deducted from the next pause. */
const CREDIT_MS_MAX = 2
/** Without clients a slice is this many times larger, which saves packets and system calls. */
const IDLE_FACTOR = 5

type PacedLink = Pick<Link, 'unackedBytes' | 'position' | 'isAcked' | 'sideQueues'>

/** The copy data that was sent to a peer since it last acknowledged all such data. */
interface Flight {
  position: number
  bytes: number
}

/** All times are monotonic ms. */
export class CopyPace {
  /** The limit of unacknowledged bytes for one peer while no client is active. Tests lower it. */
  windowBytes = SYNC_WINDOW_BYTES
  readonly #flights = new WeakMap<PacedLink, Flight>()
  #activity = 0
  #activeAt = Number.NEGATIVE_INFINITY
  #isPaced = false
  #restUntil = Number.NEGATIVE_INFINITY
  #hasSent = false

  /** True if copying may continue now. `activity` is a count that rises with the clients' requests. */
  mayWork(activity: number, now: number): boolean {
    if (activity !== this.#activity) this.#activeAt = now
    this.#activity = activity
    this.#isPaced = now - this.#activeAt < ACTIVE_MS
    return !this.#isPaced || now >= this.#restUntil
  }

  /** Returns the budget for one slice, which is larger while no client is active. */
  scale(budget: number): number {
    return this.#isPaced ? budget : budget * IDLE_FACTOR
  }

  /** True if less than the fraction `part` of the window is in use. */
  hasRoom(link: PacedLink, part = 1): boolean {
    const limit = part * (this.#isPaced ? Math.min(this.windowBytes, PACED_WINDOW_BYTES) : this.windowBytes)
    // Data queued in side queues has no stream position yet, so the flight cannot limit it. Require empty side queues.
    return link.unackedBytes < limit || (link.sideQueues.queuedBytes === 0 && this.#flightOf(link).bytes < limit)
  }

  /** Records that the link has just sealed a packet with `bytes` of copy data. */
  sent(link: PacedLink, bytes: number): void {
    const flight = this.#flightOf(link)
    flight.position = link.position
    flight.bytes += bytes
    this.#hasSent = true
  }

  /** Forgets the data in flight when the link begins a new stream. */
  forget(link: PacedLink): void {
    this.#flights.delete(link)
  }

  /**
   * The host calls this with the start and end times of a slice of background work. Returns the pause in ms before the
   * next slice, or 0 if no pause is needed.
   */
  worked(began: number, ended: number): number {
    if (this.#hasSent && this.#isPaced) {
      const from = Math.max(this.#restUntil, began - CREDIT_MS_MAX)
      this.#restUntil = Math.min(from + (ended - began) / PACED_SHARE, ended + REST_MS_MAX)
    }
    this.#hasSent = false
    return Math.max(0, this.#restUntil - ended)
  }

  #flightOf(link: PacedLink): Flight {
    let flight = this.#flights.get(link)
    if (!flight) this.#flights.set(link, (flight = {position: 0, bytes: 0}))
    if (link.isAcked(flight.position)) flight.bytes = 0
    return flight
  }
}
