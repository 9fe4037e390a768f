/**
 * Takes a stopping node out of its cluster. The node asks to leave, and waits until other nodes have all its buckets
 * and the map no longer lists it.
 *
 *   other nodes stay       -> it is removed from the map, and disconnects
 *   all leave at once      -> all but one are removed; that one keeps everything and stops as the last node
 *                          (shutdown.ts)
 *   only voters, data logs -> no node could take its buckets, so it is the last node too
 *
 * If no node has the memory for its last copies, it stops in place: it stays a member, and those buckets wait for its
 * return.
 *
 * If all nodes leave, the one with the most copies stays to the end. They rarely ask at the same moment, and whatever
 * the first has given away by then would have to be copied back. The last node stays connected to the removed ones
 * until they disconnect, because no other node could tell them.
 *
 * The last node ends its cluster, and its next start creates a new one from the savefile. The exception is when data
 * logs or voters remain whose votes it does not need. It then keeps the Raft log beside its savefile and the same
 * cluster continues, because a data log belongs to one cluster and its epochs must continue.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {holdsNothing} from '../../core/execution/topology/bucket-health.ts'
import type {Cluster} from '../../core/cluster/cluster.ts'

const POLL_MS = 10
/** Each look may run the planner. */
const ROOM_POLL_MS = 500
/**
 * A node that leaves, holds nothing and has not heard of a leader for so long need not wait to be removed from the map.
 */
const LEADERLESS_MS = 2_000
/** How long the last node waits for those who are out and do not know it yet. */
const LAST_LINGER_MS = 5_000

export interface Leaving {
  /** Ends the waiting. */
  readonly isForced: () => boolean
  /** There has been no leader for a while who could give this node's buckets away. Called again after one was there. */
  stranded(): void
}

/** Resolves to false if this node is the last one, has copies that fit nowhere else, or was not relieved in time. */
export async function leaveCluster(cluster: Cluster, leaving: Leaving): Promise<boolean> {
  const {isForced} = leaving
  if (!cluster.isAdmitted) return cluster.isGone
  const wasLast = isLast(cluster)
  if (!wasLast) {
    cluster.leave()
    await untilRelieved(cluster, leaving)
  }
  const hasLeft = cluster.isGone || (!wasLast && holdsNothing(cluster.map, cluster.selfIndex) && !isForced())
  if (!hasLeft) await untilAllHungUp(cluster, isForced)
  return hasLeft
}

/**
 * Does the cluster outlive its last node with data? It waits for that one if other members live. It waits for one that
 * is down and may come back with buckets that nobody else has. And if there is a data log, stopped or not: a log is of
 * one cluster, and could not go on with the one that a savefile begins. But only if this node can agree with itself; it
 * must not need the log node to start again.
 */
export function outlives({map, self, raft}: Cluster): boolean {
  const others = map.members.flatMap((other) => (other && other.id !== self.id ? [other] : []))
  if (others.some(({isDown, index}) => !isDown || map.master.includes(index))) return true
  return others.some(({log}) => log !== undefined) && raft.committedConfig.voters.every((id) => id === self.id)
}

/** True if no other node that lives could take what this one has. */
export function isLast({map, self}: Cluster): boolean {
  const canTake = map.members.filter((other) => other && !other.isDown && (self.isVoterOnly || !other.isVoterOnly))
  return canTake.every((other) => other!.id === self.id)
}

async function untilRelieved(cluster: Cluster, leaving: Leaving): Promise<void> {
  let leaderSeenAt = performance.now()
  let looksForRoomAt = 0
  let isTold = false
  while (!cluster.isGone && !isLast(cluster) && !leaving.isForced()) {
    const now = performance.now()
    if (now >= looksForRoomAt) {
      if (cluster.memory.isStranded) {
        cluster.stop.problem = 'no other node has the memory for some of its buckets'
        return
      }
      looksForRoomAt = now + ROOM_POLL_MS
    }
    if (cluster.raft.leader !== null) leaderSeenAt = now
    if (now - leaderSeenAt > LEADERLESS_MS) {
      // Those who would remove it from the map may have left, too.
      if (holdsNothing(cluster.map, cluster.selfIndex)) return
      if (!isTold) leaving.stranded()
      isTold = true
    } else isTold = false
    await sleep(POLL_MS)
  }
}

/** Those who are out hang up when they know it. Without the last node they would never learn of it. */
async function untilAllHungUp(cluster: Cluster, isForced: () => boolean): Promise<void> {
  const until = performance.now() + LAST_LINGER_MS
  const isOut = (id: string): boolean => cluster.map.member(id) === null
  const isAwaited = (): boolean => cluster.links.all.some(({isConnected, peerId}) => isConnected && isOut(peerId))
  while (isAwaited() && !isForced() && performance.now() < until) await sleep(POLL_MS)
}
