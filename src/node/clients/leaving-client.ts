/**
 * A client that has closed its connection, or only its sending side. As in Redis, the requests that the node has read
 * still run, up to the first one that blocks or that CLIENT PAUSE holds. That can take several turns here, because a
 * request may wait for its bucket or for another node.
 */
import type {Router} from '../../core/routing/host.ts'
import type {Session} from '../../core/execution/session/session.ts'
import type {Blocking} from '../../core/execution/waiting/blocking.ts'

/** WAIT and WAITAOF may never end. After this many seconds they count as blocked, and the connection is closed. */
const WAIT_S = 2
/** The node drops a closed connection whose request has not finished after this many seconds. */
const STUCK_S = 60

interface Served {
  readonly session: Session
  readonly router: Router | null
  readonly isWaiting: boolean
  readonly isEnding: boolean
}

export class LeavingClient {
  /** The socket is closed, so replies are discarded. */
  isGone = false
  readonly #connection: Served
  readonly #blocking: Blocking
  #activeAt = 0
  #stuckS = 0

  constructor(connection: Served, blocking: Blocking) {
    this.#connection = connection
    this.#blocking = blocking
  }

  /** True while a request of the client must still run or finish. */
  get hasRequests(): boolean {
    const {session, router, isWaiting, isEnding} = this.#connection
    if (isEnding || session.closesAfterReply || session.isPaused || router?.stopsAtClose) return false
    return router?.isWaiting || (isWaiting && !this.#blocking.isUnanswered(session))
  }

  /** Called once a second. True if the node should stop waiting for the current request. */
  isStuck(): boolean {
    const {activeAt, lastCommand} = this.#connection.session
    this.#stuckS = activeAt === this.#activeAt ? this.#stuckS + 1 : 0
    this.#activeAt = activeAt
    if (!this.hasRequests) return false
    return lastCommand.startsWith('wait') ? this.#stuckS >= WAIT_S : this.isGone && this.#stuckS >= STUCK_S
  }
}
