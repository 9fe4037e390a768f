/** XPENDING with a range: each pending entry with its consumer, how long ago it was delivered, and how often. */
import {startSteps} from '../../execution/running/generator-job.ts'
import {LockedKey} from '../../execution/running/locked-key.ts'
import {PendingWalk} from '../../storage/types/stream/pending-walk.ts'
import {replyId} from '../../storage/types/stream/id.ts'
import {NOBODY} from '../../storage/types/stream/part-name.ts'
import type {Context} from '../../execution/context.ts'
import type {JobContext, ReplyHead, Steps} from '../../execution/running/generator-job.ts'
import type {Pending} from '../../storage/types/stream/part-value.ts'
import type {PendingRange} from '../../storage/types/stream/pending-walk.ts'

const SLICE_COST = 500

/** Starts XPENDING's job for the stream in argument 1. */
export function startPending(c: Context, range: PendingRange): void {
  const [key, now] = [new LockedKey(c, 1), c.now]
  startSteps(c, {isReadOnly: true}, (job) => givePending(job, key, range, now))
}

function* givePending(job: JobContext, key: LockedKey, range: PendingRange, now: number): Steps<ReplyHead> {
  const {out} = job
  const nameOf = consumerNames(key, range.group)
  const count = yield* walkPending(job, key, range, ({id, consumer, time, deliveries}) => {
    out.array(4)
    replyId(out, id)
    out.bulkBuffer(nameOf(consumer))
    out.integer(consumer === NOBODY ? -1 : Math.max(0, now - time))
    out.bigint(deliveries)
  })
  return (head) => head.array(count)
}

/** Returns how many it has visited. */
export function* walkPending(
  job: JobContext,
  key: LockedKey,
  range: PendingRange,
  visit: (pending: Pending) => void,
): Steps<number> {
  const walk = new PendingWalk(key.effects.keyspace.types.streams, range, visit)
  for (let left = 0; left <= 0;) {
    const budget = Math.min(job.left, SLICE_COST)
    left = walk.step(key.find(), budget)
    yield budget - left
  }
  return walk.given
}

/** Gives the name of a group's consumer by its number, and looks each one up only once. */
export function consumerNames(key: LockedKey, group: number): (consumer: number) => Buffer {
  const {groups} = key.effects.keyspace.types.streams
  const names = new Map<number, Buffer>()
  return (consumer) => names.getOrInsertComputed(consumer, () => groups.nameOf(key.find(), group, consumer))
}
