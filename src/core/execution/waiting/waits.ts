/**
 * Requests that are done later and need no key: they wait for the cluster, another node, the disk or the clock. A
 * handler has two ways to answer later:
 *
 *   c.defer()             returns a function that answers once, and does nothing if the client has left
 *   c.answerWhen(look)    the engine calls `look` until it returns the answer. Proposals may be lost, so each call may
 *                         propose again
 *
 * Parked requests have not begun, blocked ones wait for data, and those at the gate are done but unconfirmed. A
 * failover treats each kind differently, so they are not here.
 */
import type {Boundary} from '../../cluster/boundary.ts'
import type {ConnectionHost, ProcessHost} from '../host.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Session} from '../session/session.ts'

export type Answer = (out: ReplyWriter) => void
export type LateReply = (answer: Answer) => void

/**
 * When a wait is polled. `tick` is ten times a second, `work` is also at each step of background work, and `turn` is at
 * the end of each turn of the cluster.
 */
export type Pace = 'tick' | 'work' | 'turn'

export interface Wait {
  /** Makes what progress it can. Returns the answer when the wait is over, or else null. */
  look(): Answer | null
}

export const OK: Answer = (out) => out.ok()

export function okUnless(error: string | null): Answer {
  return error === null ? OK : (out) => out.error(error)
}

type Host = Pick<ConnectionHost & ProcessHost, 'complete' | 'requestWork'>

export class Waits {
  /**
   * True while a request writes its reply. An answer to another client would land in the middle of that, so it is
   * queued.
   */
  isInRequest = false
  readonly #host: Host
  readonly #boundary: Boundary
  readonly #waits = new Map<Wait, {readonly session: Session | null; readonly pace: Pace}>()
  readonly #owed = new Map<Session, LateReply>()

  constructor(host: Host, boundary: Boundary) {
    this.#boundary = boundary
    this.#host = host
  }

  get count(): number {
    return this.#waits.size
  }

  find<T extends Wait>(test: (wait: Wait) => wait is T): T | undefined {
    return [...this.#waits.keys()].find(test)
  }

  /** The wait that the session's request is in, if any. */
  of(session: Session): Wait | undefined {
    return [...this.#waits].find(([, one]) => one.session === session)?.[0]
  }

  defer(session: Session): LateReply {
    const reply: LateReply = (answer) => {
      if (this.#owed.get(session) !== reply) return
      this.#owed.delete(session)
      if (this.isInRequest) this.add(session, {look: () => answer}, 'work')
      else this.#host.complete(session, answer)
    }
    this.#owed.set(session, reply)
    return reply
  }

  /** Adds a wait. If `session` is null, the answer is dropped, and no disconnect cancels the wait. */
  add(session: Session | null, wait: Wait, pace: Pace = 'tick'): void {
    this.#waits.set(wait, {session, pace})
    if (pace === 'work') this.#host.requestWork()
  }

  look(now: Pace): void {
    if (this.#waits.size === 0) return
    for (const [wait, {session, pace}] of [...this.#waits]) {
      const isDue = pace === now || (pace === 'work' && now === 'tick')
      if (!isDue || !this.#waits.has(wait)) continue
      let answer = null as Answer | null
      const fault = this.#boundary.guard(session?.lastCommand ?? 'a request', () => (answer = wait.look()))
      if (fault !== null) answer = okUnless(fault.cause)
      if (answer !== null && this.#waits.delete(wait) && session) this.#host.complete(session, answer)
    }
  }

  /** Cancels the waits and the deferred reply of a session that has closed. */
  forget(session: Session): void {
    this.#owed.delete(session)
    for (const [wait, one] of this.#waits) if (one.session === session) this.#waits.delete(wait)
  }
}
