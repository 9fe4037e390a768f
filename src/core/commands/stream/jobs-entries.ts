/**
 * Returns very many entries: XRANGE XREVRANGE XREAD. The keys are parked meanwhile, so the streams do not change, but
 * their nodes may move.
 */
import {startSteps} from '../../execution/running/generator-job.ts'
import {LockedKey} from '../../execution/running/locked-key.ts'
import {LongReply} from '../../execution/running/long-reply.ts'
import {EntryWalk} from './entries.ts'
import type {Context} from '../../execution/context.ts'
import type {JobContext, ReplyHead, Steps} from '../../execution/running/generator-job.ts'
import type {Range} from './entries.ts'

/** A slice is small, so that no piece of the reply becomes large. */
const SLICE_COST = 100

/** `key` is the index of the key's argument, or its LockedKey. */
export interface StreamRange<Key = number> {
  readonly key: Key
  readonly range: Range
}

/** Replies with entries of the stream that is key argument 1. */
export function startEntries(c: Context, range: Range): void {
  const key = new LockedKey(c, 1)
  startSteps(c, {isReadOnly: true}, (job) => giveRange(job, key, range))
}

/** Replies with the name and the entries of each stream, as XREAD does. */
export function startStreams(c: Context, ranges: readonly StreamRange[]): void {
  const {tagBytes} = c
  const streams = ranges.map(({key, range}) => ({key: new LockedKey(c, key), range}))
  startSteps(c, {isReadOnly: true}, (job) => giveStreams(job, streams, tagBytes))
}

/** Writes the entries to `reply`, and returns their number. */
export function* writeEntries(job: JobContext, reply: LongReply, key: LockedKey, range: Range): Steps<number> {
  const walk = new EntryWalk(key.effects.keyspace.types.streams, range)
  for (let left = 0; left <= 0;) {
    const budget = Math.min(job.left, SLICE_COST)
    left = walk.step(key.find(), reply.out, budget)
    reply.flush()
    yield budget - left
  }
  return walk.given
}

function* giveRange(job: JobContext, key: LockedKey, range: Range): Steps<ReplyHead> {
  const count = yield* writeEntries(job, job.long, key, range)
  return (out) => out.array(count)
}

function* giveStreams(job: JobContext, streams: readonly StreamRange<LockedKey>[], tagBytes: number): Steps {
  const {long, out} = job
  const entries = new LongReply(out.proto)
  if (out.proto === 3) out.map(streams.length)
  else out.array(streams.length)
  for (const {key, range} of streams) {
    const count = yield* writeEntries(job, entries, key, range)
    if (out.proto === 2) out.array(2)
    out.bulkBuffer(key.change.key.subarray(tagBytes))
    out.array(count)
    long.takeFrom(entries)
    if (long.pieces === null) return
  }
}
