/**
 * The Raft leader's duties to the cluster. It grants leases, detects nodes that fail or return, admits new ones,
 * chooses voters, and proposes the planner's orders. Any leader can do all this from the cluster map alone. A new
 * leader does not know when nodes were last heard or which leases are running, so it waits at least one lease before it
 * takes anything away (rule R7). It need not wait if every member has restarted, because a lease ends with its process
 * (restarts.ts).
 *
 * A silent member is declared down after the failure timeout. For the former leader, that time began before the
 * election. A member whose port refuses connections is declared down as soon as its lease has run out.
 *
 * It grants no lease to a member that is down, or that it has proposed as down, because the promoted replicas do not
 * wait for that member's lease.
 *
 * A member whose watchdog reports that it is busy is declared down later (stalls.ts). It gets no lease for that.
 *
 * A cluster below LEVEL_OLDEST must serve nothing. Its leader raises the level before it admits a node or grants a
 * lease (node/cluster/offline-upgrade.ts).
 */
import {FEATURE_LEVEL, LEVEL_OLDEST, levelOf, tooOld} from '../../../base/feature-level.ts'
import {CLOCK_DRIFT, FAILURE_TIMEOUT_MS, HEARTBEAT_MS} from '../../../constants.ts'
import {AbsenceTimer} from '../planner/absences.ts'
import {GIVEN_UP} from '../map/lineage.ts'
import {NEEDS_PASSWORD} from '../map/password.ts'
import {entryOf, Recovery, type Kept} from '../recovery/recovery.ts'
import {Leases, REFUSAL_MS, isToBlame, type Grant} from './leases.ts'
import {Planning, type PlanningContext} from './planning.ts'
import {Restarts} from './restarts.ts'
import {nextConfig} from './voters.ts'
import type {Stalls} from '../peer/stalls.ts'
import type {MapEntry} from '../map/entry.ts'
import type {RaftConfig} from '../consensus/types.ts'
import {isInClusterStop, sameAddress, type Member, type MemberInfo} from '../map/member.ts'

/** If a node's old incarnation still answers this long after a new one asked to join, the node is running twice. */
const TWICE_MS = FAILURE_TIMEOUT_MS * 2

/** A member that has been silent for this long is declared down. */
const DOWN_MS = FAILURE_TIMEOUT_MS * (1 + CLOCK_DRIFT)
/** A member that was heard within this time counts as certainly alive. */
const HEARD_MS = HEARTBEAT_MS * 2
/** A member that has been silent for this long is suspected to be dead. */
const SUSPECT_MS = HEARTBEAT_MS * 3

export interface JoinVerdict {
  readonly status: 'admitted' | 'wait' | 'refused'
  readonly reason: string
}

export interface LeaderContext extends PlanningContext {
  readonly stalls: Stalls
  readonly incarnation: string
  /** The id of the leader that this node followed until its election, or null. */
  readonly formerLeader: string | null
  /** When the last packet of any kind arrived from the member, in monotonic ms. */
  packetAt(member: Member): number
  unixMs(): number
  /** The setting `lease-ms`. */
  wantedLeaseMs(): number
}

export class Leader {
  readonly #c: LeaderContext
  readonly #since: number
  /** When the machine last woke from sleep. A majority's answer from before then may be far older than it seems. */
  #sleptAt = Number.NEGATIVE_INFINITY
  readonly #heardAt = new Map<string, number>()
  readonly leases: Leases
  /**
   * By node id, the Raft index of this leader's proposal that takes the node's buckets away. The node gets no lease
   * until that index is applied.
   */
  readonly #endingAt = new Map<string, number>()
  /** By node id, when a new incarnation first asked to join. */
  readonly #knockedAt = new Map<string, number>()
  readonly #restarts = new Restarts()
  readonly #planning: Planning
  readonly #absences = new AbsenceTimer()
  readonly recovery = new Recovery()

  /** `now` is the time at which the node became leader, in monotonic ms. */
  constructor(context: LeaderContext, now: number) {
    this.#c = context
    this.#since = now
    this.leases = new Leases(now)
    this.#planning = new Planning(context, (voters, at) => this.#handOn(voters, at))
  }

  /**
   * True once this leader has every committed entry, and every live member has had time to answer. The leases of
   * earlier leaders have run out by then.
   */
  isReady(now: number): boolean {
    return this.#hasCaughtUp && now - this.#since >= DOWN_MS
  }

  /**
   * Notes that the machine slept for a time that `now` does not include. Another leader may have been elected
   * meanwhile.
   */
  slept(now: number): void {
    this.#sleptAt = now
  }

  get #hasCaughtUp(): boolean {
    const {raft} = this.#c
    return raft.role === 'leader' && raft.hasCommittedInTerm && !this.#needsUpgrade
  }

  get #needsUpgrade(): boolean {
    const {level, revision} = this.#c.map()
    return revision > 0 && level < LEVEL_OLDEST
  }

  /** Proposes only when every Raft entry is applied: a pending one could raise the level. */
  #upgrade(): void {
    const {raft} = this.#c
    if (raft.hasCommittedInTerm && raft.lastIndex <= this.#c.appliedIndex())
      this.#c.propose({type: 'level', level: FEATURE_LEVEL, isOffline: true})
  }

  /**
   * Decides on a lease for a member, which may be the leader itself. A member that is down, or proposed as down, gets
   * none, because its buckets move without waiting for a lease. Otherwise a master that was cut off could return and
   * serve reads while its successor accepts writes (the simulator's seed 2504).
   */
  grant(id: string, incarnation: string, now: number): Grant {
    const {raft} = this.#c
    const index = raft.commitIndex
    const member = this.#c.map().member(id)
    if (!member) return {durationMs: 0, index, problem: 'removed'}
    if (member.incarnation !== incarnation) return {durationMs: 0, index, problem: 'unknown'}
    this.#heardAt.set(id, now)
    if (member.isDown || this.#isEnding(id)) return {durationMs: 0, index, problem: 'down'}
    const {grantMs} = this.#c.map().lease
    const durationMs = Math.min(grantMs, raft.quorumAt + grantMs - now)
    const isProven = raft.quorumAt > this.#sleptAt && durationMs > 0
    if (!this.#hasCaughtUp || !isProven) return {durationMs: 0, index, problem: 'no-quorum'}
    this.leases.noteGrant(id, now + durationMs)
    return {durationMs, index, problem: 'none'}
  }

  /**
   * Answers another node's lease request. A refusal is sent too, so that the node learns when its link is good again.
   */
  answer(id: string, incarnation: string, isLate: boolean, now: number): Grant {
    const {quorumAt, commitIndex} = this.#c.raft
    const map = this.#c.map()
    const deafMs = this.#deafMs(id)
    const isDeaf = isLate && deafMs > REFUSAL_MS && isToBlame(map, id, this.#c.raft, now)
    const isHopeless = this.leases.isHopeless(id, isLate, quorumAt, map, now)
    // A node that sends requests but receives nothing counts as silent since its last Raft answer.
    if (isDeaf && this.#silence({id}, now) < deafMs) this.#heardAt.set(id, now - deafMs)
    return isDeaf || isHopeless
      ? {durationMs: 0, index: commitIndex, problem: 'down'}
      : this.grant(id, incarnation, now)
  }

  /**
   * Handles a request to join. `hasPassword` is true if the node requires a password from clients, and `kept` describes
   * the data on its disk.
   */
  join(info: MemberInfo, now: number, hasPassword = false, kept: Kept | null = null): JoinVerdict {
    if (!this.#hasCaughtUp) return {status: 'wait', reason: 'the leader is new'}
    const {level, wantsPassword} = this.#c.map()
    const its = levelOf(info.incarnation)
    if (its < level) return {status: 'refused', reason: tooOld(its, level)}
    const known = this.#c.map().member(info.id)
    if (known?.incarnation === info.incarnation) {
      // The node does not know yet that it is admitted, so it asks for no lease. Count this request as a sign of life,
      // or it could be declared down together with a dead node.
      if (!known.isDown) this.#heardAt.set(info.id, now)
      if (!sameAddress(known, info)) this.#c.propose({type: 'joined', member: info})
      return {status: 'admitted', reason: ''}
    }
    if (this.#isClusterStopping(now)) return {status: 'wait', reason: 'the cluster is stopping'}
    if (this.#c.map().givenUp.includes(info.id)) return {status: 'refused', reason: GIVEN_UP}
    if (wantsPassword && !hasPassword) return {status: 'refused', reason: NEEDS_PASSWORD}
    if (known && info.id !== this.#c.selfId) {
      const heard = now - (this.#heardAt.get(info.id) ?? Number.NEGATIVE_INFINITY)
      if (heard > FAILURE_TIMEOUT_MS) this.#knockedAt.delete(info.id)
      const knocked = this.#knockedAt.get(info.id) ?? now
      this.#knockedAt.set(info.id, knocked)
      if (now - knocked > TWICE_MS && heard < FAILURE_TIMEOUT_MS) {
        const where = `${known.host}:${known.port}`
        return {status: 'refused', reason: `node ${info.id} runs already, at ${where}: was its data dir copied?`}
      }
      this.#restarts.note(known, kept)
      // The old incarnation may still answer reads under a lease. A member that is down has no lease from any leader.
      const mayServe = (!known.isDown && !this.isReady(now)) || this.leases.isRunning(info.id, now)
      if (mayServe) return {status: 'wait', reason: 'its old lease runs'}
    }
    const entry = entryOf(this.#c.map(), info, kept)
    // Wait, because `returned` could promote a dead member that the map still lists as up.
    if (entry.type === 'returned' && this.#isAnyUnclear(known!, now))
      return {status: 'wait', reason: 'others may be dead'}
    this.#heardAt.set(info.id, now)
    // From now on `#heardAt` may come from the new incarnation. If that restarts too, the check for duplicates starts
    // over.
    this.#knockedAt.delete(info.id)
    this.#c.propose(entry)
    this.#planning.formers.note(entry)
    this.#noteEnding(info.id)
    return {status: 'wait', reason: 'being agreed on'}
  }

  /**
   * True if some member is up in the map but is not known to be alive. That includes this node until its current
   * incarnation is in the map.
   */
  #isAnyUnclear(asker: Member, now: number): boolean {
    const {selfId, incarnation, stalls} = this.#c
    // A short lease ends before a member that died with the asker's old process looks silent. So require a sign of life
    // from after that process ended.
    const isRecent = !asker.isDown && asker.id !== selfId
    const since = Math.max(now - SUSPECT_MS, isRecent ? this.#endedBy(asker) : Number.NEGATIVE_INFINITY)
    const isClear = ({id, isDown, incarnation: its}: Member): boolean => {
      if (id === asker.id || isDown) return true
      if (id === selfId) return its === incarnation
      const heardAt = this.#heardAt.get(id)
      return heardAt !== undefined && stalls.aliveAt(its, heardAt) >= since
    }
    return this.#c.map().members.some((member) => member !== null && !isClear(member))
  }

  tick(now: number): void {
    if (this.#needsUpgrade) return this.#upgrade()
    if (!this.#hasCaughtUp || this.#isClusterStopping(now)) return
    for (const member of this.#c.map().members) if (member) this.#watch(member, now)
    this.#declareDown(now)
    if (this.#recover(now)) return
    if (this.#c.raft.lastIndex <= this.#c.appliedIndex()) this.#changeLease(now)
    this.#chooseVoters(now)
    this.#planning.tick(now)
    if (this.#c.raft.lastIndex <= this.#c.appliedIndex())
      for (const entry of this.#absences.overdue(this.#c.map(), now, this.#c.unixMs())) this.#c.propose(entry)
    if (this.isReady(now)) this.#planning.propose(now)
  }

  /**
   * True while a process of a cluster stop is still running. Nothing may change until the last has exited, or the first
   * to exit would be removed from the in-sync sets.
   */
  #isClusterStopping(now: number): boolean {
    const {selfId, incarnation} = this.#c
    const isRunning = (member: Member): boolean =>
      member.id === selfId
        ? member.incarnation === incarnation
        : this.#heardAt.has(member.id) && !this.#isSilentFor(member, DOWN_MS, now)
    return this.#c
      .map()
      .members.some((member) => member && isInClusterStop(member) && !member.isDown && isRunning(member))
  }

  /**
   * Chooses masters for the buckets of members that restarted from disk. Returns true while that is undecided, and the
   * leader must then decide nothing else.
   */
  #recover(now: number): boolean {
    const {raft, selfId} = this.#c
    const isHeard = ({id}: Member): boolean => id === selfId || this.#silence({id}, now) <= SUSPECT_MS
    const map = this.#c.map()
    if (!this.recovery.isOpen(map, isHeard)) return false
    // Decide only when every Raft entry is applied: a pending one could invalidate the decision.
    const entry = raft.lastIndex > this.#c.appliedIndex() ? null : this.recovery.decide(map, isHeard, now)
    if (entry) this.#c.propose(entry)
    return true
  }

  /** Notes an entry that the leader did not originate, so that the planner respects the orders of operators. */
  noteProposal(entry: MapEntry): void {
    this.#planning.orders.note(entry, this.#c.map())
  }

  /** Returns the Raft configuration that is one step closer to the wanted voters, or null if no change is due. */
  nextConfig(now: number): RaftConfig | null {
    const {raft, selfId} = this.#c
    const hasAsked = (id: string): boolean => now - (this.#heardAt.get(id) ?? Number.NEGATIVE_INFINITY) <= HEARD_MS
    // A learner that has just died was heard recently too. But it cannot confirm the entry that calls for a new voter.
    const isLateLearner = (id: string): boolean => raft.config.learners.includes(id) && raft.isBehind(id)
    return nextConfig(
      this.#c.map(),
      raft.config,
      (id) => id === selfId || (hasAsked(id) && this.#deafMs(id) <= HEARD_MS && !isLateLearner(id)),
    )
  }

  /**
   * How long the node has not answered Raft, or 0 if it is not a Raft peer yet. A node that receives nothing still asks
   * for leases.
   */
  #deafMs(id: string): number {
    const ms = this.#c.raft.lastHeardAt(id)
    return Number.isFinite(ms) ? ms : 0
  }

  #watch(member: Member, now: number): void {
    const {id, incarnation} = member
    if (id === this.#c.selfId) {
      const isOurs = incarnation === this.#c.incarnation
      if (isOurs && member.isDown && !member.isRecovering && member.stop !== 'restart')
        this.#c.propose({type: 'up', node: id, incarnation})
      return
    }
    // Do not propose `up` while a new incarnation is being admitted: the sign of life came from that one.
    if (member.isRecovering || member.stop === 'restart' || this.#isEnding(id)) return
    if (this.#c.stalls.refusedAt(incarnation) !== null) return
    // A node that receives nothing still asks for leases. Back in the map, it would delay every call to all nodes.
    if (this.#c.raft.isUnreached(id, now - REFUSAL_MS)) return
    if (member.isDown && this.#silence(member, now) <= DOWN_MS && this.#heardAt.has(id))
      this.#c.propose({type: 'up', node: id, incarnation})
  }

  /**
   * Declares silent members down once their leases have run out. They go down in one entry, which waits while other
   * members are suspect. With separate entries, the first member's buckets could be left only to the second, which may
   * be dead, while the first returns with all its data. This node's previous incarnation counts as one of the dead,
   * because its disk may have less than theirs.
   */
  #declareDown(now: number): void {
    const members = this.#c.map().members.filter((member) => member !== null)
    const {selfId, incarnation: ours} = this.#c
    const up = members.filter(({id, isDown, incarnation}) => !isDown && (id !== selfId || incarnation !== ours))
    if (this.#declareRefusing(up, now) || this.#declareFormerLeader(up, now)) return
    if (!this.isReady(now)) return this.#declareRestarted(up)
    const silent = up.filter((member) => this.#isSilentFor(member, DOWN_MS, now))
    const [first, ...rest] = silent.filter(({id}) => !this.leases.isRunning(id, now))
    if (!first) return
    const isOverdue = this.#isSilentFor(first, DOWN_MS + FAILURE_TIMEOUT_MS, now)
    const isUnclear = up.some((member) => !silent.includes(member) && now - this.#aliveAt(member) > SUSPECT_MS)
    if (isUnclear && !isOverdue) return
    this.#proposeDown(first, rest)
  }

  /**
   * Declares members down whose port refuses connections, and returns true if that is proposed. Their leases must have
   * run out, because they may still be serving behind a firewall. Every other member must have been heard since, so
   * that none that died with them is promoted.
   */
  #declareRefusing(up: readonly Member[], now: number): boolean {
    const map = this.#c.map()
    const refusing = up.filter(({incarnation}) => this.#c.stalls.refusedAt(incarnation) !== null)
    if (refusing.length === 0) return false
    if (refusing.some(({id}) => this.#isEnding(id))) return true
    const endedBy = Math.max(...refusing.map((member) => this.#endedBy(member)))
    const isClear = up.every((member) => refusing.includes(member) || this.#aliveAt(member) > endedBy)
    const mayServe =
      !this.leases.hasOutwaitedEarlier(map, now) || refusing.some(({id}) => this.leases.isRunning(id, now))
    if ((mayServe || !isClear) && !map.injectedBugs.has('promote-on-reset')) return false
    // Forget their last requests, which are recent enough to make `#watch` propose them as up again.
    for (const {id} of refusing) this.#heardAt.delete(id)
    this.#planning.pausedUntil = now + DOWN_MS - map.lease.grantMs
    this.#proposeDown(refusing[0]!, refusing.slice(1))
    return true
  }

  /**
   * Declares the former leader down before this leader is ready, and returns true if that is proposed. A leader sends
   * heartbeats to every node, so this node knows since when it has been silent. Every other member must have been heard
   * since the election, so that none that died with it is promoted.
   */
  #declareFormerLeader(up: readonly Member[], now: number): boolean {
    const {formerLeader, stalls} = this.#c
    const former = up.find(({id}) => id === formerLeader)
    if (!former || this.isReady(now) || this.#heardAt.has(former.id)) return false
    if (this.#isEnding(former.id)) return true
    const isSilent = stalls.aliveAt(former.incarnation, this.#c.packetAt(former)) < stalls.ago(DOWN_MS, now)
    const since = Math.max(this.#since, now - SUSPECT_MS)
    const isClear = up.every((member) => member === former || this.#aliveAt(member) > since)
    if (!isSilent || !isClear || !this.leases.hasOutwaitedEarlier(this.#c.map(), now)) return false
    this.#proposeDown(former, [])
    return true
  }

  /**
   * Declares the old incarnations down early if all of them are known to have ended, because no lease is left to wait
   * for. `up` lists the incarnations that are up in the map, except this process.
   */
  #declareRestarted(up: readonly Member[]): void {
    const {selfId} = this.#c
    const hasEnded = (member: Member): boolean => !this.#heardAt.has(member.id) && this.#restarts.has(member)
    const ended = up.filter((member) => member.id === selfId || hasEnded(member))
    // A lone node is admitted without this entry. Nodes that hold no buckets may have kept running.
    if (ended.length < 2 || up.some((member) => !member.isVoterOnly && !ended.includes(member))) return
    if (ended.some(({id}) => this.#isEnding(id))) return
    this.#proposeDown(ended[0]!, ended.slice(1))
  }

  #proposeDown(first: Member, rest: readonly Member[]): void {
    const also = rest.map(({id: node, incarnation}) => ({node, incarnation}))
    const {id: node, incarnation} = first
    this.#c.propose({type: 'down', node, incarnation, ...(also.length > 0 ? {also} : {})})
    for (const {node: id} of [{node}, ...also]) this.#noteEnding(id)
    // The failover moves masters to whichever nodes have the replicas, so rebalance automatically unless the stop was
    // planned. If the member returns, the cluster is balanced again.
    if (![first, ...rest].every(({stop, absence}) => stop && absence)) this.#c.propose({type: 'rebalance'})
  }

  #noteEnding(id: string): void {
    this.#endingAt.set(id, this.#c.raft.lastIndex)
  }

  #isEnding(id: string): boolean {
    return (this.#endingAt.get(id) ?? 0) > this.#c.appliedIndex()
  }

  #silence({id}: {readonly id: string}, now: number): number {
    return now - (this.#heardAt.get(id) ?? this.#since)
  }

  /** Counts only the time in which this node could have heard the member. */
  #isSilentFor(member: Member, ms: number, now: number): boolean {
    return this.#aliveAt(member) < this.#c.stalls.ago(ms, now)
  }

  #aliveAt({id, incarnation}: Member): number {
    return this.#c.stalls.aliveAt(incarnation, this.#heardAt.get(id) ?? this.#since)
  }

  /**
   * If the member's process has ended, it did so before the returned time. Otherwise it would have been heard again.
   */
  #endedBy({id, incarnation}: Member): number {
    const missedAt = (this.#heardAt.get(id) ?? this.#since) + HEARD_MS
    return Math.max(missedAt, this.#c.stalls.refusedAt(incarnation) ?? missedAt)
  }

  #changeLease(now: number): void {
    const terms = this.leases.nextTerms(this.#c.map(), this.#c.wantedLeaseMs(), now)
    if (terms) this.#c.propose({type: 'lease', ...terms})
  }

  #chooseVoters(now: number): void {
    const {raft, selfId} = this.#c
    const next = this.nextConfig(now)
    if (next === null) return
    if (next.voters.includes(selfId)) raft.changeConfig(next, now)
    else this.#handOn(next.voters, now)
  }

  /** Transfers the leadership to another live voter, which must happen before this node gives up its vote. */
  #handOn(voters: readonly string[], now: number): void {
    const {raft, selfId} = this.#c
    const successor = voters.find((id) => id !== selfId && !this.#c.map().member(id)?.isDown)
    if (successor !== undefined) raft.transfer(successor, now)
  }
}
