/**
 * Counts the transactions and scripts of the old server that change several buckets of the spread database. They arrive
 * as groups of plain commands, which kv can follow. Only after the cutover would it refuse them.
 */
import type {Crossing} from '../../../protocol/migration.ts'

/** The old server also puts the keys that have expired during one command into a group. */
const DELETIONS = new Set(['del', 'unlink'])

export class CrossingGroups {
  crossing: Crossing | undefined
  /**
   * The bucket of the open group. Undefined before its first command; null if no group is open, or it is counted
   * already.
   */
  #bucket: number | undefined | null = null

  control(name: string): void {
    if (name === 'multi' || name === 'exec') this.#bucket = name === 'multi' ? undefined : null
  }

  /** A command for the spread database. */
  note(name: string, bucket: number): void {
    if (this.#bucket === null || DELETIONS.has(name) || (this.#bucket ??= bucket) === bucket) return
    this.#bucket = null
    this.crossing = {count: (this.crossing?.count ?? 0) + 1, last: `${name} in a transaction or script`}
  }
}
