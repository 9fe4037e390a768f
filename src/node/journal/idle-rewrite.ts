/** Decides when an idle node rewrites its journal. Snapshots load faster than the small entries of single writes. */

const IDLE_SECONDS = 60
/** A node is idle up to this many commands and entries a second, which allows for health checks and metrics. */
const IDLE_WORK_MAX = 100
/** With fewer small entries than this, a rewrite would save too little startup time. */
const ENTRIES_MIN = 100_000
/** A rewrite is worthwhile only if it writes at most this many bytes for each small entry that it replaces. */
const BYTES_PER_ENTRY_MAX = 1024

export interface Activity {
  /** The total number of commands and journal entries so far. */
  readonly work: number
  readonly keys: number
  readonly usedBytes: number
}

export class IdleRewrite {
  /** The number of small entries written to the journal since its last rewrite. */
  smallEntries = 0
  #work = 0
  #idleSeconds = 0
  #keysPeak = 0

  /** True if a rewrite should start now. The journal calls this once a second. */
  isDue({work, keys, usedBytes}: Activity): boolean {
    this.#idleSeconds = work - this.#work > IDLE_WORK_MAX ? 0 : this.#idleSeconds + 1
    this.#work = work
    this.#keysPeak = Math.max(this.#keysPeak, keys)
    // Do not rewrite if over half the keys are gone: after an accidental flush, the old entries may be their only copy.
    if (this.#idleSeconds < IDLE_SECONDS || 2 * keys < this.#keysPeak) return false
    return this.smallEntries >= Math.max(ENTRIES_MIN, usedBytes / BYTES_PER_ENTRY_MAX)
  }

  /** Called when a rewrite begins, for any reason. */
  reset(): void {
    this.smallEntries = this.#keysPeak = 0
  }
}
