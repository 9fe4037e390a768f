/** How long a stopping node redirects. */
import {expect, test} from 'vitest'
import {waitFor} from '../../support/wait.ts'
import {connectTo, liveNode} from '../live-node.ts'
import {callOnce} from '../../support/raw-connection.ts'

test('a stopping node answers MOVED while a client is connected, and does not wait for the one that sent SHUTDOWN', async () => {
  const first = await liveNode()
  const node = await liveNode({join: [first.address], redirectMs: 3_600_000})
  const [client, operator] = [await connectTo(node), await connectTo(node)]
  operator.write('SHUTDOWN\r\n')
  const isListed = async (): Promise<boolean> =>
    (await callOnce(first.address.port, 'CLUSTER', 'NODES')).includes(node.nodeId)
  await waitFor('it has left', async () => !(await isListed()))
  expect(await client.call('GET', 'foo')).toBe(`-MOVED 12182 127.0.0.1:${first.address.port}\r\n`)
  client.close()
  expect(await node.stopped).toMatchObject({exitCode: 0})
})
