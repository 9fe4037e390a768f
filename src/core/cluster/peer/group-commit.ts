/**
 * The setting `group-commit`: a master sends its replicas at most one batch a millisecond. At a moderate load nearly
 * every write is a batch of its own otherwise, and pays alone for its packets and log blocks. To everything else the
 * wait looks like a longer turn.
 *
 * A lone client never waits, since nobody could join its batch.
 */

export const GROUP_COMMIT_MS = 1
/** A client counts as alone when no other has waited for a replica for so long. */
const COMPANY_MS = 10
/** So much is worth a batch. */
const BYTES_MAX = 16 * 1024

export class GroupCommit {
  /** Records wait, so the host must flush again after GROUP_COMMIT_MS. */
  isGathering = false
  #sentAt = Number.NEGATIVE_INFINITY
  #companyUntil = Number.NEGATIVE_INFINITY
  #last: object | null = null

  /** A reply of this session waits for replicas. */
  waits(session: object, now: number): void {
    if (this.#last !== null && this.#last !== session) this.#companyUntil = now + COMPANY_MS
    this.#last = session
  }

  /** A client that reconnects for each request is alone, too. */
  forget(session: object): void {
    if (this.#last === session) this.#last = null
  }

  /** True if so many bytes of records are to wait for more. Otherwise they must be sent now. */
  gathers(bytes: number, now: number): boolean {
    this.isGathering =
      bytes > 0 && bytes < BYTES_MAX && now < this.#companyUntil && now < this.#sentAt + GROUP_COMMIT_MS
    if (bytes > 0 && !this.isGathering) this.#sentAt = now
    return this.isGathering
  }
}
