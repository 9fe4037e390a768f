/**
 * The branches on this node: which of them may take a bucket, and which one the home of a transaction has.
 *
 * A branch waits for a bucket in the same queue as any request. If its transaction is older than the holder's, it
 * *wounds* that one. A wounded transaction that has to wait somewhere is undone and tried again with its old age. So
 * no cycle of waits lasts, and the oldest transaction always gets through.
 */
import {homeOf, type Home} from '../../../record/intent.ts'
import {Draft} from '../../storage/changes/draft.ts'
import {Redo} from '../../storage/changes/redo.ts'
import {NO_BUCKET, type Session} from '../session/session.ts'
import {Branch, type BranchOwner, type Driver} from './branch.ts'
import {Outcomes} from './outcomes.ts'
import {Sleepers} from './sleepers.ts'
import type {InjectedBug} from '../../../base/injected-bugs.ts'
import type {CommandPort} from '../context.ts'
import type {CommitsPort} from '../ports.ts'
import type {Holder} from '../waiting/parking.ts'

const SPARE_DRAFTS_MAX = 16

export class Commits implements BranchOwner, CommitsPort {
  readonly engine: CommandPort
  readonly redo: Redo
  readonly branches = new Set<Branch>()
  readonly outcomes: Outcomes = new Outcomes(this)
  readonly sleepers: Sleepers
  readonly counts = {transactions: 0, retries: 0, waits: 0}
  readonly paused = new Set<Session>()
  readonly blocked = new Set<Session>()
  /** The branches that have a driver and their transaction's home, by the transaction's id. */
  readonly #homes = new Map<string, Branch>()
  /** For each process that drives transactions, the number of the last one that this node has called aborted. */
  readonly #refusedUpTo = new Map<string, number>()
  /** The bucket for which each waiting branch waits. */
  readonly #waiting = new Map<Branch, number>()
  readonly #spareDrafts: Draft[] = []

  constructor(engine: CommandPort) {
    this.engine = engine
    this.redo = new Redo(engine.effects)
    this.sleepers = new Sleepers(engine)
  }

  open(home: Home, since: number, driver: Driver | null): Branch {
    const branch = new Branch(this, home, since, driver)
    this.branches.add(branch)
    return branch
  }

  /**
   * Makes this branch the one that decides its transaction. Returns false if it comes too late: another branch may
   * have heard from this master, or from an earlier one, that the transaction is aborted.
   */
  makeHome(branch: Branch): boolean {
    const {id, bucket, epoch} = branch.home
    const [process, number] = splitId(id)
    if (this.epochOf(bucket) !== epoch || number <= (this.#refusedUpTo.get(process) ?? 0)) return false
    this.#homes.set(id, branch)
    return true
  }

  homeBranch(id: string): Branch | undefined {
    return this.#homes.get(id)
  }

  /** Makes sure that this master never commits the transaction. */
  refuse(id: string): void {
    const branch = this.#homes.get(id)
    if (branch !== undefined) return branch.abort()
    const [process, number] = splitId(id)
    this.#refusedUpTo.set(process, Math.max(number, this.#refusedUpTo.get(process) ?? 0))
  }

  epochOf(bucket: number): number {
    return this.engine.cluster?.master.masterEpoch[bucket] ?? 0
  }

  isBuggy(name: InjectedBug): boolean {
    return this.engine.cluster?.map.injectedBugs.has(name) ?? false
  }

  /** Takes the free ones of these buckets, which this node serves. Returns false if the branch's session is parked. */
  acquire(branch: Branch, buckets: Iterable<number>): boolean {
    const {parking} = this.engine
    const hasWaited = this.#waiting.delete(branch)
    const promised = this.#waiting.size === 0 ? null : this.#wantedByOlder(branch)
    let missing = NO_BUCKET
    for (const bucket of buckets) {
      if (branch.buckets.has(bucket)) continue
      if (parking.isFree(bucket) && !promised?.has(bucket)) branch.take(bucket)
      else {
        this.#wound(parking.holderOf(bucket), branch)
        if (missing === NO_BUCKET) missing = bucket
      }
    }
    if (missing === NO_BUCKET) return true
    if (!hasWaited) this.counts.waits++
    this.#waiting.set(branch, missing)
    // A free bucket is left to an older branch that has been woken. Nobody wakes this one if that takes another.
    if (parking.isFree(missing)) this.engine.host.wake(branch.driver!.session)
    else parking.wait(branch.driver!.session, missing)
    return false
  }

  awaitedBy(branch: Branch): number | undefined {
    return this.#waiting.get(branch)
  }

  #wantedByOlder(branch: Branch): Set<number> {
    const buckets = new Set<number>()
    for (const [other, bucket] of this.#waiting) if (isOlder(other, branch)) buckets.add(bucket)
    return buckets
  }

  #wound(holder: Holder | undefined, waiter: Branch): void {
    if (!(holder instanceof Branch) || holder.isWounded || !isOlder(waiter, holder)) return
    holder.isWounded = true
    holder.driver?.wounded(holder.home.id)
  }

  /** The branch's driver is gone, or does not know the outcome. */
  abandon(branch: Branch): void {
    branch.driver = null
    if (branch.state !== 'prepared') return branch.abort()
    this.outcomes.isDue = true
    this.engine.host.requestWork()
  }

  /** Holds a bucket that an earlier master has prepared, before any request can see it. */
  startedServing(bucket: number): void {
    const {keyspace, parking, cluster} = this.engine
    const intent = keyspace.intents.prepared.get(bucket)
    if (intent === undefined || parking.holderOf(bucket) !== undefined) return
    const home = homeOf(intent)
    // A cluster that is created from a savefile begins with new epochs.
    const epoch = Math.min(home.epoch, cluster?.map.epoch[home.bucket] ?? 0)
    const branch = this.open({...home, epoch}, Number.NEGATIVE_INFINITY, null)
    branch.takeOver(bucket, intent)
    this.abandon(branch)
  }

  /** True while a transaction may have changed other masters' buckets, and not yet this one's. */
  get hasPrepared(): boolean {
    return this.branches.values().some(({state}) => state === 'prepared')
  }

  ended(branch: Branch): void {
    this.branches.delete(branch)
    this.#waiting.delete(branch)
    if (this.#homes.get(branch.home.id) === branch) this.#homes.delete(branch.home.id)
  }

  takeDraft(): Draft {
    return this.#spareDrafts.pop() ?? new Draft(this.engine.effects)
  }

  giveBack(draft: Draft): void {
    if (this.#spareDrafts.length < SPARE_DRAFTS_MAX) this.#spareDrafts.push(draft)
  }

  work(): void {
    this.outcomes.work()
    this.sleepers.work()
  }

  tick(): void {
    const {cluster, host} = this.engine
    // The tunnel from a frozen node stays open for seconds after the cluster has given that node up.
    for (const {driver} of this.branches)
      if (driver !== null && cluster?.map.member(driver.session.entryNode)?.isDown) host.close(driver.session)
    this.outcomes.tick()
    this.sleepers.tick()
  }
}

function isOlder(one: Branch, other: Branch): boolean {
  return one.since === other.since ? one.home.id < other.home.id : one.since < other.since
}

/** A transaction's id is the name of the process that drives it, a dot, and a number that grows with each try. */
function splitId(id: string): [process: string, number: number] {
  const dot = id.lastIndexOf('.')
  return [id.slice(0, dot), Number(id.slice(dot + 1))]
}
