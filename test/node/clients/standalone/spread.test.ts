/**
 * The spread database of three nodes, as an ordinary client of one of them sees it.
 *
 * @module-tag ci
 */
import {hash} from 'node:crypto'
import {afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test} from 'vitest'
import * as rules from '../../../../src/protocol/spread-rules.ts'
import {DatabaseNodes} from '../../../support/database-nodes.ts'
import {waitFor} from '../../../support/wait.ts'
import {connectTo} from '../../live-node.ts'
import type {RunningNode} from '../../../../src/node/options.ts'
import {callOnce, type Arg, type RawConnection} from '../../../support/raw-connection.ts'
import {NAMES, NEIGHBOUR, send, untilHeard, type Line, scanAll} from './spread-support.ts'

const cluster = new DatabaseNodes()
let client: RawConnection

const call = async (line: Line, connection = client): Promise<unknown> => (await send(connection, line))[0]
const fill = (): Promise<unknown> => call(['MSET', ...NAMES.flatMap((name) => [name, name])])

async function open(node: number, ...setup: Line[]): Promise<RawConnection> {
  const connection = await connectTo(cluster.nodes[node]!.standalone!.port)
  await send(connection, ...setup)
  return connection
}

beforeAll(() => cluster.start(3, {spread: 0}), 60_000)
afterAll(() => cluster.stop())
beforeEach(async () => {
  client = await open(1, 'FLUSHALL', 'CONFIG SET spread-transactions atomic')
})

test.each([0, 1])('a transaction in database %i gets OOM only if its master is full', async (database) => {
  const [master, other] = [await cluster.masterOf(1), await cluster.otherThanMasterOf(1)]
  const limit = (node: RunningNode, bytes: number): Promise<unknown> =>
    callOnce(node.address.port, 'CONFIG', 'SET', 'maxmemory', String(bytes))
  const transact = async (node: RunningNode): Promise<unknown[]> =>
    send(await open(cluster.nodes.indexOf(node), `SELECT ${database}`), 'MULTI', `INCR ${NEIGHBOUR}`, 'PING', 'EXEC')
  onTestFinished(async () => void (await Promise.all([limit(master, 0), limit(other, 0)])))
  await fill()

  await limit(other, 1)
  expect(await transact(other)).toEqual(['OK', 'QUEUED', 'QUEUED', ['1', 'PONG']])

  await limit(master, 1)
  expect((await transact(other)).at(-1)).toMatch(/^EXECABORT .*OOM/)
  expect((await transact(master)).join()).toMatch(/^OK,OOM .*,EXECABORT /)
  expect(await send(client, `SELECT ${database}`, `GET ${NEIGHBOUR}`)).toEqual(['OK', '1'])
})

describe('keys', () => {
  test('both ports show the same key, and each node is master of some', async () => {
    await fill()
    const ask = (...args: Arg[]): Promise<string[]> =>
      Promise.all(cluster.nodes.map(({address}) => callOnce(address.port, ...args)))
    expect(await ask('GET', 'key:7')).toContain('$5\r\nkey:7\r\n')
    expect((await ask('DBSIZE')).map((size) => Number(size.slice(1)) > 50)).toEqual([true, true, true])
  })

  test('a pipeline keeps the order of its replies, and of its requests for one key', async () => {
    const lines = Array.from({length: 3_000}, (_, i) => (i % 500 === 0 ? 'PING' : `INCR n:${i % 7}`))
    const counts = new Map<string, number>()
    const wanted = lines.map((line) =>
      line === 'PING' ? 'PONG' : String(counts.set(line, (counts.get(line) ?? 0) + 1).get(line)),
    )
    expect(await send(client, ...lines)).toEqual(wanted)
  })

  test('requests that arrive together with the SELECT of this database find their buckets', async () => {
    const names = NAMES.slice(0, 12)
    for (const node of [0, 1, 2]) {
      const replies = await send(await open(node, 'SELECT 1'), 'SELECT 0', ...names.map((name) => `INCR ${name}`))
      expect(replies).toEqual(['OK', ...names.map(() => String(node + 1))])
    }
  })

  test('six commands work across buckets, in both protocols', async () => {
    const lines = ['MSET a 1 b 2 c 3 a 4', 'MGET c x a b a', 'EXISTS a x a b', 'TOUCH a b x', 'DEL a a x', 'UNLINK b c']
    const wanted = ['OK', ['3', null, '4', '2', '4'], '3', '2', '1', '2']
    expect(await send(client, ...lines)).toEqual(wanted)
    const newer = await open(0, 'HELLO 3')
    expect(await send(newer, ...lines)).toEqual(wanted)
    expect(await newer.call('MGET', 'a', 'b')).toBe('*2\r\n_\r\n_\r\n')
  })

  test('other requests over several buckets keep their places in a pipeline, whether they run or are refused', async () => {
    const lines = [
      'SET a 1',
      'RENAME a b',
      'MSETNX x 1 y 2',
      'MSET x 1 y',
      'BLPOP p q 0.01',
      'MSETNX {t}x 1 {t}y 2',
      'GET a',
    ]
    const arity = "ERR wrong number of arguments for 'mset' command"
    const refused = rules.ERR_CROSSING_REFUSED
    expect(await send(client, ...lines)).toEqual(['OK', 'OK', '1', arity, null, '1', null])
    await send(client, 'FLUSHDB', 'CONFIG SET spread-transactions refuse')
    expect(await send(client, ...lines)).toEqual(['OK', refused, refused, arity, refused, '1', '1'])
  })

  test('large values and long reads before a write keep their places', async () => {
    const [large, long] = ['L'.repeat(3_000_000), 'l'.repeat(100_000)]
    await send(client, ['MSET', 'a', large, 'b', long, 'c', long])
    const replies = await send(client, 'MGET c a', 'GET b', 'SET b 1', 'GET c', 'SET c 2', 'MGET b c')
    expect(replies).toEqual([[long, large], long, 'OK', long, 'OK', ['1', '2']])
  })

  test('a request may name a million keys, and keeps its place in a pipeline', async () => {
    const names = Array.from({length: 1_000_000}, (_, i) => `key:${i}`)
    await fill()
    const replies = await send(client, 'GET key:7', ['DEL', ...names], 'SET key:7 new', 'DBSIZE')
    expect(replies).toEqual(['key:7', '300', 'OK', '1'])
  })

  test('a blocked client is served through another node, wherever its key is', async () => {
    for (const name of NAMES.slice(0, 6)) {
      const popped = call(`BLPOP ${name} 0`)
      await call(`RPUSH ${name} job`, await open(2))
      expect(await popped).toEqual([name, 'job'])
    }
  })
})

describe('the whole database', () => {
  beforeEach(async () => {
    await fill()
    await send(client, `SET ${NEIGHBOUR} near EX 1000`, 'SELECT 1', 'MSET own 1 other 2', 'SELECT 0')
  })
  const all = [...NAMES, NEIGHBOUR].sort()

  test('DBSIZE, KEYS, SCAN, RANDOMKEY and INFO cover all nodes, and no other database', async () => {
    expect(await call('DBSIZE')).toBe('301')
    expect(((await call('KEYS *')) as string[]).sort()).toEqual(all)
    expect(await scanAll(client)).toEqual(all)
    expect(await scanAll(client, '0', 'MATCH', 'key:29?', 'TYPE', 'string')).toEqual(NAMES.slice(290))
    const drawn = new Set(await send(client, ...new Array<string>(30).fill('RANDOMKEY')))
    expect(drawn.size).toBeGreaterThan(10)
    expect(all).toEqual(expect.arrayContaining([...drawn]))
    expect(await call('INFO keyspace')).toMatch(/db0:keys=301,expires=1,.*\r\ndb1:keys=2,/)
  })

  test('a cursor of another kind starts again, and one that is no number is refused', async () => {
    expect(await call('SCAN 0 MATCH key:7 COUNT 1000')).toEqual(['0', ['key:7']])
    expect(await scanAll(client, '123456789')).toEqual(all)
    expect(await call('SCAN nope')).toBe('ERR invalid cursor')
  })

  test('FLUSHDB leaves the other databases, and theirs leaves this one', async () => {
    const lines = ['SELECT 1', 'FLUSHDB', 'SET own 1', 'SELECT 0', 'DBSIZE', 'FLUSHDB', 'DBSIZE', 'RANDOMKEY']
    const replies = await send(client, ...lines, 'SELECT 1', 'KEYS *')
    expect(replies.slice(4)).toEqual(['301', 'OK', '0', null, 'OK', ['own']])
  })

  test('FLUSHALL in a transaction or script empties all databases', async () => {
    const replies = await send(
      client,
      'MULTI',
      'FLUSHALL',
      'SET a 1',
      'KEYS *',
      'EXEC',
      'SELECT 1',
      'DBSIZE',
      'SET b 1',
    )
    expect(replies.slice(4, 7)).toEqual([['OK', 'OK', ['a']], 'OK', '0'])
    const script = ['EVAL', "redis.call('FLUSHALL') return redis.call('DBSIZE')", 0]
    expect(await send(client, 'SELECT 0', script, 'SELECT 1', 'DBSIZE')).toEqual(['OK', '0', 'OK', '0'])
  })

  test('a client cannot send the commands with which nodes flush', async () => {
    for (const words of [['DBFLUSH'], ['DBCLEAR', '0', 'ALL', '']]) {
      const script = "redis.call('GET', 'a') redis.call('GET', 'b') return redis.call(unpack(ARGV))"
      await send(client, words, ['EVAL', script, 0, ...words], 'MULTI', 'GET a', 'GET b', words, 'EXEC')
    }
    expect(await call('DBSIZE')).toBe('301')
  })

  test('MIGRATE takes keys of any buckets, and keeps those that the target refuses', async () => {
    const target = ['MIGRATE', '127.0.0.1', cluster.nodes[2]!.standalone!.port, '', 2, 5000]
    const other = await open(0, 'SELECT 2', 'SET key:3 taken')
    await call('PEXPIRE key:2 100000')
    expect(await call([...target, 'KEYS', 'no', 'none'])).toBe('NOKEY')
    expect(await call([...target, 'WRONG', 'KEYS', 'key:1', 'key:2'])).toBe('ERR syntax error')
    expect(await call([...target, 'KEYS', 'key:1', 'key:2', 'key:1', 'no', 'key:3'])).toMatch(/^ERR Target .* BUSYKEY/)
    expect(await call([...target, 'COPY', 'REPLACE', 'KEYS', 'key:3', 'key:4'])).toBe('OK')
    const names = 'MGET key:1 key:2 key:3 key:4'
    expect(await call(names)).toEqual([null, null, 'key:3', 'key:4'])
    expect(await call(names, other)).toEqual(['key:1', 'key:2', 'key:3', 'key:4'])
    expect(Number(await call('PTTL key:2', other))).toBeGreaterThan(50_000)
  })

  test('MOVE and SWAPDB work between it and an ordinary database', async () => {
    const moves = ['MOVE key:1 1', 'SELECT 1', 'MOVE own 0', ['SET', '{1}x', '1'], 'MOVE {1}x 0']
    expect(await send(client, ...moves)).toEqual(['1', 'OK', '1', 'OK', rules.reservedName(1)])
    const swaps = ['SWAPDB 0 1', 'MGET own key:2', 'SELECT 0', 'MGET own key:1', 'SWAPDB 0 1']
    expect(await send(client, ...swaps)).toEqual(['OK', ['1', 'key:2'], 'OK', [null, 'key:1'], 'OK'])
  })

  test('WAIT counts the replicas of all buckets', async () => {
    expect(await call('WAIT 1 0')).toBe('1')
  })
})

test('KEYS, DBSIZE, RANDOMKEY and FLUSHDB never meet half of a RENAME', async () => {
  const renamer = await open(2, 'SET a 1')
  let isOver = false
  const renaming = (async () => {
    while (!isOver) await send(renamer, 'RENAME a b', 'RENAME b c', 'RENAME c a')
  })()
  try {
    const name = expect.stringMatching(/^[abc]$/)
    for (let i = 0; i < 10; i++) {
      expect(await send(client, 'KEYS *', 'DBSIZE', 'RANDOMKEY')).toEqual([[name], '1', name])
      expect(await send(client, 'FLUSHDB', 'EXISTS a b c', 'SET a 1')).toEqual(['OK', '0', 'OK'])
    }
  } finally {
    isOver = true
    await renaming
  }
})

describe('transactions and scripts', () => {
  test('those of one bucket run as ever, with WATCH', async () => {
    const other = await open(2)
    for (const tag of 'abcd') {
      await send(client, `WATCH {${tag}}n`)
      const lines = ['MULTI', `INCR {${tag}}n`, `INCR {${tag}}m`, 'EXEC']
      expect((await send(other, ...lines)).at(-1)).toEqual(['1', '1'])
      expect((await send(client, ...lines)).at(-1)).toBeNull()
      expect(await call(['EVAL', `return redis.call('INCR', '{${tag}}m')`, 1, `{${tag}}n`])).toBe('2')
    }
  })

  test('the setting can refuse one over several buckets, or split it', async () => {
    const lines = ['MULTI', 'MSET a 1 b 2', 'INCR a', 'PING', 'LPUSH b x', 'MGET b c a', 'EXEC']
    await call('CONFIG SET spread-transactions refuse')
    expect((await send(client, ...lines, 'DBSIZE')).slice(-2)).toEqual([rules.ERR_CROSSING_REFUSED, '0'])
    await call('CONFIG SET spread-transactions split')
    expect((await send(client, ...lines)).at(-1)).toEqual([
      'OK',
      '2',
      'PONG',
      expect.stringMatching(/^WRONGTYPE/),
      ['2', null, '2'],
    ])
    // These cannot be split, so they stay atomic.
    expect((await send(client, 'WATCH a', 'MULTI', 'INCR c', 'EXEC')).at(-1)).toEqual(['1'])
    expect((await send(client, 'MULTI', 'INCR a', 'RENAME a c', 'EXEC', 'GET c')).slice(-2)).toEqual([['3', 'OK'], '3'])
  })

  test('a script reaches undeclared keys and the whole database, unless the setting refuses that', async () => {
    const script = (source: string, ...keys: string[]): Promise<unknown> => call(['EVAL', source, keys.length, ...keys])
    await fill()
    expect(await script("return redis.call('GET', 'key:1')")).toBe('key:1')
    expect(await script("redis.call('DEL', 'key:2') return redis.call('DBSIZE')", 'a')).toBe('299')
    expect((await send(client, 'MULTI', 'FLUSHDB', 'SET a 1', 'KEYS *', 'EXEC')).at(-1)).toEqual(['OK', 'OK', ['a']])
    await call('CONFIG SET spread-transactions refuse')
    expect(await script("return redis.call('GET', 'a')")).toContain('declare a key')
    expect(await script("return redis.call('GET', 'b')", 'a')).toContain('same slot')
    expect(await script("return redis.call('FLUSHDB')", 'a')).toContain('FLUSHDB cannot be part')
    expect((await send(client, 'MULTI', 'KEYS *', 'EXEC')).at(-1)).toBe(rules.needsAllBuckets('keys'))
  })
})

describe('the other databases', () => {
  test('no request, script, transaction or pattern reaches their keys', async () => {
    await send(client, 'SELECT 1', 'SET secret 1', 'SELECT 0', `RPUSH ${NEIGHBOUR} secret`)
    const lines: Line[] = [
      'GET {1}secret',
      'MSET a 1 {1}secret 2',
      'DEL a {1}secret',
      ['EVAL', "return redis.call('GET', '{1}secret')", 1, NEIGHBOUR],
      `SORT ${NEIGHBOUR} BY nosort GET {1}*`,
      `SORT ${NEIGHBOUR} BY {1}*`,
      `COPY ${NEIGHBOUR} {1}secret REPLACE`,
    ]
    for (const line of lines) expect((await send(client, 'GET b', line))[1]).toContain(rules.reservedName(1))
    expect((await send(client, 'MULTI', 'DEL {1}secret', 'EXEC')).at(-1)).toContain('no key may begin with {1}')
    await call(['EVAL', "redis.call('SELECT', 1) return redis.call('DEL', 'secret')", 1, NEIGHBOUR])
    expect(await send(client, 'EXISTS a', 'SELECT 1', 'GET secret')).toEqual(['0', 'OK', '1'])
  })

  test('its own tag and higher numbers are ordinary names', async () => {
    expect(await send(client, 'MSET {0}a 1 {16}a 2 {01}a 3', 'DBSIZE', 'KEYS {0}*')).toEqual(['OK', '3', ['{0}a']])
  })

  test('a user stays in its database and its keys', async () => {
    await call('ACL SETUSER cache on nopass ~key:* +@all db=0')
    await fill()
    const user = await open(0, 'AUTH cache x')
    const replies = await send(user, 'GET key:1', 'MGET key:2 key:3', 'DEL key:1 other', 'SELECT 1', 'GET key:1')
    expect(replies).toEqual([
      'key:1',
      ['key:2', 'key:3'],
      expect.stringMatching(/^NOPERM/),
      expect.stringMatching(/^NOPERM/),
      'key:1',
    ])
  })

  test('EVALSHA finds a script on every master right after its EVAL', async () => {
    for (const first of NAMES.slice(0, 4)) {
      const source = `return KEYS[1] -- é ${first}`
      const [sha, names] = [hash('sha1', source), NAMES.slice(10, 20)]
      await call(['EVAL', source, 1, first])
      expect((await send(client, 'MULTI', `EVALSHA ${sha} 1 a`, 'EXEC')).at(-1)).toEqual(['a'])
      expect(await send(client, ...names.map((name) => `EVALSHA_RO ${sha} 1 ${name}`))).toEqual(names)
      expect((await send(client, 'SCRIPT FLUSH', `EVALSHA ${sha} 1 a`))[1]).toMatch(/^NOSCRIPT/)
    }
  })

  test('a second one cannot be spread', async () => {
    expect(await callOnce(cluster.nodes[0]!.address.port, 'KVSPREAD', 1, 'checking')).toContain('can have only one')
  })
})

describe('listeners hear all nodes', () => {
  const names = NAMES.slice(100, 130)
  const write = (): Promise<unknown> => send(client, ...names.map((name) => `SET ${name} 1`))

  test('keyspace notifications', async () => {
    await call('CONFIG SET notify-keyspace-events KA')
    const listener = await open(0, 'PSUBSCRIBE __keyspace@0__:*')
    await waitFor('all nodes know', async () => (await call('PUBSUB NUMPAT')) === '1')
    await send(client, 'SELECT 1', 'SET hidden 1', 'SELECT 0')
    await write()
    expect(
      await untilHeard(
        listener,
        names.map((name) => `__keyspace@0__:${name}`),
      ),
    ).not.toContain('hidden')
    await call(['CONFIG', 'SET', 'notify-keyspace-events', ''])
  })

  test('tracking of the keys that were read', async () => {
    const cache = await open(0, 'HELLO 3', 'CLIENT TRACKING ON', ['MGET', ...names])
    await write()
    expect(await untilHeard(cache, names)).toContain('invalidate')
  })

  const READS: [string, Line[]][] = [
    ['MGET', [['MGET', ...names]]],
    ['transaction', ['MULTI', ...names.map((name) => `GET ${name}`), 'EXEC']],
  ]
  test.each(
    READS.flatMap(([name, reads]) => ['atomic', 'split'].map((mode): [string, string, Line[]] => [name, mode, reads])),
  )('CLIENT CACHING covers all of one %s in the mode %s, and no later request', async (_, mode, reads) => {
    await call(`CONFIG SET spread-transactions ${mode}`)
    const cache = await open(
      0,
      'HELLO 3',
      'CLIENT TRACKING ON OPTIN',
      'CLIENT CACHING YES',
      ...reads,
      'MGET {a}late {b}late',
    )
    await call('MSET {a}late 1 {b}late 1')
    await write()
    expect(await untilHeard(cache, names)).not.toContain('late')
  })

  test('a SELECT that makes BCAST hear other masters gets its reply', async () => {
    const cache = await open(0, 'HELLO 3', 'CLIENT TRACKING ON BCAST')
    cache.write('SELECT 1\r\nSELECT 0\r\nECHO last\r\n')
    expect((await untilHeard(cache, ['last'])).match(/\+OK/g)).toHaveLength(2)
  })

  test('an invalidation does not overtake a reply that waits for another master', async () => {
    for (const name of names) {
      await call(['SET', name, 'cached'])
      const cache = await open(0, 'HELLO 3', 'CLIENT TRACKING ON')
      cache.write(`INCR a\r\nINCR b\r\nINCR c\r\nGET ${name}\r\nSET ${name} new\r\n`)
      expect(await untilHeard(cache, ['cached', name])).toMatch(/cached.*invalidate/s)
    }
  })

  test.each([
    ['MONITOR', ['MONITOR']],
    ['BCAST', ['HELLO 3', 'CLIENT TRACKING ON BCAST PREFIX key:']],
  ])('%s', async (_, setup) => {
    const listener = await open(0, ...setup)
    // It hears of another node's writes once that node knows of it.
    await waitFor('it has heard of all', async () => {
      await write()
      await listener.tryBytes(100)
      const heard = listener.takeAll().toString()
      return names.every((name) => heard.includes(name))
    })
  })
})
