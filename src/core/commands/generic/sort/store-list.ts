/** Stores the result of SORT as a list, replacing a key's value. Other clients see none of it before the last step. */
import {NO_EXPIRY} from '../../../../record/codec.ts'
import {OP_PART_SET} from '../../../../record/op.ts'
import {EVENT_GENERIC, EVENT_LIST} from '../../../storage/changes/events.ts'
import {STEP} from '../../../storage/types/list/list-block.ts'
import {LABEL_MIDDLE} from '../../../storage/types/list/list-labels.ts'
import {PACKED_BYTES_MAX} from '../../../storage/types/list/list-store.ts'
import {aimAtLabel} from '../../list/list-walk.ts'
import {storeLarge, storeSmall} from '../../shared/long-change.ts'
import {costOf} from './selection.ts'
import type {Change} from '../../../../record/codec.ts'
import type {JobContext, Steps} from '../../../execution/running/generator-job.ts'
import type {LockedKey} from '../../../execution/running/locked-key.ts'
import type {Rows} from './rows.ts'

export function* storeList(job: JobContext, key: LockedKey, rows: Rows): Steps {
  const wasThere = key.find() !== 0
  // A packed element has at least two bytes of overhead.
  if (rows.bytes + 2 * rows.count <= PACKED_BYTES_MAX) {
    storeSmall(key, NO_EXPIRY, (add) => {
      for (let i = 0; i < rows.count; i++) {
        aim(key.change, i, rows.get(i))
        add()
      }
    })
  } else {
    const list = key.effects.keyspace.types.lists.make(key.change)
    yield* storeLarge(key, list, NO_EXPIRY, addRows(job, key, list, rows))
  }
  if (rows.count > 0) key.notify(EVENT_LIST, 'sortstore')
  else if (wasThere) key.notify(EVENT_GENERIC, 'del')
}

/** Fills in `change` to set the list's `i`-th element. */
function aim(change: Change, i: number, value: Buffer): void {
  aimAtLabel(change, OP_PART_SET, LABEL_MIDDLE + i * STEP)
  change.at = NO_EXPIRY
  change.setValue(value, 0, value.length)
}

function addRows(job: JobContext, {effects, change}: LockedKey, list: number, rows: Rows): Steps {
  let i = 0
  return job.repeat(null, () => {
    aim(change, i, rows.get(i))
    effects.record(change)
    effects.keyspace.types.lists.add(list, change)
    job.spend(2 * costOf(change.keyLen + change.valueLen))
    return ++i < rows.count
  })
}
