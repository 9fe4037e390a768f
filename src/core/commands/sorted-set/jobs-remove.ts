/**
 * Removes many members of a large sorted set, in steps. It deletes them one by one, or builds a new set from the rest
 * if most are removed (jobs-store.ts).
 */
import {EVENT_GENERIC, EVENT_SORTED_SET} from '../../storage/changes/events.ts'
import {startSteps} from '../../execution/running/generator-job.ts'
import {LockedKey} from '../../execution/running/locked-key.ts'
import {takeParts} from '../shared/take-parts.ts'
import {expireAt} from '../../storage/keyspace/node.ts'
import {giveRanks} from './jobs-range.ts'
import {copyOfRanks, storeSet} from './jobs-store.ts'
import type {Context} from '../../execution/context.ts'
import type {JobContext, Steps} from '../../execution/running/generator-job.ts'
import type {RangeFormat} from './jobs-range.ts'
import type {Ranks} from './range.ts'

/**
 * Deletes these members of the set that is key argument `i`. The reply has them in this format; without one it is their
 * number.
 */
export function startRemove(c: Context, i: number, ranks: Ranks, event: string, format?: RangeFormat): void {
  const key = new LockedKey(c, i)
  startSteps(c, {isReadOnly: false}, (job) => remove(job, key, ranks, event, format))
}

function* remove(job: JobContext, key: LockedKey, ranks: Ranks, event: string, format?: RangeFormat): Steps {
  const {rank, count, step} = ranks
  const {memory, types} = key.effects.keyspace
  const {large} = types.sortedSets
  const {out} = job
  const all = types.sortedSets.count(key.find())
  if (!format) out.integer(count)
  if (count * 2 > all) {
    if (format) yield* giveRanks(job, types.sortedSets, key, ranks, format)
    const first = step > 0 ? rank : rank - count + 1
    const before: Ranks = {rank: 0, count: first, step: 1}
    const behind: Ranks = {rank: first + count, count: all - first - count, step: 1}
    yield* storeSet(job, key, copyOfRanks(key, [before, behind]), expireAt(memory, key.find()))
  } else {
    format?.head(out, count)
    yield* takeParts(job, key, count, (node, taken, part) => {
      const member = large.pick(node, step > 0 ? rank : rank - taken)
      large.read(member, part)
      format?.give(out, part.part, part.partOff, part.partLen, large.scoreOf(member))
    })
  }
  key.notify(EVENT_SORTED_SET, event)
  if (count === all) key.notify(EVENT_GENERIC, 'del')
}
