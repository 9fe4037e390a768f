/**
 * Keeps slow first runs of scripts from coming back to back: a hundred of them, from one pipeline or from a hundred
 * clients, would stall the node for over a second. When scripts have taken some ms, the next ones wait until the node
 * has served its peers and other clients, and then run in the order they came.
 */
import {PARKED} from '../context.ts'
import type {Context} from '../context.ts'
import type {Host} from '../host.ts'
import type {Session} from '../session/session.ts'

/** When scripts have taken this long in one turn of the event loop, further scripts wait for a later turn. */
const SCRIPT_TURN_MS = 5
/** How many turns of the event loop scripts then wait: one to read other input, and one to answer it. */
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

  /** Parks the request and returns true if scripts have used up their time in this turn. */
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

  /** Called once in each turn of the event loop. Returns true if it must be called in the next turn too. */
  work(): boolean {
    if (this.#rounds === 0) return false
    if (--this.#rounds > 0) return true
    this.#takenMs = 0
    for (const session of this.#waiting) this.#host.wake(session)
    return false
  }
}
