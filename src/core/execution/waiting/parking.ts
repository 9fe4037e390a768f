/**
 * Parked requests, in arrival order, and the jobs that they wait for.
 *
 * A job is a command that is too long for one turn of the loop, such as copying a hash of a million fields. It runs in
 * steps, and its keys are parked meanwhile, so that no client sees a half-done change. A request for a parked key waits
 * until the job ends. Expiry and eviction skip parked keys. A whole bucket is parked while it changes its master.
 *
 * The records of a job are one group with consecutive seqs (record-feed.ts). While a job writes them, other changes of
 * its bucket wait too; reads do not.
 *
 * A node that stops being the bucket's master cancels the job. Nothing of it was applied, so its client can be
 * redirected.
 *
 * A hold (hold.ts) is a job that changes its buckets in place. Everything else in those buckets waits for it, other
 * jobs too.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {IS_READ_ONLY, IS_WRITE} from '../command/command.ts'
import {JobPace} from './job-pace.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Command} from '../command/command.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {Footprint} from '../../storage/changes/footprint.ts'
import type {Boundary} from '../../cluster/boundary.ts'
import type {Host} from '../host.ts'
import type {Session} from '../session/session.ts'
import type {Request} from '../../../resp/request.ts'

/**
 * This many of the oldest jobs take turns. So a short job need not wait for a long one, and few replies are built at
 * once.
 */
const JOBS_AT_ONCE = 4
/**
 * A job in a short script does this much work between two checks of the script's budget. Each unit of work counts as
 * STEPS_PER_NODE Lua steps.
 */
const SCRIPT_JOB_BUDGET = 1000
const STEPS_PER_NODE = 20

export interface Job {
  /** The bucket of the job's keys, or -1. */
  readonly bucket: number
  /** True if the job only reads, so that it can be cancelled when its client disconnects. */
  readonly isReadOnly: boolean
  /** True if the job reads keys that its command does not name. All keys of the bucket are then parked. */
  readonly locksBucket?: boolean
  /** A search reports its buckets to the gate itself, and does not count against the JOBS_AT_ONCE of other jobs. */
  readonly isSearch?: boolean
  /** True if `reply` reports the job's buckets to the gate. */
  readonly gatesItself?: boolean
  readonly isDone: boolean
  /** True while the job waits for other nodes, or rests. It keeps its keys parked, and takes no steps. */
  readonly isIdle?: boolean
  /**
   * Does about `budget` units of work, and always makes some progress. Returns the remaining budget. Not called once
   * the job is done.
   */
  step(budget: number): number
  /** Writes the reply of the finished job. */
  reply(out: ReplyWriter): void
  /**
   * The reply in pieces if it is too large for `reply`, or else an empty array. Null if it is too large to send at all,
   * which disconnects the client.
   */
  pieces(): readonly Buffer[] | null
  /**
   * Frees what a cancelled job has built. The job has applied no change, and takes no further step. Absent if there is
   * nothing to free.
   */
  cancel?(): void
  /** Called when the job's hold has thrown. The job releases its thread, and makes no further change. */
  breakOff?(): void
  /**
   * Ends the job early: it undoes its changes and replies with an error. Only jobs that always run in a hold have this.
   */
  interrupt?(): void
  /** Called when the job is done or cancelled. Returns true if the job sends its reply itself, now or later. */
  answersItself?(): boolean
}

/** A hold or a transaction's branch, as seen by the requests that wait for it and by the commands that run in it. */
export interface Holder {
  /** False if the holder ends so soon that a handoff can begin and wait for it. */
  readonly delaysHandoff: boolean
  /** True if its buckets may have changes that will be undone. */
  readonly hasChangesInPlace: boolean
  readonly buckets: ReadonlySet<number>
  /** The error that requests for the hold's buckets get instead of waiting. If null, they wait. */
  readonly refusal: string | null
  refuseWith(error: string | null): void
  /** Adds a bucket to the hold. No other hold may have that bucket. */
  take(bucket: number): void
  /** Called when the bucket may be changed regardless of the holder. A holder that is a job is cancelled instead. */
  lose?(bucket: number): void
}

/** Runs a script's job to its end, or cancels it if `spend` throws. */
export function finishJob(job: Job, spend: (steps: number) => void): void {
  try {
    while (!job.isDone) spend(Math.ceil((SCRIPT_JOB_BUDGET - job.step(SCRIPT_JOB_BUDGET)) * STEPS_PER_NODE))
  } finally {
    if (!job.isDone) job.cancel?.()
  }
}

/** Runs the first step of a job, while its request is still executing. */
export function stepFirst(job: Job, budget: number, footprint: Footprint): void {
  const mark = footprint.mark()
  try {
    for (let left = budget; !job.isDone && left > 0;) left = job.step(left)
  } catch (error) {
    if (!footprint.hasGrown(mark)) job.cancel?.()
    throw error
  }
}

export interface JobListener {
  /** Called just before the job's reply is written. */
  answering(job: Job): void
  /** Called when the reply of a job with a bucket has been passed to the host. */
  replied(bucket: number, bytes: number): void
  /** Called when a job has released its keys. */
  released(): void
  /** Redirects or forwards the request of a cancelled job, which has applied no change. */
  sendOn(session: Session, bucket: number): void
}

interface Running {
  /** Null if the client left. */
  session: Session | null
  readonly job: Job
  /** The hashes of the job's keys. Two keys with the same hash wait for each other, which does no harm. */
  readonly keys: ReadonlySet<number>
  /** True if this job is the one that is writing its bucket's long change. */
  isRecording: boolean
  /** True if the job was cancelled. */
  isVoid: boolean
  /** The error for the job's client, if a step has thrown. */
  fault?: string
}

export class Parking {
  readonly pace = new JobPace()
  readonly listener: JobListener
  readonly #host: Host
  readonly #effects: Effects
  readonly #boundary: Boundary
  /** For each bucket, the number of reasons to wait: its count in `#parked`, plus its jobs and hold. */
  readonly #locks = new Int32Array(BUCKET_COUNT)
  #lockCount = 0
  readonly #parked = new Uint8Array(BUCKET_COUNT)
  readonly #waiting = new Map<number, Session[]>()
  readonly #paused: Session[] = []
  #jobs: Running[] = []
  #turn = 0
  readonly #holderOf = new Array<Holder | undefined>(BUCKET_COUNT).fill(undefined)
  /** Each holder with the number of its buckets. */
  readonly #holders = new Map<Holder, number>()
  readonly #found = new WeakMap<Session, ReadonlySet<Holder>>()
  /** The hold that is taking a step. */
  stepping: Holder | null = null
  /** Injected bug `half-transaction`. */
  showsHolds = false

  constructor(host: Host, effects: Effects, boundary: Boundary, listener: JobListener) {
    this.listener = listener
    this.#boundary = boundary
    this.#host = host
    this.#effects = effects
  }

  /** True if the whole bucket is parked. */
  isParked(bucket: number): boolean {
    return this.#parked[bucket] !== 0
  }

  /**
   * True if neither the bucket nor any of its keys is parked, or if the bucket belongs to the hold that is taking a
   * step.
   */
  isFree(bucket: number): boolean {
    return this.#locks[bucket] === 0 || (this.stepping !== null && this.#holderOf[bucket] === this.stepping)
  }

  get holders(): Holder[] {
    return [...this.#holders.keys()]
  }

  holderOf(bucket: number): Holder | undefined {
    return this.#holderOf[bucket]
  }

  /** Any bucket that belongs to a hold other than the one taking a step, or -1 if there is none. */
  get bucketOfOtherHold(): number {
    for (const holder of this.#holders.keys()) if (holder !== this.stepping) return bucketOf(holder)
    return -1
  }

  /** Locks the bucket for this hold, until the hold ends. */
  give(bucket: number, holder: Holder): void {
    this.#holderOf[bucket] = holder
    this.#holders.set(holder, (this.#holders.get(holder) ?? 0) + 1)
    this.#lock(bucket)
  }

  /** Ends the hold of one bucket. */
  release(bucket: number): void {
    this.#takeBack(bucket)
    this.listener.released()
    this.#unlock(bucket)
  }

  #takeBack(bucket: number): void {
    const holder = this.#holderOf[bucket]!
    const count = this.#holders.get(holder)! - 1
    this.#holderOf[bucket] = undefined
    if (count > 0) this.#holders.set(holder, count)
    else this.#holders.delete(holder)
  }

  isHeldByOther(bucket: number): boolean {
    return (this.#holderOf[bucket] ?? this.stepping) !== this.stepping
  }

  /**
   * A bucket for which a read of all buckets must wait, or -1. It waits for the holders that it finds at first, since
   * one may be a transaction that has been acknowledged. Later ones matter only while they have changes in place.
   */
  bucketInWayOf(session: Session): number {
    const found = this.#found.getOrInsertComputed(session, () => new Set(this.holders))
    for (const holder of this.#holders.keys())
      if (holder !== this.stepping && (holder.hasChangesInPlace || found.has(holder))) return bucketOf(holder)
    this.#found.delete(session)
    return -1
  }

  /** Some bucket that is not free, or -1. */
  get heldBucket(): number {
    return this.#lockCount === 0 ? -1 : this.#locks.findIndex((count) => count > 0)
  }

  /** True if the request, whose keys lie in this bucket, cannot be executed now. */
  mustWait(bucket: number, command: Command, request: Request): boolean {
    if (this.isFree(bucket)) return false
    if (this.showsHolds && command.fullName === 'mget' && !this.isParked(bucket)) return false
    if (this.isParked(bucket) || command.spec.formsKeys || this.#holderOf[bucket] !== undefined) return true
    // A write without keys, such as FLUSHDB, changes all keys and so must wait.
    if (command.firstKey === 0) return (command.bits & IS_WRITE) !== 0
    if ((command.bits & IS_READ_ONLY) === 0 && this.#effects.isBusy(bucket)) return true
    return this.keysOf(command, request).some((hash) => this.#isKeyParked(bucket, hash))
  }

  /** True if this key must not be changed now, for example by expiry or eviction. */
  protects(bucket: number, node: number): boolean {
    if (this.#locks[bucket] === 0) return false
    if (this.#holderOf[bucket] !== undefined) return true
    const effects = this.#effects
    return this.isParked(bucket) || effects.isBusy(bucket) || this.#isKeyParked(bucket, effects.keyspace.hashOf(node))
  }

  #isKeyParked(bucket: number, hash: number): boolean {
    return this.#jobs.some(({job, keys}) => job.bucket === bucket && (job.locksBucket || keys.has(hash)))
  }

  /** Hashes of the request's keys. */
  keysOf(command: Command, request: Request): number[] {
    const hashes: number[] = []
    const last = command.lastKeyOf(request)
    for (let i = command.firstKeyOf(request); i > 0 && i <= last; i = command.nextKey(i, last)) {
      hashes.push(this.#effects.keyspace.hash(request.buf, request.off[i]!, request.len[i]!))
    }
    return hashes
  }

  get hasJobs(): boolean {
    return this.#jobs.length > 0
  }

  /** True if any job can take a step now. */
  get hasWork(): boolean {
    return this.#jobs.some(this.#canStep)
  }

  readonly #canStep = ({job, isVoid}: Running): boolean =>
    isVoid || !(job.isIdle || (job.bucket >= 0 && this.#holderOf[job.bucket] !== undefined))

  /** True if a job or hold is running in this bucket. */
  hasJob(bucket: number): boolean {
    return this.#locks[bucket]! > this.#parked[bucket]!
  }

  /** The number of sessions whose request is parked, paused or running as a job. */
  get waitingCount(): number {
    let count = this.#paused.length + this.#jobs.length
    for (const sessions of this.#waiting.values()) count += sessions.length
    return count
  }

  park(bucket: number): void {
    this.#parked[bucket]!++
    this.#lock(bucket)
  }

  unpark(bucket: number): void {
    this.#parked[bucket]!--
    this.#unlock(bucket)
  }

  #lock(bucket: number): void {
    this.#locks[bucket]!++
    this.#lockCount++
  }

  #unlock(bucket: number): void {
    this.#locks[bucket]!--
    this.#lockCount--
    if (!this.isParked(bucket)) this.wake(bucket)
  }

  /** Wakes the sessions that wait for the bucket, so that they retry, even if it is still parked. */
  wake(bucket: number): void {
    const sessions = this.#waiting.get(bucket)
    if (!sessions) return
    this.#waiting.delete(bucket)
    for (const session of sessions) this.#host.wake(session)
  }

  wait(session: Session, bucket: number): void {
    const sessions = this.#waiting.get(bucket)
    if (sessions) sessions.push(session)
    else this.#waiting.set(bucket, [session])
  }

  waitForUnpause(session: Session): void {
    this.#paused.push(session)
  }

  wakePaused(): void {
    for (const session of this.#paused.splice(0)) {
      session.isPaused = false
      this.#host.wake(session)
    }
  }

  /** Starts a job in the background, while the session waits for its reply. `keys` is the result of `keysOf`. */
  start(session: Session | null, job: Job, keys: readonly number[]): void {
    if (job.bucket >= 0) this.#lock(job.bucket)
    const isRecording = this.#meetsLongChange(job) && !this.#recorderOf(job.bucket)
    this.#jobs.push({session, job, keys: new Set(keys), isRecording, isVoid: false})
  }

  #recorderOf(bucket: number): Running | undefined {
    return this.#jobs.find(({job, isRecording, isVoid}) => isRecording && !isVoid && job.bucket === bucket)
  }

  #meetsLongChange(job: Job): boolean {
    return !job.isReadOnly && job.bucket >= 0 && this.#effects.isBusy(job.bucket)
  }

  /**
   * Cancels the bucket's jobs, because it may now be changed regardless of their locks. Their clients are answered
   * later, since the caller may be in the middle of other work.
   */
  abandon(bucket: number): void {
    const holder: object | undefined = this.#holderOf[bucket]
    this.#holderOf[bucket]?.lose?.(bucket)
    for (const running of this.#jobs) {
      if ((running.job.bucket !== bucket && running.job !== holder) || running.isVoid) continue
      running.isVoid = true
      running.job.cancel?.()
      this.#host.requestWork()
    }
  }

  /** Steps jobs; returns what is left of the budget. */
  work(budget: number): number {
    let left = budget
    while (left > 0) {
      if (!this.hasWork) return left
      const running = this.#next()
      if (!running.isVoid) left = this.#step(running, left)
      if (running.isVoid || running.job.isDone) this.#end(running)
    }
    return 0
  }

  #step(running: Running, budget: number): number {
    const {job, session} = running
    let left = 0
    const fault = this.#boundary.guard(session?.lastCommand ?? 'a job', () => {
      try {
        if (job.bucket >= 0) this.#effects.keyspace.bucketBytes.enter(job.bucket)
        left = job.step(budget)
      } catch (error) {
        // Keep `abandon` from cancelling this job: that might free nodes that are already in the keyspace.
        running.isVoid = true
        throw error
      }
    })
    running.isRecording = this.#meetsLongChange(job)
    if (fault === null) return left
    running.fault = fault.reply
    if (!fault.isHalfDone) job.cancel?.()
    return left
  }

  /**
   * Picks the next job to step. A job that would change a bucket while another job writes its records gives its turn to
   * that job.
   */
  #next(): Running {
    const oldest: Running[] = []
    let [places, searches] = [JOBS_AT_ONCE, JOBS_AT_ONCE]
    // A hold may never end, so it does not count against JOBS_AT_ONCE.
    for (const one of this.#jobs)
      if (this.#canStep(one) && ('buckets' in one.job || (one.job.isSearch ? searches-- : places--) > 0))
        oldest.push(one)
    const running = oldest[this.#turn++ % oldest.length]!
    if (running.isVoid || !this.#meetsLongChange(running.job)) return running
    return this.#recorderOf(running.job.bucket)!
  }

  /** Removes a closed session from all queues, and cancels its read-only jobs. */
  forget(session: Session): void {
    for (const running of this.#jobs.filter((candidate) => candidate.session === session)) {
      running.session = null
      if (!running.job.isReadOnly) continue
      if (!running.isVoid) running.job.cancel?.()
      this.#end(running)
    }
    for (const sessions of this.#waiting.values()) removeFrom(sessions, session)
    removeFrom(this.#paused, session)
  }

  #end(running: Running): void {
    this.#jobs = this.#jobs.filter((other) => other !== running)
    const {session, job, isVoid, fault} = running
    if (session && fault !== undefined) this.#host.complete(session, (out) => out.error(fault))
    else if (session && !job.answersItself?.()) {
      if (isVoid) this.listener.sendOn(session, job.bucket)
      else this.#answer(session, job)
    }
    const held = [...(this.holders.find((holder) => (holder as object) === job)?.buckets ?? [])]
    for (const bucket of held) this.#takeBack(bucket)
    if (job.bucket >= 0) held.push(job.bucket)
    if (held.length > 0) this.listener.released()
    for (const bucket of held) this.#unlock(bucket)
  }

  #answer(session: Session, job: Job): void {
    const pieces = job.pieces()
    this.listener.answering(job)
    if (pieces === null) this.#host.close(session)
    else if (pieces.length === 0) this.#host.complete(session, (out) => this.#reply(job, out))
    else {
      const bytes = session.isAnswerMuted ? 0 : pieces.reduce((sum, {length}) => sum + length, 0)
      this.#host.completeWith(session, pieces)
      if (job.bucket >= 0) this.listener.replied(job.bucket, bytes)
    }
  }

  #reply(job: Job, out: ReplyWriter): void {
    const start = out.pos
    job.reply(out)
    if (job.bucket >= 0) this.listener.replied(job.bucket, out.pos - start)
  }
}

function bucketOf({buckets}: Holder): number {
  return buckets.values().next().value!
}

function removeFrom(sessions: Session[], session: Session): void {
  const index = sessions.indexOf(session)
  if (index >= 0) sessions.splice(index, 1)
}
