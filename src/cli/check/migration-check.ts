/** The problems that an unfinished cutover or abort of a migration has left. */
import {formatAddress} from '../../base/address.ts'
import {isHeld, type Migration} from '../../protocol/migration.ts'
import type {Asked, Problem} from './problem.ts'

export function migrationProblems(
  {migration}: {readonly migration?: Migration | null},
  {nodeFlag}: Pick<Asked, 'nodeFlag'>,
): Problem[] {
  if (!migration || migration.phase === 'aborted') return []
  const {phase, fenced, isTidy} = migration
  const problem = (severity: Problem['severity'], step: string, text: string): Problem[] => [
    {kind: 'migration', severity, text, command: `kv migrate ${step}${nodeFlag}`},
  ]
  if (phase === 'done')
    return isTidy
      ? []
      : problem('risk', 'cutover', "kv has taken over, but the old server's clients are still connected.")
  if (phase === 'aborting') return problem('risk', 'abort', 'The abort of a migration has not finished.')
  if (!isHeld(migration) && fenced.length === 0) return []
  const servers = fenced.map((one) => formatAddress(one)).join(', ')
  const effects = [
    ...(isHeld(migration) && migration.databases > 0 ? ['Requests of the standalone port wait.'] : []),
    ...(servers === '' ? [] : [`The old servers may be fenced, and refuse writes: ${servers}.`]),
  ]
  const ways = 'Run it again to finish it, or `kv migrate abort` to lift the fence and stay with the old server.'
  return problem('outage', 'cutover', ['A cutover has begun and has not finished.', ...effects, ways].join(' '))
}
