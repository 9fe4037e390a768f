/**
 * A transaction or script that takes too long for one turn of the loop. It continues in steps and changes its buckets
 * in place. Meanwhile every other request for those buckets waits, and the node serves all other buckets.
 *
 * Its commands see a frozen clock and no later SWAPDB, as if they all ran at the moment when it began. Its records are
 * one group, which is sent when it ends (changes/uncommitted-records.ts).
 *
 * If the node loses one of the buckets, the hold ends at once, because a half-applied state must never count as a valid
 * copy:
 *
 *   a script                        is undone, and its client is redirected
 *   a transaction that only reads   is dropped, and its client is redirected
 *   any other transaction           runs to its end. Its client is disconnected, because a reply would acknowledge
 *                                   changes that no replica has
 */
import {ReplyTooLargeError} from '../../../resp/reply-writer.ts'
import {UncommittedRecords} from '../../storage/changes/uncommitted-records.ts'
import {Context, WAITING} from '../context.ts'
import {LongReply} from './long-reply.ts'
import type {RunningBatch} from '../session/running-batch.ts'
import type {Holder, Job} from '../waiting/parking.ts'

/** Reply pieces up to this size are copied, because a reference to one would keep a much larger buffer alive. */
const COPIED_BYTES_MAX = 32 * 1024

/** The commands of a transaction that have not run yet. */
export interface Rest {
  readonly isDone: boolean
  readonly isReadOnly: boolean
  /** True if the transaction's replies together exceed the size limit of a reply. */
  readonly isTooLarge: boolean
  /** Runs commands until the budget is spent or one leaves a job in `c.pending`. Returns what is left of the budget. */
  run(c: Context, budget: number): number
  end(c: Context): void
}

/**
 * Continues the request in a hold of these buckets: first the job in `c.pending`, then `rest`. `rest` is null for a
 * script outside a transaction. The reply so far begins at `start` in `c.out`.
 */
export function beginHold(c: Context, buckets: Iterable<number>, start: number, rest: Rest | null): void {
  const hold = new Hold(c, start, rest)
  for (const bucket of buckets) if (bucket >= 0) hold.take(bucket)
  c.pending = null
  c.verdict = WAITING
  c.out.rewind(start)
  c.engine.parking.start(c.session, hold, [])
  c.engine.host.requestWork()
}

export class Hold implements Holder, Job {
  readonly delaysHandoff = true
  readonly hasChangesInPlace = true
  readonly bucket = -1
  readonly isReadOnly = false
  readonly buckets = new Set<number>()
  isDone = false
  refusal: string | null = null
  readonly #c: Context
  readonly #rest: Rest | null
  readonly records: UncommittedRecords
  readonly #reply: LongReply
  /** Null unless the request leaves a receipt. */
  readonly #batch: RunningBatch | null
  readonly #tags: readonly number[]
  /** How many bytes the hold has added to the keyspace. */
  #grownBytes = 0
  #isTooLarge = false
  #isAbandoned = false

  constructor({engine, session, out, now, command, pending}: Context, start: number, rest: Rest | null) {
    this.#rest = rest
    this.#batch = session.batch?.isWrite ? session.batch : null
    this.#batch?.hold()
    this.#tags = engine.databases.tags
    this.#reply = new LongReply(out.proto)
    this.#reply.out.rawRange(out.buf, start, out.pos - start)
    this.#c = Object.assign(new Context(engine, engine.effects), {session, now, command, pending, out: this.#reply.out})
    this.records = new UncommittedRecords(engine.effects)
    if (rest !== null) this.records.takeOpenGroup()
    for (const bucket of this.records.buckets) this.take(bucket)
  }

  get isIdle(): boolean {
    return this.#c.pending?.isIdle ?? false
  }

  take(bucket: number): void {
    const {parking, roles} = this.#c.engine
    if (this.buckets.has(bucket)) return
    this.buckets.add(bucket)
    parking.give(bucket, this)
    if (roles.isServing(bucket)) this.records.add(bucket)
  }

  refuseWith(error: string | null): void {
    this.refusal = error
    if (error !== null) for (const bucket of this.buckets) this.#c.engine.parking.wake(bucket)
  }

  step(budget: number): number {
    const {engine, effects, keyspace} = this.#c
    const {parking, databases} = engine
    const {tags} = databases
    const {usedBytes} = keyspace.memory
    parking.stepping = this
    effects.uncommitted = this.records
    databases.tags = this.#tags
    effects.beginGroup()
    let left: number
    try {
      left = engine.within(this.#c, () => this.#advance(budget))
    } catch (error) {
      this.#breakOff()
      throw error
    } finally {
      databases.tags = tags
      parking.stepping = effects.uncommitted = null
    }
    effects.endGroup()
    this.#setGrowth(this.isDone ? 0 : this.#grownBytes + keyspace.memory.usedBytes - usedBytes)
    if (this.isDone) this.records.end()
    else this.records.setAside()
    return left
  }

  /** Cleans up after a step has thrown: drops the hold's records, and ends its job and transaction. */
  #breakOff(): void {
    const c = this.#c
    this.isDone = true
    this.records.drop()
    this.#setGrowth(0)
    c.pending?.breakOff?.()
    this.#rest?.end(c)
    this.#batch?.release()
  }

  /**
   * Hides the hold's memory growth from eviction until the hold ends. A script's temporary keys must not evict keys of
   * other buckets.
   */
  #setGrowth(bytes: number): void {
    this.#c.engine.eviction.uncountedBytes += Math.max(bytes, 0) - Math.max(this.#grownBytes, 0)
    this.#grownBytes = bytes
  }

  #advance(budget: number): number {
    const c = this.#c
    let left = budget
    while (!this.isDone && (this.#isAbandoned || (left > 0 && !this.isIdle))) {
      if (this.#isAbandoned) left = Infinity
      if (c.pending !== null) left = this.#stepJob(c.pending, left)
      else if (this.#rest?.isDone === false && !this.#isSentOn) left = this.#rest.run(c, left)
      else this.#finish()
      this.#reply.flush()
    }
    return Math.min(left, budget)
  }

  /** True if the hold leaves no change, and its request must run elsewhere. */
  get #isSentOn(): boolean {
    return this.#c.session.strayed !== null || (this.#isAbandoned && (this.#rest?.isReadOnly ?? true))
  }

  #stepJob(job: Job, budget: number): number {
    if (this.#isAbandoned) job.interrupt?.()
    if (this.#isSentOn && !job.interrupt) {
      job.cancel?.()
      this.#c.pending = null
      return budget
    }
    const left = job.step(budget)
    if (!job.isDone) return left
    this.#c.pending = null
    try {
      this.#addReply(job)
    } catch (error) {
      if (!(error instanceof ReplyTooLargeError)) throw error
      this.#isTooLarge = true
    }
    return left
  }

  #addReply(job: Job): void {
    const reply = this.#reply
    const pieces = job.pieces()
    if (pieces === null || pieces.length === 0) return job.reply(reply.out)
    for (const piece of pieces) {
      if (piece.length > COPIED_BYTES_MAX) reply.add(piece)
      else reply.out.raw(piece)
    }
  }

  #finish(): void {
    const c = this.#c
    const {session, engine} = c
    this.#reply.begin(() => undefined)
    if (this.#batch !== null && !this.#isSentOn && this.records.has(this.#batch.bucket))
      this.#batch.record(this.pieces())
    this.#batch?.release()
    this.#rest?.end(c)
    // Clean up again: the transaction may have subscribed after its client disconnected.
    if (session.isGone) engine.leave(session)
    this.isDone = true
  }

  cancel(): void {
    this.#isAbandoned = true
    if (this.#c.engine.parking.stepping !== this && !this.isDone) this.step(Infinity)
  }

  pieces(): readonly Buffer[] | null {
    return this.#isTooLarge || this.#rest?.isTooLarge ? null : this.#reply.pieces
  }

  reply(): void {}

  answersItself(): boolean {
    const {session, engine} = this.#c
    const pieces = this.pieces()
    if (this.#isSentOn) engine.parking.listener.sendOn(session, [...this.buckets][0]!)
    else if (this.#isAbandoned || pieces === null) engine.host.close(session)
    else {
      for (const bucket of this.buckets) engine.gate?.touch(bucket, true)
      engine.host.completeWith(session, pieces)
    }
    return true
  }
}
