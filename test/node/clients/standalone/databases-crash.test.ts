/** @module-tag release */
import {expect, test} from 'vitest'
import {freePort} from '../../../support/ports.ts'
import {waitFor} from '../../../support/wait.ts'
import {connectTo, nodeChild, pipeline, type NodeChild} from '../../live-node.ts'
import {callOnce} from '../../../support/raw-connection.ts'
import {HOST, untilAtRest} from '../../../support/cluster.ts'

test('MOVE loses no key when a master is killed, and INFO answers without a majority', async () => {
  const nodes: (NodeChild & {standalonePort: number})[] = []
  while (nodes.length < 3) {
    const standalonePort = await freePort()
    nodes.push({
      ...(await nodeChild({standalonePort, ...(nodes[0] && {join: [{host: HOST, port: nodes[0].port}]})})),
      standalonePort,
    })
  }
  await untilAtRest(nodes)
  const replies = await Promise.all(nodes.map(({port}) => callOnce(port, 'EXISTS', '{0}')))
  const [victim] = nodes.splice(replies.indexOf(':0\r\n'), 1)
  const port = nodes[0]!.standalonePort
  let moves = 0
  const shuttle = async (other: string): Promise<string> => {
    const client = await connectTo(port)
    const callIn = (database: string, ...args: string[]): Promise<string> =>
      client.call('SELECT', database).then(async () => (await pipeline(client, [args]))[0]!)
    await callIn('0', 'SET', other, 'kept')
    while (moves < 400) {
      await callIn('0', 'MOVE', other, other)
      await callIn(other, 'MOVE', other, '0')
      if (++moves === 200) victim!.process.kill('SIGKILL')
    }
    return waitFor('both databases answer', async () => {
      const values = (await callIn('0', 'GET', other)) + (await callIn(other, 'GET', other))
      return !values.includes('CLUSTERDOWN') && values
    })
  }
  for (const values of await Promise.all(Array.from({length: 15}, (_, i) => shuttle(`${i + 1}`))))
    expect(values).toContain('kept')
  nodes[1]!.process.kill('SIGKILL')
  expect(await callOnce(port, 'INFO')).toContain('# Keyspace')
})
