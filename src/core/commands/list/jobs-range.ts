/** Returns many elements of a list: LRANGE, and pops with a count. A pop removes them in the last step. */
import {EVENT_GENERIC, EVENT_LIST} from '../../storage/changes/events.ts'
import {OP_PART_CUT} from '../../../record/op.ts'
import {startSteps} from '../../execution/running/generator-job.ts'
import {LockedKey} from '../../execution/running/locked-key.ts'
import {LABEL_BYTES, PART_OF_LIST, writeLabel} from '../../storage/types/list/list-labels.ts'
import {walkList} from './list-walk.ts'
import type {Context} from '../../execution/context.ts'
import type {JobContext, Steps} from '../../execution/running/generator-job.ts'
import type {ListCursor} from '../../storage/types/list/list-cursor.ts'

/** The cost of writing one element to the reply. */
const COPY_COST = 0.5

export interface RangeOptions {
  /** The number of elements. The list must have at least this many from `position` on. */
  readonly count: number
  /** True: from the left end. False: from the right end, backwards. */
  readonly isLeft: boolean
  /** The index of the first element, counted from that end. */
  readonly position: number
  readonly takes: boolean
  /** The index of the key's argument, if the reply must name the key. Without it, the key is argument 1. */
  readonly key?: number
}

export function startRange(c: Context, options: RangeOptions): void {
  const key = new LockedKey(c, options.key ?? 1)
  const name = options.key === undefined ? null : key.change.key.subarray(c.tagBytes)
  startSteps(c, {isReadOnly: !options.takes}, (job) => giveRange(job, key, name, options))
}

function* giveRange(job: JobContext, key: LockedKey, name: Buffer | null, options: RangeOptions): Steps {
  const {count, isLeft, position, takes} = options
  const {long, out} = job
  if (name !== null) {
    out.array(2)
    out.bulkBuffer(name)
  }
  out.array(count)
  let given = 0
  const visit = ({at}: ListCursor): boolean => {
    out.bulk(at.bytes, at.valueOff, at.valueLen, at.view)
    long.flush()
    return ++given < count
  }
  const last = yield* walkList(job, key, {isForward: isLeft, skip: position, cost: COPY_COST, visit})
  if (takes) take(key, last.label, options)
}

/** Deletes the returned elements. `last` is the label of the last one. */
function take(key: LockedKey, last: number, {count, isLeft}: RangeOptions): void {
  const {effects, change} = key
  const node = key.find()
  let left = 0
  if (count === effects.keyspace.types.lists.count(node)) effects.delete(change.bucket, node)
  else {
    const label = Buffer.alloc(LABEL_BYTES)
    writeLabel(label, isLeft ? last + 1 : last)
    change.op = OP_PART_CUT
    change.type = PART_OF_LIST
    change.setPart(label, 0, isLeft ? 0 : LABEL_BYTES)
    change.setValue(label, 0, isLeft ? LABEL_BYTES : 0)
    left = effects.apply(change)
  }
  key.notify(EVENT_LIST, isLeft ? 'lpop' : 'rpop')
  if (left === 0) key.notify(EVENT_GENERIC, 'del')
}
