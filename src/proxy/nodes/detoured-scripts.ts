/** The scripts that a lane has lately handed back, because they are new or use other buckets than their keys'. */

/** A script is new for a little less than this. */
const DETOUR_MS = 2_500
const SCRIPTS_MAX = 1000

export class DetouredScripts {
  /** By the hash of a script's source or name: until when it goes through its client's node. */
  readonly #until = new Map<number, number>()

  add(hash: number, nowMs: number): void {
    if (this.#until.size === SCRIPTS_MAX) this.#until.clear()
    this.#until.set(hash, nowMs + DETOUR_MS)
  }

  has(hash: number, nowMs: number): boolean {
    return (this.#until.get(hash) ?? 0) > nowMs
  }
}
