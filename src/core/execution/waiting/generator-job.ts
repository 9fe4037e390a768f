/**
 * A job written as a generator. It yields the cost of its last piece of work, and other requests may run at each yield. It must not use the command's context,
 * which those requests reuse. A cancelled job runs its `finally` blocks.
 */
import {LongReply} from './long-reply.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {JobPace} from './job-pace.ts'
import type {Job} from './parking.ts'
import type {Context} from '../context.ts'

/** Work in steps, with this result. */
export type Steps<Result = void> = Generator<number, Result, void>

export interface JobAccess {
  readonly isReadOnly: boolean
  /** The job reads keys of its bucket that the command does not declare. */
  readonly holdsBucket?: boolean
  /** The job rests between its steps. Not for a command that may run in a transaction or script. */
  readonly pace?: JobPace
}

/** Runs the steps as the command's job; they write its reply to `out`. */
export function startSteps(c: Context, access: JobAccess, steps: (out: ReplyWriter) => Steps): void {
  c.engine.startJob(c, new GeneratorJob(c, access, steps))
}

class GeneratorJob implements Job {
  readonly bucket: number
  readonly isReadOnly: boolean
  readonly holdsBucket: boolean
  isDone = false
  readonly #reply: LongReply
  readonly #steps: Steps
  readonly #pace: JobPace | undefined

  constructor(c: Context, access: JobAccess, steps: (out: ReplyWriter) => Steps) {
    this.bucket = c.bucket
    this.isReadOnly = access.isReadOnly
    this.holdsBucket = access.holdsBucket ?? false
    this.#pace = access.pace
    this.#reply = new LongReply(c.session.proto)
    this.#steps = steps(this.#reply.out)
  }

  get isIdle(): boolean {
    return this.#pace?.isResting ?? false
  }

  step(budget: number): number {
    if (this.#pace) this.#pace.hasWorked = true
    let left = budget
    do {
      const step = this.#steps.next()
      if (step.done === true) this.isDone = true
      else left -= step.value
      this.#reply.flush()
    } while (left > 0 && !this.isDone)
    if (this.isDone) this.#reply.begin(() => undefined)
    return left
  }

  reply(out: ReplyWriter): void {
    this.#reply.give(out)
  }

  pieces(): readonly Buffer[] | null {
    return this.#reply.pieces
  }

  cancel(): void {
    this.#steps.return()
  }
}
