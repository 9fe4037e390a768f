/**
 * One master's share of a transaction over several buckets (docs/internals/transactions.md).
 *
 *   running    it holds buckets, and runs commands in them as a draft (storage/changes/draft.ts)
 *   prepared   the draft is undone, and each bucket has recorded what it would get. Only the home can end the wait
 *   ended      committed, aborted or lost. It holds nothing
 */
import {assert} from '../../../base/assert.ts'
import {CROSSING_CHANGES_BYTES_MAX} from '../../../constants.ts'
import {decision, intentOf, prepared, recordsOf, type Home, type Intent} from '../../../record/intent.ts'
import {ReplyTooLargeError} from '../../../resp/reply-writer.ts'
import {REDO_AT_ONCE_BYTES, type Redo} from '../../storage/changes/redo.ts'
import {mayWrite, type Command} from '../command/command.ts'
import {UncommittedMessages} from '../pubsub/pubsub.ts'
import type {Draft} from '../../storage/changes/draft.ts'
import type {CommandPort, Context} from '../context.ts'
import type {Steps} from '../running/generator-job.ts'
import type {Session} from '../session/session.ts'
import type {Holder} from '../waiting/parking.ts'

export const ERR_TOO_MANY_CHANGES = `ERR a request over several buckets may change ${CROSSING_CHANGES_BYTES_MAX / 2 ** 20} MB on one node. Nothing was changed: send less at once, or give the keys one hash tag`

/** What a branch needs of the node's other branches (commits.ts). */
export interface BranchOwner {
  readonly engine: CommandPort
  readonly redo: Redo
  takeDraft(): Draft
  giveBack(draft: Draft): void
  ended(branch: Branch): void
}

/** The connection over which a branch gets its commands. */
export interface Driver {
  readonly session: Session
  /** An older transaction waits for a bucket of this one. */
  wounded(id: string): void
}

export class Branch implements Holder {
  readonly home: Home
  /** When the transaction was first tried, in Unix ms. In a deadlock the older one wins. */
  readonly since: number
  readonly buckets = new Set<number>()
  state: 'running' | 'prepared' | 'ended' = 'running'
  refusal: string | null = null
  /** Null if no driver will tell the outcome, so that the home must be asked. */
  driver: Driver | null
  isWounded = false
  hasFaulted = false
  /** True if a bucket has gone to another master, which finishes it. */
  hasLostBucket = false
  /** The messages of the last command, and those before it that only this node's cluster port gets. */
  readonly messages = new UncommittedMessages()
  readonly #owner: BranchOwner
  readonly #engine: CommandPort
  #draft: Draft | null = null
  /** By bucket. */
  readonly #intents = new Map<number, Intent>()
  /** The home's changes if they are not recorded as prepared, because the decision's group makes them. */
  #homeIntent: Intent | null = null
  /** The work that is between two steps. */
  #steps: Steps<unknown> | null = null
  #grownBytes = 0

  constructor(owner: BranchOwner, home: Home, since: number, driver: Driver | null) {
    this.#owner = owner
    this.#engine = owner.engine
    this.home = home
    this.since = since
    this.driver = driver
  }

  /** A prepared branch ends within a few round trips, so a handoff can wait for it. */
  get delaysHandoff(): boolean {
    return this.state === 'running' || this.driver === null
  }

  get hasChangesInPlace(): boolean {
    return this.#draft !== null || this.#steps !== null
  }

  get hasChanges(): boolean {
    return this.#homeIntent !== null || this.#intents.values().some((one) => one.bytes.length > recordsOf(one))
  }

  /** The buckets that have recorded that they are prepared. */
  get preparedBuckets(): number[] {
    return [...this.#intents.keys()]
  }

  take(bucket: number): void {
    this.buckets.add(bucket)
    this.#engine.parking.give(bucket, this)
  }

  /** Takes a bucket that an earlier master has prepared. */
  takeOver(bucket: number, intent: Intent): void {
    this.take(bucket)
    this.#intents.set(bucket, intent)
    this.state = 'prepared'
  }

  refuseWith(error: string | null): void {
    this.refusal = error
    if (error !== null) for (const bucket of this.buckets) this.#engine.parking.wake(bucket)
  }

  /** Makes `steps` the branch's work, which the caller must drive. If it is cancelled, its result is null. */
  start<Result>(steps: Steps<Result>): Steps<Result | null> {
    assert(this.#steps === null, 'a branch does one thing at a time')
    this.#steps = steps
    return this.#drive(steps)
  }

  *#drive<Result>(steps: Steps<Result>): Steps<Result | null> {
    while (this.#steps === steps) {
      const step = this.#guard(() => steps.next())
      if (step.done) {
        this.#steps = null
        return step.value
      }
      yield step.value
    }
    return null
  }

  /** After a fault, a running branch is undone. A prepared one asks the home again. */
  #guard<Result>(work: () => Result): Result {
    try {
      return work()
    } catch (error) {
      this.hasFaulted = !(error instanceof ReplyTooLargeError)
      this.#steps = this.driver = null
      if (this.state === 'running') this.#end()
      throw error
    }
  }

  /** Runs a command, whose buckets the branch holds. An unfinished job is left in `c.pending`. */
  call(c: Context, command: Command): void {
    const {effects} = this.#engine
    const {bucket} = c
    assert(this.state === 'running' && (bucket < 0 || this.buckets.has(bucket)), 'a command runs in a held bucket')
    const draft = (this.#draft ??= this.#owner.takeDraft())
    if (bucket >= 0 && mayWrite(command)) draft.add(bucket)
    const seq = effects.seq[bucket]
    this.#guard(() => this.inDraft(c, () => this.#engine.runInBranch(c, command)))
    assert(draft.has(bucket) || effects.seq[bucket] === seq, 'a read changes nothing in a branch')
  }

  /** Runs a command or a step of its job. */
  inDraft(c: Context, work: () => void): void {
    const {parking, pubsub, keyspace} = this.#engine
    const draft = this.#draft!
    const {usedBytes} = keyspace.memory
    parking.stepping = this
    pubsub.hold(this.messages)
    draft.enter()
    try {
      this.#engine.within(c, work)
    } finally {
      draft.leave()
      pubsub.hold(null)
      parking.stepping = null
      this.#setGrowth(this.#grownBytes + keyspace.memory.usedBytes - usedBytes)
    }
  }

  get isTooLarge(): boolean {
    const draft = this.#draft
    if (draft === null) return false
    const bytes = Math.max(this.#grownBytes, draft.recordBytes) + draft.undoBytes + this.messages.bytes
    return bytes > CROSSING_CHANGES_BYTES_MAX
  }

  /** Hides the draft's memory from eviction, because it will be freed again. */
  #setGrowth(bytes: number): void {
    this.#engine.eviction.uncountedBytes += Math.max(bytes, 0) - Math.max(this.#grownBytes, 0)
    this.#grownBytes = bytes
  }

  /**
   * Records each bucket's changes as prepared. With `holdsAll`, the transaction has all its buckets on every master,
   * so an unchanged one may be released. Otherwise it is prepared too, or its hold would end with this master. Returns
   * false if writes are paused: a backup's cut relies on no bucket being prepared after that.
   */
  *prepare(holdsAll: boolean, keepsHome: boolean): Steps<boolean> {
    const {home} = this
    const {redo} = this.#owner
    const intents = this.#draft === null ? new Map<number, Intent>() : yield* this.#draft.prepare(home)
    this.#dropDraft()
    if (intents.size > 0 && this.#engine.pause.isOn) return false
    if (intents.size === 0 && holdsAll && !keepsHome) {
      this.#end()
      return true
    }
    this.state = 'prepared'
    for (const bucket of this.buckets) {
      const intent = intents.get(bucket)
      const isHome = keepsHome && bucket === home.bucket
      if (isHome && (intent?.bytes.length ?? 0) <= REDO_AT_ONCE_BYTES) this.#homeIntent = intent ?? null
      else if (intent === undefined && holdsAll) this.#release(bucket)
      else redo.record(bucket, this.#intents.getOrInsert(bucket, intent ?? prepared(home, 0)))
    }
    if (this.buckets.size === 0) this.#end()
    return true
  }

  /** True if this is the branch of the home, and may still commit the transaction. */
  get canDecide(): boolean {
    return this.state === 'prepared' && this.#steps === null && this.buckets.has(this.home.bucket)
  }

  /** Commits the transaction. `last` adds the records that end the decision's group. */
  decide(time: number, buckets: readonly number[], last: () => void): void {
    const {id, bucket} = this.home
    const {redo} = this.#owner
    const recordDecision = (): void => {
      if (buckets.length > 0) redo.record(bucket, decision(id, time, buckets))
      last()
    }
    const intent = this.#homeIntent
    this.#homeIntent = null
    if (intent === null) redo.at(time, recordDecision)
    else redo.atOnce(intent, time, recordDecision)
    if (!this.#intents.has(bucket)) this.#release(bucket)
    if (this.buckets.size === 0) this.#endCommitted()
  }

  /** Makes the changes of the prepared buckets, and releases each. */
  *commit(time: number): Steps {
    const {redo} = this.#owner
    const finished = intentOf('kv:finished:', this.home.id)
    assert(this.#homeIntent === null, 'the home has decided before a branch commits')
    for (const [bucket, intent] of this.#intents) {
      const finish = (): void => redo.record(bucket, finished)
      if (intent.bytes.length <= REDO_AT_ONCE_BYTES) redo.atOnce(intent, time, finish)
      else yield* redo.inSteps(bucket, intent, time, finish)
      this.#release(bucket)
      yield 1 + intent.bytes.length / 256
    }
    this.#endCommitted()
  }

  #endCommitted(): void {
    const {pubsub} = this.#engine
    pubsub.hold(this.messages)
    pubsub.release(true)
    this.#end()
  }

  abort(): void {
    if (this.state === 'ended') return
    this.#cancelSteps()
    const finished = intentOf('kv:finished:', this.home.id)
    for (const bucket of this.#intents.keys()) this.#owner.redo.record(bucket, finished)
    this.#end()
  }

  /** This node is no longer the bucket's master. */
  lose(bucket: number): void {
    this.hasLostBucket = true
    if (this.state === 'running') return this.abort()
    // A commit that is under way begins again with the other buckets, when the home is asked.
    if (this.#steps !== null) this.driver = null
    this.#cancelSteps()
    if (bucket === this.home.bucket) this.#homeIntent = null
    this.#release(bucket)
    if (this.buckets.size === 0) this.#end()
  }

  get isWorking(): boolean {
    return this.#steps !== null
  }

  #cancelSteps(): void {
    this.#steps?.return(undefined)
    this.#steps = null
  }

  #dropDraft(): void {
    const draft = this.#draft
    if (draft === null) return
    this.#draft = null
    draft.discard()
    this.#setGrowth(0)
    if (draft.isUsable) this.#owner.giveBack(draft)
  }

  #release(bucket: number): void {
    this.buckets.delete(bucket)
    this.#intents.delete(bucket)
    this.#engine.parking.release(bucket)
  }

  #end(): void {
    if (this.state === 'ended') return
    this.#dropDraft()
    this.#homeIntent = null
    for (const bucket of this.buckets) this.#engine.parking.release(bucket)
    this.buckets.clear()
    this.#intents.clear()
    this.state = 'ended'
    this.#owner.ended(this)
  }
}
