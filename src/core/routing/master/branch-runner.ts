/**
 * The master's side of a client's transactions over several buckets (branch-protocol.ts). It runs on the client's
 * forwarded session, so the session's watches, tracking and barriers apply.
 *
 * After a failure it sends NOTE_FAILED once, and answers the remaining requests of that try with a placeholder.
 */
import {assert} from '../../../base/assert.ts'
import {keyBucket} from '../../../base/crc16.ts'
import {ReplyTooLargeError, type ReplyWriter} from '../../../resp/reply-writer.ts'
import {expireWatched} from '../../execution/admission/watched-keys.ts'
import {USES_DATABASE, type Command} from '../../execution/command/command.ts'
import {BranchJob} from '../../execution/commit/branch-job.ts'
import {ERR_TOO_MANY_CHANGES, type Branch, type Driver} from '../../execution/commit/branch.ts'
import {Context, DONE, ERR_OUT_OF_MEMORY, PARKED, WAITING, type CommandPort} from '../../execution/context.ts'
import {spreadBucketOf} from '../../execution/database/spread-buckets.ts'
import {NO_BUCKET, REPLY_ON, type Session} from '../../execution/session/session.ts'
import {
  AWAITS_COPIES,
  CLOCK_TOLERANCE_MS,
  CONTROL_ABORT,
  CONTROL_ASK_HOME,
  CONTROL_COMMIT,
  CONTROL_DECIDE,
  CONTROL_HOLD,
  CONTROL_PEEK,
  CONTROL_REFUSE,
  CONTROL_SLEEP,
  CONTROL_VOTE,
  HOLDS_ALL,
  IN_RESP3,
  MAY_LACK_ROOM,
  MAY_WRITE,
  NEEDS_ROOM,
  OF_SCRIPT,
  TAKES_ALL,
  WILL_DECIDE,
  WITH_WATCHED,
  formatVote,
  numbersOf,
  type Setback,
} from '../branch-protocol.ts'
import {
  NOTE_FAILED,
  NOTE_HELD_MESSAGES,
  NOTE_WAITS,
  NOTE_WAKE,
  NOTE_WOUNDED,
  insertNote,
  writeNote,
} from '../stream-protocol.ts'
import {asCall, callProblem, isLate, jobSteps, peekProblem, takeRelayed, type CallMode} from './branch-calls.ts'
import {answerQuestion, decide} from './decision.ts'
import {BUCKET_COUNT} from '../../../constants.ts'
import type {Home} from '../../../record/intent.ts'
import type {Request} from '../../../resp/request.ts'
import type {Commits} from '../../execution/commit/commits.ts'
import type {Sleeper} from '../../execution/commit/sleepers.ts'
import type {Steps} from '../../execution/running/generator-job.ts'
import type {Pause} from '../../execution/waiting/pause.ts'
import type {ClientConnection, ForwardingEngine} from '../host.ts'

const FIRST_STEP_BUDGET = 5000
const ERR_LARGE_REPLY = 'ERR the reply is too large. Nothing was changed'
const ERR_FAULT = 'ERR internal error in a transaction (see kv events). The command has changed no key'

export class BranchRunner implements Driver {
  /** True while the stream's ordinary requests are calls. */
  isOpen = false
  readonly session: Session
  readonly #engine: ForwardingEngine
  readonly #commits: Commits
  readonly #connection: ClientConnection
  readonly #c: Context
  #branch: Branch | null = null
  /** The ticket of a peek. NaN in a branch. */
  #peekTicket = Number.NaN
  #mode: CallMode = {database: 0, flags: 0, now: 0}
  #hasFailed = false
  #sleeper: Sleeper | null = null

  constructor(engine: ForwardingEngine, connection: ClientConnection) {
    this.#engine = engine
    this.#commits = engine.commits
    this.#connection = connection
    this.session = connection.session
    this.#c = Object.assign(new Context(engine, engine.effects), {session: this.session, isOfBranch: true})
  }

  /** Like `Engine.execute`, for a control request or a call. */
  execute(request: Request, out: ReplyWriter): number {
    const engine = this.#engine
    const c = this.#c
    const start = out.pos
    c.request = request
    c.out = out
    c.verdict = DONE
    c.now = request.len[0] === 0 ? engine.now : this.#mode.now
    engine.waits.isInRequest = true
    const fault = engine.faults.guard('a transaction', this.#runWithin)
    engine.waits.isInRequest = false
    out.proto = this.session.proto
    if (!this.isOpen) engine.afterCommit()
    if (fault === null) return c.verdict
    out.rewind(start)
    if (this.session.batch === null) this.#fail(out, fault.reply)
    else out.error(fault.cause)
    return DONE
  }

  readonly #runWithin = (): void => this.#engine.within(this.#c, this.#run)

  readonly #run = (): void => {
    const c = this.#c
    if (c.request.len[0] !== 0) return this.#call(c)
    const [kind, text] = [c.latin1(1), c.copy(2).toString('latin1')]
    const words = text.split(' ')
    if (kind === CONTROL_HOLD) this.#hold(c, words)
    else if (kind === CONTROL_PEEK) this.#peek(c, words)
    else if (kind === CONTROL_VOTE) this.#vote(c, Number(text))
    else if (kind === CONTROL_DECIDE) decide(c, this.#commits, words)
    else if (kind === CONTROL_COMMIT) this.#commit(c, Number(text))
    else if (kind === CONTROL_ABORT) this.#leave((branch) => branch.abort())
    else if (kind === CONTROL_ASK_HOME) this.#leave((branch) => this.#commits.abandon(branch))
    else if (kind === CONTROL_REFUSE) this.#branch?.refuseWith(text)
    else if (kind === CONTROL_SLEEP) this.#sleep(c, text)
    else if (!answerQuestion(c, this.#commits, kind, words)) this.#engine.host.close(this.session)
  }

  #hold(c: Context, [id, since, home, epoch, database, flags, now, list]: readonly string[]): void {
    const {engine, session, out} = c
    const buckets = numbersOf(list)
    this.#mode = {database: Number(database), flags: Number(flags), now: Number(now)}
    if (!this.isOpen) this.#open({id: id!, bucket: Number(home), epoch: Number(epoch)}, Number(since), buckets, out)
    const branch = this.#running(out)
    if (branch === null) return
    const isWatching = (this.#mode.flags & WITH_WATCHED) !== 0
    if (isWatching)
      for (const key of session.watched) buckets.push(keyBucket(Buffer.from(key, 'latin1'), 0, key.length))
    const takesAll = (this.#mode.flags & TAKES_ALL) !== 0
    if (takesAll)
      for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) if (engine.roles.isServing(bucket)) buckets.push(bucket)
    const problem = isWatching && session.isDirty ? 'dirty' : holdProblem(engine, branch, buckets, this.#mode)
    if (problem !== null) return this.#fail(out, problem)
    if (waitsForRoom(c, branch, this.#mode) || !this.#commits.acquire(branch, buckets)) {
      c.verdict = PARKED
      return writeNote(out, NOTE_WAITS, () => out.raw(Buffer.from(`${this.#commits.awaitedBy(branch) ?? ''}`)))
    }
    if (isLate(c, this.#mode, buckets)) return this.#fail(out, 'late')
    if ((this.#mode.flags & AWAITS_COPIES) !== 0) for (const bucket of buckets) engine.gate?.touch(bucket, true)
    if (isWatching) expireWatched(c)
    if (isWatching && session.isDirty) this.#fail(out, 'dirty')
    else if (takesAll) out.simple(`${engine.now},${branch.buckets.size},${buckets.at(-1) ?? 0}`)
    else out.integer(engine.now)
  }

  #open(home: Home, since: number, buckets: readonly number[], out: ReplyWriter): void {
    assert(this.#branch === null || this.#branch.state === 'ended', 'a session has one transaction at a time')
    const branch = (this.#branch = this.#commits.open(home, since, this))
    this.isOpen = true
    this.#hasFailed = false
    this.#peekTicket = Number.NaN
    if (buckets.includes(home.bucket) && !this.#commits.makeHome(branch)) this.#noteFailure(out, 'away')
  }

  /** The branch if it can take a request. Otherwise the request is answered. */
  #running(out: ReplyWriter): Branch | null {
    const branch = this.#branch!
    if (!this.#hasFailed && branch.state === 'running') return branch
    this.#fail(out, branch.hasFaulted ? ERR_FAULT : branch.hasLostBucket ? 'away' : 'conflict')
    return null
  }

  #fail(out: ReplyWriter, reason: string): void {
    this.#noteFailure(out, reason)
    out.ok()
  }

  #noteFailure(out: ReplyWriter, reason: string): void {
    if (!this.#hasFailed) writeNote(out, NOTE_FAILED, () => out.raw(Buffer.from(reason)))
    this.#hasFailed = true
    if (this.#branch?.state === 'running') this.#branch.abort()
  }

  #peek({engine, out}: Context, [database, ticket, now]: readonly string[]): void {
    this.isOpen = true
    this.#hasFailed = false
    const flags = this.session.proto === 3 ? IN_RESP3 : 0
    this.#mode = {database: Number(database), flags, now: Math.min(Number(now), engine.now + CLOCK_TOLERANCE_MS)}
    this.#peekTicket = Number(ticket)
    const problem = holdProblem(engine, null, [], this.#mode)
    if (problem === null) out.ok()
    else this.#fail(out, problem)
  }

  #call(c: Context): void {
    const {engine, request, out} = c
    const isPeek = !Number.isNaN(this.#peekTicket)
    if (isPeek ? this.#hasFailed : this.#running(out) === null) return isPeek ? out.ok() : undefined
    const command = engine.table.resolve(request)!
    const usesDatabase = (command.bits & USES_DATABASE) !== 0
    c.bucket = usesDatabase ? spreadBucketOf(command, request) : NO_BUCKET
    if (usesDatabase && c.bucket === NO_BUCKET && !isPeek) c.bucket = this.#branch!.buckets.values().next().value!
    const problem = (isPeek ? peekProblem(c, command, this.#peekTicket) : null) ?? callProblem(c, command, this.#mode)
    if (problem === ERR_OUT_OF_MEMORY && (this.#mode.flags & MAY_LACK_ROOM) !== 0) return out.error(problem)
    if (problem !== null) return this.#fail(out, problem)
    const start = out.pos
    out.proto = (this.#mode.flags & IN_RESP3) === 0 ? 2 : 3
    c.isOfScript = (this.#mode.flags & OF_SCRIPT) !== 0
    c.pending = null
    try {
      if (isPeek) this.#callInPeek(c, command, start)
      else this.#callInBranch(c, command, start)
    } catch (error) {
      if (!(error instanceof ReplyTooLargeError)) throw error
      out.rewind(start)
      this.#fail(out, ERR_LARGE_REPLY)
    }
  }

  #callInPeek(c: Context, command: Command, start: number): void {
    asCall(this.session, this.#mode, () => this.#engine.runInBranch(c, command))
    if (c.pending === null) return
    c.pending.cancel?.()
    c.out.rewind(start)
    this.#fail(c.out, 'held')
  }

  #callInBranch(c: Context, command: Command, start: number): void {
    const {out} = c
    const branch = this.#branch!
    const mode = this.#mode
    asCall(this.session, mode, () => branch.call(c, command))
    const job = c.pending
    if (job === null) return this.#endCall(branch, out, start)
    const inDraft = (work: () => void): void => asCall(this.session, mode, () => branch.inDraft(c, work))
    this.#perform(c, branch.start(jobSteps(job, this.#engine.firstStepBudget, inDraft)), (late) => {
      const at = late.pos
      if (this.#running(late) === null) return
      if (job.pieces() === null) return this.#fail(late, ERR_LARGE_REPLY)
      late.proto = (mode.flags & IN_RESP3) === 0 ? 2 : 3
      job.reply(late)
      this.#endCall(branch, late, at)
    })
  }

  #endCall(branch: Branch, out: ReplyWriter, start: number): void {
    const frames = takeRelayed(branch.messages)
    if (branch.isTooLarge) {
      out.rewind(start)
      this.#fail(out, ERR_TOO_MANY_CHANGES)
    } else if (frames !== null) insertNote(out, start, NOTE_HELD_MESSAGES, frames)
  }

  /** Runs the steps, in the background if they are many. `answer` gets their result, or null if they were cancelled. */
  #perform<Result>(c: Context, steps: Steps<Result>, answer: (out: ReplyWriter, result: Result) => void): void {
    const job = new BranchJob(steps, answer)
    job.step(FIRST_STEP_BUDGET)
    if (job.isDone) return job.reply(c.out)
    c.verdict = WAITING
    c.engine.parking.start(this.session, job, [])
    c.engine.host.requestWork()
  }

  #vote(c: Context, flags: number): void {
    const {engine, out} = c
    const commits = this.#commits
    this.#endCalls()
    if (!Number.isNaN(this.#peekTicket)) return this.#writeVote(out, null)
    const branch = this.#running(out)
    if (branch === null) return
    const buckets = [...branch.buckets]
    const holdsAll = (flags & HOLDS_ALL) !== 0 || commits.isBuggy('reader-keeps-nothing')
    this.#perform(c, branch.start(branch.prepare(holdsAll, (flags & WILL_DECIDE) !== 0)), (late, isPrepared) => {
      if (isPrepared !== true) return this.#fail(late, isPrepared === null ? 'away' : pauseSetback(engine.pause))
      if (!commits.isBuggy('votes-early')) for (const bucket of buckets) engine.gate?.touch(bucket, true)
      this.#writeVote(late, branch)
    })
  }

  #writeVote(out: ReplyWriter, branch: Branch | null): void {
    const {ticket, time} = this.#engine.effects
    const changes = {hasChanges: branch?.hasChanges ?? false, prepared: branch?.preparedBuckets ?? []}
    out.simple(formatVote({ticket, time: Math.max(time, this.#commits.redo.lastTime), ...changes}))
  }

  /** Undoes the subscriptions and the reply mode that a call has set here. The entry node handles those. */
  #endCalls(): void {
    this.isOpen = false
    this.#engine.pubsub.forget(this.session)
    this.session.replyMode = REPLY_ON
  }

  #commit(c: Context, time: number): void {
    const branch = this.#branch!
    this.#branch = null
    if (branch.state !== 'prepared' || branch.driver === null) return c.out.integer(0)
    const buckets = branch.preparedBuckets
    this.#perform(c, branch.start(branch.commit(time)), (out) => {
      const isWhole = !branch.hasLostBucket && branch.state === 'ended'
      if (isWhole && !this.#commits.isBuggy('forgets-early')) for (const one of buckets) c.engine.gate?.touch(one, true)
      out.integer(Number(isWhole))
    })
  }

  #leave(end: (branch: Branch) => void): void {
    if (this.#branch !== null) end(this.#branch)
    this.#branch = null
    this.#endCalls()
  }

  #sleep(c: Context, wish: string): void {
    const [type, least] = wish.split(' ').map(Number) as [number, number]
    const {sleepers} = this.#commits
    if (c.argc === 3) return this.#stopSleeping()
    if (this.#hasFailed) return
    this.#sleeper ??= {type, least, since: c.now, wake: () => this.#push(NOTE_WAKE, '')}
    sleepers.sleep(
      this.#sleeper,
      Array.from({length: c.argc - 3}, (_, i) => c.latin1(3 + i)),
    )
  }

  #stopSleeping(): void {
    if (this.#sleeper !== null) this.#commits.sleepers.forget(this.#sleeper)
    this.#sleeper = null
  }

  wounded(id: string): void {
    this.#push(NOTE_WOUNDED, id)
  }

  #push(kind: number, text: string): void {
    this.#connection.push((out) => writeNote(out, kind, () => out.raw(Buffer.from(text))))
  }

  /** The entry node has given the try up, and cannot say so in the stream while a request waits here. */
  recalled(): void {
    if (this.#branch?.state !== 'running') return
    this.#branch.abort()
    this.#connection.wake()
  }

  closed(): void {
    this.#stopSleeping()
    this.#leave((branch) => this.#commits.abandon(branch))
  }
}

/** Why a branch or a peek cannot go on with these buckets, as a setback or an error. Null if it can. */
function holdProblem(engine: CommandPort, branch: Branch | null, buckets: number[], mode: CallMode): string | null {
  const {roles, databases, parking, pause} = engine
  if (engine.isLoading || roles.isCutOff || roles.isPassing || !databases.of(mode.database).isSpread) return 'away'
  const isFirst = branch === null || branch.buckets.size === 0
  if (isFirst && ((mode.flags & MAY_WRITE) === 0 ? pause.holdsReads : pause.isOn)) return pauseSetback(pause)
  for (const bucket of buckets) {
    if (branch!.buckets.has(bucket)) continue
    if (!roles.isServing(bucket)) return 'away'
    const refusal = parking.holderOf(bucket)?.refusal
    if (refusal) return refusal
  }
  return null
}

function pauseSetback({isOfClient}: Pause): Setback {
  return isOfClient ? 'client-pause' : 'paused'
}

/** Evicts before the buckets are held, which would protect their keys. True if the session waits for other nodes. */
function waitsForRoom({engine: {eviction}, session, tag}: Context, branch: Branch, {flags}: CallMode): boolean {
  if ((flags & NEEDS_ROOM) === 0 || branch.buckets.size > 0 || !eviction.makeRoom(tag)) return false
  return eviction.isFull && eviction.isShared && eviction.helpers!.parks(session)
}
