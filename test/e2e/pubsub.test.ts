/**
 * Messages between real nodes: whoever is subscribed anywhere hears what is published anywhere, with stock clients and
 * without.
 *
 * @module-tag ci
 */
import {Cluster as RedisCluster, Redis} from 'ioredis'
import {createCluster} from 'redis'
import {afterAll, afterEach, beforeAll, describe, expect, test} from 'vitest'
import {ProcessCluster} from './support/processes.ts'
import {encodeCommand, rawConnection, type Arg, type RawConnection} from '../support/raw-connection.ts'
import {parseReply} from '../support/resp-split.ts'
import {waitFor} from '../support/wait.ts'
import {plain, type Plain} from '../core/server-support.ts'

const HOST = '127.0.0.1'
const TIMEOUT_MS = 30_000

let nodes: ProcessCluster
const open: RawConnection[] = []

beforeAll(async () => {
  nodes = await ProcessCluster.start(3, {replicas: 1})
  await nodes.settled(2)
})

afterAll(async () => {
  for (const connection of open) connection.close()
  await nodes?.stop()
})

async function connect(port: number): Promise<RawConnection> {
  const connection = await rawConnection(port)
  open.push(connection)
  return connection
}

async function call(connection: RawConnection, ...args: readonly Arg[]): Promise<Plain> {
  connection.write(encodeCommand(args))
  return receive(connection)
}

async function receive(connection: RawConnection): Promise<Plain> {
  return plain(parseReply(await connection.reply(TIMEOUT_MS)))
}

describe('a node that reads a message and a later request in one turn', () => {
  // The publisher waits for the node until it is declared down. After its return it is sent buckets, and the next
  // message would arrive behind those, in a later turn.
  afterEach(() => nodes.settled(2))

  /** Publishes while the listener's node stands still, and then sends the listener's request. */
  async function publishThenSend(listener: RawConnection, request: string, channel: string): Promise<void> {
    const [speaker, other] = [await connect(nodes.ports[0]!), await connect(nodes.ports[1]!)]
    // The node reads first the sockets of its last turn. After two more turns, the listener's is not among them.
    await call(other, 'PING')
    await call(other, 'PING')
    nodes.nodes[1]!.signal('SIGSTOP')
    try {
      await call(speaker, 'PUBLISH', channel, 'earlier')
      listener.write(encodeCommand([request, channel]))
    } finally {
      nodes.nodes[1]!.signal('SIGCONT')
    }
  }

  test('does not give the message to a client that subscribes afterwards', async () => {
    const listener = await connect(nodes.ports[1]!)
    await publishThenSend(listener, 'SUBSCRIBE', 'late')
    expect(await receive(listener)).toEqual(['subscribe', 'late', 1])
    await call(await connect(nodes.ports[0]!), 'PUBLISH', 'late', 'later')
    expect(await receive(listener)).toEqual(['message', 'late', 'later'])
  })

  test('gives it to a client that unsubscribes afterwards', async () => {
    const listener = await connect(nodes.ports[1]!)
    await call(listener, 'SUBSCRIBE', 'last')
    await publishThenSend(listener, 'UNSUBSCRIBE', 'last')
    expect(await receive(listener)).toEqual(['message', 'last', 'earlier'])
    expect(await receive(listener)).toEqual(['unsubscribe', 'last', 0])
  })
})

describe('PUBLISH reaches every node', () => {
  test('from each to each, in order, and tells how many heard it at the node that was asked', async () => {
    const listeners = await Promise.all(nodes.ports.map(connect))
    for (const listener of listeners)
      expect(await call(listener, 'SUBSCRIBE', 'news')).toEqual(['subscribe', 'news', 1])
    const speakers = await Promise.all(nodes.ports.map(connect))
    for (const [n, speaker] of speakers.entries()) {
      for (let i = 0; i < 100; i++) expect(await call(speaker, 'PUBLISH', 'news', `${n}:${i}`)).toBe(1)
      for (const listener of listeners) {
        for (let i = 0; i < 100; i++) expect(await receive(listener)).toEqual(['message', 'news', `${n}:${i}`])
      }
    }
  })

  test('a message of 8 MB, and one that is refused because it is too long', async () => {
    const [first, second] = nodes.ports
    const listener = await connect(first!)
    const speaker = await connect(second!)
    await call(listener, 'PSUBSCRIBE', 'big*')
    const message = Buffer.alloc(8 * 1024 * 1024, 'x')
    expect(await call(speaker, 'PUBLISH', 'big one', message)).toBe(0)
    expect(await receive(listener)).toEqual(['pmessage', 'big*', 'big one', message.toString('latin1')])
    expect(await call(speaker, 'PUBLISH', 'big one', Buffer.alloc(33 * 1024 * 1024))).toMatch(
      /^-ERR a channel and its message/,
    )
  })
})

describe('stock clients', () => {
  test('ioredis in cluster mode', async () => {
    const cluster = new RedisCluster([{host: HOST, port: nodes.ports[0]!}])
    const speaker = new Redis({host: HOST, port: nodes.ports[1]!})
    const heard: string[] = []
    cluster.on('message', (channel, message) => heard.push(`${channel} ${message}`))
    await cluster.subscribe('ioredis')
    await speaker.publish('ioredis', 'from another node')
    await cluster.publish('ioredis', 'from itself')
    await waitFor('both messages', () => heard.length === 2)
    expect(heard.sort()).toEqual(['ioredis from another node', 'ioredis from itself'])
    await cluster.unsubscribe('ioredis')
    await cluster.quit()
    await speaker.quit()
  })

  test('node-redis in cluster mode, channels and sharded channels', async () => {
    const cluster = createCluster({rootNodes: [{url: `redis://${HOST}:${nodes.ports[0]!}`}]})
    await cluster.connect()
    const heard: string[] = []
    await cluster.subscribe('node-redis', (message) => void heard.push(message))
    await cluster.sSubscribe('sharded', (message) => void heard.push(message))
    await cluster.publish('node-redis', 'to all')
    await cluster.sPublish('sharded', 'to the shard')
    await waitFor('both messages', () => heard.length === 2)
    expect(heard.sort()).toEqual(['to all', 'to the shard'])
    await cluster.close()
  })
})

// This test comes last, because it stops a node.
test('a node that has left the cluster relays messages both ways for as long as it has clients', async () => {
  const [staying, leaving] = [await connect(nodes.ports[0]!), await connect(nodes.ports[2]!)]
  const [listener, leavingListener] = [await connect(nodes.ports[0]!), await connect(nodes.ports[2]!)]
  await call(listener, 'SUBSCRIBE', 'from')
  await call(leavingListener, 'SUBSCRIBE', 'to')
  const stopped = nodes.nodes[2]!.stop()
  const [sent, received]: [string[], Plain[]] = [[], []]
  for (let i = 0; ; i++) {
    if ((await call(leaving, 'PUBLISH', 'from', i).catch(() => null)) === null) break
    expect(await receive(listener)).toEqual(['message', 'from', `${i}`])
    await call(staying, 'PUBLISH', 'to', sent[sent.push(`${i}`) - 1]!)
    received.push(await receive(leavingListener).catch(() => 'closed'))
  }
  await stopped
  expect(sent.length).toBeGreaterThan(1)
  // The last message may have crossed the close.
  expect(received.slice(0, -1)).toEqual(sent.slice(0, -1).map((text) => ['message', 'to', text]))
})
