/**
 * Requests whose reply depends on a decision of the cluster. The engine checks them at each tick, and replies when the change has happened, has become
 * impossible, or has timed out. Proposals may be lost, so each check may propose again.
 */
import type {Boundary} from '../../cluster/boundary.ts'
import type {Host} from '../host.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Session} from '../session.ts'

export interface Wait {
  /** Who is answered; null: nobody, it is only seen to. */
  readonly session: Session | null
  /** Does what can be done now. When it is over: the function that writes the answer; else null. */
  look(): ((out: ReplyWriter) => void) | null
}

export class Waits {
  readonly #host: Host
  readonly #boundary: Boundary
  #waits: Wait[] = []

  constructor(host: Host, boundary: Boundary) {
    this.#boundary = boundary
    this.#host = host
  }

  get count(): number {
    return this.#waits.length
  }

  /** The one that the test says yes to; undefined if there is none. */
  find<T extends Wait>(test: (wait: Wait) => wait is T): T | undefined {
    return this.#waits.find(test)
  }

  has(session: Session): boolean {
    return this.#waits.some((wait) => wait.session === session)
  }

  /** Looked at for the first time with the next tick. */
  add(wait: Wait): void {
    this.#waits.push(wait)
  }

  tick(): void {
    if (this.#waits.length === 0) return
    const waits = this.#waits
    this.#waits = []
    for (const wait of waits) {
      let answer = null as ReturnType<Wait['look']>
      const fault = this.#boundary.guard(wait.session?.lastCommand ?? 'a request', () => (answer = wait.look()))
      if (fault !== null) answer = (out) => out.error(fault.cause)
      if (answer === null) this.#waits.push(wait)
      else if (wait.session) this.#host.complete(wait.session, answer)
    }
  }

  /** The session is gone. */
  forget(session: Session): void {
    this.#waits = this.#waits.filter((wait) => wait.session !== session)
  }
}
