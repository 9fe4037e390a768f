/**
 * What the tester's client makes of what servers say, or do not say: done, certainly not done, or unknown. Nothing is
 * ever sent twice.
 */
import {createServer, type Server, type Socket} from 'node:net'
import {afterEach, expect, test} from 'vitest'
import {Prng} from '../../../src/base/prng.ts'
import {ChaosClient} from '../../../src/verify/chaos/clients/client.ts'
import {ReplyDecoder} from '../../../src/client/protocol/decoder.ts'
import type {Address} from '../../../src/base/address.ts'
import type {Complaint} from '../../../src/verify/chaos/outages/trouble.ts'
import {waitFor} from '../../support/wait.ts'
import type {Outcome, Reply, Request} from '../../../src/verify/workload/types.ts'

const servers: Server[] = []
const sockets: Socket[] = []
const clients: ChaosClient[] = []

afterEach(() => {
  for (const client of clients.splice(0)) client.close()
  for (const socket of sockets.splice(0)) socket.destroy()
  for (const server of servers.splice(0)) server.close()
})

/** A server that answers each request with what `answer` says; null: nothing, and 'close' ends the connection. */
async function serve(answer: (words: string[]) => string | null): Promise<{address: Address; seen: string[][]}> {
  const seen: string[][] = []
  const server = createServer((socket) => {
    sockets.push(socket)
    socket.on('error', () => undefined)
    const onReply = (request: unknown): void => {
      const words = (request as unknown[]).map(String)
      seen.push(words)
      const text = answer(words)
      if (text === 'close') socket.destroy()
      else if (text !== null) socket.write(text)
    }
    const decoder = new ReplyDecoder({onReply, onPush: () => undefined})
    socket.on('data', (chunk: Buffer) => decoder.write(chunk))
  })
  servers.push(server)
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  return {address: {host: '127.0.0.1', port: (server.address() as {port: number}).port}, seen}
}

function clientOf(addresses: readonly Address[], odd: string[] = []): ChaosClient {
  const client = new ChaosClient({
    addresses: () => addresses,
    random: new Prng(1),
    replyTimeoutMs: 100,
    connectTimeoutMs: 500,
    onOddReply: (text) => void odd.push(text),
  })
  clients.push(client)
  return client
}

function send(client: ChaosClient, ...requests: Request[]): Promise<{outcome: Outcome; replies: readonly Reply[]}> {
  return new Promise((resolve) => client.send('k', requests, (outcome, replies) => resolve({outcome, replies})))
}

test('a client that leaves a request alone knows when the server has seen that', async () => {
  const {address, seen} = await serve(([name, word]) => {
    if (name === 'CLIENT') return word === 'ID' ? ':7\r\n' : ':1\r\n'
    return name === 'BLPOP' ? null : '+OK\r\n'
  })
  const left = await new Promise((resolve) => clientOf([address]).leave('k', ['BLPOP', 'k', '0'], 20, resolve))
  expect(left).toBe('gone')
  expect(seen.at(-1)).toEqual(['CLIENT', 'KILL', 'ID', '7'])
})

test('a command that the server does not know is refused', async () => {
  const odd: string[] = []
  const {address} = await serve(() => "-ERR unknown command 'LPUSH'\r\n")
  expect(await send(clientOf([address], odd), ['LPUSH', 'k', 'v'])).toEqual({outcome: 'failed', replies: []})
  expect(odd).toEqual([])
})

test('an answer is ok, and is given as text', async () => {
  const {address} = await serve(() => '$5\r\nhello\r\n')
  expect(await send(clientOf([address]), ['GET', 'k'])).toEqual({outcome: 'ok', replies: ['hello']})
})

test('MOVED is followed and remembered', async () => {
  const right = await serve(() => '+OK\r\n')
  const wrong = await serve(() => `-MOVED 7629 127.0.0.1:${right.address.port}\r\n`)
  const client = clientOf([wrong.address])
  expect((await send(client, ['SET', 'k', '1'])).outcome).toBe('ok')
  expect((await send(client, ['SET', 'k', '2'])).outcome).toBe('ok')
  expect(wrong.seen.length).toBe(1)
  expect(right.seen.length).toBe(2)
})

test('nodes that point at each other for ever: failed', async () => {
  const ports: number[] = []
  const a = await serve(() => `-MOVED 7629 127.0.0.1:${ports[1]}\r\n`)
  const b = await serve(() => `-MOVED 7629 127.0.0.1:${ports[0]}\r\n`)
  ports.push(a.address.port, b.address.port)
  expect((await send(clientOf([a.address]), ['INCR', 'k'])).outcome).toBe('failed')
})

test('ASK is followed for once, with ASKING', async () => {
  const target = await serve(([name]) => (name === 'ASKING' ? '+OK\r\n' : ':1\r\n'))
  const source = await serve(() => `-ASK 7629 127.0.0.1:${target.address.port}\r\n`)
  const client = clientOf([source.address])
  expect(await send(client, ['INCR', 'k'])).toEqual({outcome: 'ok', replies: [1]})
  expect(target.seen).toEqual([['ASKING'], ['INCR', 'k']])
})

test.each(['CLUSTERDOWN Hash slot not served', 'NOREPLICAS no', 'LOADING wait'])(
  'an error that comes before anything is applied, %s: failed',
  async (text) => {
    const {address, seen} = await serve(() => `-${text}\r\n`)
    expect((await send(clientOf([address]), ['SET', 'k', '1'])).outcome).toBe('failed')
    expect(seen.length).toBe(1)
  },
)

test('an error that nobody knows: unknown, and it is told', async () => {
  const odd: string[] = []
  const {address} = await serve(() => '-ERR something else\r\n')
  expect((await send(clientOf([address], odd), ['SET', 'k', '1'])).outcome).toBe('unknown')
  expect(odd).toEqual(['ERR something else'])
})

test('nobody listens: failed', async () => {
  const {address} = await serve(() => null)
  servers[0]!.close()
  expect((await send(clientOf([address]), ['SET', 'k', '1'])).outcome).toBe('failed')
})

test('nobody is known: failed', async () => {
  expect((await send(clientOf([]), ['SET', 'k', '1'])).outcome).toBe('failed')
})

test.each([null, 'close'])('no reply (%s): unknown, and the request is not sent again', async (answer) => {
  const {address, seen} = await serve(() => answer)
  expect((await send(clientOf([address]), ['INCR', 'k'])).outcome).toBe('unknown')
  expect(seen.length).toBe(1)
})

test('after a reply that did not come the next one comes over a new connection', async () => {
  let isSilent = true
  const {address} = await serve(() => (isSilent ? null : ':7\r\n'))
  const client = clientOf([address])
  await send(client, ['INCR', 'k'])
  isSilent = false
  expect(await send(client, ['INCR', 'k'])).toEqual({outcome: 'ok', replies: [7]})
  expect(sockets.length).toBe(2)
})

test('a transaction that was not executed because of MOVED goes to the other node, whole', async () => {
  const right = await serve(([name]) =>
    name === 'EXEC' ? '*1\r\n:1\r\n' : name === 'MULTI' ? '+OK\r\n' : '+QUEUED\r\n',
  )
  const moved = `-MOVED 7629 127.0.0.1:${right.address.port}\r\n`
  const wrong = await serve(([name]) => (name === 'MULTI' ? '+OK\r\n' : name === 'EXEC' ? '-EXECABORT no\r\n' : moved))
  const result = await send(clientOf([wrong.address]), ['MULTI'], ['INCR', 'k'], ['EXEC'])
  expect(result).toEqual({outcome: 'ok', replies: ['OK', 'QUEUED', [1]]})
})

test('a transaction of which a part failed: unknown', async () => {
  const {address} = await serve(([name]) => (name === 'EXEC' ? '*2\r\n:1\r\n-ERR no\r\n' : '+QUEUED\r\n'))
  expect((await send(clientOf([address]), ['MULTI'], ['INCR', 'k'], ['EXEC'])).outcome).toBe('unknown')
})

test('a second round goes over the same connection, and is not redirected', async () => {
  const {address} = await serve(([name]) => (name === 'EXEC' ? `-MOVED 7629 127.0.0.1:1\r\n` : '$1\r\nx\r\n'))
  const outcome = await new Promise<Outcome>((resolve) => {
    clientOf([address]).sendTwice(
      'k',
      [
        ['WATCH', 'k'],
        ['GET', 'k'],
      ],
      () => [['EXEC']],
      resolve,
    )
  })
  expect(outcome).toBe('failed')
  expect(sockets.length).toBe(1)
})

async function complaintsAt(address: Address, isStandalone = false): Promise<Complaint[]> {
  const complaints: Complaint[] = []
  const options = {addresses: () => [address], random: new Prng(1), ports: {isStandalone}, replyTimeoutMs: 1_100}
  const client = new ChaosClient({...options, complain: (complaint) => complaints.push(complaint)})
  clients.push(client)
  await send(client, ['GET', 'k'])
  return complaints
}

test.each([
  ['-OOM no room\r\n', 'error'],
  ['close', 'closed'],
  [null, 'wait'],
])('after a redirect, the answer %j is a complaint about the node that redirected', async (answer, kind) => {
  const master = await serve(() => answer)
  const {address} = await serve(() => `-MOVED 7629 127.0.0.1:${master.address.port}\r\n`)
  expect(await complaintsAt(address)).toMatchObject([{kind, commands: ['GET'], addresses: [address], bucket: 7629}])
})

test('a client complains of endless redirects, and of any redirect on the standalone port', async () => {
  const {address}: {address: Address} = await serve(() => `-MOVED 7629 127.0.0.1:${address.port}\r\n`)
  expect(await complaintsAt(address)).toMatchObject([{text: 'MOVED too many times'}])
  expect(await complaintsAt(address, true)).toMatchObject([{text: `MOVED 7629 127.0.0.1:${address.port}`}])
})

test('a client complains when an idle connection is closed', async () => {
  const complaints = await complaintsAt((await serve(() => '+OK\r\n')).address)
  expect(complaints).toEqual([])
  for (const socket of sockets) socket.end()
  expect(await waitFor('it complains', () => complaints[0])).toMatchObject({kind: 'closed', commands: []})
})
