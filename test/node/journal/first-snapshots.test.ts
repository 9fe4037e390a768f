/**
 * Until a data log has its first snapshots, the check says so, and the event of a flush offers no undo.
 *
 * @module-tag ci
 */
import {expect, onTestFinished, test, vi} from 'vitest'
import {disagreements} from '../../../src/cli/check/cluster-check.ts'
import {LogFeed} from '../../../src/core/cluster/replication/log-feed.ts'
import {ClusterLink} from '../../../src/tools/cluster/cluster-link.ts'
import {HistoryReader} from '../../../src/tools/cluster/history.ts'
import {askMembers} from '../../../src/tools/cluster/witnesses.ts'
import {runAll} from '../../redis-files/content.ts'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'
import {liveNode} from '../live-node.ts'
import {callOnce} from '../../support/raw-connection.ts'

test('a data log counts only when it has all its snapshots', async () => {
  const {address, standalone} = await liveNode({standalonePort: 0, spread: 0, replicas: 0})
  const link = new ClusterLink([address], {})
  const history = new HistoryReader(link)
  const problems = async (): Promise<string[]> => {
    const state = await link.state()
    return disagreements(state, await askMembers(state, {})).map(({kind}) => kind)
  }
  const flushAll = async (): Promise<unknown[]> => {
    const offers: unknown[] = []
    await runAll(
      standalone!.port,
      ['SET a 1', 'SELECT 1', 'SET a 1', 'FLUSHALL', 'SET a 1'].map((line) => line.split(' ')),
    )
    await callOnce(address.port, 'FLUSHALL')
    await waitFor('the events', async () => {
      for (const {kind, isLogged} of await history.next()) if (kind === 'flush') offers.push(isLogged)
      return offers.length === 4
    })
    return offers
  }
  const noSnapshots = vi.spyOn(LogFeed.prototype, 'work').mockReturnValue(true)
  onTestFinished(() => (noSnapshots.mockRestore(), link.close()))
  const dir = tempDir('log').path
  const dataLog = {dir, ack: 'async', segmentBytes: 2 ** 22, isDaily: false, isCompressed: false} as const
  await liveNode({join: [address], isVoterOnly: true, dataLog, dataDir: `${dir}/node`})

  expect(await problems()).toContain('log-incomplete')
  expect(await flushAll()).toEqual([false, false, false, false])
  noSnapshots.mockRestore()
  await expect.poll(problems, {timeout: 60_000}).not.toContain('log-incomplete')
  expect(await flushAll()).toEqual([true, true, true, true])
}, 90_000)
