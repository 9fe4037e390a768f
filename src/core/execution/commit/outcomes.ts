/**
 * Ends the transactions whose driver has gone, and those that a failover has interrupted. Masters ask each other:
 *
 *   a prepared branch asks the home   "has it committed?" The home answers with the time, or aborts the transaction
 *   the home asks the branches        "have you finished?" When all have, it forgets its decision
 *
 * Both answers are reads of the bucket: they wait for its replicas and for the lease.
 */
import {DATABASE_PATIENCE_MS} from '../../../constants.ts'
import {bucketsOf, intentOf, timeOf, type Home, type Intent} from '../../../record/intent.ts'
import {isErrorReply} from '../../../resp/reply-elements.ts'
import {BranchJob} from './branch-job.ts'
import type {InjectedBug} from '../../../base/injected-bugs.ts'
import type {Branch, BranchOwner} from './branch.ts'

/** The kinds of the two control requests (routing/stream-protocol.ts). */
export const ASK_OUTCOME = 'q'
export const ASK_FINISHED = 'e'

/** A driver reports within this many ticks that all branches have finished. After that the home asks them itself. */
const REPORT_TICKS = 20
/** Requests for a bucket that has waited this many ticks for its home get an error. */
const PATIENCE_TICKS = DATABASE_PATIENCE_MS / 100
const QUESTIONS_MAX = 256

interface Owner extends BranchOwner {
  readonly branches: ReadonlySet<Branch>
  epochOf(bucket: number): number
  refuse(id: string): void
  isBuggy(name: InjectedBug): boolean
}

export class Outcomes {
  /** True if a branch has lost its driver since the last questions were sent. */
  isDue = false
  readonly #owner: Owner
  /** The ids of the transactions about which a question is under way. */
  readonly #asked = new Set<string>()
  readonly #askedIfFinished = new Set<string>()
  /** For a branch without a driver or a decision: the ticks since this node first saw it so. */
  readonly #ticks = new WeakMap<Branch | Intent, number>()
  /** The decisions that nobody needs any more, by home. They are released together, to save packets. */
  readonly #needless = new Map<number, string[]>()

  constructor(owner: Owner) {
    this.#owner = owner
  }

  /** The home's answer: the time of the commit, 0 if the transaction is aborted, or null if this node cannot know. */
  outcome({id, bucket, epoch}: Home): number | null {
    const owner = this.#owner
    const {roles, keyspace, gate} = owner.engine
    const isCurrent = roles.isServing(bucket) && owner.epochOf(bucket) >= epoch
    if (!isCurrent && !(owner.isBuggy('old-master-answers') && owner.epochOf(bucket) > 0)) return null
    const decision = keyspace.intents.decisions.get(bucket)?.get(id)
    if (!owner.isBuggy(decision ? 'tells-early' : 'old-master-answers')) gate?.touch(bucket, true)
    if (decision) return timeOf(decision)
    owner.refuse(id)
    return 0
  }

  /** A branch's answer: true if this node serves all these buckets, and none is prepared for the transaction. */
  hasFinished(id: string, buckets: readonly number[]): boolean {
    const {roles, keyspace, gate} = this.#owner.engine
    if (!this.#owner.isBuggy('forgets-early')) for (const bucket of buckets) gate?.touch(bucket, true)
    return buckets.every((bucket) => roles.isServing(bucket) && keyspace.intents.prepared.get(bucket)?.id !== id)
  }

  /** Called when every copy of every branch has finished. */
  forget(home: number, id: string): void {
    this.#needless.getOrInsertComputed(home, () => []).push(id)
  }

  /** Records that the home no longer keeps its needless decisions. The caller must be allowed to change the bucket. */
  release(home: number): void {
    for (const id of this.#needless.get(home) ?? []) this.#owner.redo.record(home, intentOf('kv:released:', id))
    this.#needless.delete(home)
  }

  work(): void {
    if (!this.isDue) return
    this.isDue = false
    for (const branch of this.#orphans) {
      if (this.#owner.isBuggy('gives-up-alone')) branch.abort()
      else if (this.#asked.size < QUESTIONS_MAX) this.#askHome(branch.home)
    }
  }

  get #orphans(): Branch[] {
    return [...this.#owner.branches].filter((one) => one.driver === null && one.state === 'prepared' && !one.isWorking)
  }

  #askHome({id, bucket, epoch}: Home): void {
    if (this.#asked.has(id)) return
    this.#asked.add(id)
    this.#ask(bucket, ASK_OUTCOME, `${id} ${bucket} ${epoch}`, (time) => {
      this.#asked.delete(id)
      if (time === null) return
      for (const branch of this.#orphans) if (branch.home.id === id) this.#finish(branch, time)
      this.isDue = true
      this.#owner.engine.host.requestWork()
    })
  }

  #finish(branch: Branch, time: number): void {
    const {parking, host} = this.#owner.engine
    if (time === 0) return branch.abort()
    parking.start(null, new BranchJob(branch.start(branch.commit(time))), [])
    host.requestWork()
  }

  tick(): void {
    const {roles, keyspace, host} = this.#owner.engine
    for (const branch of this.#orphans) {
      if (this.#age(branch) === PATIENCE_TICKS) branch.refuseWith(waitsForHome(branch.home.bucket))
      this.isDue = true
    }
    if (this.isDue) host.requestWork()
    for (const home of this.#needless.keys()) {
      if (roles.isOurs(home)) this.release(home)
      else if (!roles.isServing(home)) this.#needless.delete(home)
    }
    for (const [home, decisions] of keyspace.intents.decisions) {
      if (!roles.isServing(home)) continue
      for (const one of decisions.values()) if (this.#age(one) % REPORT_TICKS === 0) this.#askBranches(home, one)
    }
  }

  #age(what: Branch | Intent): number {
    const ticks = (this.#ticks.get(what) ?? 0) + 1
    this.#ticks.set(what, ticks)
    return ticks
  }

  #askBranches(home: number, decision: Intent): void {
    const {id} = decision
    const asked = this.#askedIfFinished
    if (asked.has(id) || asked.size >= QUESTIONS_MAX) return
    const byMaster = Map.groupBy(bucketsOf(decision), (bucket) => this.#owner.engine.cluster?.map.master[bucket])
    let [owed, isFinished] = [byMaster.size, true]
    asked.add(id)
    for (const buckets of byMaster.values())
      this.#ask(buckets[0]!, ASK_FINISHED, `${id} ${buckets.join()}`, (answer) => {
        isFinished &&= answer === 1
        if (--owed > 0) return
        asked.delete(id)
        if (isFinished) this.forget(home, id)
      })
  }

  /** `done` gets the master's integer, or null if there is none. */
  #ask(bucket: number, kind: string, text: string, done: (answer: number | null) => void): void {
    const {forwarding} = this.#owner.engine.databases
    if (forwarding === null) return done(null)
    forwarding.askMaster(bucket, ['', kind, text], (reply) =>
      done(reply === null || isErrorReply(reply) ? null : Number(reply.toString('latin1', 1))),
    )
  }
}

function waitsForHome(home: number): string {
  return `CLUSTERDOWN This key waits for a transaction that only the master of bucket ${home} can end: see kv cluster check`
}
