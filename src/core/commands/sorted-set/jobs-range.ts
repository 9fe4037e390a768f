/** Returns many members of a large sorted set, in steps. */
import {startSteps} from '../../execution/running/generator-job.ts'
import {LockedKey} from '../../execution/running/locked-key.ts'
import {beginMembers, replyMember} from './access.ts'
import type {Context} from '../../execution/context.ts'
import type {JobContext, Steps} from '../../execution/running/generator-job.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {MemberVisitor} from '../../storage/types/sorted-set/member-record.ts'
import type {SortedSetStore} from '../../storage/types/sorted-set/sorted-set-store.ts'
import type {Ranks} from './range.ts'

/** The number of members that are visited between two checks of the budget. */
const PORTION = 100
const BYTES_PER_COST = 1024

export interface RangeFormat {
  /** Writes the reply's header for `count` members. */
  readonly head: (out: ReplyWriter, count: number) => void
  readonly give: (out: ReplyWriter, bytes: Buffer, off: number, len: number, score: number) => void
}

/** The reply format of ZRANGE. */
export function rangeFormat(hasScores: boolean): RangeFormat {
  return {
    head: (out, count) => beginMembers(out, count, hasScores),
    give: (out, bytes, off, len, score) => replyMember(out, bytes, off, len, score, hasScores),
  }
}

/** Starts a job that returns a range of the set in argument 1. The key is parked, so its ranks do not change. */
export function startRange(c: Context, ranks: Ranks, format: RangeFormat): void {
  const key = new LockedKey(c, 1)
  const {sortedSets} = c.types
  startSteps(c, {isReadOnly: true}, (job) => giveRanks(job, sortedSets, key, ranks, format))
}

/** Writes the whole reply. */
export function giveRanks(
  job: JobContext,
  store: SortedSetStore,
  set: {find(): number},
  ranks: Ranks,
  format: RangeFormat,
): Steps {
  const {long, out} = job
  format.head(out, ranks.count)
  return walkRanks(job, store, set, ranks, (bytes, off, len, score) => {
    format.give(out, bytes, off, len, score)
    long.flush()
    job.spend(costOfMember(len))
  })
}

export function costOfMember(bytes: number): number {
  return 1 + bytes / BYTES_PER_COST
}

/** The visitor spends the cost of each member. */
export function walkRanks(
  job: JobContext,
  store: SortedSetStore,
  set: {find(): number},
  {rank, count, step}: Ranks,
  visit: MemberVisitor,
  portion = PORTION,
): Steps {
  let done = 0
  return job.repeat(set, (node) => {
    store.walk(node, rank + done * step, Math.min(portion, count - done), step, visit)
    return (done += portion) < count
  })
}
