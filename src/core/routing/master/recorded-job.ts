/**
 * A job of a batch that may write. The step that commits its changes also writes its receipt, in the same group of
 * records. That holds whether the job commits through `longChange` or applies its changes directly, because
 * `Effects.endLong` waits for the end of the step.
 *
 * A job that commits something and then continues has no reply yet. Its receipt records an unknown outcome, until the
 * last step replaces it.
 */
import {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {Context} from '../../execution/context.ts'
import type {Job} from '../../execution/waiting/parking.ts'
import type {RunningBatch} from '../../execution/session/running-batch.ts'

const REPLY_BYTES = 64

/**
 * Wraps a job that writes, so that it writes its receipt. Jobs of scripts, transactions and blocking commands are not
 * wrapped, because those write their own receipts.
 */
export function jobOfBatch({session, effects, spend}: Context, batch: RunningBatch, job: Job): Job {
  if (job.isReadOnly || session.inTransaction || spend !== null) return job
  batch.close()
  return batch.isWrite ? new RecordedJob(job, batch, effects, session.proto) : job
}

class RecordedJob implements Job {
  readonly bucket: number
  readonly isReadOnly = false
  readonly locksBucket: boolean
  readonly #job: Job
  readonly #batch: RunningBatch
  readonly #effects: Effects
  readonly #proto: 2 | 3
  #hasCommitted = false

  constructor(job: Job, batch: RunningBatch, effects: Effects, proto: 2 | 3) {
    this.bucket = job.bucket
    this.locksBucket = job.locksBucket ?? false
    this.#job = job
    this.#batch = batch
    this.#effects = effects
    this.#proto = proto
    batch.hold()
  }

  get isDone(): boolean {
    return this.#job.isDone
  }

  get isIdle(): boolean {
    return this.#job.isIdle ?? false
  }

  step(budget: number): number {
    const effects = this.#effects
    const {bucket} = this.#batch
    const seq = effects.settledSeq(bucket)
    let goesOn = false
    effects.beginBatch(bucket)
    try {
      const left = this.#job.step(budget)
      const commits = effects.seq[bucket] !== seq && effects.commitsWithBatch
      if (this.isDone && (commits || this.#hasCommitted)) this.#batch.record(this.#wholeReply())
      else if (commits) this.#batch.record(null)
      this.#hasCommitted ||= commits
      goesOn = !this.isDone
      return left
    } finally {
      effects.endBatch()
      if (!goesOn) this.#batch.release()
    }
  }

  #wholeReply(): readonly Buffer[] | null {
    const pieces = this.pieces()
    if (pieces === null || pieces.length > 0) return pieces
    const out = new ReplyWriter(REPLY_BYTES)
    out.proto = this.#proto
    this.reply(out)
    return [out.buf.subarray(0, out.pos)]
  }

  reply(out: ReplyWriter): void {
    this.#job.reply(out)
  }

  pieces(): readonly Buffer[] | null {
    return this.#job.pieces()
  }

  cancel(): void {
    this.#job.cancel?.()
    this.#batch.release()
  }

  answersItself(): boolean {
    return this.#job.answersItself?.() ?? false
  }
}
