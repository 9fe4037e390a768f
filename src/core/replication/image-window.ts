/** The parts of images that a node's own log was given and has not made durable. Memory gives an image faster than a disk takes it, and what waits is a second copy. */

/** A node's own log is synced after so many bytes of images ... */
export const JOURNAL_IMAGE_SYNC_BYTES = 8 * 1024 * 1024
/** ... and images wait while so many of these syncs have not ended. */
export const JOURNAL_IMAGE_SYNCS_MAX = 4

export class ImageWindow {
  /** The last entry of each portion that is not durable. */
  #marks: number[] = []
  #bytes = 0

  /** Counts the entry with this number. True: it ends a portion, which is to be synced now. */
  add(mark: number, bytes: number): boolean {
    this.#bytes += bytes
    if (this.#bytes < JOURNAL_IMAGE_SYNC_BYTES) return false
    this.#bytes = 0
    this.#marks.push(mark)
    return true
  }

  /** The entry that must be durable before images go on; 0: they may. */
  get awaitedMark(): number {
    return this.#marks.at(-JOURNAL_IMAGE_SYNCS_MAX) ?? 0
  }

  /** Entries up to this one do not wait any more. */
  release(mark: number): void {
    if (this.#marks.length > 0) this.#marks = this.#marks.filter((other) => other > mark)
  }
}
