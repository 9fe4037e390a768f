/**
 * Publishers and subscribers behind `kv proxy`, on real nodes with a spread database.
 *
 * @module-tag release
 */
import {expect, onTestFinished, test} from 'vitest'
import {ProcessCluster} from '../e2e/support/processes.ts'
import {plainReply} from '../support/plain-reply.ts'
import {encodeCommand, withConnection, type RawConnection} from '../support/raw-connection.ts'
import {tempDir} from '../support/temp.ts'
import {waitFor} from '../support/wait.ts'
import {ProxyProcess, pipeline} from './proxy-process.ts'

const LOGIN = 'AUTH app old'
const SCRIPT = "redis.call('INCR',KEYS[1]);return(redis.call('PUBLISH','news',ARGV[1]))"
/** Each is the requests that send one message with this text. */
const WAYS: readonly ((text: string) => string[])[] = [
  (text) => [`PUBLISH news ${text}`],
  (text) => [`EVAL ${SCRIPT} 1 n${text} ${text}`],
  (text) => [`SPUBLISH news ${text}`],
  (text) => ['MULTI', `INCR n${text}`, `PUBLISH news ${text}`, 'EXEC'],
  (text) => [`SADD ${text} member`],
  (text) => ['MULTI', `PUBLISH news ${text}`, 'EXEC'],
]

const COUNTS = ['PUBLISH news counted', 'PUBSUB SHARDNUMSUB news', 'PUBSUB CHANNELS', 'PUBSUB NUMPAT']

/** Asks a node for the counts of subscribers until `isOver`, and returns the different answers. */
function countsOn(port: number, isOver: () => boolean): Promise<string[]> {
  return withConnection(port, async (connection) => {
    const answers = new Set<string>()
    while (!isOver()) answers.add(String(await pipeline(connection, ...COUNTS)))
    return [...answers]
  })
}

async function started(count: number, onStop?: 'restart'): Promise<{cluster: ProcessCluster; proxy: ProxyProcess}> {
  const cluster = new ProcessCluster()
  onTestFinished(() => cluster.stop())
  for (let i = 0; i < count; i++)
    await cluster.add({standalonePort: 0, spread: 0, dataDir: tempDir().path, ...(onStop && {onStop})})
  await cluster.settled(Math.min(count, 2))
  const proxy = await ProxyProcess.start(cluster.nodes.map(({standalonePort}) => standalonePort))
  onTestFinished(() => proxy.stop())
  return {cluster, proxy}
}

async function textsUntilEnd(subscriber: RawConnection): Promise<string[]> {
  const texts: string[] = []
  while (texts.at(-1) !== 'end') texts.push((plainReply(String(await subscriber.reply(30_000))) as string[]).at(-1)!)
  return texts
}

for (const fault of ['restarts', 'leaves'] as const) {
  const options = {tags: fault === 'restarts' ? ['ci'] : [], timeout: 180_000}
  test(`each message comes once when a node ${fault}`, options, async () => {
    const {cluster, proxy} = await started(3, fault === 'restarts' ? 'restart' : undefined)
    const admin = await proxy.client('ACL SETUSER app on >old ~* &* +@all', 'CONFIG SET notify-keyspace-events Es')
    const [subscribers, publishers]: [RawConnection[], RawConnection[]] = [[], []]
    for (let i = 0; i < 3; i++)
      subscribers.push(await proxy.client(LOGIN, 'SUBSCRIBE news', 'SSUBSCRIBE news', 'PSUBSCRIBE __keyevent@0__:*'))
    for (let i = 0; i < 3; i++) publishers.push(await proxy.client(LOGIN))
    await pipeline(admin, 'ACL SETUSER app <old >new')
    const sent = publishers.map((): string[] => [])
    let limit = Infinity
    const publishing = publishers.map(async (publisher, i) => {
      const next = (): string => sent[i]![sent[i]!.push(`${i}:${sent[i]!.length}`) - 1]!
      while (sent[i]!.length < limit) await pipeline(publisher, ...WAYS.flatMap((way) => way(next())))
    })
    await waitFor('messages flow', () => sent.every(({length}) => length > 60))
    const counting = countsOn(cluster.nodes[0]!.standalonePort, () => limit < Infinity)
    await cluster.nodes[1]!.stop()
    limit = Math.max(...sent.map(({length}) => length)) + 60
    const [counts] = await Promise.all([counting, ...publishing])
    expect(counts).toEqual(['3,news,3,news,1'])
    for (const publisher of publishers) await pipeline(publisher, 'PUBLISH news end')
    for (const subscriber of subscribers) {
      const texts: string[] = []
      for (let i = 0; i < publishers.length; i++) texts.push(...(await textsUntilEnd(subscriber)))
      const got = sent.map((_, i) => texts.filter((text) => text.startsWith(`${i}:`)))
      expect(got).toEqual(sent)
    }
    expect(await proxy.metric('kv_proxy_moves_total')).toBeGreaterThan(0)
  })
}

test('no acknowledged message is missing or doubled when each node is killed in turn', async () => {
  const {cluster, proxy} = await started(3)
  await proxy.client('CONFIG SET notify-keyspace-events Es')
  const subscribers: RawConnection[] = []
  for (let i = 0; i < 3; i++)
    subscribers.push(await proxy.client('SUBSCRIBE news', 'SSUBSCRIBE news', 'PSUBSCRIBE __keyevent@*'))
  const receiving = subscribers.map(textsUntilEnd)
  const sent = WAYS.map((): string[] => [])
  let isOver = false
  const publishing = WAYS.map(async (way, i) => {
    const publisher = await proxy.client(`SELECT ${i % 2}`)
    const next = (): string => sent[i]![sent[i]!.push(`${i}:${sent[i]!.length}`) - 1]!
    while (!isOver) await pipeline(publisher, ...[next(), next(), next()].flatMap(way))
  })
  const killing = async (): Promise<void> => {
    for (let kill = 0; kill < 4; kill++) {
      const [node, before] = [cluster.nodes[kill % 3]!, sent.map(({length}) => length)]
      await node.kill()
      await waitFor('messages flow', () => sent.every(({length}, i) => length > before[i]! + 30))
      await node.start(cluster.ports)
      await cluster.settled(2)
    }
  }
  await Promise.all([
    killing().finally(() => (isOver = true)),
    ...publishing,
    Promise.race([...receiving, ...publishing]),
  ])
  await proxy.client('PUBLISH news end')
  for (const texts of await Promise.all(receiving))
    expect(sent.map((_, i) => texts.filter((text) => text.startsWith(`${i}:`)))).toEqual(sent)
  expect(await proxy.metric('kv_proxy_message_gaps_total')).toBe(0)
  expect(await proxy.metric('kv_proxy_node_losses_total')).toBeGreaterThanOrEqual(4)
})

test('a client over a memory limit is closed, whether the node or the proxy notices', {tags: ['ci']}, async () => {
  const {proxy} = await started(1)
  const admin = await proxy.client('SETRANGE value 500000 x')
  const subscriber = await proxy.client('SUBSCRIBE news')
  const burst = "for i = 1, 20 do redis.call('PUBLISH', 'news', string.rep('x', 10000)) end"
  await pipeline(admin, ['CONFIG', 'SET', 'client-output-buffer-limit', 'pubsub 64kb 0 0'], ['EVAL', burst, 0])
  await subscriber.untilClosed(30_000)
  expect(await proxy.metric('kv_proxy_disconnects_total{reason="by_node"}')).toBe(1)

  const hoarder = await proxy.client('PING')
  hoarder.socket.pause().write(Buffer.concat(new Array<Buffer>(80).fill(encodeCommand(['GET', 'value']))))
  await expect.poll(() => proxy.metric('kv_proxy_unread_bytes')).toBeGreaterThan(25e6)
  await pipeline(admin, 'CONFIG SET maxmemory-clients 20mb')
  await expect.poll(() => proxy.metric('kv_proxy_disconnects_total{reason="evicted"}')).toBe(1)
  expect([await proxy.metric('kv_proxy_unread_bytes'), await pipeline(admin, 'PING')]).toEqual([0, ['PONG']])
})
