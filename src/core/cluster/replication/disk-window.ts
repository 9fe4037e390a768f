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
  /** The simulator lowers it. */
  portionBytes = PORTION_BYTES
  /** Told when changes must begin to wait, and when they may go on. */
  readonly #onFull: (isFull: boolean) => void
  /** The last entry of each portion that is not durable. */
  #marks: number[] = []
  #bytes = 0

  constructor(onFull: (isFull: boolean) => void) {
    this.#onFull = onFull
  }

  /** Counts the entry with this number. True: it ends a portion, which is to be synced now. */
  add(mark: number, bytes: number): boolean {
    this.#bytes += bytes
    if (this.#bytes < this.portionBytes) return false
    this.#bytes = 0
    if (this.#marks.push(mark) === PORTIONS_FOR_CHANGES) this.#onFull(true)
    return true
  }

  /** The entry that must be durable before fewer than so many portions wait; 0: they do. */
  awaitedMark(portions: number): number {
    return this.#marks.length < portions ? 0 : this.#marks.at(-portions)!
  }

  /** Entries up to this one do not wait any more. */
  release(mark: number): void {
    const before = this.#marks.length
    if (before > 0) this.#marks = this.#marks.filter((other) => other > mark)
    if (before >= PORTIONS_FOR_CHANGES && this.#marks.length < PORTIONS_FOR_CHANGES) this.#onFull(false)
  }
}
