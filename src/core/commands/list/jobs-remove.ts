/**
 * LREM. It finds the elements first. A few are deleted one by one. For many, it builds a new list without them in
 * steps, and swaps it in atomically in the last step.
 */
import {Change} from '../../../record/codec.ts'
import {EVENT_GENERIC, EVENT_LIST} from '../../storage/changes/events.ts'
import {expireAt} from '../../storage/keyspace/node.ts'
import {OP_PART_DELETE, OP_PART_SET} from '../../../record/op.ts'
import {longChange, putOrDrop} from '../shared/long-change.ts'
import {LOOK_COST, aimAtLabel, isValue, walkList} from './list-walk.ts'
import type {JobContext, ReplyHead, Steps} from '../../execution/running/generator-job.ts'
import type {LockedKey} from '../../execution/running/locked-key.ts'
import type {ListCursor} from '../../storage/types/list/list-cursor.ts'

/** With more matches than this, the list is rebuilt instead. */
const ONE_BY_ONE_MAX = 1000
/** The cost of copying one element to the new list. */
const BUILD_COST = 2

/** Removes at most `wanted` elements with this value, from the first or the last on. */
export function* removeElements(
  job: JobContext,
  key: LockedKey,
  value: DataView,
  wanted: number,
  isForward: boolean,
): Steps<ReplyHead> {
  const {effects, change} = key
  const labels: number[] = []
  const visit = (cursor: ListCursor): boolean => {
    if (isValue(cursor.at, value)) labels.push(cursor.label)
    return labels.length < wanted
  }
  yield* walkList(job, key, {isForward, skip: 0, cost: LOOK_COST, visit})
  if (labels.length === 0) return (out) => out.integer(0)
  const isAll = labels.length === effects.keyspace.types.lists.count(key.find())
  if (isAll) effects.delete(change.bucket, change.node)
  else if (labels.length > ONE_BY_ONE_MAX) yield* rebuild(job, key, isForward ? labels : labels.reverse())
  else {
    effects.beginGroup()
    for (const label of labels) change.node = effects.apply(aimAtLabel(change, OP_PART_DELETE, label))
    effects.endGroup()
  }
  key.notify(EVENT_LIST, 'lrem')
  if (isAll) key.notify(EVENT_GENERIC, 'del')
  return (out) => out.integer(labels.length)
}

/** Builds the list without the elements of these ascending labels. Only their deletions are recorded. */
function rebuild(job: JobContext, key: LockedKey, labels: readonly number[]): Steps {
  const {effects, change} = key
  const {memory, types} = effects.keyspace
  const kept = new Change()
  change.at = expireAt(memory, key.find())
  const list = types.lists.make(change)
  let next = 0
  const visit = ({label, at}: ListCursor): boolean => {
    if (label === labels[next]) effects.record(aimAtLabel(change, OP_PART_DELETE, labels[next++]!))
    else {
      kept.setValue(at.bytes, at.valueOff, at.valueLen)
      types.lists.add(list, aimAtLabel(kept, OP_PART_SET, label))
    }
    return true
  }
  return longChange(key, walkList(job, key, {isForward: true, skip: 0, cost: BUILD_COST, visit}), putOrDrop(key, list))
}
