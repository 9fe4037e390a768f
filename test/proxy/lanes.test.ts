/** The proxy's tunnel and lanes, to one node with a spread database. lanes-bad-input.test.ts has a cluster. */
import {once} from 'node:events'
import {createServer, type AddressInfo} from 'node:net'
import {describe, expect, onTestFinished, test, vi} from 'vitest'
import {SILENT_LOG} from '../../src/node/log.ts'
import {startNode} from '../../src/node/node.ts'
import {Proxy} from '../../src/proxy/proxy.ts'
import {DATABASE_OPTIONS} from '../support/database-nodes.ts'
import {connectionWithOwnAddress, encodeCommand, type RawConnection} from '../support/raw-connection.ts'
import {waitFor} from '../support/wait.ts'
import {pipeline} from './proxy-process.ts'
import {sha1} from '../../src/base/native/sha1.ts'
import {HAND_BACK_WORD} from '../../src/protocol/kvbatch.ts'
import {Lane} from '../../src/tunnel/lane-batch.ts'
import type {Channel, ChannelListener} from '../../src/proxy/host.ts'
import type {Endpoint} from '../../src/proxy/nodes/node-list.ts'

const POLICY = {onUnknownOutcome: null, onMessageGap: 'resubscribe', allowsOpen: false, maxClients: 100} as const

class WatchedProxy extends Proxy {
  static dials = 0
  /** The next connection that brings these bytes breaks instead. */
  cutsAt: string | null = null

  override connect(endpoint: Endpoint, listener: ChannelListener): Channel {
    WatchedProxy.dials++
    return super.connect(endpoint, {
      ended: (channel) => listener.ended(channel),
      closed: (channel, error) => listener.closed(channel, error),
      receive: (bytes, length, channel) => {
        if (!this.cutsAt || !bytes.subarray(0, length).includes(this.cutsAt))
          return listener.receive(bytes, length, channel)
        this.cutsAt = null
        listener.closed(channel, null)
      },
    })
  }
}

async function connectTo(port: number, ...requests: string[]): Promise<RawConnection> {
  const connection = await connectionWithOwnAddress(port)
  onTestFinished(() => connection.close())
  await pipeline(connection, ...requests)
  return connection
}

interface Setup {
  readonly proxy: WatchedProxy
  readonly port: number
  /** A client of the node itself. */
  readonly admin: RawConnection
  readonly warnings: string[]
}

async function start(rights = '+kvbatch|nodes +kvbatch|tunnel'): Promise<Setup> {
  const node = await startNode({...DATABASE_OPTIONS, spread: 0})
  onTestFinished(() => node.stop('end of test').then(() => undefined))
  const users = [`ACL SETUSER proxy on >pw ${rights}`, 'ACL SETUSER app on >pw ~a* +@all']
  const admin = await connectTo(node.standalone!.port, ...users)
  const warnings: string[] = []
  const log = {...SILENT_LOG, warn: (_: object, text: string) => void warnings.push(text)}
  const proxy = new WatchedProxy({...POLICY, nodes: [node.standalone!], access: {user: 'proxy', password: 'pw'}}, log)
  const server = createServer({allowHalfOpen: true}, (socket) => proxy.accept(socket))
  onTestFinished(() => {
    proxy.close()
    server.close()
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const hasTunnel = (): boolean => [...proxy.nodes.endpoints.values()].some((one) => proxy.tunnelTo(one))
  await waitFor('the tunnel is open or refused', () => hasTunnel() || warnings.length > 0)
  return {proxy, port: (server.address() as AddressInfo).port, admin, warnings}
}

async function firstWords(client: RawConnection, requests: string, count: number): Promise<string> {
  client.write(Buffer.concat(requests.split(';').map((one) => encodeCommand(one.split(' ')))))
  return (await client.replies(count)).map((reply) => String(reply).split(/\s/)[0]).join(' ')
}

test('short-lived clients open no connection to the node', async () => {
  const {proxy, port, admin} = await start()
  const {dials} = WatchedProxy
  for (let i = 0; i < 20; i++) (await connectTo(port, 'AUTH app pw', 'INCR a')).close()
  expect([WatchedProxy.dials - dials, proxy.counts.laneRequests]).toEqual([0, 20])
  await waitFor('the node has forgotten them', async () => !(await admin.call('CLIENT', 'LIST')).includes('user=app'))
})

test('a refused request keeps its place, and those around it run once', async () => {
  const {proxy, port, admin} = await start()
  const client = await connectTo(port, 'AUTH app pw')
  const requests = 'INCR a;INCR b;INCR a;GET a2 x;CLIENT REPLY SKIP;INCR a;INCR a2;INCR a'
  expect(await firstWords(client, requests, 6)).toBe(':1 -NOPERM :2 -ERR :1 :4')
  expect(proxy.counts.laneRequests).toBe(1)
  expect(await pipeline(admin, 'GET a', 'GET b')).toEqual(['4', null])
  expect(await admin.call('ACL', 'LOG')).toMatch(/^\*1\r\n.*count\r\n:1\r\n/s)
})

test("a lane follows its client's login and protocol", async () => {
  const {port, admin} = await start()
  const client = await connectTo(port)
  expect(await firstWords(client, 'GET b;HELLO 3;GET b;AUTH app pw;GET b', 5)).toBe('$-1 %8 _ +OK -NOPERM')
  await pipeline(admin, 'ACL SETUSER default >secret')
  expect(await firstWords(await connectTo(port), 'GET b;AUTH secret;GET b;RESET;GET b', 5)).toBe(
    '-NOAUTH +OK $-1 +RESET -NOAUTH',
  )
})

test('a client outlasts a change of its password, and loses a permission at once', async () => {
  const {port, admin} = await start()
  const [withLane, without] = [await connectTo(port, 'AUTH app pw', 'INCR a'), await connectTo(port, 'AUTH app pw')]
  await pipeline(admin, 'ACL SETUSER app resetpass >other')
  expect(await without.call('SET', 'a2', 'x'.repeat(20_000))).toBe('+OK\r\n')
  expect([await withLane.call('INCR', 'a'), await without.call('INCR', 'a')]).toEqual([':2\r\n', ':3\r\n'])
  await pipeline(admin, 'ACL SETUSER app -incr')
  expect(await withLane.call('INCR', 'a')).toMatch(/^-NOPERM/)
})

test.each(['PING', 'AUTH app pw'])(
  'writes whose replies are lost with the tunnel run once, after %s',
  async (login) => {
    const {proxy, port, admin} = await start()
    const client = await connectTo(port, login)
    proxy.cutsAt = ':777'
    const replies = await pipeline(client, 'GET a1', 'INCRBY a2 777', 'INCR a1', 'GET a2', 'INCR a2')
    expect([proxy.cutsAt, ...replies]).toEqual([null, null, '777', '1', '777', '778'])
    expect(await pipeline(admin, 'GET a1', 'GET a2')).toEqual(['1', '778'])
  },
)

test.each([
  ['MULTI;SADD {a}1 x;INCR {a}1;EXEC;SUNIONSTORE {a}2 {a}1', '+OK +QUEUED +QUEUED *2 :1'],
  ['MULTI;INCR a;MSET b 1 c 2;EXEC;RENAME a d', '+OK +QUEUED +QUEUED *2 +OK'],
  ['MSET a 1 b 2;MGET a b;EXISTS b c;DEL a b;EXISTS a b;GET a', '+OK *2 :1 :2 :0 $-1'],
  ['WATCH a;WATCH {a}2;GET a;MULTI;INCR a;EXEC', '+OK +OK $-1 +OK +QUEUED *1'],
  ['WATCH a;MULTI;GET b;GET c;EXEC', '+OK +OK +QUEUED +QUEUED *2'],
  ['WATCH a;INCR a;MULTI;INCR b;EXEC;GET b;MULTI;INCR b;EXEC', '+OK :1 +OK +QUEUED *-1 $-1 +OK +QUEUED *1'],
])('%s takes only lanes', async (requests, words) => {
  const {proxy, port} = await start()
  const count = requests.split(';').length
  expect(await firstWords(await connectTo(port, 'PING'), requests, count)).toBe(words)
  expect([proxy.counts.laneRequests, proxy.counts.retries]).toEqual([count, 0])
})

test('a script over several buckets takes a lane, also in a transaction', async () => {
  const {proxy, port, admin} = await start()
  const source = "return redis.call('INCR', KEYS[1]) + redis.call('INCR', KEYS[2])"
  const call = `EVALSHA ${sha1(source)} 2 a b`
  await pipeline(admin, ['SCRIPT', 'LOAD', source])
  const replies = await pipeline(await connectTo(port, 'PING'), call, 'MULTI', call, 'EXEC')
  expect([replies, proxy.counts.laneRequests]).toEqual([['2', 'OK', 'QUEUED', ['4']], 4])
})

test('requests over several buckets follow the setting spread-transactions at once', async () => {
  const {port, admin} = await start()
  const client = await connectTo(port, 'MSET a 1 b 1')
  await pipeline(admin, 'CONFIG SET spread-transactions refuse')
  expect(await firstWords(client, 'RENAME a c', 1)).toBe('-CROSSSLOT')
  await pipeline(admin, 'CONFIG SET spread-transactions split')
  expect(await pipeline(client, 'MSET a 2 b 2', 'MGET a b c')).toEqual(['OK', ['2', '2', null]])
})

describe.each([
  ['a transaction that arrives in pieces', ['MULTI', 'INCR a2', 'EXEC']],
  ['a command without keys in the transaction', ['MULTI;PING;INCR a2;EXEC']],
  ['a second watched bucket', ['WATCH a3', 'MULTI;INCR a2;EXEC']],
  ['a setting', ['PING;CLIENT SETNAME shop', 'MULTI;INCR a2;EXEC']],
  ['another database in between', ['SELECT 1;GET a;SELECT 0', 'MULTI;INCR a2;EXEC']],
  ['a refused request', ['GET b', 'MULTI;INCR a2;EXEC']],
])('a watch leaves its lane for %s', (_, steps) => {
  /** Another client changes the watched key before the step with this index. Returns whether the transaction ran. */
  async function runs(changedAt: number): Promise<boolean> {
    const {proxy, port, admin} = await start()
    const client = await connectTo(port, 'AUTH app pw', 'WATCH a')
    expect(proxy.counts.laneRequests).toBe(1)
    for (const [i, step] of steps.entries()) {
      if (i === changedAt) await pipeline(admin, 'INCR a')
      await firstWords(client, step, step.split(';').length)
    }
    return (await pipeline(admin, 'GET a2'))[0] === '1'
  }

  test('and notices a change at any moment, and only a change', async () => {
    for (const i of steps.keys()) expect(await runs(i)).toBe(false)
    expect(await runs(-1)).toBe(true)
  })
})

test('UNWATCH ends a watch on a lane', async () => {
  const {port, admin} = await start()
  const client = await connectTo(port, 'WATCH a', 'UNWATCH')
  await pipeline(admin, 'INCR a')
  expect(await pipeline(client, 'MULTI', 'INCR a', 'EXEC')).toEqual(['OK', 'QUEUED', ['2']])
})

test('a watch outlasts the time after which a lane is idle, and is lost with its tunnel', async () => {
  const {proxy, port} = await start()
  const [client, idle] = [await connectTo(port, 'WATCH a'), await connectTo(port, 'GET a')]
  const [endpoint] = proxy.nodes.endpoints.values()
  await waitFor('the other lane has closed', () => {
    proxy.clock.nowMs += 200
    return endpoint!.laneCount === 1
  })
  expect(await pipeline(client, 'MULTI', 'INCR a', 'EXEC', 'WATCH a')).toEqual(['OK', 'QUEUED', ['1'], 'OK'])
  proxy.cutsAt = ':777'
  await pipeline(idle, 'INCRBY a2 777')
  expect(await firstWords(client, 'MULTI;INCR a;EXEC', 3)).toBe('+OK +QUEUED *-1')
})

test('a watched transaction that CLIENT PAUSE holds runs afterwards', async () => {
  const {port, admin} = await start()
  const client = await connectTo(port, 'WATCH a')
  await pipeline(admin, 'CLIENT PAUSE 60000 WRITE')
  const replies = pipeline(client, 'MULTI', 'INCR a', 'INCR b', 'EXEC')
  await waitFor('it is paused', async () => (await admin.call('INFO', 'clients')).includes('blocked_clients:1'))
  await pipeline(admin, 'CLIENT UNPAUSE')
  expect(await replies).toEqual(['OK', 'QUEUED', 'QUEUED', ['1', '1']])
})

test.each([
  ['a wrong number of arguments', 'INCR a x', '-ERR'],
  ['a key that its user lacks', 'SET b{a} 1', '-NOPERM'],
])('a transaction with %s writes nothing', async (_, line, error) => {
  const {port, admin} = await start()
  const client = await connectTo(port, 'AUTH app pw')
  expect(await firstWords(client, `MULTI;INCR a;${line};EXEC;GET a`, 5)).toBe(`+OK +QUEUED ${error} -EXECABORT $-1`)
  expect(await firstWords(client, 'MSET a 1 b{a} 1;MSET a 1 b 1', 2)).toBe('-NOPERM -NOPERM')
  expect(await pipeline(admin, 'DBSIZE')).toEqual(['0'])
})

const PUSHES = Array.from({length: 20}, (_, i) => `RPUSH a${i % 10} x`)

test.each([
  ['a transaction', ['MULTI', 'INCRBY a 777', 'EXEC'], ['OK', 'QUEUED', ['777']]],
  [
    'a transaction over two buckets',
    ['MULTI', 'INCRBY a 777', 'INCR b', 'EXEC'],
    ['OK', 'QUEUED', 'QUEUED', ['777', '1']],
  ],
  ['a watched transaction', ['WATCH b', 'MULTI', 'INCRBY a 777', 'EXEC'], ['OK', 'OK', 'QUEUED', ['777']]],
  ['a script', [`EVALSHA ${sha1("return redis.call('INCRBY', KEYS[1], 777)")} 1 a`], ['777']],
  ['a bundle', [...PUSHES, 'INCRBY a 777'], [...PUSHES.map((_, i) => (i < 10 ? '1' : '2')), '777']],
])('%s whose reply is lost with the tunnel runs once', async (_, requests, replies) => {
  const {proxy, port, admin} = await start()
  const client = await connectTo(port, 'PING')
  await pipeline(admin, ['SCRIPT', 'LOAD', "return redis.call('INCRBY', KEYS[1], 777)"])
  proxy.cutsAt = ':777'
  expect(await pipeline(client, ...requests)).toEqual(replies)
  expect([proxy.cutsAt, ...(await pipeline(admin, 'GET a'))]).toEqual([null, '777'])
})

/** Returns how often a script has run that answers with the text of a hand-back. */
async function runsOfImpostor(steps: number): Promise<unknown> {
  const {proxy, port, admin} = await start()
  const source = `redis.call('INCR', KEYS[1]) for i = 1, ${steps} do end return {err = '${HAND_BACK_WORD} now'}`
  await pipeline(admin, ['SCRIPT', 'LOAD', source])
  const client = await connectTo(port, 'PING')
  expect(await client.call('EVALSHA', sha1(source), 1, 'a')).toBe(`-${HAND_BACK_WORD} now\r\n`)
  expect(proxy.counts.laneRequests + proxy.counts.retries).toBeGreaterThan(0)
  return (await pipeline(admin, 'GET a'))[0]
}

test.each([1, 10_000_000])('a script of %i steps that returns the text of a hand-back runs once', async (steps) => {
  expect(await runsOfImpostor(steps)).toBe('1')
})

test('with the planted bug of believing such a script, it runs twice', async () => {
  const {send} = Lane.prototype
  const planted = vi.spyOn(Lane.prototype, 'send').mockImplementation(function (this: Lane, name) {
    send.call(this, name)
    this.session = ''
  })
  onTestFinished(() => planted.mockRestore())
  expect(await runsOfImpostor(1)).toBe('2')
})

test('a script that its user may not run gets the error of a node', async () => {
  const {port, admin} = await start()
  await pipeline(admin, ['SCRIPT', 'LOAD', 'return 1'])
  const client = await connectTo(port, 'AUTH app pw')
  expect(await firstWords(client, `EVALSHA ${sha1('return 1')} 1 b;INCR b;EVALSHA ${sha1('')} 1 a`, 3)).toBe(
    '-NOPERM -NOPERM -NOSCRIPT',
  )
})

test('the requests after a script see what it has written to another bucket', async () => {
  const {port, admin} = await start()
  const source = "redis.call('INCR', KEYS[1]) return redis.call('INCR', 'b')"
  await pipeline(admin, ['SCRIPT', 'LOAD', source])
  const replies = await pipeline(await connectTo(port, 'PING'), `EVALSHA ${sha1(source)} 1 a`, 'GET a', 'GET b')
  expect(replies).toEqual(['1', '1', '1'])
})

test('a long pipeline of pushes is one transaction, unless one of them is refused', async () => {
  const {port, admin} = await start()
  const client = await connectTo(port, 'AUTH app pw', 'SET a3 text')
  const words = (length: number): string =>
    PUSHES.map((_, i) => (i % 10 === 3 ? '-WRONGTYPE' : `:${length + (i < 10 ? 1 : 2)}`)).join(' ')
  const transactions = async (): Promise<string | undefined> =>
    /cross_bucket_transactions:(\d+)/.exec(await admin.call('INFO', 'everything'))?.[1]
  expect(await firstWords(client, PUSHES.join(';'), 20)).toBe(words(0))
  expect(await transactions()).toBe('1')
  expect(await firstWords(client, `RPUSH b x;${PUSHES.join(';')};CLIENT REPLY SKIP;GET a;PING`, 22)).toBe(
    `-NOPERM ${words(2)} +PONG`,
  )
  expect(await transactions()).toBe('1')
})

test.each(['BRPOP q 0', 'BRPOP other q 0'])('%s is served between the pushes of a long pipeline', async (pop) => {
  const {port, admin} = await start()
  const popped = pipeline(await connectTo(port), pop)
  await waitFor('it has blocked', async () => (await admin.call('INFO', 'clients')).includes('blocked_clients:1'))
  await pipeline(await connectTo(port, 'PING'), ...PUSHES, 'LPUSH q a', 'RPUSH elsewhere x', 'LPUSH q b', 'LTRIM q 0 0')
  expect(await popped).toEqual([['q', 'a']])
})

test('CLIENT LIST, MONITOR, the slow log and CLIENT KILL know the client of a lane', async () => {
  const {proxy, port, admin} = await start()
  const client = await connectTo(port, 'CLIENT SETNAME shop')
  const address = /addr=(\S+)/.exec(await client.call('CLIENT', 'INFO'))![1]!
  await pipeline(admin, 'CONFIG SET slowlog-log-slower-than 0')
  const monitor = await connectTo(port, 'MONITOR')
  await pipeline(client, 'INCR a')
  expect(proxy.counts.laneRequests).toBe(1)
  expect(String(await monitor.reply())).toContain(`[0 ${address}] "INCR" "a"`)
  expect(JSON.stringify(await pipeline(admin, 'SLOWLOG GET 100'))).toContain(`["INCR","a"],"${address}","shop"`)
  await waitFor('its last command shows', async () => /name=shop .* cmd=incr /.test(await admin.call('CLIENT', 'LIST')))
  expect(await admin.call('CLIENT', 'KILL', 'ADDR', address)).toBe(':1\r\n')
  expect(String(await client.untilClosed())).toBe('')
})

test('long replies of reads and writes keep their places', async () => {
  const {port, admin} = await start()
  const value = 'x'.repeat(3_000_000)
  await pipeline(admin, ['SET', 'a', value])
  const replies = await pipeline(await connectTo(port), 'INCR b', 'GET a', 'INCR c', 'GETDEL a', 'INCR b', 'GET a')
  expect(replies.map((reply) => reply === value || reply)).toEqual(['1', true, '1', true, '2', null])
})

test('without the permission for tunnels the proxy says so, and serves its clients', async () => {
  const {port, warnings} = await start('+@all -@dangerous')
  expect(await pipeline(await connectTo(port), 'INCR a', 'INCR b')).toEqual(['1', '1'])
  expect(warnings).toEqual([expect.stringContaining('+kvbatch|tunnel')])
})

test('an idle lane closes, and the next request opens another', async () => {
  const {proxy, port} = await start()
  const client = await connectTo(port, 'INCR a')
  const [endpoint] = proxy.nodes.endpoints.values()
  expect(endpoint!.laneCount).toBe(1)
  await waitFor('the lane has closed', () => {
    proxy.clock.nowMs += 200
    return endpoint!.laneCount === 0
  })
  expect(await pipeline(client, 'INCR a')).toEqual(['2'])
})

test("a new client gets the node's error at maxclients", async () => {
  const {port, admin} = await start()
  await pipeline(admin, 'CONFIG SET maxclients 2')
  const client = await connectTo(port)
  client.write(encodeCommand(['PING']))
  expect(String(await client.untilClosed())).toBe('-ERR max number of clients reached\r\n')
})
