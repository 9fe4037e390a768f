/**
 * A request that has not run yet is dropped if CLIENT PAUSE holds it when its client closes, and refused if its user
 * loses the permission. That holds through every node and the proxy, in both kinds of database.
 *
 * @module-tag ci
 */
import {afterAll, afterEach, beforeAll, describe, expect, test} from 'vitest'
import {ProxyProcess, pipeline} from '../../../proxy/proxy-process.ts'
import {DatabaseNodes} from '../../../support/database-nodes.ts'
import {encodeCommand, callOnce, type RawConnection} from '../../../support/raw-connection.ts'
import {connectTo} from '../../live-node.ts'

const cluster = new DatabaseNodes()
let proxy: ProxyProcess
beforeAll(async () => {
  await cluster.start(3, {spread: 0})
  proxy = await ProxyProcess.start(cluster.nodes.map(({standalone}) => standalone!.port))
}, 60_000)
afterAll(() => Promise.all([proxy.stop(), cluster.stop()]))

const encode = (lines: readonly string[]): Buffer => Buffer.concat(lines.map((line) => encodeCommand(line.split(' '))))
const admin = (line: string): Promise<string> => callOnce(cluster.nodes[0]!.standalone!.port, ...line.split(' '))
const onEachNode = (line: string): Promise<string[]> =>
  Promise.all(cluster.nodes.map(({address}) => callOnce(address.port, ...line.split(' '))))

/** The requests that wait on any node. */
async function waitingCount(): Promise<number> {
  const counts = (await onEachNode('INFO clients')).map((text) => Number(/blocked_clients:(\d+)/.exec(text)![1]))
  return counts.reduce((sum, count) => sum + count)
}

const SCRIPT = "redis.call('SET',KEYS[1],1)"
/** Each changes the key `a`, `b` or `c`, or pops from the list `q`. */
const WRITES: Readonly<Record<string, readonly string[]>> = {
  'a write': ['INCR a'],
  'a pipeline': ['INCR a', 'INCR b', 'INCR c'],
  'a write to several keys': ['MSET a 1 b 1 c 1'],
  'a transaction': ['MULTI', 'INCR a', 'EXEC'],
  'a script': [`EVAL ${SCRIPT} 1 a`],
  'a blocking pop': ['BLPOP q 0'],
  'a blocking move': ['BLMOVE q {q}a LEFT LEFT 0'],
}
const CASES = [0, 1].flatMap((database) => (['the proxy', 0, 1, 2] as const).map((node) => ({database, node})))

describe.each(CASES)('database $database through $node', ({database, node}) => {
  async function open(...lines: string[]): Promise<RawConnection> {
    const connection = await connectTo(node === 'the proxy' ? proxy.port : cluster.nodes[node]!.standalone!.port)
    await pipeline(connection, `SELECT ${database}`, ...lines)
    return connection
  }

  /** Returns the client, once one of its requests waits for the end of the pause. */
  async function paused(lines: readonly string[]): Promise<RawConnection> {
    await admin('ACL SETUSER app reset on nopass ~* +@all')
    const client = await open('AUTH app any', 'DEL a b c q', 'RPUSH q job')
    await admin('CLIENT PAUSE 60000 WRITE')
    client.write(encode(lines))
    await expect.poll(waitingCount, {interval: 5}).toBeGreaterThan(0)
    return client
  }

  async function expectNoChange(): Promise<void> {
    const reader = await open('CLIENT UNPAUSE')
    expect(await pipeline(reader, 'EXISTS a b c', 'LLEN q')).toEqual(['0', '1'])
  }

  afterEach(() => admin('CLIENT UNPAUSE'))

  test.each(Object.entries(WRITES))('%s is dropped when its client closes', async (_, lines) => {
    const client = await paused(lines)
    client.close()
    await expect.poll(waitingCount, {interval: 5}).toBe(0)
    await expectNoChange()
  })

  test('a client that half-closes gets the replies before the paused write, although much input follows', async () => {
    const client = await paused(['LLEN q', 'INCR a'])
    client.socket.end(encode(new Array<string>(3_000).fill(`SET b ${'x'.repeat(1_000)}`)))
    expect(String(await client.untilClosed())).toBe(':1\r\n')
    await expect.poll(waitingCount, {interval: 5}).toBe(0)
    await expectNoChange()
  })

  test.each(Object.entries(WRITES))('%s is refused if its user loses the permission', async (_, lines) => {
    const client = await paused(lines)
    await admin('ACL SETUSER app resetkeys ~other')
    await admin('CLIENT UNPAUSE')
    expect(String((await client.replies(lines.length)).at(-1))).toContain('NOPERM')
    await expectNoChange()
  })

  test('a write does not run after its user is deleted', async () => {
    const client = await paused(['INCR a'])
    await admin('ACL DELUSER app')
    await expectNoChange()
    await client.untilClosed()
  })
})

test('a pause of only the master drops a write that another node has forwarded', async () => {
  const [entry, master] = [await cluster.otherThanMasterOf(2), await cluster.masterOf(2)]
  const client = await connectTo(entry.standalone!.port)
  await callOnce(master.address.port, 'CLIENT', 'PAUSE', 60_000, 'WRITE')
  client.socket.end(encode(['SELECT 2', 'INCR a']))
  expect(String(await client.untilClosed())).toBe('+OK\r\n')
  await expect.poll(waitingCount).toBe(0)
  await admin('CLIENT UNPAUSE')
  expect(await callOnce(master.address.port, 'EXISTS', '{2}a')).toBe(':0\r\n')
})
