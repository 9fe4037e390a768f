/** The first half of FT.DROPINDEX with DD: each master deletes the documents that the index has. */
import {SearchError} from '../../../search/arguments.ts'
import {writeRefusal} from '../../execution/admission/redirects.ts'
import {EVENT_GENERIC} from '../../storage/changes/events.ts'
import {QuerySpoiled} from '../../storage/search/frozen-keys.ts'
import {dropIdOf} from '../../../record/flush-mark.ts'
import {totalOf, type Task} from '../../../search/tasks/task.ts'
import {hasCommonLog, logsOf} from '../../execution/undo/logs-of.ts'
import {marksDrops, type Dropped} from '../../execution/cluster-wide/flush-events.ts'
import type {CommandPort} from '../../execution/context.ts'
import type {IndexedKeys} from '../../storage/search/indexed-keys.ts'
import type {Upkeep} from '../../storage/search/upkeep.ts'

const DELETE_COST = 3

/** A master's part has one row, which lists the data logs that had all its documents. `onDone` gets the sum. */
export function deleteTask(engine: CommandPort, {keys, stored}: Upkeep, onDone?: (dropped: Dropped) => void): Task {
  const dropId = engine.undos.hasLog && marksDrops(engine) ? dropIdOf(stored.id) : undefined
  return {
    timeoutMs: 0,
    isWrite: true,
    *collect(view) {
      let total = 0
      let logs = logsOf(engine, [])
      for (const {segment, live} of view.segments) {
        for (const row of view.visibleRows(segment, live)) {
          if (deleteKey(engine, keys, segment.keys.get(row), dropId)) {
            total++
            if (logs.length > 0) logs = logsOf(engine, [keys.bucket]).filter((log) => logs.includes(log))
          }
          if (view.meter.spend(DELETE_COST)) yield view.meter.take()
        }
      }
      return {total, rows: [logs]}
    },
    // The command replies when the definition is gone too.
    *answer(parts) {
      onDone?.({keys: totalOf(parts), isLogged: hasCommonLog(parts.map(({rows}) => (rows[0] ?? []) as number[]))})
    },
  }
}

/** Returns false if the key is gone already. */
function deleteKey(engine: CommandPort, keys: IndexedKeys, name: string, dropId: string | undefined): boolean {
  const {effects, roles, pause} = engine
  const node = keys.find(name)
  const {bucket} = keys
  if (node === 0) return false
  const refusal = writeRefusal(engine, bucket)
  if (refusal !== null) throw new SearchError(refusal)
  if (pause.isOn || !roles.mayChange(bucket, node) || !effects.takesChanges(bucket)) throw new QuerySpoiled()
  const key = effects.keyFor(EVENT_GENERIC, node)
  engine.undos.noteFlush(bucket)
  effects.beginFlush(bucket, dropId)
  effects.delete(bucket, node)
  effects.endGroup()
  if (key !== null) effects.events.emit(EVENT_GENERIC, 'del', key, 0, key.length)
  return true
}
