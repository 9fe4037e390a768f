/** A restore that runs, or was interrupted, keeps clients away from its keys. */
import {restoreInWords, type Restore} from '../../protocol/restore.ts'
import type {Asked, Problem} from './problem.ts'

export function restoreProblems({restore}: {readonly restore?: Restore}, {nodeFlag}: Asked): Problem[] {
  if (!restore) return []
  const text = `The restore of ${restoreInWords(restore)} has not finished, so clients cannot use ${restore.into ? 'that database' : 'any key'}. If it is not running any more, run it again, or abort it.`
  return [{kind: 'restore', severity: 'outage', text, command: `kv restore --abort${nodeFlag}`}]
}
