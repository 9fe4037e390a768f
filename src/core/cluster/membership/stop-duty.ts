/**
 * A node's own part in a planned stop. It proposes the entries of map/stops.ts until the map shows them. The host
 * watches `phase`, deals with its clients, calls `withdraw`, and syncs its log and exits when `isDone`.
 *
 *   running -> announcing -> refused
 *                         -> handing-over -> leaving      a plain stop: membership.ts asks to be removed
 *                                         -> handed-over  a restart; after `withdraw` it goes away
 *                                         -> in-place     the others have no majority without it, so it keeps its
 *                                                         places in the in-sync sets
 *   running -> leaving                                    a plain stop that had an obstacle at first (`announceLater`)
 *   any phase -> cluster-stop                             the map shows one; after `withdraw` the node reports that it
 *                                                         is drained, and waits for the others
 *   any phase of a stop -> in-place                       it has had no lease for too long
 *
 * Signals to several nodes arrive apart. So a node gives up no copy and no vote at first: if the others stop too, all
 * of them stop in place.
 */
import {PROPOSAL_RETRY_MS} from '../../../constants.ts'
import type {MapEntry} from '../map/entry.ts'
import {NO_NODE} from '../map/layout.ts'
import {isInClusterStop, type Member, type MemberInfo} from '../map/member.ts'
import {clusterStopProblem, hasMajorityWithout, remainingWithout, restartProblem, shortWithout} from '../map/stops.ts'
import {lastDiskProblem} from './last-disk.ts'
import {wantedVoters} from './voters.ts'
import type {Raft} from '../consensus/raft.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {OwnDisk} from '../recovery/own-disk.ts'
import type {Links} from '../peer/links.ts'
import type {Membership} from './membership.ts'

/**
 * How long a stopping node waits to see whether the others stop too: a second for their signals, plus time to commit.
 */
export const GATHER_MS = 1_300
/** Without a lease for this long, the node expects no more answers from a leader. */
export const NO_LEASE_MS = 5_000
/**
 * If no order has been in progress for this long, the planner can do no more for the node. The time allows for a new
 * leader, which plans only after one lease.
 */
const IDLE_MS = 2_000
/** A leaving node waits this much longer than IDLE_MS for another node to take over its vote. */
const VOTE_MS = 5_000
/** In a cluster stop, a node waits at most this long for the other nodes. */
const DRAINED_MS = 20_000
/** A restart that can no longer be refused waits at most this long for another node's disk to work again. */
const OTHER_DISK_MS = 10_000

export type StopPhase =
  'running' | 'announcing' | 'refused' | 'handing-over' | 'leaving' | 'handed-over' | 'in-place' | 'cluster-stop'

export interface StopWish {
  readonly mode: 'restart' | 'leave' | 'cluster'
  /** If true, a restart proceeds even if it stops service, and a cluster stop even if no leader answers. */
  readonly isForced: boolean
  /** How long the cluster should wait for the node to return. */
  readonly waitMs: number
  /** The number of in-sync copies that a write needs. */
  readonly minCopies: number
}

/** The parts of `Cluster` that `StopDuty` uses. */
interface StoppingCluster {
  readonly self: MemberInfo
  readonly map: ClusterMap
  readonly raft: Raft
  readonly links: Links
  readonly membership: Membership
  readonly disk: OwnDisk | null
  readonly isAdmitted: boolean
  readonly hasLease: boolean
  propose(entry: MapEntry): void
}

export class StopDuty {
  phase: StopPhase = 'running'
  /** The reason why the stop was refused or will interrupt service, or ''. */
  problem = ''
  /** Becomes true after `withdraw`, once the other nodes need nothing more from this one. */
  isDone = false
  readonly #c: StoppingCluster
  readonly #onClusterStop: () => void
  #wish: StopWish | null = null
  /** A plain stop that is under way, but that the node could not announce yet. */
  #unannounced: StopWish | null = null
  /** The following times are in monotonic ms. */
  #beganAt = 0
  #leaseAt = 0
  #progressAt = 0
  #withdrawnAt: number | null = null
  #proposedAt = Number.NEGATIVE_INFINITY
  /** At this revision of the map, the node still had masters or last copies. */
  #busyRevision = -1

  constructor(cluster: StoppingCluster, onClusterStop: () => void) {
    this.#c = cluster
    this.#onClusterStop = onClusterStop
  }

  /** Returns the reason why this node cannot stop in this mode and keep its data, or null if it can. */
  obstacle(mode: StopWish['mode']): string | null {
    const {map, self, disk, isAdmitted} = this.#c
    if (!isAdmitted) return 'the node is not a member of a cluster'
    if (mode !== 'restart') return clusterStopProblem(map)
    if (!self.hasDataDir) return 'the node has no data dir'
    if (map.syncMode === 'no') return 'the cluster keeps no logs (fsync no)'
    return disk?.problem ? 'the node cannot write to its disk' : null
  }

  /** Begins the stop. The caller must first check that there is no `obstacle`. `now` is in monotonic ms. */
  begin(wish: StopWish, now: number): void {
    if (this.phase !== 'running' && this.phase !== 'refused') return
    this.#wish = wish
    this.problem = ''
    this.#beganAt = this.#leaseAt = this.#progressAt = now
    this.#enter('announcing')
    this.tick(now)
  }

  /**
   * For a plain stop that has an `obstacle`, such as another node's failing disk. The host makes the node leave anyway,
   * and this duty announces the stop when the obstacle is gone. If all data nodes are stopping by then, they stop in
   * place, instead of moving all buckets to one of them.
   */
  announceLater(wish: StopWish): void {
    this.#unannounced = wish
  }

  /** Cancels the stop, unless it is a cluster stop that has been committed. */
  cancel(): void {
    this.#unannounced = null
    if (this.phase !== 'cluster-stop') this.#enter('running')
  }

  /** The host calls this once the node owes its clients no more replies and accepts no more writes. */
  withdraw(now: number): void {
    this.#withdrawnAt ??= now
    this.tick(now)
  }

  tick(now: number): void {
    const {map, self, isAdmitted, hasLease} = this.#c
    const own = isAdmitted ? map.member(self.id) : null
    if (!own || this.isDone) return
    if (hasLease) this.#leaseAt = now
    if (isInClusterStop(own)) return this.#stopWithCluster(own, now)
    if (this.#unannounced && this.#mayAnnounce(own)) {
      this.#wish = this.#unannounced
      this.#unannounced = null
      this.#enter('leaving')
    }
    if (this.phase === 'running' || this.phase === 'refused') {
      // The proposal of a cancelled or refused stop may have been committed late, so revoke it.
      if (own.stop !== undefined) this.#propose(this.#stopping('none'), now)
      return
    }
    if (this.phase !== 'in-place' && now - this.#leaseAt > NO_LEASE_MS) this.#stayInPlace('no leader answers')
    if (this.phase === 'announcing') this.#announce(own, now)
    if (this.phase === 'handing-over') this.#handOver(own, now)
    if (this.phase === 'leaving' && !own.stop && this.#mayAnnounce(own)) this.#propose(this.#stopping('leave'), now)
    if (this.#withdrawnAt === null) return
    if (this.phase === 'handed-over') this.#goAway(own, now)
    else this.isDone = true
  }

  #announce(own: Member, now: number): void {
    const {mode, isForced, waitMs, minCopies} = this.#wish!
    const {map} = this.#c
    if (own.stop === mode) return this.#enter('handing-over')
    if (mode === 'cluster') {
      const problem = clusterStopProblem(map)
      if (problem !== null) return this.#refuse(problem)
      return this.#propose({type: 'cluster-stop', node: own.id, incarnation: own.incarnation, waitMs}, now)
    }
    if (mode === 'leave' || isForced) return this.#propose(this.#stopping(mode), now)
    if (now - this.#proposedAt < PROPOSAL_RETRY_MS) return
    const voters = this.#futureVoters(own)
    const problem = restartProblem(map, own, voters, minCopies) ?? lastDiskProblem(map, own)
    if (problem !== null) return this.#refuse(problem)
    this.#propose({...this.#stopping(mode), voters}, now)
  }

  /** The last data node announces nothing, because it stops in its own way (node/cluster/leave-cluster.ts). */
  #mayAnnounce(own: Member): boolean {
    const {map, hasLease} = this.#c
    const hasCompany = map.members.some((other) => other && other !== own && !other.isDown && !other.isVoterOnly)
    return hasLease && own.isLeaving && hasCompany && this.obstacle('leave') === null
  }

  #handOver(own: Member, now: number): void {
    const hasGathered = now - this.#beganAt >= GATHER_MS
    if (this.#wish!.mode !== 'leave') return this.#handOverMasters(own, hasGathered, now)
    if (!hasGathered) return
    this.#c.membership.isLeaving = true
    this.#enter('leaving')
  }

  #handOverMasters(own: Member, hasGathered: boolean, now: number): void {
    const {map, raft} = this.#c
    const {minCopies} = this.#wish!
    if (own.isDown) return this.#enter('handed-over')
    const voters = this.#futureVoters(own)
    const awaitsLeavers = this.#awaitsLeavers(now)
    if (!hasMajorityWithout(map, own, voters)) {
      if (hasGathered && !awaitsLeavers) this.#stayInPlace('the cluster loses its majority')
      return
    }
    if (this.#isNeeded(own)) {
      if (hasOrders(map, own)) this.#progressAt = now
      if (now - this.#progressAt < IDLE_MS) return
    }
    if (raft.role !== 'leader' && hasMajorityWithout(map, own, raft.committedConfig.voters)) {
      this.problem = restartProblem(map, own, voters, minCopies) ?? ''
      return this.#enter('handed-over')
    }
    if (now - this.#progressAt > IDLE_MS + VOTE_MS) return this.#stayInPlace('no other node took over its vote')
    // Transfer the leadership last, because a new leader plans nothing at first.
    const next = remainingWithout(map, own).find(({id}) => raft.config.voters.includes(id))
    if (next) raft.transfer(next.id, now)
  }

  /**
   * True while this stop should wait for leaving nodes to hand over their copies and votes. Their progress counts as
   * progress of this stop.
   */
  #awaitsLeavers(now: number): boolean {
    const {map} = this.#c
    const leavers = map.members.filter(
      (one): one is Member => !!one && !one.isDown && (one.isLeaving || one.stop === 'leave'),
    )
    if (leavers.some((one) => !one.isLeaving || hasOrders(map, one))) this.#progressAt = now
    return leavers.length > 0 && now - this.#progressAt < IDLE_MS + VOTE_MS
  }

  /** True while the node is a master, or has copies that writes need. */
  #isNeeded(own: Member): boolean {
    const {map} = this.#c
    if (map.revision === this.#busyRevision) return true
    const isNeeded = map.master.includes(own.index) || shortWithout(map, own, this.#wish!.minCopies).length > 0
    if (isNeeded) this.#busyRevision = map.revision
    return isNeeded
  }

  #goAway(own: Member, now: number): void {
    const {map, raft, membership} = this.#c
    this.isDone = own.isDown
    if (this.isDone || now - this.#beganAt < GATHER_MS) return
    // Another node may have stopped or failed since the handover.
    if (!hasMajorityWithout(map, own, raft.committedConfig.voters)) {
      if (!this.#awaitsLeavers(now)) this.#stayInPlace('the cluster loses its majority')
      return
    }
    // Only a node that serves no bucket may wait, because it has already sent its clients away.
    const mayWait = now - this.#beganAt < OTHER_DISK_MS && !map.master.includes(own.index)
    if (mayWait && lastDiskProblem(map, own) !== null) return
    // The replicas that `away` promotes do not wait for a lease to end.
    membership.giveUpLease()
    this.#propose({type: 'away', node: own.id, incarnation: own.incarnation}, now)
  }

  #stopWithCluster(own: Member, now: number): void {
    const {map, links} = this.#c
    if (this.phase !== 'cluster-stop') {
      this.problem = ''
      this.#leaseAt = now
      this.#enter('cluster-stop')
      this.#onClusterStop()
    }
    if (this.#withdrawnAt === null) return
    const live = map.members.filter((member): member is Member => member !== null && !member.isDown)
    const isLate = now - this.#withdrawnAt > DRAINED_MS || now - this.#leaseAt > IDLE_MS
    // Do not wait for a node that was killed and restarted: its new process is admitted only after this one has ended.
    const isReplaced = ({id, incarnation}: Member): boolean =>
      (links.connectedTo(id)?.incarnation ?? incarnation) !== incarnation
    // No node is declared down during a cluster stop, so detect dead nodes by their links.
    const isGone = ({index}: Member): boolean => {
      const link = links.ofMember(index)
      return link !== null && !link.isConnected && now - link.heardAt > IDLE_MS
    }
    this.isDone = isLate || live.every((member) => member.stop !== 'cluster' || isReplaced(member) || isGone(member))
    const isAcked = ({index}: Member): boolean => {
      const link = links.ofMember(index)
      return !link?.isConnected || link.unackedBytes + link.pendingBytes + link.sideQueues.queuedBytes === 0
    }
    if (own.stop === 'cluster' && live.every(isAcked))
      this.#propose({type: 'drained', node: own.id, incarnation: own.incarnation}, now)
  }

  #futureVoters(own: Member): string[] {
    return wantedVoters(this.#c.map, this.#c.raft.config.voters, own)
  }

  #stopping(mode: 'restart' | 'leave' | 'none'): Extract<MapEntry, {type: 'stopping'}> {
    const {id: node, incarnation} = this.#c.self
    const {waitMs = 0, minCopies = 1} = this.#wish ?? {}
    return {type: 'stopping', node, incarnation, mode, waitMs, minCopies}
  }

  #refuse(problem: string): void {
    this.problem = problem
    this.#enter('refused')
  }

  #stayInPlace(problem: string): void {
    if (this.#wish?.mode === 'cluster') {
      // No other node takes anything over, so the node needs its disk as for a restart.
      const refusal = this.#wish.isForced ? this.obstacle('restart') : problem
      if (refusal !== null) return this.#refuse(refusal)
    }
    this.problem = problem
    this.#enter('in-place')
  }

  #enter(phase: StopPhase): void {
    this.phase = phase
    this.#proposedAt = Number.NEGATIVE_INFINITY
  }

  #propose(entry: MapEntry, now: number): void {
    if (now - this.#proposedAt < PROPOSAL_RETRY_MS) return
    this.#proposedAt = now
    this.#c.propose(entry)
  }
}

/** True while one of the member's buckets is being copied or handed over to a live node. */
function hasOrders(map: ClusterMap, {index}: Member): boolean {
  const isOrder = (to: number, bucket: number): boolean =>
    to !== NO_NODE && map.members[to]?.isDown === false && map.isInSync(bucket, index)
  return map.target.some(isOrder) || map.syncing.some(isOrder)
}
