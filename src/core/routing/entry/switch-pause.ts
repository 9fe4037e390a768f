/**
 * Holds the requests of standalone clients while the sentinels announce another master
 * (core/execution/sentinel/planned-switch.ts).
 *
 *   hold new requests -> replies leave, and clients read them -> the sentinel announces -> clients close their
 *   connections -> serve the clients that stayed
 *
 * A held request is not executed if its client closes the connection, so the client may send it to the new master.
 */
import {NO_DATABASE} from '../../execution/command/database-indexes.ts'
import {REPLY_ON} from '../../execution/session/session.ts'
import type {Session} from '../../execution/session/session.ts'
import type {ClientConnection, ForwardingHost} from '../host.ts'

const POLL_MS = 5
/** Time for clients to read their last replies. */
const READ_MS = 50
/**
 * The longest that a slow request may delay the announcement. This is less than the timeout of a call between nodes.
 */
const DRAIN_MS_MAX = 1_000
/** Time for clients to receive the announcement and close their connections. */
const SWITCH_MS = 500

export class SwitchPause {
  /** True while requests are held. The hot path checks only this. */
  isOn = false
  readonly #host: ForwardingHost
  readonly #sentinels: {readonly since: number; readonly announce: () => void}[] = []
  readonly #held = new Set<ClientConnection>()
  /** When a client last had an unanswered request, and when the pause ends, in monotonic ms. */
  #busyAt = 0
  #until = 0

  constructor(host: ForwardingHost) {
    this.#host = host
  }

  /** Starts holding requests. `announce` is called later, when all earlier requests are answered. */
  begin(announce: () => void): void {
    const now = this.#host.loop.now()
    this.#sentinels.push({since: now, announce})
    if (this.isOn) return
    this.isOn = true
    this.#busyAt = now
    this.#lookSoon()
  }

  /** True if the connection's request must wait. The connection is woken when the hold ends. */
  holds(connection: ClientConnection): boolean {
    if (!mayBeSentinelClient(connection.session)) return false
    this.#held.add(connection)
    return true
  }

  has(connection: ClientConnection): boolean {
    return this.#held.has(connection)
  }

  /**
   * Schedules the next check for after the sockets are read, because a client may have closed its connection while this
   * process was stalled.
   */
  #lookSoon(): void {
    const {loop} = this.#host
    loop.after(POLL_MS, () => loop.afterReads(() => this.#look()))
  }

  #look(): void {
    const now = this.#host.loop.now()
    if (this.#sentinels.length > 0) this.#answerSentinels(now)
    if (this.#sentinels.length > 0 || now < this.#until) return this.#lookSoon()
    this.isOn = false
    const held = [...this.#held]
    this.#held.clear()
    for (const connection of held) connection.wake()
  }

  #answerSentinels(now: number): void {
    for (const {isBusy, session} of this.#host.clients())
      if (isBusy && session.database !== NO_DATABASE && mayBeSentinelClient(session)) this.#busyAt = now
    if (now - this.#busyAt < READ_MS && now - this.#sentinels[0]!.since < DRAIN_MS_MAX) return
    this.#until = now + SWITCH_MS
    for (const {announce} of this.#sentinels.splice(0)) announce()
  }
}

/**
 * True if the session's requests may be held. A client that has turned replies off is exempt: it may close its
 * connection at any time, and expects its requests to run.
 */
function mayBeSentinelClient({isLocal, isOfReplicaPort, replyMode}: Session): boolean {
  return !isLocal && !isOfReplicaPort && replyMode === REPLY_ON
}
