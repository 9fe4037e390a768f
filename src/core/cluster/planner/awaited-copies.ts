/**
 * Decides how long the leader waits for a node that is down and has a full or partial copy of a heavy bucket
 * (member-loss.ts). If only its link broke, the copy resumes. If the node is dead, waiting delays a new copy. So the
 * leader waits about as long as a new copy would take, which at most doubles the time.
 *
 * Only the leader's memory has these times, so a new leader starts waiting again.
 */
import type {ClusterMap} from '../map/cluster-map.ts'

/**
 * The assumed speed of copying. The leader waits for a down node as long as a new copy of its heavy bucket would take,
 * within the two bounds below.
 */
const COPY_WAIT_BYTES_PER_MS = 100 * 1024
export const COPY_WAIT_MS_MIN = 5_000
const COPY_WAIT_MS_MAX = 60_000

export class AwaitedCopies {
  /** The buckets whose copy on a down node the planner must not cancel yet. */
  buckets: ReadonlySet<number> = new Set()
  /** By bucket, since when the node that is receiving its copy has been down. */
  #since = new Map<number, number>()

  /** Updates `buckets`, and returns true if a wait has ended. `now` is in monotonic ms. */
  tick({weights, members, syncing, master}: ClusterMap, now: number): boolean {
    if (weights.size === 0 && this.#since.size === 0) return false
    const [before, sinceBefore] = [this.buckets, this.#since]
    const buckets = new Set<number>()
    this.#since = new Map()
    for (const {bucket, bytes} of weights.values()) {
      const receiver = members[syncing[bucket]!]
      if (!receiver?.isDown || receiver.isLeaving || members[master[bucket]!]!.isLeaving) continue
      const since = sinceBefore.get(bucket) ?? now
      this.#since.set(bucket, since)
      const waitMs = Math.min(COPY_WAIT_MS_MAX, Math.max(COPY_WAIT_MS_MIN, bytes / COPY_WAIT_BYTES_PER_MS))
      if (now - since < waitMs) buckets.add(bucket)
    }
    this.buckets = buckets
    return [...before].some((bucket) => !buckets.has(bucket))
  }
}
