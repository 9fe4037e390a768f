/**
 * The addresses and data dirs with which a node can join.
 *
 * @module-tag ci
 */
import {expect, test} from 'vitest'
import {withCluster} from '../../../src/cli/connection/connect.ts'
import {makeFolder} from '../folder.ts'
import {liveNode, refusalOf} from '../live-node.ts'
import {callOnce} from '../../support/raw-connection.ts'

test('a node that once ran alone joins through a standalone port, unless it has a key', async () => {
  const {standalone} = await liveNode({standalonePort: 0})
  const [empty, used] = [{dataDir: makeFolder()}, {dataDir: makeFolder()}]
  await (await liveNode(empty)).stop('test')
  const alone = await liveNode(used)
  await callOnce(alone.address.port, 'SET', 'a', 1)
  await alone.stop('test')

  expect((await refusalOf({...used, join: [standalone!]})).message).toContain('belongs to cluster')
  const {nodeId} = await liveNode({...empty, join: [standalone!]})
  const {members} = await withCluster({node: `127.0.0.1:${standalone!.port}`}, (link) => link.state())
  expect(members[1]?.id).toBe(nodeId)
})
