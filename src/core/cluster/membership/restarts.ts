/**
 * Tracks the processes in the cluster map that the leader knows have ended. Only one process at a time can lock a data
 * dir. So if a process asks to join, and its data dir lists the process in the map as an earlier user, then that
 * earlier process and its lease have ended.
 */
import type {Member} from '../map/member.ts'
import type {Kept} from '../recovery/recovery.ts'

export class Restarts {
  /** The incarnation that has ended, by node id. */
  readonly #ended = new Map<string, string>()

  /**
   * Called when a new incarnation of this member asks to join. A voter-only member needs no proof from its disk,
   * because it answers no reads.
   */
  note({id, incarnation, isVoterOnly}: Member, kept: Kept | null): void {
    if (isVoterOnly || kept?.lives.includes(incarnation)) this.#ended.set(id, incarnation)
  }

  has({id, incarnation}: Member): boolean {
    return this.#ended.get(id) === incarnation
  }
}
