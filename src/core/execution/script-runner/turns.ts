/**
 * Keeps slow first runs of scripts from coming back to back: a hundred of them, from one pipeline or from a hundred
 * clients, would stall the node for over a second. When scripts have taken some ms, the next ones wait until the node
 * has served its peers and other clients, and then run in the order they came.
 */
import {PARKED} from '../context.ts'
import type {Context} from '../context.ts'
import type {Host} from '../host.ts'
import type {Session} from '../session/session.ts'

/** When scripts have taken so long in one turn of the loop, the next ones wait for another. */
const SCRIPT_TURN_MS = 5
/** Of the loop: one to read what has come, one to answer it. */
const REST_ROUNDS = 2

export class Turns {
  readonly #host: Host
  readonly #waiting = new Set<Session>()
  #takenMs = 0
  #rounds = 0

  constructor(host: Host) {
    this.#host = host
  }

  note(ms: number): void {
    this.#takenMs += ms
    this.#rounds = this.#takenMs < SCRIPT_TURN_MS ? 1 : REST_ROUNDS
    this.#host.requestWork()
  }

  /** True if the request is parked. */
  mustWait(c: Context): boolean {
    if (this.#takenMs < SCRIPT_TURN_MS) {
      if (this.#waiting.size > 0) this.forget(c.session)
      return false
    }
    this.#waiting.add(c.session)
    c.verdict = PARKED
    return true
  }

  forget(session: Session): void {
    this.#waiting.delete(session)
  }

  /** Once in each round; true if it wants another. */
  work(): boolean {
    if (this.#rounds === 0) return false
    if (--this.#rounds > 0) return true
    this.#takenMs = 0
    for (const session of this.#waiting) this.#host.wake(session)
    return false
  }
}
