/**
 * What `kv cluster check` makes of a node that was just started.
 *
 * @module-tag release
 */
import {expect, onTestFinished, test} from 'vitest'
import {onceUp, whenWell} from '../../../src/cli/check/cluster-health.ts'
import {StillReading} from '../../../src/tools/cluster/cluster-link.ts'
import {withCluster} from '../../../src/cli/connection/connect.ts'
import {KvError} from '../../../src/errors.ts'
import {startScriptedServer} from '../../client/scripted-server.ts'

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

test('--wait asks a node that reads its data again, until its timeout', {tags: ['ci']}, async () => {
  const server = await startScriptedServer(([name]) =>
    name === 'CLUSTER' ? '-LOADING Redis is loading\r\n' : undefined,
  )
  onTestFinished(() => server.stop())
  const flags = {node: `127.0.0.1:${server.address.port}`}
  await expect(withCluster(flags, (link) => whenWell(link, flags, 1_000))).rejects.toThrow('still reading its data')
  expect(server.requests.filter(([name]) => name === 'CLUSTER').length).toBeGreaterThan(1)
})
