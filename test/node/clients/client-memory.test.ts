/**
 * `maxmemory-clients`: which clients are disconnected when all together take too much memory.
 *
 * @module-tag ci
 */
import {expect, test} from 'vitest'
import {encodeCommand, type RawConnection} from '../../support/raw-connection.ts'
import {waitFor} from '../../support/wait.ts'
import {connectTo, liveNode, pipeline} from '../live-node.ts'

const MB = 1024 * 1024

async function limitedNode(...settings: string[]) {
  const node = await liveNode()
  const admin = await connectTo(node)
  expect(await admin.call('CONFIG', 'SET', ...settings)).toBe('+OK\r\n')
  const evicted = async (): Promise<number> => Number(/evicted_clients:(\d+)/.exec(await admin.call('INFO'))![1])
  return {admin, evicted, connect: () => connectTo(node)}
}

async function queue(client: RawConnection, bytes: number): Promise<void> {
  await pipeline(client, [['MULTI'], ['SET', 'k', Buffer.alloc(bytes)]])
}

test('a lowered limit disconnects the largest clients until the rest fit, but none that sent NO-EVICT', async () => {
  const {admin, evicted, connect} = await limitedNode('maxmemory-clients', '0')
  const [small, large, exempt] = [await connect(), await connect(), await connect()]
  await exempt.call('CLIENT', 'NO-EVICT', 'ON')
  await Promise.all([queue(small, MB), queue(large, 2 * MB), queue(exempt, 3 * MB)])
  expect(await admin.call('CONFIG', 'SET', 'maxmemory-clients', '1mb', 'maxclients', 'x')).toMatch(/^-ERR/)
  expect(await evicted()).toBe(0)
  await admin.call('CONFIG', 'SET', 'maxmemory-clients', '5mb')
  await large.untilClosed()
  expect([await small.call('EXEC'), await exempt.call('EXEC')]).toEqual(['*1\r\n+OK\r\n', '*1\r\n+OK\r\n'])
  expect(await evicted()).toBe(1)
  await admin.call('CONFIG', 'RESETSTAT')
  expect(await evicted()).toBe(0)
})

test('unread replies, an incomplete request, watched keys and subscriptions all count', async () => {
  const {admin, evicted, connect} = await limitedNode('maxmemory', '100mb', 'maxmemory-clients', '1%')
  await admin.call('SET', 'k', Buffer.alloc(100_000))
  const names = Array.from({length: 30}, (_, i) => `{k}${i}`.padEnd(50_000, 'n'))
  const inputs = [
    Buffer.concat(Array<Buffer>(200).fill(encodeCommand(['GET', 'k']))),
    encodeCommand(['SET', 'k', Buffer.alloc(3 * MB)]).subarray(0, 2 * MB),
    Buffer.concat(names.map((name) => encodeCommand(['WATCH', name]))),
    Buffer.concat(names.map((name) => encodeCommand(['SUBSCRIBE', name]))),
  ]
  for (const [i, input] of inputs.entries()) {
    const client = await connect()
    if (i === 0) client.socket.pause()
    client.write(input)
    await waitFor(`client ${i} is disconnected`, async () => (await evicted()) === i + 1)
  }
  // What a client has given back does not count.
  const busy = await connect()
  for (let i = 0; i < 30; i++)
    await pipeline(busy, [
      ['SET', 'k', Buffer.alloc(100_000)],
      ['GET', 'k'],
    ])
  expect(await evicted()).toBe(inputs.length)
})

test('the setting is a size or a percentage', async () => {
  const {admin} = await limitedNode('maxmemory-clients', '10%')
  expect(await admin.call('CONFIG', 'SET', 'maxmemory-clients', '101%')).toContain('less or equal to 100')
  expect(await admin.call('CONFIG', 'SET', 'maxmemory-clients', '-1')).toContain('must be a memory or percent value')
  expect(await admin.call('CONFIG', 'GET', 'maxmemory-clients')).toContain('\r\n10%\r\n')
  await admin.call('CONFIG', 'SET', 'maxmemory-clients', '1')
  expect(await admin.call('CONFIG', 'GET', 'maxmemory-clients')).toContain('\r\n1\r\n')
})
