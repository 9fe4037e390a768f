/**
 * Remembers which buckets restarted members had on disk (the entry `returned`), as a hint for the planner. Such a copy
 * needs only the changes since, while any other needs all the data. This is in the leader's memory, not in the cluster
 * map. A new leader starts without it, which only costs time.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {parseBuckets} from '../../../base/bucket-ranges.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {MapEntry} from '../map/entry.ts'

interface Former {
  readonly incarnation: string
  /** 1 for each bucket that the process had on its disk. */
  readonly buckets: Uint8Array
}

/** By member index, the buckets that a restarted member had on its disk. */
export type Formers = ReadonlyMap<number, Uint8Array>

export class FormerCopies {
  readonly #byId = new Map<string, Former>()

  /** Records the buckets of a `returned` entry that the leader proposes. */
  note(entry: MapEntry): void {
    if (entry.type !== 'returned') return
    const {id, incarnation} = entry.member
    const buckets = new Uint8Array(BUCKET_COUNT)
    for (const bucket of parseBuckets(entry.whole) ?? []) buckets[bucket] = 1
    this.#byId.set(id, {incarnation, buckets})
  }

  /**
   * Returns the stale copies that may still exist, or null if there are none. Nodes discard them once the cluster is
   * balanced.
   */
  standing(map: ClusterMap): Formers | null {
    if (this.#byId.size === 0) return null
    const formers = new Map<number, Uint8Array>()
    for (const [id, {incarnation, buckets}] of this.#byId) {
      const member = map.member(id)
      if (member?.incarnation !== incarnation) continue
      if (map.isBalancing) formers.set(member.index, buckets)
      else this.#byId.delete(id)
    }
    return formers.size === 0 ? null : formers
  }
}
