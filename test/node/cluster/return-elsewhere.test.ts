/**
 * Nodes that come back at other addresses, as containers do, find their cluster and each other.
 *
 * @module-tag release
 */
import {expect, onTestFinished, test} from 'vitest'
import {ProcessCluster} from '../../e2e/support/processes.ts'
import {waitFor} from '../../support/wait.ts'
import {makeFolder} from '../folder.ts'
import {connectTo, nodeChild} from '../live-node.ts'
import {HOST} from '../../support/cluster.ts'

/** Who leads after a round is left to chance. If it is one that has moved, the other had nobody who told it where. */
const ROUNDS = 6

test('two of three come back elsewhere, and are members again', {timeout: 240_000}, async () => {
  const stayed = await nodeChild()
  const join = [{host: HOST, port: stayed.port}]
  const dirs = [makeFolder(), makeFolder()]
  const start = () => Promise.all(dirs.map((dataDir) => nodeChild({dataDir, join})))
  let moving = await start()
  const client = await connectTo(stayed.port)
  for (let round = 0; round < ROUNDS; round++) {
    for (const {process} of moving) process.kill('SIGKILL')
    await Promise.all(moving.map(({exited}) => exited))
    moving = await start()
    const ports = moving.map(({port}) => port)
    await waitFor(
      'all are up, where they are now',
      async () => {
        const {members} = JSON.parse(bodyOf(await client.call('CLUSTER', 'STATE'))) as {members: readonly Member[]}
        return ports.every((port) => members.some((member) => member.port === port && !member.isDown))
      },
      {timeoutMs: 30_000},
    )
  }
  expect(moving).toHaveLength(2)
})

test('all come back with other ports for peers, and find each other', {timeout: 240_000}, async () => {
  const cluster = await ProcessCluster.start(3, {peerPort: 0})
  onTestFinished(() => cluster.stop())
  await cluster.settled(2)
  await cluster.stop()
  await Promise.all(cluster.nodes.map((node) => node.start([], 90_000)))
  await expect(cluster.settled(2, 90_000)).resolves.toBeUndefined()
})

interface Member {
  readonly port: number
  readonly isDown: boolean
}

/** Of a bulk string. */
function bodyOf(reply: string): string {
  return reply.slice(reply.indexOf('\r\n') + 2)
}
