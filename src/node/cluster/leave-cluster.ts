/**
 * Takes a stopping node out of its cluster. The node asks to leave, and waits until other nodes have all its buckets
 * and the map no longer lists it.
 *
 *   other nodes stay       -> it is removed from the map, and disconnects
 *   all leave at once      -> all but one are removed; that one keeps all data and stops as the last node (shutdown.ts)
 *   only voters, data logs -> no node could take its buckets, so it is the last node too
 *
 * If no node has the memory for its last copies, it stops in place: it stays a member, and those buckets wait for its
 * return. It also stops in place if no leader answers and the others have no majority without its vote.
 *
 * If all nodes leave, the cluster map chooses the one that stays to the end (core/cluster/map/map-state.ts). The last
 * node stays connected to the removed ones until they disconnect, because no other node could tell them.
 *
 * The last node ends its cluster, and its next start creates a new one from the savefile. The exception is when data
 * logs or voters remain whose votes it does not need. It then keeps the Raft log beside its savefile and the same
 * cluster continues, because a data log belongs to one cluster and its epochs must continue.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {FAILURE_TIMEOUT_MS} from '../../constants.ts'
import {holdsNothing} from '../../core/execution/topology/bucket-health.ts'
import {hasMajorityWithout} from '../../core/cluster/map/stops.ts'
import {NO_LEASE_MS} from '../../core/cluster/membership/stop-duty.ts'
import type {Cluster} from '../../core/cluster/cluster.ts'
import type {RaftConfig} from '../../core/cluster/consensus/types.ts'

const POLL_MS = 10
/** The check for room on other nodes runs less often, because it may run the planner. */
const ROOM_POLL_MS = 500
/** After this long without a leader, a leaving node that holds no buckets stops waiting to be removed from the map. */
const LEADERLESS_MS = 2_000
/** How long a leaving node waits in all for nodes that are down but still answer, before it stops as the last one. */
const RETURN_MS = 30_000
/** How long the last node waits for removed nodes to learn of their removal and disconnect. */
const LAST_LINGER_MS = 5_000

export interface Leaving {
  /** Returns true when the stop is forced, which ends all waiting. */
  readonly isForced: () => boolean
  /** Called when there has been no leader to reassign this node's buckets for a while. Called once per such period. */
  stranded(): void
}

/**
 * Resolves to false if this node is the last one, has copies or a vote that no other node could take, or was forced to
 * stop early.
 */
export async function leaveCluster(cluster: Cluster, leaving: Leaving): Promise<boolean> {
  const {isForced} = leaving
  if (!cluster.isAdmitted) return cluster.isGone
  const wasLast = isLast(cluster)
  if (!wasLast) {
    cluster.leave()
    await untilRelieved(cluster, leaving)
  }
  const hasLeft = cluster.isGone || (!wasLast && isRelieved(cluster) && !isForced())
  if (!hasLeft) await untilAllHungUp(cluster, isForced)
  return hasLeft
}

/**
 * True if the cluster continues to exist after its last node with data stops, and waits for that node to return. That
 * is so in three cases:
 *
 * - Another member is up.
 * - A member that is down is the master of some buckets, and may return with them.
 * - There is a data-log node, running or not, because a log cannot continue in a new cluster made from a savefile. This
 *   counts only if this node is the sole voter, so that it can restart without the data-log node.
 */
export function outlives({map, self, raft}: Cluster): boolean {
  const others = map.members.flatMap((other) => (other && other.id !== self.id ? [other] : []))
  if (others.some(({isDown, index}) => !isDown || map.master.includes(index))) return true
  return others.some(({log}) => log !== undefined) && raft.committedConfig.voters.every((id) => id === self.id)
}

/** True if no other live node could take over from this node. */
export function isLast({map, self}: Cluster): boolean {
  const canTake = map.members.filter((other) => other && !other.isDown && (self.isVoterOnly || !other.isVoterOnly))
  return canTake.every((other) => other!.id === self.id)
}

/** True if the cluster can do without this node's data dir, even if the map still lists the node. */
function isRelieved({map, self, selfIndex, raft}: Cluster): boolean {
  const own = map.member(self.id)
  const needsVote = ({voters}: RaftConfig): boolean =>
    own !== null && voters.includes(self.id) && !hasMajorityWithout(map, own, voters)
  return holdsNothing(map, selfIndex) && ![raft.config, raft.committedConfig].some(needsVote)
}

/** True if a node that could take over has just sent a packet. One that was only slow is soon up again. */
function isAnyHeard({map, self, links, now}: Cluster): boolean {
  const since = now - FAILURE_TIMEOUT_MS
  const isHeard = (index: number): boolean => (links.ofMember(index)?.heardAt ?? Number.NEGATIVE_INFINITY) > since
  return map.members.some((other) => other && other.id !== self.id && !other.isVoterOnly && isHeard(other.index))
}

async function untilRelieved(cluster: Cluster, leaving: Leaving): Promise<void> {
  let leaderSeenAt = performance.now()
  let looksForRoomAt = 0
  let isTold = false
  let aloneAt: number | null = null
  while (!cluster.isGone && !leaving.isForced()) {
    const now = performance.now()
    if (isLast(cluster) && (!isAnyHeard(cluster) || now - (aloneAt ??= now) > RETURN_MS)) return
    if (now >= looksForRoomAt) {
      if (cluster.memory.isStranded) {
        cluster.stop.problem = 'no other node has the memory for some of its buckets'
        return
      }
      looksForRoomAt = now + ROOM_POLL_MS
    }
    if (cluster.raft.leader !== null) leaderSeenAt = now
    if (now - leaderSeenAt > LEADERLESS_MS) {
      // The nodes that would remove this node from the map may have left too.
      if (isRelieved(cluster)) return
      if (!holdsNothing(cluster.map, cluster.selfIndex)) {
        if (!isTold) leaving.stranded()
        isTold = true
      } else if (now - leaderSeenAt > NO_LEASE_MS) {
        cluster.stop.problem = 'the other nodes have no majority without its vote'
        return
      }
    } else isTold = false
    await sleep(POLL_MS)
  }
}

/** Waits for removed nodes to disconnect, which they do on learning of their removal. Only this node can tell them. */
async function untilAllHungUp(cluster: Cluster, isForced: () => boolean): Promise<void> {
  const until = performance.now() + LAST_LINGER_MS
  const isOut = (id: string): boolean => cluster.map.member(id) === null
  const isAwaited = (): boolean => cluster.links.all.some(({isConnected, peerId}) => isConnected && isOut(peerId))
  while (isAwaited() && !isForced() && performance.now() < until) await sleep(POLL_MS)
}
