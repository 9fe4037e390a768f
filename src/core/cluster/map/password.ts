/**
 * The agreed map remembers that clients need a password, not which: a node that was started without one must not serve the data of the others to everybody.
 *
 *   a node with a password is let in, or is given one   --> wanted          a node is told to do without one   --> not wanted
 *
 * Who is in already stays, so that a password can be given to one node after the other, or taken from them.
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
