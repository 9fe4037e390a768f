/**
 * The setting `group-commit`: a master sends its replicas at most one batch a millisecond. Otherwise, at a moderate
 * load, nearly every write is a batch of its own and pays for its own packets and log blocks. To the rest of the node,
 * the wait looks like a longer turn.
 *
 * A lone client never waits, because no other client could join its batch.
 */

export const GROUP_COMMIT_MS = 1
/** A client counts as alone if no other client has waited for a replica within this time. */
const COMPANY_MS = 10
/** A batch of this size is sent without waiting for more. */
const BYTES_MAX = 16 * 1024

export class GroupCommit {
  /** True while records are held back, so the host must flush again after GROUP_COMMIT_MS. */
  isGathering = false
  #sentAt = Number.NEGATIVE_INFINITY
  #companyUntil = Number.NEGATIVE_INFINITY
  #last: object | null = null

  /** Notes that a reply of this session waits for replicas, to detect whether several clients are active. */
  waits(session: object, now: number): void {
    if (this.#last !== null && this.#last !== session) this.#companyUntil = now + COMPANY_MS
    this.#last = session
  }

  /** Forgets a closed session, so that a client that reconnects for each request still counts as alone. */
  forget(session: object): void {
    if (this.#last === session) this.#last = null
  }

  /** Returns true if the pending `bytes` of records should wait for more. Otherwise the caller must send them now. */
  gathers(bytes: number, now: number): boolean {
    this.isGathering =
      bytes > 0 && bytes < BYTES_MAX && now < this.#companyUntil && now < this.#sentAt + GROUP_COMMIT_MS
    if (bytes > 0 && !this.isGathering) this.#sentAt = now
    return this.isGathering
  }
}
