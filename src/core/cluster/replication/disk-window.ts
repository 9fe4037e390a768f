/**
 * Limits the data that a node's own log has accepted but not yet made durable. Memory is faster than a disk, and the
 * pending data is a second copy. It is counted in portions, and each is synced when it is full. One large entry counts
 * as one portion, so that it delays no other client.
 *
 *   4 portions wait   snapshots wait, here and at the masters that send them
 *   6                 clients' writes and acknowledgements to masters wait; reads continue
 *   8                 snapshots wait even if they lag behind the changes, which could otherwise starve them
 */

export const PORTION_BYTES = 8 * 1024 * 1024
export const PORTIONS_FOR_SNAPSHOTS = 4
export const PORTIONS_FOR_CHANGES = 6
export const PORTIONS_MAX = 8

export class DiskWindow {
  /** The size of one portion. The simulator lowers it. */
  portionBytes = PORTION_BYTES
  /** Called with true when changes must start to wait for the disk, and with false when they may continue. */
  readonly #onFull: (isFull: boolean) => void
  /** The number of the last entry of each portion that is not durable yet. */
  #marks: number[] = []
  #bytes = 0

  constructor(onFull: (isFull: boolean) => void) {
    this.#onFull = onFull
  }

  /** Counts the entry with number `mark`. Returns true if it completes a portion, which the caller must sync now. */
  add(mark: number, bytes: number): boolean {
    this.#bytes += bytes
    if (this.#bytes < this.portionBytes) return false
    this.#bytes = 0
    if (this.#marks.push(mark) === PORTIONS_FOR_CHANGES) this.#onFull(true)
    return true
  }

  /** Returns the entry that must become durable for fewer than `portions` to be pending, or 0 if that is so already. */
  awaitedMark(portions: number): number {
    return this.#marks.length < portions ? 0 : this.#marks.at(-portions)!
  }

  /** Releases the portions that end at or before entry `mark`. */
  release(mark: number): void {
    const before = this.#marks.length
    if (before > 0) this.#marks = this.#marks.filter((other) => other > mark)
    if (before >= PORTIONS_FOR_CHANGES && this.#marks.length < PORTIONS_FOR_CHANGES) this.#onFull(false)
  }
}
