/**
 * The cluster map records that clients need a password, but not the password itself. This keeps a node that was started
 * without one from serving the cluster's data to everybody.
 *
 *   a node with a password is admitted, or a member gets one   --> wanted          a node is told to run without one   --> not wanted
 *
 * Existing members stay, so that operators can add or remove the password one node at a time.
 */
import {PROPOSAL_RETRY_MS} from '../../../constants.ts'
import {levelNeeded} from './entry.ts'
import type {ClusterMap} from './cluster-map.ts'
import type {MapEntry} from './entry.ts'

/** Why a process without one is not let in. */
export const NEEDS_PASSWORD = 'clients of this cluster need a password, and this node has none'

export class PasswordWish {
  /** What the map is to say; null: whatever it says. */
  #isWanted: boolean | null = null
  #proposedAt = Number.NEGATIVE_INFINITY

  /** This node has a password now, or none any more. */
  note(isWanted: boolean): void {
    this.#isWanted = isWanted
  }

  /** Proposes it until the map shows it: proposals may be lost, and an older cluster cannot remember it yet. */
  tick(map: ClusterMap, now: number, propose: (entry: MapEntry) => void): void {
    if (this.#isWanted === null || map.level < levelNeeded('password')) return
    if (map.wantsPassword === this.#isWanted) this.#isWanted = null
    else if (now - this.#proposedAt >= PROPOSAL_RETRY_MS) {
      this.#proposedAt = now
      propose({type: 'password', isWanted: this.#isWanted})
    }
  }
}
