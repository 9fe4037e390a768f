/**
 * The turns whose replies wait for this node's journal: for its sync under `--fsync always`, otherwise for its write.
 */

export class AwaitedTurns {
  /** The waiting turns, oldest first. `mark` is the number of the turn's last journal entry. */
  readonly #turns: {readonly ticket: number; readonly mark: number}[] = []
  /** The buckets whose changes are in no entry, but only in a snapshot that is not durable yet, with their ticket. */
  readonly rewritten = new Map<number, number>()

  get isEmpty(): boolean {
    return this.#turns.length === 0
  }

  /** The highest ticket up to which no turn waits. */
  get cleanTicket(): number {
    const first = this.#turns[0]
    return first ? first.ticket - 1 : Number.POSITIVE_INFINITY
  }

  /** True if all changes up to this ticket are in the journal's files. */
  hasWritten(ticket: number): boolean {
    if (this.cleanTicket < ticket) return false
    return this.rewritten.size === 0 || this.rewritten.values().every((first) => first > ticket)
  }

  add(ticket: number, mark: number): void {
    this.#turns.push({ticket, mark})
  }

  /** Releases the turns whose journal entries, up to number `mark`, are now safe. */
  release(mark: number): void {
    let count = 0
    while (count < this.#turns.length && this.#turns[count]!.mark <= mark) count++
    if (count > 0) this.#turns.splice(0, count)
  }
}
