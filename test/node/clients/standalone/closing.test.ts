/**
 * A client sends its requests and closes. They run as in Redis, through every node and in both kinds of database.
 *
 * @module-tag ci
 */
import {afterAll, beforeAll, describe, expect, onTestFinished, test} from 'vitest'
import {ProxyProcess} from '../../../proxy/proxy-process.ts'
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

const encode = (...lines: string[]): Buffer => Buffer.concat(lines.map((line) => encodeCommand(line.split(' '))))
const CASES = [0, 1].flatMap((database) => [0, 1, 2].map((node) => ({database, node})))

describe.each(CASES)('database $database through node $node', ({database, node}) => {
  async function open(): Promise<RawConnection> {
    const connection = await connectTo(cluster.nodes[node]!.standalone!.port)
    await connection.call('SELECT', database)
    return connection
  }

  test('all writes run although the first reply resets the connection', async () => {
    const rounds = new Array<string[]>(10).fill(['PING', `INCR n${node}`, 'PUBLISH c m']).flat()
    for (let i = 0; i < 10; i++) {
      const {socket} = await open()
      socket.write(encode(...rounds, 'MULTI', `INCR n${node}`), () => socket.destroy())
    }
    const reader = await open()
    await expect.poll(() => reader.call('GET', `n${node}`)).toBe('$3\r\n100\r\n')
    await expect.poll(() => reader.call('CLIENT', 'LIST')).not.toContain('flags=x')
  })

  test('a protocol error comes after the replies to all earlier requests', async () => {
    for (let i = 0; i < 30; i++) {
      const client = await open()
      client.socket.write(Buffer.concat([encode(`SET first${i} 1`, `GET none${i}`), Buffer.from('*x\r\n')]))
      expect(String(await client.untilClosed())).toBe('+OK\r\n$-1\r\n-ERR Protocol error: invalid multibulk length\r\n')
    }
  })

  test('after a half-close, requests run up to the first one that blocks', async () => {
    const [client, reader] = [await open(), await open()]
    client.socket.end(encode('RPUSH q a', 'BLPOP q 0', 'SET last 1', 'BLPOP q 0', 'SET last 2'))
    expect(String(await client.untilClosed())).toBe(':1\r\n*2\r\n$1\r\nq\r\n$1\r\na\r\n+OK\r\n')
    expect(await reader.call('GETDEL', 'last')).toBe('$1\r\n1\r\n')
    await reader.call('RPUSH', 'q', 'b')
    expect(await reader.call('LPOP', 'q')).toBe('$1\r\nb\r\n')
  })
})

// The proxy learns a new limit a moment late, so it comes before the tests that change one.
describe.each(['the proxy', 0, 1, 2] as const)('a long pipeline behind a blocked command, through %s', (node) => {
  const writes = Array.from({length: 5_000}, (_, i) => `SET behind ${'x'.repeat(1_000)}${i}`)
  const open = (): Promise<RawConnection> =>
    connectTo(node === 'the proxy' ? proxy.port : cluster.nodes[node]!.standalone!.port)

  test('does not hide that its client has left', async () => {
    const [client, other] = [await open(), await open()]
    client.socket.end(encode('BLPOP jobs 0', ...writes))
    expect(String(await client.untilClosed())).toBe('')
    await other.call('RPUSH', 'jobs', 'a')
    expect([await other.call('LPOP', 'jobs'), await other.call('EXISTS', 'behind')]).toEqual(['$1\r\na\r\n', ':0\r\n'])
  })

  test('runs in order when the command is served', async () => {
    const [client, other] = [await open(), await open()]
    await new Promise((written) => client.socket.write(encode('BLPOP jobs 0', ...writes, 'GETDEL behind'), written))
    await other.call('RPUSH', 'jobs', 'a')
    expect(String(await client.reply())).toContain('jobs')
    client.socket.end()
    expect(String(await client.untilClosed(30_000))).toMatch(/^(\+OK\r\n){5000}\$1004\r\nx+4999\r\n$/)
  })

  test('is limited by client-query-buffer-limit', async () => {
    const [client, other] = [await open(), await open()]
    await other.call('CONFIG', 'SET', 'client-query-buffer-limit', '1mb')
    onTestFinished(async () => void (await other.call('CONFIG', 'SET', 'client-query-buffer-limit', '1gb')))
    client.socket.write(encode('BLPOP jobs 0', ...writes))
    expect(String(await client.untilClosed())).toBe('')
  })
})

test('a client that leaves during an endless WAIT is forgotten', async () => {
  for (const {standalone} of cluster.nodes) {
    const client = await connectTo(standalone!.port)
    await client.call('CLIENT', 'SETNAME', 'waiter')
    client.socket.end(encode('SELECT 1', 'WAIT 9 0'))
  }
  await expect.poll(() => callOnce(cluster.nodes[0]!.standalone!.port, 'CLIENT', 'LIST')).not.toContain('waiter')
})
