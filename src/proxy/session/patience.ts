/**
 * How long a session's requests have got nowhere, and when they may be tried again. All times are the clock's `nowMs`.
 */
import {DATABASE_PATIENCE_MS} from '../../constants.ts'

/** A reset connection, a stale stamp and a wrong tag are each fixed by the next attempt. */
const TRIES_AT_ONCE = 3
/** The pause is this share of the time waited so far, so it adds little to a failover. */
const PAUSE_SHARE = 1 / 25
const PAUSE_MS_MIN = 2
const PAUSE_MS_MAX = 100

export class Patience {
  /** Since the last progress. */
  failures = 0
  #sinceMs = 0
  #nextTryMs = 0
  #limitMs = DATABASE_PATIENCE_MS

  /** `sinceMs`: when the wait began, if this is its first failure. */
  fail(nowMs: number, sinceMs = nowMs): void {
    if (this.failures++ === 0) this.#sinceMs = sinceMs
    const pauseMs = Math.min(PAUSE_MS_MIN + this.waitedMs(nowMs) * PAUSE_SHARE, PAUSE_MS_MAX)
    this.#nextTryMs = this.failures <= TRIES_AT_ONCE ? nowMs : nowMs + pauseMs
  }

  /** So much of the wait was the proxy's own doing. */
  excuse(ms: number): void {
    this.#sinceMs += ms
  }

  /** The requests wait at least so long in all. That holds until the next progress. */
  extend(limitMs: number): void {
    this.#limitMs = Math.max(this.#limitMs, limitMs)
  }

  reset(): void {
    this.failures = 0
    this.#limitMs = DATABASE_PATIENCE_MS
  }

  waitedMs(nowMs: number): number {
    return this.failures === 0 ? 0 : nowMs - this.#sinceMs
  }

  isOver(nowMs: number): boolean {
    return this.waitedMs(nowMs) >= this.#limitMs
  }

  mayTry(nowMs: number): boolean {
    return this.failures === 0 || nowMs >= this.#nextTryMs
  }
}
