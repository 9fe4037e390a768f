/**
 * Runs the queue of a transaction: at once if it is short, else in a hold (running/hold.ts). Either way it runs once,
 * and is one group of records.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {ReplyTooLargeError} from '../../../resp/reply-writer.ts'
import {IS_READ_ONLY, RUNS_SCRIPT, type Command} from '../command/command.ts'
import {NO_DATABASE} from '../command/database-indexes.ts'
import {queuedDatabases} from '../admission/enter-database.ts'
import {beginHold} from './hold.ts'
import {endTransaction, usesAllBuckets} from '../admission/transaction-queue.ts'
import type {Request} from '../../../resp/request.ts'
import type {Context} from '../context.ts'
import type {QueuedCommand} from '../session/session.ts'
import type {Rest} from './hold.ts'

/**
 * A transaction starts with FIRST_STEPS times the budget of a job's first step. Each argument costs one unit of the
 * budget, and so does every BYTES_PER_NODE bytes.
 */
const FIRST_STEPS = 5
const BYTES_PER_NODE = 256
/**
 * The most CPU time for one step. Some commands take far longer than their size suggests, so a transaction checks the
 * CPU time before each script and every few commands.
 */
const SLICE_MS = 5
const COMMANDS_PER_LOOK = 16

/**
 * Runs a transaction that has passed all checks. If its replies are too large to send, it still runs to its end, and
 * then the client is disconnected.
 */
export function executeQueue(c: Context): void {
  const {session, effects, engine, out} = c
  const start = out.pos
  const execution = new Execution(session.queue)
  out.array(session.queue.length)
  effects.beginGroup()
  execution.run(c, FIRST_STEPS * engine.firstStepBudget)
  const isDone = execution.isDone && c.pending === null
  if (!isDone) beginHold(c, bucketsOf(c, execution.remaining), start, execution)
  effects.endGroup()
  c.hasFailed = false
  if (!isDone) return
  endTransaction(c)
  if (execution.isTooLarge) throw new ReplyTooLargeError('the replies of a transaction')
}

/** The buckets that the running command and the remaining ones use. */
function bucketsOf({session, engine, bucket}: Context, remaining: QueuedCommand[]): number[] {
  const {databases, roles, parking} = engine
  if (usesAllBuckets(session)) {
    const all = Array.from({length: BUCKET_COUNT}, (_, index) => index)
    return all.filter((one) => roles.isServing(one) && !parking.holderOf(one))
  }
  const used = [bucket, session.transactionBucket]
  if (session.database === NO_DATABASE) return used
  const indexes = queuedDatabases({database: session.database, queue: remaining}, databases.count)
  return [...used, ...Array.from(indexes, (index) => databases.of(index).bucket)]
}

class Execution implements Rest {
  isTooLarge = false
  readonly #queue: QueuedCommand[]
  #next = 0

  constructor(queue: QueuedCommand[]) {
    this.#queue = queue
  }

  get isDone(): boolean {
    return this.#next === this.#queue.length
  }

  get isReadOnly(): boolean {
    return this.#queue.every(({command}) => (command.bits & IS_READ_ONLY) !== 0)
  }

  get remaining(): QueuedCommand[] {
    return this.#queue.slice(this.#next)
  }

  run(c: Context, budget: number): number {
    const {engine, out} = c
    let left = budget
    let firstLookMs = -1
    while (!this.isDone && c.pending === null && (left > 0 || left === budget)) {
      const {command, request} = this.#queue[this.#next]!
      if ((this.#next + 1) % COMMANDS_PER_LOOK === 0 || (command.bits & RUNS_SCRIPT) !== 0) {
        const ms = engine.host.cpuMs()
        if (firstLookMs < 0) firstLookMs = ms
        if (ms - firstLookMs > SLICE_MS) return 0
      }
      this.#next++
      const start = out.pos
      this.#runOne(c, command, request)
      left -= request.argc + (request.buf.length + out.pos - start) / BYTES_PER_NODE
    }
    return left
  }

  /** A command that throws before its first change fails like any other, and the transaction goes on. */
  #runOne(c: Context, command: Command, request: Request): void {
    const {engine, effects, out} = c
    const start = out.pos
    const {footprint, groupDepth} = effects
    const mark = footprint.mark()
    try {
      engine.runQueued(command, request)
    } catch (error) {
      if (error instanceof ReplyTooLargeError) return void (this.isTooLarge = true)
      if (footprint.hasGrown(mark) || effects.groupDepth !== groupDepth || c.pending !== null) throw error
      out.rewind(start)
      out.error(engine.faults.report(error, command.fullName, 'unchanged'))
    }
  }

  end(c: Context): void {
    endTransaction(c)
    if (c.session.tracking !== null) c.session.tracking.isExcepted = false
  }
}
