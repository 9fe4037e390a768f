/**
 * A blocked client that leaves takes nothing, also while its connection lasts because earlier replies wait for a slow
 * replica.
 *
 * @module-tag ci
 */
import {expect, test} from 'vitest'
import {encodeCommand} from '../../support/raw-connection.ts'
import {waitFor} from '../../support/wait.ts'
import {connectTo, nodeChild, type NodeChild} from '../live-node.ts'
import {startCluster} from '../../support/cluster.ts'

test('the next job stays in the queue, and the reply that was owed still comes', async () => {
  const [master, replica] = (await startCluster(2, nodeChild)) as [NodeChild, NodeChild]
  const [producer, consumer] = [await connectTo(master.port), await connectTo(master.port)]
  let queue = 'jobs'
  while ((await producer.call('LLEN', queue)).startsWith('-MOVED')) queue += '+'

  replica.process.kill('SIGSTOP')
  consumer.write(Buffer.concat([encodeCommand(['SET', `{${queue}}seen`, 1]), encodeCommand(['BRPOP', queue, 0])]))
  await waitFor('it is blocked', async () => (await producer.call('INFO', 'clients')).includes('\nblocked_clients:1'))
  await new Promise<void>((resolve) => consumer.socket.end(resolve))
  // The turn that answers this has seen the end too.
  await producer.call('PING')
  await producer.call('RPUSH', queue, 'job')
  expect(await producer.call('LLEN', queue)).toBe(':1\r\n')
  expect((await consumer.replies(1, 10_000)).join()).toBe('+OK\r\n')
  replica.process.kill('SIGCONT')
})
