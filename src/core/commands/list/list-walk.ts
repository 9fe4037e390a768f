/**
 * Walks a list in steps. The key is parked meanwhile, so the list stays as it is. Its nodes may move, so each step
 * finds its place again by key and label.
 */
import {equalBytes} from '../../../base/bytes.ts'
import {ListCursor} from '../../storage/types/list/list-cursor.ts'
import {LABEL_BYTES, PART_OF_LIST, writeLabel} from '../../storage/types/list/list-labels.ts'
import type {Change} from '../../../record/codec.ts'
import type {JobContext, Steps} from '../../execution/running/generator-job.ts'
import type {LockedKey} from '../../execution/running/locked-key.ts'
import type {Block} from '../../storage/types/list/list-block.ts'

/** To look at an element costs less than to look up a key. */
export const LOOK_COST = 0.2
const BYTES_PER_COST = 4096

const labelBytes = Buffer.alloc(LABEL_BYTES)

export interface Walk {
  readonly isForward: boolean
  /** The number of elements to skip at the start of the walk. */
  readonly skip: number
  /** The cost of visiting one element, not counting its bytes. */
  readonly cost: number
  /** False: the walk ends here. */
  readonly visit: (cursor: ListCursor) => boolean
}

/** Returns a cursor at the last element that was visited. */
export function* walkList(job: JobContext, key: LockedKey, walk: Walk): Steps<ListCursor> {
  const {memory, types} = key.effects.keyspace
  const cursor = new ListCursor(memory, types.lists)
  const node = key.find()
  cursor.seek(node, walk.isForward ? walk.skip : types.lists.count(node) - 1 - walk.skip)
  while (walkSlice(job, cursor, walk)) {
    const {label} = cursor
    yield 0
    cursor.seekLabel(key.find(), label)
  }
  return cursor
}

/** True if there is more to visit. */
function walkSlice(job: JobContext, cursor: ListCursor, {isForward, cost, visit}: Walk): boolean {
  do {
    job.spend(cost + cursor.at.valueLen / BYTES_PER_COST)
    if (!visit(cursor) || !(isForward ? cursor.forward() : cursor.back())) return false
  } while (job.left > 0)
  return true
}

/** Points `change` at the element with this label. Valid until the next call. */
export function aimAtLabel(change: Change, op: number, label: number): Change {
  writeLabel(labelBytes, label)
  change.op = op
  change.type = PART_OF_LIST
  change.setPart(labelBytes, 0, LABEL_BYTES)
  return change
}

/** The element has this value. */
export function isValue(at: Block, value: DataView): boolean {
  return at.valueLen === value.byteLength && equalBytes(at.view, at.valueOff, value, 0, at.valueLen)
}
