/** The retry sessions that a node knows, with the limits on their number and memory. */
import {RETRY_SESSIONS_BYTES_MAX, RETRY_SESSIONS_MAX} from '../../../constants.ts'
import {SESSION_ID_BYTES, isOutside} from '../../../record/receipt.ts'
import {RetrySession} from './retry-session.ts'

/** The approximate heap bytes of a session, not counting its key. */
const SESSION_BYTES = 200
/**
 * Senders outside the cluster may fill only this share of the table. They can do without receipts, so the rest is
 * reserved for nodes.
 */
const OUTSIDE_SHARE = 0.8

export class SessionTable {
  /** Tests lower these limits. */
  ofUserMax = RETRY_SESSIONS_MAX
  bytesMax = RETRY_SESSIONS_BYTES_MAX
  bytes = 0
  readonly byKey = new Map<string, RetrySession>()
  readonly #bySlot: (RetrySession | null)[] = []
  readonly #freeSlots: number[] = []
  readonly #countByUser = new Map<string, number>()

  inSlot(slot: number): RetrySession {
    return this.#bySlot[slot]!
  }

  hasRoomFor(key: string, share = 1): boolean {
    return this.bytes + SESSION_BYTES + key.length <= share * this.bytesMax
  }

  /** True if a master may accept this new session: the table has room, and the user is below its limit. */
  admits(key: string): boolean {
    const hasRoom = this.hasRoomFor(key, isOutside(key) ? OUTSIDE_SHARE : 1)
    return hasRoom && (this.#countByUser.get(userOf(key)) ?? 0) < this.ofUserMax
  }

  create(key: string): RetrySession {
    const session = new RetrySession(key, this.#freeSlots.pop() ?? this.#bySlot.length)
    this.#bySlot[session.slot] = session
    this.byKey.set(key, session)
    this.#count(key, 1)
    return session
  }

  delete({key, slot}: RetrySession): void {
    this.#bySlot[slot] = null
    this.#freeSlots.push(slot)
    this.byKey.delete(key)
    this.#count(key, -1)
  }

  #count(key: string, change: number): void {
    const user = userOf(key)
    const count = (this.#countByUser.get(user) ?? 0) + change
    this.bytes += change * (SESSION_BYTES + key.length)
    if (count === 0) this.#countByUser.delete(user)
    else this.#countByUser.set(user, count)
  }
}

/**
 * The name under which a session counts against its user's limit. A user has two quotas: one for the sessions of nodes,
 * and one for those of other senders.
 */
function userOf(key: string): string {
  return (isOutside(key) ? 'o' : 'n') + key.slice(SESSION_ID_BYTES)
}
