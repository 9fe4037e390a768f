/**
 * `kv database spread` beside a cluster client.
 *
 * @module-tag ci
 */
import {expect, onTestFinished, test} from 'vitest'
import {ClusterLink} from '../../src/tools/cluster/cluster-link.ts'
import {spread} from '../../src/tools/database/spread.ts'
import {DatabaseNodes, callOnce} from '../support/database-nodes.ts'

test('no copy overwrites a key that a cluster client has written after the first check', async () => {
  const cluster = new DatabaseNodes()
  onTestFinished(() => cluster.stop())
  await cluster.start(1)
  const {address, standalone} = cluster.nodes[0]!
  const link = new ClusterLink([address], {})
  onTestFinished(() => link.close())
  await callOnce(standalone!.port, 'SET', 'twin', 1)
  const confirm = async (): Promise<void> => void (await callOnce(address.port, 'SET', 'twin', 5))
  const {signal} = new AbortController()
  const run = spread({link, database: 0, isOffline: false, signal, confirm, onProgress: () => undefined})
  await expect(run).rejects.toThrow('is also the name of a key of the cluster port')
  expect(await callOnce(standalone!.port, 'INCR', 'twin')).toBe(':2\r\n')
  expect(await callOnce(address.port, 'INCR', 'twin')).toBe(':6\r\n')
})
