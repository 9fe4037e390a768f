/**
 * Tracks how long a session's requests have made no progress, and when to retry them. Times are the clock's `nowMs`.
 */
import {DATABASE_PATIENCE_MS} from '../../constants.ts'

/** This many retries have no pause, because the next attempt fixes a reset connection, a stale stamp or a wrong tag. */
const TRIES_AT_ONCE = 3
/** The pause between retries is this fraction of the time waited so far, so it adds little to a failover. */
const PAUSE_SHARE = 1 / 25
const PAUSE_MS_MIN = 2
const PAUSE_MS_MAX = 100

export class Patience {
  /** The number of failed attempts since the last progress. */
  failures = 0
  #sinceMs = 0
  #nextTryMs = 0
  #limitMs = DATABASE_PATIENCE_MS

  /** Records a failed attempt. `sinceMs` is when the wait began, and is used only for the first failure. */
  fail(nowMs: number, sinceMs = nowMs): void {
    if (this.failures++ === 0) this.#sinceMs = sinceMs
    const pauseMs = Math.min(PAUSE_MS_MIN + this.waitedMs(nowMs) * PAUSE_SHARE, PAUSE_MS_MAX)
    this.#nextTryMs = this.failures <= TRIES_AT_ONCE ? nowMs : nowMs + pauseMs
  }

  /** Excludes `ms` from the time waited, because the proxy itself caused that delay. */
  excuse(ms: number): void {
    this.#sinceMs += ms
  }

  /** Raises the timeout to at least `limitMs`, until the next progress. */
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
