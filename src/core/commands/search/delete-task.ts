/** The first half of FT.DROPINDEX with DD: each master deletes the documents that the index has. */
import {SearchError} from '../../../search/arguments.ts'
import {writeRefusal} from '../../execution/admission/redirects.ts'
import {EVENT_GENERIC} from '../../storage/changes/events.ts'
import {QuerySpoiled} from '../../storage/search/frozen-keys.ts'
import type {Task} from '../../../search/tasks/task.ts'
import type {CommandPort} from '../../execution/context.ts'
import type {IndexedKeys} from '../../storage/search/indexed-keys.ts'
import type {Upkeep} from '../../storage/search/upkeep.ts'

const DELETE_COST = 3

export function deleteTask(engine: CommandPort, {keys}: Upkeep): Task {
  return {
    timeoutMs: 0,
    isWrite: true,
    *collect(view) {
      let total = 0
      for (const {segment, live} of view.segments) {
        for (const row of view.visibleRows(segment, live)) {
          total += deleteKey(engine, keys, segment.keys.get(row))
          if (view.meter.spend(DELETE_COST)) yield view.meter.take()
        }
      }
      return {total, rows: []}
    },
    // The command replies when the definition is gone too.
    *answer() {},
  }
}

/** Returns how many keys it has deleted. */
function deleteKey(engine: CommandPort, keys: IndexedKeys, name: string): number {
  const {effects, roles, pause} = engine
  const node = keys.find(name)
  const {bucket} = keys
  if (node === 0) return 0
  const refusal = writeRefusal(engine, bucket)
  if (refusal !== null) throw new SearchError(refusal)
  if (pause.isOn || !roles.mayChange(bucket, node) || !effects.takesChanges(bucket)) throw new QuerySpoiled()
  const key = effects.keyFor(EVENT_GENERIC, node)
  effects.delete(bucket, node)
  if (key !== null) effects.events.emit(EVENT_GENERIC, 'del', key, 0, key.length)
  return 1
}
