/**
 * A node whose cluster has no majority says so to whoever connects, instead of keeping them waiting for as long as it
 * waits itself.
 *
 * @module-tag release
 */
import {expect, test} from 'vitest'
import {freePort} from '../../support/ports.ts'
import {waitFor} from '../../support/wait.ts'
import {makeFolder} from '../folder.ts'
import {connectTo, liveNode, nodeChild} from '../live-node.ts'
import {HOST} from '../../support/cluster.ts'

test('a member that comes back alone answers, and serves when the others are there', {timeout: 90_000}, async () => {
  const dirs = [makeFolder(), makeFolder(), makeFolder()]
  const ports = [await freePort(), await freePort(), await freePort()]
  const options = (i: number): object => ({
    ...{port: ports[i]!, dataDir: dirs[i]!},
    ...(i > 0 && {join: [{host: HOST, port: ports[0]!}]}),
  })
  const first = await nodeChild(options(0))
  const others = await Promise.all([nodeChild(options(1)), nodeChild(options(2))])
  const watcher = await connectTo(first.port)
  await waitFor(
    'all three vote',
    async () => (await watcher.call('CLUSTER', 'STATE')).split('"isVoter":true').length === 4,
  )
  // The leader reports the voters before any disk has them. A later change returns once a majority has stored both.
  expect(await watcher.call('ACL', 'SETUSER', 'later')).toBe('+OK\r\n')
  const all = [first, ...others]
  for (const {process} of all) process.kill('SIGKILL')
  await Promise.all(all.map(({exited}) => exited))

  const starting = liveNode(options(1))
  const client = await waitFor('it takes connections', () => connectTo(ports[1]!).catch(() => false as const))
  expect(await client.call('PING')).toBe('+PONG\r\n')
  expect(await client.call('GET', 'a')).toBe('-CLUSTERDOWN The cluster is down\r\n')
  expect(await client.call('INFO', 'persistence')).toContain('\r\nloading:1\r\n')
  expect(await client.call('CLUSTER', 'INFO')).toContain('cluster_state:fail')
  const state = await client.call('CLUSTER', 'STATE')
  expect(state).toContain('"isAdmitted":false')
  expect(state).toContain(`"waitsFor":[{"host":"${HOST}","port":${ports[0]}}`)
  expect(await client.call('SHUTDOWN')).toMatch(/^-ERR the node is still starting .* SIGTERM/)

  await nodeChild(options(2))
  await starting
  await waitFor('it is let in', async () => (await client.call('INFO', 'persistence')).includes('\r\nloading:0\r\n'))
})
