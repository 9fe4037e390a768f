/** Runs the steps of a branch as a job (waiting/parking.ts). `answer` writes the reply from their result. */
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Steps} from '../running/generator-job.ts'
import type {Job} from '../waiting/parking.ts'

export class BranchJob<Result> implements Job {
  readonly bucket = -1
  readonly isReadOnly = false
  readonly gatesItself = true
  isDone = false
  readonly #steps: Steps<Result>
  readonly #answer: (out: ReplyWriter, result: Result) => void
  #result!: Result

  constructor(steps: Steps<Result>, answer: (out: ReplyWriter, result: Result) => void = () => undefined) {
    this.#steps = steps
    this.#answer = answer
  }

  step(budget: number): number {
    let left = budget
    do {
      const step = this.#steps.next()
      if (step.done) {
        this.isDone = true
        this.#result = step.value
      } else left -= step.value
    } while (left > 0 && !this.isDone)
    return left
  }

  reply(out: ReplyWriter): void {
    this.#answer(out, this.#result)
  }

  pieces(): readonly Buffer[] {
    return []
  }
}
