/** Decides when an idle node rewrites its journal. Snapshots load faster than the small entries of single writes. */

const IDLE_SECONDS = 60
/** Health checks and metrics stay below this many commands and entries in a second. */
const IDLE_WORK_MAX = 100
/** Fewer small entries cost a start too little time. */
const ENTRIES_MIN = 100_000
/** A rewrite writes at most so much data for each small entry that it saves. */
const BYTES_PER_ENTRY_MAX = 1024

export interface Activity {
  /** The node's commands and journal entries so far. */
  readonly work: number
  readonly keys: number
  readonly usedBytes: number
}

export class IdleRewrite {
  /** The journal's small entries since its last rewrite. */
  smallEntries = 0
  #work = 0
  #idleSeconds = 0
  #keysPeak = 0

  /** The journal asks this once a second. */
  isDue({work, keys, usedBytes}: Activity): boolean {
    this.#idleSeconds = work - this.#work > IDLE_WORK_MAX ? 0 : this.#idleSeconds + 1
    this.#work = work
    this.#keysPeak = Math.max(this.#keysPeak, keys)
    // After a flush by mistake, the old entries may be the only copy of the keys.
    if (this.#idleSeconds < IDLE_SECONDS || 2 * keys < this.#keysPeak) return false
    return this.smallEntries >= Math.max(ENTRIES_MIN, usedBytes / BYTES_PER_ENTRY_MAX)
  }

  /** A rewrite has begun, for any reason. */
  reset(): void {
    this.smallEntries = this.#keysPeak = 0
  }
}
