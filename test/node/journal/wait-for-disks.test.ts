/** WAITAOF and DEBUG RELOAD on nodes that write logs. */
import {existsSync} from 'node:fs'
import {join} from 'node:path'
import {expect, test} from 'vitest'
import {tempDir} from '../../support/temp.ts'
import {connectTo, liveNode, pipeline} from '../live-node.ts'
import {untilAtRest} from '../../support/cluster.ts'

const disks = (local: number, replicas: number): string => `*2\r\n:${local}\r\n:${replicas}\r\n`

test.each(['everysec', 'always'] as const)(
  "WAITAOF waits for the node's own disk with %s, and DEBUG RELOAD saves",
  async (fsync) => {
    const dataDir = tempDir('disks').path
    const client = await connectTo(await liveNode({dataDir, fsync}))
    await client.call('SET', 'a', '1')
    expect(await client.call('WAITAOF', 1, 0, 0)).toBe(disks(1, 0))
    expect(await client.call('WAITAOF', 1, 1, 20)).toBe(disks(1, 0))
    expect(await client.call('DEBUG', 'RELOAD')).toBe('+OK\r\n')
    expect(existsSync(join(dataDir, 'dump.save'))).toBe(true)
    expect(await client.call('DEBUG', 'RELOAD', 'NOSAVE')).toContain('--load')
    expect(await client.call('GET', 'a')).toBe('$1\r\n1\r\n')
  },
)

test('WAITAOF counts only replicas that have a disk, through any node', {tags: ['release']}, async () => {
  const first = await liveNode({dataDir: tempDir('disks').path, standalonePort: 0, replicas: 2})
  const joining = {standalonePort: 0, join: [first.address]}
  const second = await liveNode({...joining, dataDir: tempDir('disks').path})
  const diskless = await liveNode(joining)
  await untilAtRest([diskless, first])
  for (const node of [first, second, diskless]) {
    const client = await connectTo(node.standalone!.port)
    const [, reply] = await pipeline(client, [
      ['SET', 'a', '1'],
      ['WAITAOF', 0, 1, 0],
    ])
    expect(reply).toMatch(/^\*2\r\n:[01]\r\n:[12]\r\n$/)
  }
  const direct = await connectTo(first)
  expect(await direct.call('WAITAOF', 1, 1, 0)).toBe(disks(1, 1))
  expect(await direct.call('WAITAOF', 1, 2, 300)).toBe(disks(1, 1))
})
