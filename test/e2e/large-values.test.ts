/**
 * A value that is larger than a link's buffer, on three processes, through a node that is not its master.
 *
 * @module-tag release
 */
import {afterAll, beforeAll, expect, test} from 'vitest'
import {VALUE_BYTES_MAX} from '../../src/constants.ts'
import {encodeCommand, withConnection} from '../support/raw-connection.ts'
import {moveDatabase} from './support/moves.ts'
import {ProcessCluster, type NodeProcess} from './support/processes.ts'

const MB = 1024 * 1024
const PATIENCE_MS = 120_000
const VALUE = Buffer.alloc(300 * MB, 'A pattern whose length is no power of two. ')

let nodes: ProcessCluster
beforeAll(async () => {
  nodes = await ProcessCluster.start(3, {standalonePort: 0})
  await nodes.settled(2, PATIENCE_MS)
}, 2 * PATIENCE_MS)
afterAll(() => nodes.stop())

function ask({standalonePort}: NodeProcess, ...args: (string | Buffer)[]): Promise<Buffer> {
  return withConnection(standalonePort, (client) => {
    client.write(encodeCommand(args))
    return client.reply(PATIENCE_MS)
  })
}

async function expectValue(node: NodeProcess): Promise<void> {
  const reply = await ask(node, 'GET', 'model')
  const head = `$${VALUE.length}\r\n`
  expect(reply.toString('latin1', 0, head.length)).toBe(head)
  expect(reply.subarray(head.length, -2).equals(VALUE)).toBe(true)
}

const revision = (): Promise<number> => nodes.linked(async (link) => (await link.state()).revision)

test(
  'it is stored without the loss of a copy, and survives a failover, a move and a restart',
  {timeout: 600_000},
  async () => {
    const [entry, master, third] = nodes.nodes as [NodeProcess, NodeProcess, NodeProcess]
    await moveDatabase(nodes, 0, master)
    await nodes.settled(2, PATIENCE_MS)
    const before = await revision()
    expect(String(await ask(entry, 'SET', 'model', VALUE))).toBe('+OK\r\n')
    await expectValue(entry)
    // The only change may be the entry that records the bucket's weight. Losing and restoring a copy takes at least
    // two.
    await nodes.settled(2, PATIENCE_MS)
    expect(await revision()).toBeLessThanOrEqual(before + 1)

    await master.kill()
    await expectValue(third)

    await master.start(nodes.ports, PATIENCE_MS)
    await nodes.settled(2, PATIENCE_MS)
    await moveDatabase(nodes, 0, master, PATIENCE_MS)
    await expectValue(entry)

    await nodes.settled(2, PATIENCE_MS)
    const {ports} = nodes
    await nodes.stop()
    await Promise.all(nodes.nodes.map((node) => node.start(ports, PATIENCE_MS)))
    await nodes.settled(2, PATIENCE_MS)
    await expectValue(entry)
  },
)

test('a value of 513 MB gets an error, and the node goes on', async () => {
  const [entry] = nodes.nodes as [NodeProcess]
  const reply = await ask(entry, 'SET', 'over', Buffer.alloc(VALUE_BYTES_MAX + MB))
  expect(String(reply)).toBe('-ERR Protocol error: invalid bulk length\r\n')
  expect(String(await ask(entry, 'EXISTS', 'over'))).toBe(':0\r\n')
})
