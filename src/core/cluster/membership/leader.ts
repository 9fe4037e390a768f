/**
 * The Raft leader's duties to the cluster. It grants leases, detects nodes that fail or return, admits new ones,
 * chooses voters, and proposes the planner's orders. Any leader can do all this from the cluster map alone. A new
 * leader does not know when nodes were last heard or which leases are running, so it waits at least one lease before it
 * takes anything away (rule R7). It need not wait if every member has restarted, because a lease ends with its process
 * (restarts.ts).
 *
 * A silent member is declared down after the failure timeout. A member whose port refuses connections is declared down
 * as soon as its lease has run out.
 *
 * It grants no lease to a member that is down, or that it has proposed as down, because the promoted replicas do not
 * wait for that member's lease.
 *
 * A member whose watchdog reports that it is busy is declared down later (stalls.ts). It gets no lease for that.
 */
import {levelOf, tooOld} from '../../../base/feature-level.ts'
import {CLOCK_DRIFT, FAILURE_TIMEOUT_MS, HEARTBEAT_MS} from '../../../constants.ts'
import {AbsenceTimer} from '../planner/absences.ts'
import {LEVEL_SHORT_LEASE} from '../map/lease-terms.ts'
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

/** A node id that answers under its old incarnation for so long after another asked to be let in is running twice. */
const TWICE_MS = FAILURE_TIMEOUT_MS * 2

/** Who was not heard of for so long is declared down. */
const DOWN_MS = FAILURE_TIMEOUT_MS * (1 + CLOCK_DRIFT)
/** Who was heard of within this certainly lived a moment ago. */
const HEARD_MS = HEARTBEAT_MS * 2
/** Who was not heard of for so long may be dead, too. */
const SUSPECT_MS = HEARTBEAT_MS * 3

export interface JoinVerdict {
  readonly status: 'admitted' | 'wait' | 'refused'
  readonly reason: string
}

export interface LeaderContext extends PlanningContext {
  readonly stalls: Stalls
  readonly incarnation: string
  unixMs(): number
  /** The setting `lease-ms`. */
  wantedLeaseMs(): number
}

export class Leader {
  readonly #c: LeaderContext
  readonly #since: number
  /** What a majority answered up to here may be long ago. */
  #sleptAt = Number.NEGATIVE_INFINITY
  readonly #heardAt = new Map<string, number>()
  readonly leases: Leases
  /**
   * Whom a proposal of ours takes its buckets from, and the index of that: no lease until it is applied or known to be
   * void.
   */
  readonly #endingAt = new Map<string, number>()
  /** When another incarnation of this id first asked to be let in. */
  readonly #knockedAt = new Map<string, number>()
  readonly #restarts = new Restarts()
  readonly #planning: Planning
  readonly #absences = new AbsenceTimer()
  readonly recovery = new Recovery()

  /** `now`: when the node became leader, monotonic ms. */
  constructor(context: LeaderContext, now: number) {
    this.#c = context
    this.#since = now
    this.leases = new Leases(now)
    this.#planning = new Planning(context, (voters, at) => this.#handOn(voters, at))
  }

  /**
   * True when it knows everything that was ever agreed, and every live member has had time to answer. Old leases have
   * run out by then.
   */
  isReady(now: number): boolean {
    return this.#hasCaughtUp && now - this.#since >= DOWN_MS
  }

  /** The machine slept at `now`, for longer than that shows: others may have elected a new leader meanwhile. */
  slept(now: number): void {
    this.#sleptAt = now
  }

  get #hasCaughtUp(): boolean {
    const {raft} = this.#c
    return raft.role === 'leader' && raft.hasCommittedInTerm
  }

  /**
   * The lease that may be given now, to anybody or to itself. Not to one who is down, or about to be: its buckets go to
   * others without waiting for a lease of it (the simulator's seed 2504: a master that was cut off came back, and read
   * on while its successor wrote).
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

  /** Answers another node's request. A refusal is sent too, so that the node learns when its link is good again. */
  answer(id: string, incarnation: string, isLate: boolean, now: number): Grant {
    const {quorumAt, commitIndex} = this.#c.raft
    const map = this.#c.map()
    const deafMs = this.#deafMs(id)
    const isDeaf = isLate && deafMs > REFUSAL_MS && isToBlame(map, id, quorumAt, now)
    const isHopeless = this.leases.isHopeless(id, isLate, quorumAt, map, now)
    // A deaf node counts as silent since its last answer.
    if (isDeaf && this.#silence({id}, now) < deafMs) this.#heardAt.set(id, now - deafMs)
    return isDeaf || isHopeless
      ? {durationMs: 0, index: commitIndex, problem: 'down'}
      : this.grant(id, incarnation, now)
  }

  /** A process asks to be a member; `hasPassword`: its clients need one; `kept`: what it has on its disk. */
  join(info: MemberInfo, now: number, hasPassword = false, kept: Kept | null = null): JoinVerdict {
    if (!this.#hasCaughtUp) return {status: 'wait', reason: 'the leader is new'}
    const {level, wantsPassword} = this.#c.map()
    const its = levelOf(info.incarnation)
    if (its < level) return {status: 'refused', reason: tooOld(its, level)}
    const known = this.#c.map().member(info.id)
    if (known?.incarnation === info.incarnation) {
      // It does not know yet that it is in, so it asks for no lease: one that lives is not to be declared down with a
      // dead one for that.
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
      // Its old process may still answer reads. One that is down has no lease from any leader.
      const mayServe = (!known.isDown && !this.isReady(now)) || this.leases.isRunning(info.id, now)
      if (mayServe) return {status: 'wait', reason: 'its old lease runs'}
    }
    const entry = entryOf(this.#c.map(), info, kept)
    // A dead one that the map takes for alive would be the successor.
    if (entry.type === 'returned' && this.#isAnyUnclear(known!, now))
      return {status: 'wait', reason: 'others may be dead'}
    this.#heardAt.set(info.id, now)
    // What it is heard of from now on may be the new process; and killed once more it knocks again.
    this.#knockedAt.delete(info.id)
    this.#c.propose(entry)
    this.#planning.formers.note(entry)
    this.#noteEnding(info.id)
    return {status: 'wait', reason: 'being agreed on'}
  }

  /**
   * Of some member that counts as alive it is not known that it is. This node itself is one of them until its present
   * life is in the map.
   */
  #isAnyUnclear(asker: Member, now: number): boolean {
    const {selfId, incarnation, stalls} = this.#c
    // A short lease ends so soon that a member which died with the asker's last process may not be missed yet.
    const isRecent = !asker.isDown && asker.id !== selfId && this.#c.map().level >= LEVEL_SHORT_LEASE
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
   * The processes of a cluster stop exit at different times. Until the last has, nothing may change: the first would
   * lose their places in the in-sync sets.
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

  /** True while it is open who goes on with what came back on disks: nothing else is to be decided then. */
  #recover(now: number): boolean {
    const {raft, selfId} = this.#c
    const isHeard = ({id}: Member): boolean => id === selfId || this.#silence({id}, now) <= SUSPECT_MS
    const map = this.#c.map()
    if (!this.recovery.isOpen(map, isHeard)) return false
    // What is on its way would make it void.
    const entry = raft.lastIndex > this.#c.appliedIndex() ? null : this.recovery.decide(map, isHeard, now)
    if (entry) this.#c.propose(entry)
    return true
  }

  /** Somebody else proposes this here: the planner makes room for what operators want. */
  noteProposal(entry: MapEntry): void {
    this.#planning.orders.note(entry, this.#c.map())
  }

  /** Voters as they should be: a config that is one step from the present one, or null. */
  nextConfig(now: number): RaftConfig | null {
    const {raft, selfId} = this.#c
    const hasAsked = (id: string): boolean => now - (this.#heardAt.get(id) ?? Number.NEGATIVE_INFINITY) <= HEARD_MS
    return nextConfig(
      this.#c.map(),
      raft.config,
      (id) => id === selfId || (hasAsked(id) && this.#deafMs(id) <= HEARD_MS),
    )
  }

  /** How long the node has not answered Raft. A node that hears nothing still asks for leases. 0: it is no peer yet. */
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
    // A member whose next process is being admitted was heard of, but that was not this process.
    if (member.isRecovering || member.stop === 'restart' || this.#isEnding(id)) return
    if (this.#c.stalls.refusedAt(incarnation) !== null) return
    if (member.isDown && this.#silence(member, now) <= DOWN_MS && this.#heardAt.has(id))
      this.#c.propose({type: 'up', node: id, incarnation})
  }

  /**
   * Who is silent is down when its last lease has run out. All of them in one entry, and not while it is unclear of
   * others: with one after the other, the first's buckets would be left to the second alone, which may be dead, while
   * the first comes back with all it had. The last life of this node is one of the dead: what its disk has may be less
   * than what theirs have.
   */
  #declareDown(now: number): void {
    const members = this.#c.map().members.filter((member) => member !== null)
    const {selfId, incarnation: ours} = this.#c
    const up = members.filter(({id, isDown, incarnation}) => !isDown && (id !== selfId || incarnation !== ours))
    if (this.#declareRefusing(up, now)) return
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
   * Members whose port refuses are down when their leases have run out, for they may be serving behind a firewall.
   * Every other member must have been heard since: one that died with them must not be promoted. True if that is
   * proposed.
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
    // Their last requests are recent, and would bring them up again.
    for (const {id} of refusing) this.#heardAt.delete(id)
    this.#planning.pausedUntil = now + DOWN_MS - map.lease.grantMs
    this.#proposeDown(refusing[0]!, refusing.slice(1))
    return true
  }

  /**
   * `up`: the processes that the map takes for alive, other than this one. If all of them have ended, no lease is left
   * to wait for.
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
    // Its masters went to whoever had the copies, and copies are made again: load is spread without anybody's help. If
    // it comes back, once more.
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

  /** A process that has ended did so before this moment, or it would have been heard again. */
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

  /** This node is not to vote any more: another leads first. */
  #handOn(voters: readonly string[], now: number): void {
    const {raft, selfId} = this.#c
    const successor = voters.find((id) => id !== selfId && !this.#c.map().member(id)?.isDown)
    if (successor !== undefined) raft.transfer(successor, now)
  }
}
