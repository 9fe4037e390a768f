/**
 * The way to write a long command: a generator that does its work in slices. It yields the cost of each slice, and
 * other requests may run at each yield.
 *
 *   - It must not use the command's `Context`, which those requests reuse. The handler copies what the generator needs.
 *   - Nodes move at each yield, so it finds its keys again (locked-key.ts).
 *   - It may be cancelled at any yield. So it changes keys only after the last one, or through
 *     commands/shared/long-change.ts.
 *   - It allocates nodes itself and frees them in `finally`. A generator that is cancelled before it begins runs no
 *     `finally`.
 *
 * Many commands run as a job even for a small value. For those, declare the generator at the top level: V8 builds a new
 * prototype for each `function*` expression that it evaluates.
 */
import {LongReply} from './long-reply.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {JobPace} from '../waiting/job-pace.ts'
import type {Job} from '../waiting/parking.ts'
import type {Context} from '../context.ts'

/** A generator that works in steps, yields the cost of each, and returns `Result`. */
export type Steps<Result = void> = Generator<number, Result, void>

/**
 * Writes the whole reply, or the header that precedes what the job has written to `out`. The function must not read the
 * keyspace, because it may be called later.
 */
export type ReplyHead = (out: ReplyWriter) => void

export interface JobOptions {
  readonly isReadOnly: boolean
  /** The default is the bucket of the command's keys. */
  readonly bucket?: number
  /** The job reads keys of its bucket that the command does not declare. */
  readonly locksBucket?: boolean
  /** As `Job.isSearch`. */
  readonly isSearch?: boolean
  /** Makes the job rest between its steps. Do not set it for a command that may run in a transaction or script. */
  readonly pace?: JobPace | undefined
  /** As `Job.answersItself`. */
  readonly answersItself?: (isDone: boolean) => boolean
}

/** The context that a generator uses instead of the command's `Context`. */
export interface JobContext {
  /** The reply so far. It is created on first use, so a job that returns its whole reply pays nothing for it. */
  readonly long: LongReply
  /** Short for `long.out`. */
  readonly out: ReplyWriter
  /** The remaining budget of this step. */
  readonly left: number
  /** Subtracts a cost from the budget without yielding. */
  spend(cost: number): void
  /** Calls `work` with the key's node until it returns false, and yields whenever `work` has spent the budget. */
  repeat(key: {find(): number} | null, work: (node: number) => boolean): Steps
  /** From now on the job takes no step while the condition is true. This replaces any earlier condition. */
  waitWhile(condition: () => boolean): Steps
}

type JobBody = (job: JobContext) => Steps<ReplyHead | void>

/** Runs the steps as the command's job. */
export function startSteps(c: Context, options: JobOptions, body: JobBody): void {
  c.engine.startJob(c, new GeneratorJob(c, options, body))
}

export class GeneratorJob implements Job, JobContext {
  readonly bucket: number
  readonly isReadOnly: boolean
  readonly locksBucket: boolean
  isDone = false
  left = 0
  readonly #options: JobOptions
  readonly #proto: 2 | 3
  readonly #steps: Steps<ReplyHead | void>
  #long: LongReply | null = null
  #head: ReplyHead = () => undefined
  #mustWait: (() => boolean) | null = null

  constructor(c: Context, options: JobOptions, body: JobBody) {
    this.bucket = options.bucket ?? c.bucket
    this.isReadOnly = options.isReadOnly
    this.locksBucket = options.locksBucket ?? false
    this.#options = options
    this.#proto = c.out.proto
    this.#steps = body(this)
  }

  get isSearch(): boolean {
    return this.#options.isSearch ?? false
  }

  get long(): LongReply {
    return (this.#long ??= new LongReply(this.#proto))
  }

  get out(): ReplyWriter {
    return this.long.out
  }

  spend(cost: number): void {
    this.left -= cost
  }

  *repeat(key: {find(): number} | null, work: (node: number) => boolean): Steps {
    while (this.#slice(key?.find() ?? 0, work)) yield 0
  }

  /** True if there is more to do. */
  #slice(node: number, work: (node: number) => boolean): boolean {
    while (work(node)) if (this.left <= 0) return true
    return false
  }

  *waitWhile(condition: () => boolean): Steps {
    this.#mustWait = condition
    if (condition()) yield 0
  }

  get isIdle(): boolean {
    return this.#options.pace?.isResting === true || this.#mustWait?.() === true
  }

  step(budget: number): number {
    if (this.#options.pace) this.#options.pace.hasWorked = true
    this.left = budget
    do {
      if (this.#mustWait?.()) return 0
      const step = this.#steps.next()
      if (step.done === true) return this.#end(step.value)
      this.left -= step.value
      this.#long?.flush()
    } while (this.left > 0)
    return this.left
  }

  #end(head: ReplyHead | void): number {
    this.isDone = true
    if (head) this.#head = head
    this.#long?.begin(this.#head)
    return this.left
  }

  reply(out: ReplyWriter): void {
    if (this.#long === null) this.#head(out)
    else this.#long.give(out)
  }

  pieces(): readonly Buffer[] | null {
    return this.#long === null ? [] : this.#long.pieces
  }

  cancel(): void {
    this.#steps.return()
  }

  answersItself(): boolean {
    return this.#options.answersItself?.(this.isDone) ?? false
  }
}
