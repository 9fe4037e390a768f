/** Removes many members of a large sorted set, in steps. It deletes them one by one, or builds a new set from the rest if most are removed (jobs-store.ts). */
import {EVENT_SORTED_SET} from '../../storage/changes/events.ts'
import {TakeJob} from '../shared/jobs-take.ts'
import {expireAt} from '../../storage/keyspace/node.ts'
import {countOf} from './access.ts'
import {RangeJob} from './jobs-range.ts'
import {StoreJob} from './jobs-store.ts'
import {RanksSource} from './sources.ts'
import type {Context} from '../../execution/context.ts'
import type {Job} from '../../execution/waiting/parking.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {RangeFormat} from './jobs-range.ts'
import type {Ranks} from './range.ts'

/** Deletes these members of the set that is key argument `i` and was opened last. The reply has them in this format; without one it is how many. */
export function removeJob(c: Context, i: number, ranks: Ranks, event: string, format?: RangeFormat): Job {
  const {rank, count, step} = ranks
  if (count * 2 > countOf(c)) return format ? new PopJob(c, i, ranks, event, format) : keepRest(c, i, ranks, event)
  const {large} = c.types.sortedSets
  return new TakeJob(c, {
    key: i,
    count,
    eventKind: EVENT_SORTED_SET,
    event,
    head: (out) => (format ? format.head(out, count) : out.integer(count)),
    next: (node, taken, part, out) => {
      const member = large.pick(node, step > 0 ? rank : rank - taken)
      large.read(member, part)
      format?.give(out, part.part, part.partOff, part.partLen, large.scoreOf(member))
    },
  })
}

function keepRest(c: Context, i: number, {rank, count, step}: Ranks, event: string): StoreJob {
  const first = step > 0 ? rank : rank - count + 1
  const before: Ranks = {rank: 0, count: first, step: 1}
  const behind: Ranks = {rank: first + count, count: countOf(c) - first - count, step: 1}
  const until = expireAt(c.keyspace.memory, c.node)
  const source = new RanksSource(c, i, [before, behind])
  return new StoreJob(c, source, {event, key: i, isRemoval: true, until, reply: count})
}

class PopJob implements Job {
  readonly bucket: number
  readonly isReadOnly = false
  readonly #given: RangeJob
  readonly #removed: StoreJob

  constructor(c: Context, i: number, ranks: Ranks, event: string, format: RangeFormat) {
    this.bucket = c.bucket
    this.#given = new RangeJob(c, i, ranks, format)
    this.#removed = keepRest(c, i, ranks, event)
  }

  get isDone(): boolean {
    return this.#removed.isDone
  }

  step(budget: number): number {
    return this.#given.isDone ? this.#removed.step(budget) : this.#given.step(budget)
  }

  reply(out: ReplyWriter): void {
    this.#given.reply(out)
  }

  pieces(): readonly Buffer[] | null {
    return this.#given.pieces()
  }

  cancel(): void {
    this.#removed.cancel()
  }
}
