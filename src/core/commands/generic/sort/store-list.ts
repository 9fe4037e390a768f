/** Stores the result of SORT as a list, replacing a key's value. Other clients see none of it before the last step. */
import {NO_EXPIRY} from '../../../../record/codec.ts'
import {OP_DELETE, OP_PART_SET} from '../../../../record/op.ts'
import {EVENT_GENERIC, EVENT_LIST} from '../../../storage/changes/events.ts'
import {STEP} from '../../../storage/types/list/list-block.ts'
import {LABEL_BYTES, LABEL_MIDDLE, PART_OF_LIST, writeLabel} from '../../../storage/types/list/list-labels.ts'
import {PACKED_BYTES_MAX} from '../../../storage/types/list/list-store.ts'
import {costOf} from './selection.ts'
import type {Change} from '../../../../record/codec.ts'
import type {Steps} from '../../../execution/waiting/generator-job.ts'
import type {HeldKey} from '../../../execution/waiting/held-key.ts'
import type {Rows} from './rows.ts'

const label = Buffer.alloc(LABEL_BYTES)

export function* storeList(key: HeldKey, rows: Rows): Steps {
  const wasThere = key.find() !== 0
  // An element takes at least two bytes more than it has.
  if (rows.bytes + 2 * rows.count <= PACKED_BYTES_MAX) storeSmall(key, rows)
  else yield* storeLarge(key, rows)
  if (rows.count > 0) key.notify(EVENT_LIST, 'sortstore')
  else if (wasThere) key.notify(EVENT_GENERIC, 'del')
}

/** Makes the change that of the list's `i`-th element. */
function aim(change: Change, i: number, value: Buffer): Change {
  writeLabel(label, LABEL_MIDDLE + i * STEP)
  change.op = OP_PART_SET
  change.type = PART_OF_LIST
  change.at = NO_EXPIRY
  change.setPart(label, 0, LABEL_BYTES)
  change.setValue(value, 0, value.length)
  return change
}

function storeSmall(key: HeldKey, rows: Rows): void {
  const {effects, change} = key
  effects.beginGroup()
  const used = effects.keyspace.usage.afterWrite(key.find())
  if (change.node !== 0) effects.delete(change.bucket, change.node)
  change.node = 0
  for (let i = 0; i < rows.count; i++) change.node = effects.apply(aim(change, i, rows.get(i)))
  effects.keyspace.usage.resume(change.node, used)
  effects.endGroup()
}

function* storeLarge(key: HeldKey, rows: Rows): Steps {
  const {effects, change} = key
  const {bucket} = change
  const {lists} = effects.keyspace.types
  let list = lists.make(change)
  effects.beginLong(bucket)
  try {
    change.op = OP_DELETE
    if (key.find() !== 0) effects.record(change)
    for (let i = 0; i < rows.count; i++) {
      effects.record(aim(change, i, rows.get(i)))
      lists.add(list, change)
      effects.stepLong(bucket)
      yield 2 * costOf(change.keyLen + change.valueLen)
    }
    effects.put(bucket, key.find(), list)
    effects.endLong(bucket)
    list = 0
  } finally {
    if (list !== 0) {
      effects.cancelLong(bucket)
      effects.keyspace.dropDetached(list)
    }
  }
}
