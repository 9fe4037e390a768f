/** Decides when the leader asks the planner, and proposes the orders that are due. All times are monotonic ms. */
import {PLAN_BUCKETS_MAX} from '../../../constants.ts'
import {AwaitedCopies} from '../planner/awaited-copies.ts'
import {FormerCopies} from '../planner/former-copies.ts'
import {FreshMasters, PLAN_DROP_AFTER_MS} from '../planner/fresh-masters.ts'
import {OperatorOrders} from '../planner/operator-orders.ts'
import {plan} from '../planner/planner.ts'
import type {Raft} from '../consensus/raft.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {MapEntry} from '../map/entry.ts'
import type {MemoryReports} from '../memory/memory-reports.ts'

/** How long the planner's last orders may stay unapplied before they are given again. */
const PLAN_RETRY_MS = 1_000

export interface PlanningContext {
  readonly raft: Raft
  readonly memory: Pick<MemoryReports, 'version' | 'budget'>
  readonly selfId: string
  map(): ClusterMap
  /** The last Raft index that is applied to the cluster map. */
  appliedIndex(): number
  propose(entry: MapEntry): void
}

export class Planning {
  readonly orders = new OperatorOrders()
  readonly formers = new FormerCopies()
  readonly #c: PlanningContext
  readonly #handOn: (voters: readonly string[], now: number) => void
  readonly #fresh = new FreshMasters()
  readonly #awaited = new AwaitedCopies()
  #plannedAt = Number.NEGATIVE_INFINITY
  #plannedIndex = 0
  /**
   * Planning pauses after a quick failover so that the new masters can serve first. Ordering thousands of replicas
   * would keep every node busy.
   */
  pausedUntil = Number.NEGATIVE_INFINITY
  /** The planner had nothing to do at this revision of the map. */
  #settledRevision = -1
  /**
   * The revision at which the planner wanted only drops that were not due yet. It is too slow to run again on every
   * tick.
   */
  #earlyRevision = -1
  /**
   * The version of the memory reports under which a copy did not fit, or null if all fitted. Newer reports trigger a
   * new plan.
   */
  #deniedVersion: number | null = null

  /** `handOn` transfers the leadership to another of the given voters. */
  constructor(context: PlanningContext, handOn: (voters: readonly string[], now: number) => void) {
    this.#c = context
    this.#handOn = handOn
  }

  tick(now: number): void {
    this.orders.tick(this.#c.map(), now)
    if (this.#awaited.tick(this.#c.map(), now)) this.#settledRevision = this.#earlyRevision = -1
  }

  propose(now: number): void {
    const {raft} = this.#c
    const isOpen = this.#plannedIndex > this.#c.appliedIndex() && now - this.#plannedAt < PLAN_RETRY_MS
    if (isOpen || now < this.pausedUntil) return
    const {revision} = this.#c.map()
    if ((this.#deniedVersion ?? Infinity) < this.#c.memory.version) this.#settledRevision = -1
    if (revision === this.#settledRevision) return
    if (revision === this.#earlyRevision && now - this.#plannedAt < PLAN_DROP_AFTER_MS) return
    this.#fresh.note(this.#c.map(), now)
    const map = this.#c.map()
    const [homes, formers] = [this.orders.standing(map), this.formers.standing(map)]
    const memory = this.#c.memory.budget()
    const entries = plan(map, {moving: PLAN_BUCKETS_MAX, homes, formers, awaited: this.#awaited.buckets, memory})
    this.#deniedVersion = memory?.isDenied ? this.#c.memory.version : null
    if (entries.length === 0) {
      this.#settledRevision = revision
      return
    }
    const due = entries.flatMap((wanted) => this.#fresh.without(wanted, now) ?? [])
    this.#earlyRevision = due.length === 0 ? revision : -1
    for (const entry of due) {
      if (entry.type === 'removed' && raft.config.voters.includes(entry.node)) {
        // A leaving voter stays a member until another node replaces it, because that change may need its vote.
        if (entry.node === this.#c.selfId) this.#handOn(raft.config.voters, now)
        continue
      }
      this.#c.propose(entry)
    }
    this.#plannedAt = now
    this.#plannedIndex = raft.lastIndex
  }
}
