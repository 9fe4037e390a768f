/**
 * Tracks how long clients have been idle (CONFIG SET timeout). It uses the monotonic clock, so that setting the wall
 * clock makes no client idle.
 */
import type {Session} from '../../core/execution/session/session.ts'

export class IdleTime {
  /** Ms between two looks at a session. */
  readonly #everyMs: number
  /** The last request that was seen of each: Unix ms, and when that was by the monotonic clock. */
  readonly #seen = new WeakMap<Session, {readonly activeAt: number; readonly since: number}>()

  constructor(everyMs: number) {
    this.#everyMs = everyMs
  }

  /**
   * Ms since the last request of the session, `now` being monotonic ms. What was asked before the first look does not
   * count.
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
