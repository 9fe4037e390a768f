/**
 * `kv cluster replicas` on three nodes.
 *
 * @module-tag release
 */
import {afterAll, beforeAll, expect, test} from 'vitest'
import {connectTo, fill} from '../../node/live-node.ts'
import {DatabaseNodes} from '../../support/database-nodes.ts'
import {kv} from '../kv-command.ts'
import {callOnce} from '../../support/raw-connection.ts'
import type {ClusterState} from '../../../src/tools/cluster/cluster-state.ts'

const cluster = new DatabaseNodes()
const run = (...args: string[]): ReturnType<typeof kv> =>
  kv(['cluster', 'replicas', ...args, '--node', `127.0.0.1:${cluster.nodes[1]!.address.port}`])
const call = (...args: string[]): Promise<string> => callOnce(cluster.nodes[2]!.standalone!.port, ...args)

async function replicaCounts(): Promise<number[]> {
  const reply = await callOnce(cluster.nodes[1]!.address.port, 'CLUSTER', 'STATE')
  const {ranges} = JSON.parse(reply.split('\r\n')[1]!) as ClusterState
  return [...new Set(ranges.map(([, , , replicas]) => replicas.length))]
}

beforeAll(() => cluster.start(3, {spread: 0}))
afterAll(() => cluster.stop())

test('kv cluster replicas adds replicas, says what does not fit, and drops replicas only when that is wanted and safe', async () => {
  await fill(await connectTo(cluster.nodes[0]!.standalone!.port), 2_000)
  expect(await run()).toMatchObject({exit: 0, stdout: 'Each bucket has 1 replica.\n'})
  expect(JSON.parse((await run('2', '--json')).stdout)).toEqual({replicas: 2, before: 1, complete: true})
  expect(await replicaCounts()).toEqual([2])
  expect(await run('3')).toMatchObject({
    exit: 7,
    stdout: expect.stringContaining('takes 4 nodes with buckets. Add 1 node.'),
  })
  expect(await run('5')).toMatchObject({exit: 2})

  expect(await run('0')).toMatchObject({exit: 6, stderr: expect.stringContaining('loses data')})
  await call('CONFIG', 'SET', 'min-replicas-to-write', '1')
  expect(await run('0', '--yes')).toMatchObject({exit: 6, stderr: expect.stringContaining('refuse all writes')})
  expect(await replicaCounts()).toEqual([2])
  await call('CONFIG', 'SET', 'min-replicas-to-write', '0')
  expect(await run('0', '--yes')).toMatchObject({exit: 0, stdout: 'Each bucket has 0 replicas.\n'})
  expect(await replicaCounts()).toEqual([0])
  expect(await call('DBSIZE')).toBe(':2000\r\n')
}, 120_000)
