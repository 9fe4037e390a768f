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

/** Of an element that is written to the reply. */
const COPY_COST = 0.5

export interface RangeOptions {
  /** The list has at least so many from `position` on. */
  readonly count: number
  /** From the first of them on; else from the last, backwards. */
  readonly isLeft: boolean
  /** Of the first of them, counted from that end. */
  readonly position: number
  readonly takes: boolean
  /** Argument that is the key, if the reply is to name it; absent: it is the first. */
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

/** `last`: the label of the last element that was given. */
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
