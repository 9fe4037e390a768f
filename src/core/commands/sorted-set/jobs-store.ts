/**
 * Replaces a key's value with a new sorted set: for ZRANGESTORE, ZUNIONSTORE and related commands, and for the rest of
 * a large set that loses most members. The new set is built separately, in steps, and becomes visible in the last step.
 */
import {EVENT_GENERIC, EVENT_SORTED_SET} from '../../storage/changes/events.ts'
import {NO_EXPIRY} from '../../../record/codec.ts'
import {startSteps} from '../../execution/running/generator-job.ts'
import {LockedKey} from '../../execution/running/locked-key.ts'
import {PARTS_AT_ONCE_MAX} from '../../storage/types/registry.ts'
import {SCORE_BYTES, aimAtMember} from '../../storage/types/sorted-set/member-record.ts'
import {storeLarge, storeSmall} from '../shared/long-change.ts'
import {costOfMember, walkRanks} from './jobs-range.ts'
import type {Context} from '../../execution/context.ts'
import type {JobContext, ReplyHead, Steps} from '../../execution/running/generator-job.ts'
import type {MemberVisitor} from '../../storage/types/sorted-set/member-record.ts'
import type {Ranks} from './range.ts'

const COPY_COST = 2
/** The number of members that are recorded between two checks of the budget. */
const PORTION = 16

const scoreBytes = Buffer.alloc(SCORE_BYTES)

/** Adds the members to `set`, a large sorted set that is in no index. */
export type Fill = (job: JobContext, set: number) => Steps

/** Fills a set with members of another one. */
export function copyOfRanks(source: LockedKey, ranges: readonly Ranks[]): Fill {
  return (job, set) => copyRanks(job, source, ranges, set)
}

function* copyRanks(job: JobContext, source: LockedKey, ranges: readonly Ranks[], set: number): Steps {
  const {sortedSets} = source.effects.keyspace.types
  const add: MemberVisitor = (bytes, off, len, score) => {
    sortedSets.large.set(set, bytes, off, len, score)
    job.spend(COPY_COST)
  }
  for (const ranks of ranges) yield* walkRanks(job, sortedSets, source, ranks, add)
}

/** Stores the members in key argument `i`, and replies with their number. */
export function startStore(c: Context, i: number, fill: Fill, event: string): void {
  const key = new LockedKey(c, i)
  startSteps(c, {isReadOnly: false}, (job) => storeAndCount(job, key, fill, event))
}

function* storeAndCount(job: JobContext, key: LockedKey, fill: Fill, event: string): Steps<ReplyHead> {
  const {count, wasThere} = yield* storeSet(job, key, fill, NO_EXPIRY)
  if (count > 0) key.notify(EVENT_SORTED_SET, event)
  else if (wasThere) key.notify(EVENT_GENERIC, 'del')
  return (out) => out.integer(count)
}

/** Without members the key is deleted. The job must not yield afterwards. */
export function* storeSet(
  job: JobContext,
  key: LockedKey,
  fill: Fill,
  until: number,
): Steps<{count: number; wasThere: boolean}> {
  const {keyspace} = key.effects
  const {sortedSets} = keyspace.types
  key.change.at = until
  const set = sortedSets.large.make(key.change)
  let isLarge = false
  try {
    yield* fill(job, set)
    const count = sortedSets.count(set)
    const wasThere = key.find() !== 0
    isLarge = count > PARTS_AT_ONCE_MAX
    if (isLarge) yield* storeLarge(key, set, until, recordMembers(job, key, set, count))
    else {
      storeSmall(key, until, (add) => sortedSets.large.each(set, key.change, add))
      job.spend(count)
    }
    return {count, wasThere}
  } finally {
    if (!isLarge) keyspace.dropDetached(set)
  }
}

/** Records the members in the set's order, in which replicas and a restart rebuild it fastest. */
function recordMembers(job: JobContext, {effects, change}: LockedKey, set: number, count: number): Steps {
  const record: MemberVisitor = (bytes, off, len, score) => {
    aimAtMember(change, bytes, off, len)
    scoreBytes.writeDoubleLE(score)
    change.setValue(scoreBytes, 0, SCORE_BYTES)
    effects.record(change)
    job.spend(costOfMember(len))
  }
  return walkRanks(
    job,
    effects.keyspace.types.sortedSets,
    {find: () => set},
    {rank: 0, count, step: 1},
    record,
    PORTION,
  )
}
