/**
 * What `kv cluster check` makes of a node that was just started.
 *
 * @module-tag release
 */
import {expect, test} from 'vitest'
import {onceUp} from '../../../src/cli/check/cluster-health.ts'
import {StillReading} from '../../../src/cli/connection/cluster-link.ts'
import {KvError} from '../../../src/errors.ts'

/** Longer than it waits for a node that does not answer at all. */
const READS_MS = 3_500

test.each([
  ['a node that reads its data is waited for', new StillReading('E_CONNECT', 'it reads'), 'well'],
  ['a node that is not there is not, for long', new KvError('E_CONNECT', 'nobody is there'), 'nobody is there'],
])('%s', async (_, error, outcome) => {
  const beganMs = performance.now()
  const answer = onceUp(async () => {
    if (performance.now() - beganMs < READS_MS) throw error
    return 'well'
  })
  expect(await answer.catch((thrown: unknown) => (thrown as Error).message)).toBe(outcome)
})
