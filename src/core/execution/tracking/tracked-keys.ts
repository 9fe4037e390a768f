/**
 * The tracking table: for each key that clients may have cached, the ids of the sessions that read it.
 *
 * Keys are found by bucket, because a bucket can leave the node. A list links them from oldest to newest, so a full
 * table finds its next victim at once. The order of a Map would not do: each new iterator passes over all entries that
 * were deleted at its front.
 */
import {BUCKET_COUNT} from '../../../constants.ts'

export interface TrackedKey {
  /** The key's bytes, as Latin-1. */
  readonly key: string
  readonly bucket: number
  readonly ids: Set<number>
  older: TrackedKey | null
  newer: TrackedKey | null
}

export class TrackedKeys {
  keyCount = 0
  /** The number of (key, session) pairs. */
  itemCount = 0
  oldest: TrackedKey | null = null
  #newest: TrackedKey | null = null
  readonly #tables: (Map<string, TrackedKey> | undefined)[] = new Array<undefined>(BUCKET_COUNT).fill(undefined)

  add(bucket: number, key: string, id: number): void {
    const table = (this.#tables[bucket] ??= new Map<string, TrackedKey>())
    let tracked = table.get(key)
    if (!tracked) {
      tracked = {key, bucket, ids: new Set(), older: this.#newest, newer: null}
      table.set(key, tracked)
      if (this.#newest) this.#newest.newer = tracked
      else this.oldest = tracked
      this.#newest = tracked
      this.keyCount++
    }
    this.itemCount -= tracked.ids.size
    this.itemCount += tracked.ids.add(id).size
  }

  /** Removes the key and returns it; undefined if it is not tracked. */
  take(bucket: number, key: string): TrackedKey | undefined {
    const table = this.#tables[bucket]
    const tracked = table?.get(key)
    if (!table || !tracked) return undefined
    table.delete(key)
    if (table.size === 0) this.#tables[bucket] = undefined
    this.#unlink(tracked)
    return tracked
  }

  /** Removes all keys of the bucket and returns them. */
  takeBucket(bucket: number): Iterable<TrackedKey> {
    const table = this.#tables[bucket]
    if (!table) return []
    this.#tables[bucket] = undefined
    for (const tracked of table.values()) this.#unlink(tracked)
    return table.values()
  }

  clear(): void {
    if (this.keyCount === 0) return
    this.#tables.fill(undefined)
    this.oldest = this.#newest = null
    this.keyCount = this.itemCount = 0
  }

  #unlink(tracked: TrackedKey): void {
    const {older, newer, ids} = tracked
    if (older) older.newer = newer
    else this.oldest = newer
    if (newer) newer.older = older
    else this.#newest = older
    tracked.older = tracked.newer = null
    this.keyCount--
    this.itemCount -= ids.size
  }
}
