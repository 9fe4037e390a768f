/**
 * Tracks how long clients have been idle (CONFIG SET timeout). It uses the monotonic clock, so that setting the wall
 * clock makes no client idle.
 */
import type {Session} from '../../core/execution/session/session.ts'

export class IdleTime {
  /** The interval at which each session is checked, in ms. */
  readonly #everyMs: number
  /** The time of each session's last seen request, as Unix ms (`activeAt`) and as monotonic ms (`since`). */
  readonly #seen = new WeakMap<Session, {readonly activeAt: number; readonly since: number}>()

  constructor(everyMs: number) {
    this.#everyMs = everyMs
  }

  /**
   * Returns the ms since the session's last request. `now` is in monotonic ms. A request that this call sees for the
   * first time counts as at most one interval old.
   */
  of(session: Session, now: number): number {
    const {activeAt} = session
    const seen = this.#seen.get(session)
    if (seen?.activeAt === activeAt) return now - seen.since
    const agoMs = Math.min(Math.max(Date.now() - activeAt, 0), this.#everyMs)
    this.#seen.set(session, {activeAt, since: now - agoMs})
    return agoMs
  }
}
