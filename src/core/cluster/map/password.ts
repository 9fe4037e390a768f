/**
 * The cluster map records that clients need a password, but not the password itself. This keeps a node that was started
 * without one from serving the cluster's data to everybody.
 *
 *   a node with a password is admitted, or a member gets one   --> wanted
 *   a node is configured to run without a password             --> not wanted
 *
 * Existing members stay, so that operators can add or remove the password one node at a time.
 */
import {PROPOSAL_RETRY_MS} from '../../../constants.ts'
import type {ClusterMap} from './cluster-map.ts'
import type {MapEntry} from './entry.ts'

/** The message with which a node without a password is refused. */
export const NEEDS_PASSWORD = 'clients of this cluster need a password, and this node has none'

export class PasswordWish {
  /** The value of `wantsPassword` to propose, or null if there is nothing to propose. */
  #isWanted: boolean | null = null
  #proposedAt = Number.NEGATIVE_INFINITY

  /** Notes that this node's password was set (true) or removed (false). */
  note(isWanted: boolean): void {
    this.#isWanted = isWanted
  }

  /** Repeats the proposal until the map shows it, because proposals may be lost. */
  tick(map: ClusterMap, now: number, propose: (entry: MapEntry) => void): void {
    if (this.#isWanted === null) return
    if (map.wantsPassword === this.#isWanted) this.#isWanted = null
    else if (now - this.#proposedAt >= PROPOSAL_RETRY_MS) {
      this.#proposedAt = now
      propose({type: 'password', isWanted: this.#isWanted})
    }
  }
}
