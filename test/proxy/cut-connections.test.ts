/**
 * Random pipelines go to one node directly, and to another through the proxy, whose connections are cut at random bytes
 * in both directions. The replies must be the same.
 *
 * @module-tag scaled
 */
import {once} from 'node:events'
import {connect, createServer, type AddressInfo, type Server, type Socket} from 'node:net'
import {expect, onTestFinished, test} from 'vitest'
import {SILENT_LOG} from '../../src/node/log.ts'
import {startNode} from '../../src/node/node.ts'
import {Proxy} from '../../src/proxy/proxy.ts'
import {DATABASE_OPTIONS} from '../support/database-nodes.ts'
import {seededRandom, type Random} from '../support/random.ts'
import {encodeCommand, rawConnection} from '../support/raw-connection.ts'
import {rounds, seeds} from '../support/scale.ts'

const HOST = '127.0.0.1'
const CUT_CHANCE = 0.08
/** Each is one or more requests. A watch is left out, because a cut rightly makes it fail. */
const STEPS = [
  ...[
    'INCR n',
    'INCR n',
    'GET n',
    'GET n',
    'APPEND s x',
    'STRLEN s',
    'GETDEL s',
    'RPUSH n wrong',
    'INCR',
    'PING',
    'ECHO e',
  ],
  ...['SELECT 1', 'SELECT 0', 'SELECT 99', 'CLIENT SETNAME a', 'CLIENT SETNAME b', 'CLIENT GETNAME', 'AUTH wrong'],
  ...['MULTI;INCR n;GET n;EXEC', 'MULTI;INCR n;DISCARD', 'MULTI;INCR n;GET;EXEC', 'MULTI;GET n;MULTI;EXEC', 'EXEC'],
  ...['MULTI;INCR n;CLIENT SETNAME c;EXEC', 'MULTI;SELECT 2;INCR n;EXEC', 'RESET;AUTH pw'],
  ...['RPUSH q a b;BLPOP q 0;LLEN q', 'EVAL return(redis.call("INCR",KEYS[1])) 1 n'],
]

async function standalonePort(): Promise<number> {
  const node = await startNode({...DATABASE_OPTIONS, password: 'pw'})
  onTestFinished(() => node.stop('end of test').then(() => undefined))
  return node.standalone!.port
}

async function listening(server: Server): Promise<number> {
  await once(server.listen(0, HOST), 'listening')
  onTestFinished(() => void server.close())
  return (server.address() as AddressInfo).port
}

function cuttingRelay(port: number, random: Random): Server {
  return createServer({noDelay: true}, (near) => {
    const far = connect({host: HOST, port, noDelay: true})
    const relay = (from: Socket, to: Socket): void => {
      from.on('error', () => undefined).on('close', () => to.end())
      from.on('data', (bytes: Buffer) => {
        if (!random.chance(CUT_CHANCE)) return void to.write(bytes)
        to.end(bytes.subarray(0, random.below(bytes.length + 1)))
        from.destroy()
      })
    }
    relay(near, far)
    relay(far, near)
  })
}

test.each(seeds(1, 3))('seed %i', async (seed) => {
  const random = seededRandom(seed)
  const relayPort = await listening(cuttingRelay(await standalonePort(), seededRandom(seed + 1)))
  // Without a login the proxy cannot list the nodes, and so cannot go around the relay.
  const options = {
    nodes: [{host: HOST, port: relayPort}],
    access: {},
    onUnknownOutcome: null,
    onMessageGap: 'resubscribe' as const,
    allowsOpen: false,
    maxClients: 1,
  }
  const proxy = new Proxy(options, SILENT_LOG)
  onTestFinished(() => proxy.close())
  const proxyPort = await listening(createServer({allowHalfOpen: true}, (socket) => proxy.accept(socket)))
  const clients = [await rawConnection(proxyPort), await rawConnection(await standalonePort())]
  for (const client of clients) {
    onTestFinished(() => client.close())
    await client.call('AUTH', 'pw')
  }
  for (let round = 0; round < rounds(60, 300); round++) {
    const steps = Array.from({length: 1 + random.below(8)}, () => random.pick(STEPS))
    const requests = steps.join(';').split(';')
    for (const client of clients) client.write(Buffer.concat(requests.map((one) => encodeCommand(one.split(' ')))))
    const [got, wanted] = await Promise.all(clients.map((client) => client.replies(requests.length, 30_000)))
    expect(got!.map(String), requests.join('; ')).toEqual(wanted!.map(String))
  }
  expect(proxy.counts.retries).toBeGreaterThan(5)
})
