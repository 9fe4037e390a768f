/** `kv database spread` keeps clients from their database until it has finished. */
import {spreadDatabase, type DatabaseLayout} from '../../base/spread.ts'
import {unfinishedText} from '../../datalog/rebuild/unfinished-spread.ts'
import type {Asked, Problem} from './problem.ts'

export function spreadProblems(layout: DatabaseLayout, {nodeFlag}: Asked): Problem[] {
  const phase = layout.spread?.phase ?? 'done'
  if (phase === 'done') return []
  const database = spreadDatabase(layout)!
  const text = `${unfinishedText(database, phase)} If the command is not running any more, run it again.`
  return [
    {
      kind: 'spread',
      severity: phase === 'cleaning' ? 'risk' : 'outage',
      text,
      command: `kv database spread ${database}${nodeFlag}`,
    },
  ]
}
