/** XGROUP DELCONSUMER. It deletes the consumer's pending entries and then the consumer, as one group of records. */
import {EVENT_STREAM} from '../../storage/changes/events.ts'
import {OP_PART_DELETE} from '../../../record/op.ts'
import {CONSUMER_PENDING_ID_AT, PartName} from '../../storage/types/stream/part-name.ts'
import {PART_OF_STREAM} from '../../storage/types/stream/part-value.ts'
import {readId} from '../../storage/types/stream/id.ts'
import {takeParts} from '../shared/take-parts.ts'
import type {Change} from '../../../record/codec.ts'
import type {JobContext, ReplyHead, Steps} from '../../execution/running/generator-job.ts'
import type {LockedKey} from '../../execution/running/locked-key.ts'

/** Up to this many pending entries are deleted in a single step. */
const AT_ONCE_MAX = 100

/** Replies with the number of pending entries that the consumer had. */
export function* deleteConsumer(job: JobContext, key: LockedKey, group: number, consumer: number): Steps<ReplyHead> {
  const {effects, change} = key
  const {types} = effects.keyspace
  const {groups, cursor} = types.streams
  const pending = groups.countPending(key.find(), group, consumer)
  const name = new PartName()
  const nameNext = (node: number, taken: number, part: Change): void => {
    if (taken === pending) name.consumer(group, consumer)
    else {
      cursor.seek(node, name.allOfConsumer(group, consumer))
      cursor.at.readName(name)
      name.pending(group, readId(name.bytes, CONSUMER_PENDING_ID_AT))
    }
    part.type = PART_OF_STREAM
    part.setPart(name.bytes, 0, name.length)
  }
  if (pending > AT_ONCE_MAX) {
    yield* takeParts(job, key, pending + 1, (node, taken, part) => {
      nameNext(node, taken, part)
      types.of(node).read(node, part)
      part.setPart(name.bytes, 0, name.length)
    })
  } else {
    effects.beginGroup()
    for (let taken = 0; taken <= pending; taken++) {
      nameNext(change.node, taken, change)
      change.op = OP_PART_DELETE
      change.node = effects.apply(change)
    }
    effects.endGroup()
  }
  key.notify(EVENT_STREAM, 'xgroup-delconsumer')
  return (out) => out.integer(pending)
}
