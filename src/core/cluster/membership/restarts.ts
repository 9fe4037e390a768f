/**
 * The processes in the cluster map that a leader knows to have ended. A data dir is locked for one process at a time. So a process that asks to be
 * admitted, and whose data dir lists the one in the map among its earlier users, proves that this one has ended, and its lease with it.
 */
import type {Member} from '../map/member.ts'
import type {Kept} from '../recovery/recovery.ts'

export class Restarts {
  /** The incarnation that has ended, by node id. */
  readonly #ended = new Map<string, string>()

  /** Another process of this member asks to be admitted. A member without buckets reports no disk, and answers no reads. */
  note({id, incarnation, isVoterOnly}: Member, kept: Kept | null): void {
    if (isVoterOnly || kept?.lives.includes(incarnation)) this.#ended.set(id, incarnation)
  }

  has({id, incarnation}: Member): boolean {
    return this.#ended.get(id) === incarnation
  }
}
