/**
 * XGROUP DELCONSUMER. It deletes the consumer's pending entries in batches, and then the consumer. If the node loses the bucket midway, the redirected command
 * finds fewer pending entries, and still reaches the same end state.
 */
import {EVENT_STREAM} from '../../storage/changes/events.ts'
import {OP_PART_DELETE} from '../../../record/op.ts'
import {CONSUMER_PENDING_ID_AT, PartName} from '../../storage/types/stream/part-name.ts'
import {PART_OF_STREAM} from '../../storage/types/stream/part-value.ts'
import {readId} from '../../storage/types/stream/id.ts'
import type {JobContext, ReplyHead, Steps} from '../../execution/waiting/generator-job.ts'
import type {LockedKey} from '../../execution/waiting/locked-key.ts'

const COST = 3
const AT_ONCE_MAX = 100

/** Replies with the number of pending entries that the consumer had. */
export function* deleteConsumer(job: JobContext, key: LockedKey, group: number, consumer: number): Steps<ReplyHead> {
  const {effects} = key
  const pending = effects.keyspace.types.streams.groups.countPending(key.find(), group, consumer)
  const name = new PartName()
  for (let hasMore = true; hasMore;) {
    key.find()
    effects.beginGroup()
    for (let i = 0; i < AT_ONCE_MAX && job.left > 0 && hasMore; i++, job.spend(COST))
      hasMore = deleteFirstPending(key, name, group, consumer)
    if (!hasMore) deletePart(key, name.consumer(group, consumer))
    effects.endGroup()
    if (hasMore) yield 0
  }
  key.notify(EVENT_STREAM, 'xgroup-delconsumer')
  return (out) => out.integer(pending)
}

/** False: the consumer has no pending entry. */
function deleteFirstPending(key: LockedKey, name: PartName, group: number, consumer: number): boolean {
  const {cursor} = key.effects.keyspace.types.streams
  if (!cursor.seek(key.change.node, name.allOfConsumer(group, consumer))) return false
  const {length} = name
  const start = Buffer.from(name.bytes.subarray(0, length))
  cursor.at.readName(name)
  if (name.bytes.compare(start, 0, length, 0, length) !== 0) return false
  deletePart(key, name.pending(group, readId(name.bytes, CONSUMER_PENDING_ID_AT)))
  return true
}

function deletePart({effects, change}: LockedKey, {bytes, length}: PartName): void {
  change.op = OP_PART_DELETE
  change.type = PART_OF_STREAM
  change.setPart(bytes, 0, length)
  change.node = effects.apply(change)
}
