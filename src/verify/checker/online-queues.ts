/**
 * Checks that every job is taken exactly once or is still in its queue. It runs online and examines each operation
 * once, without a search. Jobs are unique values. Clients push and take them, and sometimes read the whole queue.
 *
 * Some replies prove that jobs are *gone* by then:
 *
 *   a read, or a take that found nothing    all jobs pushed before it began, except those that it shows
 *   a take of b, if the queue is ordered    all jobs pushed before the push of b began
 *   a lookup that does not find a job       that job
 *
 * Replies are judged in the order of their ends, once the floor has passed them and all earlier operations are known. A
 * job that is gone must have been taken by an operation that began before the proof ended. If there is none, a take
 * whose reply was lost must have done it. Each lost take excuses one job, and if none is left the job is lost. Proofs
 * arrive in the order of their ends, so a lost take that can excuse a job now can also excuse any later one. Lost takes
 * differ only in when their client was gone (`goneAt`), and the earliest is spent first. An excused job may still
 * appear once in a client's own list (`keep`).
 *
 * A job is forgotten once it was taken before all open operations began. Seeing it after that counts as seeing a job
 * that was never pushed. A queue is forgotten once it is deleted, which clients do only after all other operations on
 * it have ended.
 *
 * Only a queue's first wrong answer is reported, but lost and doubled jobs are counted to the end. A job that was
 * missed and comes back is not lost.
 */
import {NO_JOBS} from './totals.ts'
import {by, saysNothing, show, Trail} from './trail.ts'
import {CHECKER_TRAIL_MAX} from './limits.ts'
import type {JobCounts, Operation} from './history.ts'
import type {Report, RuleChecker} from './trail.ts'

interface Job {
  readonly value: string
  push: Operation | null
  /** The stamp by which the job was certainly pushed: its push was acknowledged, or a client had seen it. */
  inAt: number
  /**
   * The operation that took the job, found it in a client's list or proved it gone, and the stamps between which it
   * went.
   */
  taker: Operation | null
  takenFrom: number
  takenBy: number
  /** No client is known to have the job, but a take with a lost reply accounts for it. */
  isExcused: boolean
  /** The job is gone, and no take accounts for it. */
  isLost: boolean
}

/** A take whose answer was lost. */
interface Excuse {
  readonly start: number
  readonly goneAt: number
}

/** A queue's pending operations are judged once it has at least this many. */
const PENDING_MIN = 16

type Counts = {-readonly [Name in keyof JobCounts]: JobCounts[Name]}

class Queue {
  readonly trail: Trail
  readonly counts: Counts
  readonly jobs = new Map<string, Job>()
  /** The jobs that are not proved to be gone, sorted by `inAt`. The entries before index `next` are gone. */
  here: Job[] = []
  next = 0
  /** Answers that the floor has not passed. */
  pending: Operation[] = []
  excuses: Excuse[] = []
  /**
   * The number of excuses without a `goneAt` that began before the floor. They are interchangeable, so a count is
   * enough.
   */
  spare = 0
  workAt = PENDING_MIN
  /** The number of operations since the last `tidy`, which scans all jobs. */
  untidy = 0
  isDeleted = false

  constructor(trail: Trail, counts: Counts) {
    this.trail = trail
    this.counts = counts
  }

  report(reason: string, culprits: readonly (Operation | null)[]): void {
    if (!this.trail.isBroken) this.trail.report(reason, culprits)
  }
}

export class QueueChecker implements RuleChecker {
  /** The job counts of all queues. */
  readonly counts = {...NO_JOBS}
  readonly #report: Report
  readonly #queues = new Map<string, Queue>()
  readonly #waiting = new Set<Queue>()
  #floor = 0

  constructor(report: Report) {
    this.#report = report
  }

  get held(): number {
    let held = 0
    for (const {jobs, pending, excuses} of this.#queues.values()) held += jobs.size + pending.length + excuses.length
    return held
  }

  take(operation: Operation): void {
    const {key} = operation
    let queue = this.#queues.get(key)
    if (queue === undefined) {
      queue = new Queue(new Trail('queue', key, CHECKER_TRAIL_MAX, this.#report), this.counts)
      this.#queues.set(key, queue)
    }
    if (!queue.trail.isBroken) queue.trail.add(operation)
    queue.untidy++
    if (operation.kind === 'push') pushed(queue, operation)
    else if (operation.kind === 'delete') queue.isDeleted = true
    else if (saysNothing(operation)) return
    else if (operation.end === Infinity) {
      // A lookup without a reply proves nothing.
      if (operation.kind !== 'take') return
      queue.excuses.push({start: operation.start, goneAt: operation.goneAt ?? Infinity})
    } else answered(queue, operation)
    this.#waiting.add(queue)
    if (queue.pending.length >= queue.workAt) this.#work(queue)
  }

  sweep(floor: number): void {
    this.#floor = floor
    for (const queue of this.#waiting) {
      this.#work(queue)
      if (queue.pending.length > 0) continue
      this.#waiting.delete(queue)
      if (queue.isDeleted) this.#queues.delete(queue.trail.key)
    }
  }

  /** Judges what was answered before the floor, in the order of ends. */
  #work(queue: Queue): void {
    const pending = queue.pending.sort((a, b) => a.end - b.end)
    let i = 0
    for (; i < pending.length && pending[i]!.end < this.#floor; i++) judge(queue, pending[i]!)
    queue.pending = pending.slice(i)
    queue.workAt = Math.max(PENDING_MIN, 2 * queue.pending.length)
    if (queue.untidy >= queue.jobs.size || this.#floor === Infinity) tidy(queue, this.#floor)
  }
}

function jobOf(queue: Queue, value: string): Job {
  let job = queue.jobs.get(value)
  if (job === undefined) {
    job = {
      value,
      push: null,
      inAt: Infinity,
      taker: null,
      takenFrom: Infinity,
      takenBy: Infinity,
      isExcused: false,
      isLost: false,
    }
    queue.jobs.set(value, job)
  }
  return job
}

function pushed(queue: Queue, push: Operation): void {
  const job = jobOf(queue, String(push.value))
  job.push = push
  if (!push.hasFailed && push.end !== Infinity) isIn(queue, job, push.end)
}

/** Notes that the job was certainly pushed by the stamp `at`. */
function isIn(queue: Queue, job: Job, at: number): void {
  if (job.inAt !== Infinity) return
  job.inAt = at
  queue.counts.pushed++
  putHere(queue, job)
}

/**
 * Inserts the job into `here`. Operations arrive almost in the order of their ends, so the search starts at the back.
 */
function putHere({here, next}: Queue, job: Job): void {
  let place = here.length
  while (place > next && here[place - 1]!.inAt > job.inAt) place--
  here.splice(place, 0, job)
}

/**
 * Queues an answered operation to be judged. A job that is taken twice, or missing from an own list, is reported at
 * once.
 */
function answered(queue: Queue, operation: Operation): void {
  const {kind, value} = operation
  if (kind === 'miss') {
    const job = queue.jobs.get(String(value))
    const reason = `${show(value)} is gone from the list to which it had been moved${by(operation)}`
    return queue.report(reason, [job?.push ?? null, job?.taker ?? null, operation])
  }
  queue.pending.push(operation)
  if (kind !== 'take' || value === null) return
  const job = jobOf(queue, String(value))
  if (job.taker !== null) {
    const reason = job.isExcused
      ? `${show(value)} was taken${by(operation)}, though it had been gone before`
      : `${show(value)} was taken twice${by(job.taker)}${by(operation)}`
    queue.report(reason, [job.push, job.taker, operation])
    if (!takeBackMiss(queue, job)) {
      queue.counts.doubled++
      return
    }
  }
  job.taker = operation
  queue.counts.taken++
  job.takenFrom = operation.start
  job.takenBy = operation.end
}

/**
 * Reinstates a job that counted as lost or excused, and has turned up. Returns false if a client really has the job.
 */
function takeBackMiss(queue: Queue, job: Job): boolean {
  if (job.isLost) queue.counts.lost--
  else if (job.isExcused) {
    queue.counts.excused--
    queue.spare++
  } else return false
  Object.assign(job, {taker: null, takenFrom: Infinity, takenBy: Infinity, isExcused: false, isLost: false})
  return true
}

function judge(queue: Queue, operation: Operation): void {
  const {kind, value} = operation
  if (kind === 'read') return judgeRead(queue, operation, value as readonly string[])
  if (value === null) return judgeGone(queue, operation, operation.start)
  if (kind === 'gone') return judgeOneGone(queue, operation, queue.jobs.get(String(value)))
  const job = seen(queue, operation, String(value))
  if (job === null) return
  if (kind === 'keep') return judgeKept(queue, operation, job)
  if (kind === 'see') return judgeSeen(queue, operation, job)
  if (job.push!.isInOrder) judgeGone(queue, operation, job.push!.start)
}

/** Returns the job that a reply showed. If no client can have pushed it, reports that and returns null. */
function seen(queue: Queue, operation: Operation, value: string): Job | null {
  const job = queue.jobs.get(value)
  const push = job?.push ?? null
  const why =
    job === undefined || push === null
      ? 'which nobody had pushed, or which had been taken long before'
      : push.hasFailed
        ? 'whose push had failed'
        : push.start > operation.end
          ? 'before its push began'
          : null
  if (why === null) {
    isIn(queue, job!, operation.end)
    return job!
  }
  if (push === null && job?.taker === operation) {
    // The job's first take is already forgotten, so this one is a duplicate.
    queue.counts.taken--
    queue.counts.doubled++
  }
  queue.report(`saw ${value}${by(operation)}, ${why}`, [push, operation])
  return null
}

/** Judges a read of the whole queue. In `values`, the next job to be taken comes first. */
function judgeRead(queue: Queue, operation: Operation, values: readonly string[]): void {
  const shown = new Set<Job>()
  let latest: Job | null = null
  for (const value of values) {
    const job = seen(queue, operation, value)
    if (job === null) continue
    const {push, taker} = job
    const fault = shown.has(job)
      ? 'is there twice'
      : job.takenBy < operation.start
        ? 'is there again, though it was gone'
        : push!.isInOrder && latest !== null && push!.end < latest.push!.start
          ? `comes after ${latest.value}, which was pushed later`
          : null
    if (fault !== null) {
      queue.report(`${value} ${fault}${by(operation)}`, [push, taker, latest?.push ?? null, operation])
      if (job.takenBy < operation.start && takeBackMiss(queue, job)) putHere(queue, job)
    }
    shown.add(job)
    if (latest === null || push!.start > latest.push!.start) latest = job
  }
  judgeGone(queue, operation, operation.start, shown)
}

/** Judges a job found in the own list of a client whose move got no reply. */
function judgeKept(queue: Queue, operation: Operation, job: Job): void {
  const isKnown = job.taker !== null && !job.isExcused
  if (!isKnown && (job.isExcused || spendExcuse(queue, job, operation))) {
    job.isExcused = false
    job.taker = operation
    return
  }
  const why = isKnown ? `though another had taken it${by(job.taker!)}` : 'though nobody had moved it there'
  queue.report(`${job.value} is in the own list of a client, ${why}`, [job.push, job.taker, operation])
}

function judgeSeen(queue: Queue, operation: Operation, {value, push, taker, takenBy}: Job): void {
  if (takenBy >= operation.start) return
  queue.report(`${value} is there again, though it was gone${by(operation)}`, [push, taker, operation])
}

/** Judges a lookup that did not find the job. A job that is already forgotten was taken long before. */
function judgeOneGone(queue: Queue, proof: Operation, job: Job | undefined): void {
  if (job && job.inAt < proof.start) mustBeGone(queue, job, proof)
}

function mustBeGone(queue: Queue, job: Job, proof: Operation): void {
  const {value, push, taker} = job
  if (taker === null ? spendExcuse(queue, job, proof) : job.takenFrom <= proof.end) return
  const what = proof.kind === 'take' && proof.value !== null ? 'was passed over' : 'was not there'
  const then = taker === null ? 'nobody has taken it' : `it was taken only later${by(taker)}`
  queue.report(`${value} ${what}${by(proof)}: ${then}`, [push, taker, proof])
  if (taker !== null) return
  Object.assign(job, {taker: proof, takenFrom: 0, takenBy: proof.end, isLost: true})
  queue.counts.lost++
}

/** Checks the jobs pushed before `since`: all except those in `shown` must be gone by the end of `proof`. */
function judgeGone(queue: Queue, proof: Operation, since: number, shown?: ReadonlySet<Job>): void {
  const {here} = queue
  const stay: Job[] = []
  let i = queue.next
  for (; i < here.length && here[i]!.inAt < since; i++) {
    const job = here[i]!
    if (shown?.has(job)) stay.push(job)
    else mustBeGone(queue, job, proof)
  }
  for (let job = stay.pop(); job !== undefined; job = stay.pop()) here[--i] = job
  queue.next = i
}

/** Attributes the job to a take whose reply was lost. Returns false if no such take can have got it. */
function spendExcuse(queue: Queue, job: Job, proof: Operation): boolean {
  const {excuses} = queue
  let best = -1
  for (let i = 0; i < excuses.length; i++) {
    const {start, goneAt} = excuses[i]!
    if (start > proof.end || goneAt < job.push!.start) continue
    if (best < 0 || goneAt < excuses[best]!.goneAt) best = i
  }
  if (best >= 0 && (queue.spare === 0 || excuses[best]!.goneAt !== Infinity)) excuses.splice(best, 1)
  else if (queue.spare > 0) queue.spare--
  else return false
  job.taker = proof
  job.takenFrom = 0
  job.takenBy = proof.end
  job.isExcused = true
  queue.counts.excused++
  return true
}

/** Forgets the jobs and excuses that no open operation can see or need any more. */
function tidy(queue: Queue, floor: number): void {
  const {jobs, pending} = queue
  const limit = pending.reduce((least, {start}) => Math.min(least, start), floor)
  let oldest = limit
  for (const job of jobs.values()) {
    const {value, takenBy, push, isExcused, isLost} = job
    // An excused job may still be found in a client's own list, and a lost one may come back.
    if (takenBy < limit && !isExcused && !isLost) jobs.delete(value)
    else if (push?.hasFailed && push.end < limit) jobs.delete(value)
    else if (job.taker === null && push !== null) oldest = Math.min(oldest, push.start)
  }
  queue.here = queue.here.slice(queue.next).filter(({value}) => jobs.has(value))
  queue.next = 0
  queue.untidy = 0
  queue.excuses = queue.excuses.filter(({start, goneAt}) => {
    if (goneAt === Infinity && start < floor) queue.spare++
    return goneAt === Infinity ? start >= floor : goneAt > oldest
  })
}
