/**
 * What the standalone port does for the whole cluster and a single redis-server cannot show: settings that a node
 * refuses, restarts, nodes that are gone. The rest is in compat/differential/several-nodes.test.ts.
 *
 * @module-tag release
 */
import {join} from 'node:path'
import {afterAll, beforeAll, describe, expect, test, vi} from 'vitest'
import {EngineHost} from '../../../../src/node/engine-host.ts'
import {PeerNet} from '../../../../src/node/peer/peer-net.ts'
import {DatabaseNodes} from '../../../support/database-nodes.ts'
import {freePort} from '../../../support/ports.ts'
import {encodeCommand, callOnce} from '../../../support/raw-connection.ts'
import {tempDir} from '../../../support/temp.ts'
import {waitFor} from '../../../support/wait.ts'
import {connectTo, liveNode, pipeline} from '../../live-node.ts'
import type {RunningNode} from '../../../../src/node/options.ts'

const OK = '+OK\r\n'

function say(node: RunningNode, line: string): Promise<string> {
  return callOnce(node.standalone!.port, ...line.split(' '))
}

async function valueAt(node: RunningNode, name: string): Promise<string> {
  return (await callOnce(node.address.port, 'CONFIG', 'GET', name)).split('\r\n').at(-2)!
}

/** Drops the packets to this node that have this text, until the result is disposed of. */
function dropPackets({nodeId}: RunningNode, text: string): Disposable & {count: number} {
  const send = Reflect.get(PeerNet.prototype, 'send')
  const spy = vi.spyOn(PeerNet.prototype, 'send').mockImplementation(function (this: PeerNet, id, bytes) {
    if (id !== nodeId || !bytes.includes(text)) return send.call(this, id, bytes)
    dropped.count++
    return true
  })
  const dropped = {count: 0, [Symbol.dispose]: () => spy.mockRestore()}
  return dropped
}

/** The node refuses to change the settings of its process, as it does for more clients than it has descriptors for. */
function refuseSettings({address}: RunningNode): Disposable {
  const own = Reflect.getOwnPropertyDescriptor(EngineHost.prototype, 'settings')!.get!
  return vi.spyOn(EngineHost.prototype, 'settings', 'get').mockImplementation(function (this: EngineHost) {
    const settings = own.call(this)
    if (this.address.port !== address.port) return settings
    return new Map([...settings].map(([name, setting]) => [name, {...setting, set: () => 'not here'}]))
  })
}

describe('on three nodes', () => {
  const cluster = new DatabaseNodes()
  let master: RunningNode
  let entry: RunningNode
  let third: RunningNode
  const values = (name: string): Promise<string[]> =>
    Promise.all([master, entry, third].map((node) => valueAt(node, name)))

  beforeAll(async () => {
    await cluster.start(3)
    entry = await cluster.otherThanMasterOf(0)
    master = await cluster.masterOf(0)
    third = cluster.nodes.find((node) => node !== master && node !== entry)!
  }, 120_000)
  afterAll(() => cluster.stop())

  test('the cluster port sets one node, until that setting is set for all again', async () => {
    expect(await say(entry, 'CONFIG SET busy-reply-threshold 700 script-time-limit 9000')).toBe(OK)
    expect(await callOnce(third.address.port, 'CONFIG', 'SET', 'lua-time-limit', '800')).toBe(OK)
    await say(entry, 'CONFIG SET script-time-limit 0')
    expect(await values('busy-reply-threshold')).toEqual(['700', '700', '800'])
    await say(entry, 'CONFIG SET busy-reply-threshold 700')
    expect(await values('busy-reply-threshold')).toEqual(['700', '700', '700'])
  })

  test('a value that one node refuses changes no node', async () => {
    using _ = refuseSettings(third)
    expect(await say(entry, 'CONFIG SET slowlog-max-len 7 maxclients 50 notify-keyspace-events KEA')).toBe(
      `-ERR CONFIG SET failed (possibly related to argument 'maxclients') - not here (on node 127.0.0.1:${third.address.port})\r\n`,
    )
    expect([await values('slowlog-max-len'), await values('maxclients')]).toEqual([
      ['128', '128', '128'],
      ['10000', '10000', '10000'],
    ])
    expect(await say(entry, 'CONFIG GET notify-keyspace-events')).not.toContain('AKE')
  })

  test('a bad value beside good ones changes no node', async () => {
    expect(await say(entry, 'CONFIG SET slowlog-max-len 7 appendfsync never')).toMatch(/^-ERR .*'appendfsync'/)
    expect(await values('slowlog-max-len')).toEqual(['128', '128', '128'])
  })

  test('a node that does not answer keeps all from changing', async () => {
    using _ = dropPackets(third, 'config-check')
    expect(await say(entry, 'CONFIG SET slowlog-max-len 7')).toMatch(/^-ERR CONFIG SET failed .* does not answer/)
    expect(await values('slowlog-max-len')).toEqual(['128', '128', '128'])
  })

  test('a transaction sees its setting at once; the other nodes follow, or it is set back', async () => {
    const client = await connectTo(entry.standalone!.port)
    const setTimeout = async (seconds: number): Promise<string | undefined> =>
      (
        await pipeline(client, [
          ['MULTI'],
          ['CONFIG', 'SET', 'timeout', seconds],
          ['CONFIG', 'GET', 'timeout'],
          ['EXEC'],
        ])
      ).at(-1)
    const untilAll = (value: string): Promise<unknown> =>
      waitFor(`all have ${value}`, async () => (await values('timeout')).every((one) => one === value))
    for (const seconds of [500, 600]) expect(await setTimeout(seconds)).toContain(`\n${seconds}\r`)
    await untilAll('600')
    using _ = refuseSettings(third)
    expect(await setTimeout(700)).toContain('\n700\r')
    await untilAll('600')
  })

  test('requirepass closes every node', async () => {
    const client = await connectTo(entry.standalone!.port)
    expect(await client.call('CONFIG', 'SET', 'requirepass', 'secret')).toBe(OK)
    for (const node of cluster.nodes) expect(await say(node, 'PING')).toMatch(/^-NOAUTH/)
    expect(await client.call('CONFIG', 'SET', 'requirepass', '')).toBe(OK)
    expect(await say(third, 'PING')).toBe('+PONG\r\n')
  })

  test('every node gives the same log of large requests, numbered as one', async () => {
    await say(entry, 'CONFIG SET commandlog-request-larger-than 200')
    for (const node of [entry, third]) await say(node, `SET k ${'v'.repeat(200)}`)
    await say(third, `ECHO ${'v'.repeat(200)}`)
    const logs = await Promise.all(cluster.nodes.map((node) => say(node, 'COMMANDLOG GET -1 large-request')))
    expect(new Set(logs).size).toBe(1)
    expect(Array.from(logs[0]!.matchAll(/\*6\r\n:(\d+)/g), ([, id]) => id)).toEqual(['2', '1', '0'])
    expect(await callOnce(third.address.port, 'COMMANDLOG', 'LEN', 'large-request')).toBe(':1\r\n')
  })

  test('a lost invalidation for another node empties the cache, and a target that leaves breaks the redirection', async () => {
    const [tracker, target] = [await connectTo(entry.standalone!.port), await connectTo(third.standalone!.port)]
    for (const client of [tracker, target]) await client.call('HELLO', 3)
    const id = (await target.call('CLIENT', 'ID')).slice(1, -2)
    await tracker.call('CLIENT', 'TRACKING', 'ON', 'REDIRECT', id)
    const change = async (): Promise<void> => {
      await tracker.call('GET', 'cached')
      await say(master, 'INCR cached')
    }
    {
      using dropped = dropPackets(third, '"invalidate"')
      await change()
      await waitFor('it is lost', () => dropped.count > 0)
    }
    expect((await target.reply()).toString()).toBe('>2\r\n$10\r\ninvalidate\r\n_\r\n')
    // The tracker's node misses the news of the close, and learns of it from the next invalidation.
    using dropped = dropPackets(entry, '"redirect-closed"')
    await target.call('QUIT')
    await waitFor('it is lost', () => dropped.count > 0)
    await change()
    expect((await tracker.reply()).toString()).toContain('tracking-redir-broken')
  })

  test('a tracker is told once that its target on another node has closed, although no key changes', async () => {
    const [tracker, target] = [await connectTo(entry.standalone!.port), await connectTo(third.standalone!.port)]
    for (const client of [tracker, target]) await client.call('HELLO', 3)
    const id = (await target.call('CLIENT', 'ID')).slice(1, -2)
    await tracker.call('CLIENT', 'TRACKING', 'ON', 'REDIRECT', id)
    await tracker.call('GET', 'cached')
    target.close()
    expect((await tracker.reply()).toString()).toBe(`>2\r\n$21\r\ntracking-redir-broken\r\n:${id}\r\n`)
    expect(await tracker.call('INCR', 'cached')).toMatch(/^:/)
    // CLIENT LIST asks the target's node, so a second push would come before its reply.
    expect(await tracker.call('CLIENT', 'LIST')).toMatch(/^=/)
    expect(await tracker.call('CLIENT', 'TRACKINGINFO')).toContain('broken_redirect')
  })

  test('a script without writes runs on a replica', async () => {
    await say(master, 'SET read yes')
    const replies: string[] = []
    for (const node of [entry, third]) {
      const client = await connectTo(node)
      await client.call('READONLY')
      const script = "#!lua flags=no-writes\nreturn redis.call('GET', KEYS[1])"
      replies.push(await client.call('EVAL', script, 1, '{0}read'))
      expect(await client.call('EVAL', 'return 1', 1, '{0}read')).toMatch(/^-MOVED/)
    }
    expect(replies).toContain('$3\r\nyes\r\n')
  })

  test('a node that joins later has the settings', async () => {
    await say(entry, 'CONFIG SET maxmemory 3gb')
    const late = await liveNode({join: [entry.address], isVoterOnly: true})
    expect(await valueAt(late, 'maxmemory')).toBe(String(3 * 2 ** 30))
  })
})

test.each(['everysec', 'no'] as const)(
  'with fsync %s settings survive a restart and win over flags',
  {tags: ['ci']},
  async (fsync) => {
    const options = {dataDir: join(tempDir('settings').path, 'node'), standalonePort: 0, fsync}
    const first = await liveNode(options)
    await say(first, 'CONFIG SET maxmemory-policy allkeys-lru maxclients 77')
    await callOnce(first.address.port, 'CONFIG', 'SET', 'timeout', '99')
    await first.stop('it restarts')
    const second = await liveNode(options)
    const names = ['maxmemory-policy', 'maxclients', 'timeout']
    expect(await Promise.all(names.map((name) => valueAt(second, name)))).toEqual(['allkeys-lru', '77', '0'])
  },
)

test.each(['destroy', 'resetAndDestroy'] as const)(
  'a job goes back if one turn reads the push and then the end of the worker (%s)',
  {tags: ['ci']},
  async (leave) => {
    const node = await liveNode({standalonePort: 0})
    const [worker, producer] = [await connectTo(node.standalone!.port), await connectTo(node.standalone!.port)]
    worker.write(encodeCommand(['BRPOP', 'jobs', 0]))
    await waitFor('it is blocked', async () => (await producer.call('INFO', 'clients')).includes('blocked_clients:1'))
    producer.write(encodeCommand(['LPUSH', 'jobs', 'a']))
    worker.socket[leave]()
    await producer.reply()
    expect(await producer.call('BRPOP', 'jobs', 2)).toBe('*2\r\n$4\r\njobs\r\n$1\r\na\r\n')
  },
)

test('CLIENT LIST and KILL leave the clients of the sentinel port alone', {tags: ['ci']}, async () => {
  const sentinelPort = await freePort()
  const node = await liveNode({standalonePort: 0, sentinelPort})
  const watcher = await connectTo(sentinelPort)
  await watcher.call('CLIENT', 'SETNAME', 'watcher')
  expect(await say(node, 'CLIENT LIST')).not.toContain('watcher')
  await say(node, 'CLIENT KILL TYPE normal')
  expect(await watcher.call('PING')).toBe('+PONG\r\n')
})

describe('the command logs', {tags: ['ci']}, () => {
  test('have a blocking command once it is answered, under its own name', async () => {
    const node = await liveNode({standalonePort: 0})
    const worker = await connectTo(node.standalone!.port)
    await say(node, 'CONFIG SET slowlog-log-slower-than 0')
    worker.write(encodeCommand(['BLPOP', 'jobs', 0]))
    await waitFor('it is blocked', async () => (await say(node, 'INFO clients')).includes('blocked_clients:1'))
    expect(await say(node, 'SLOWLOG GET -1')).not.toContain('BLPOP')
    await say(node, 'LPUSH jobs a')
    await worker.reply()
    expect(await say(node, 'SLOWLOG GET 1')).toContain('*3\r\n$5\r\nBLPOP\r\n$4\r\njobs\r\n$1\r\n0\r\n')
  })

  test('have requests and replies of several megabytes, with their sizes on the wire', async () => {
    const node = await liveNode({standalonePort: 0})
    const client = await connectTo(node.standalone!.port)
    const request = ['SET', 'k', 'v'.repeat(5_000_000)]
    await client.call(...request)
    const reply = await client.call('GET', 'k')
    expect(await say(node, 'COMMANDLOG GET -1 large-request')).toMatch(
      new RegExp(`^\\*1\r\n.*:${encodeCommand(request).length}\r\n\\*3\r\n\\$3\r\nSET\r\n\\$1\r\nk\r\n`, 's'),
    )
    expect(await say(node, 'COMMANDLOG GET -1 large-reply')).toMatch(
      new RegExp(`^\\*1\r\n.*:${reply.length}\r\n\\*2\r\n\\$3\r\nGET\r\n\\$1\r\nk\r\n`, 's'),
    )
  })
})
