/** A request that is sent twice under one number happens once. */
import {expect, test, describe} from 'vitest'
import {Stage} from '../../server-support.ts'
import {dropReceipt} from '../../../../src/core/routing/older/receipt-keys.ts'
import {tagBucket} from '../../../../src/base/database-tag.ts'

const CLIENT = '0123456789abcdef:7'
const NAME = `kv:receipt:{0}${CLIENT}`
const LARGE = 'v'.repeat(100_000)

/** The last reply to these lines, in a new session of the same client. */
function attempt(stage: Stage, request: number | null, lines: readonly string[], isWatchLost = false): unknown {
  const client = stage.connect()
  client.session.database = 0
  client.session.attempt =
    request === null ? null : {client: CLIENT, request, waitedMs: 0, isWatchLost, isRecalled: false}
  return lines.map((line) => client.call(...line.split(' '))).at(-1)
}

const TRANSACTION = ['MULTI', 'BLPOP q 0', 'EXEC']

test.each([[['BLPOP q 0']], [['LPOP q']], [["EVAL return(redis.call('lpop','q')) 0"]], [TRANSACTION]])(
  '%j',
  (lines) => {
    const stage = new Stage()
    attempt(stage, null, ['RPUSH q a b c'])
    const reply = attempt(stage, 1, lines)
    // Not even a master that takes no writes may say that it was not done.
    stage.engine.minReplicas = 1
    expect(attempt(stage, 1, lines)).toEqual(reply)
    stage.engine.minReplicas = 0
    expect(attempt(stage, 2, lines)).not.toEqual(reply)
    expect(attempt(stage, null, ['MULTI', 'LLEN q', 'DBSIZE', 'EXEC'])).toEqual([1, 1])
  },
)

test('a transaction whose watches are lost has its reply if it was done, and else fails', () => {
  const stage = new Stage()
  const lines = ['MULTI', 'INCR n', 'EXEC']
  expect(attempt(stage, 1, lines)).toEqual([1])
  expect(attempt(stage, 1, lines, true)).toEqual([1])
  expect(attempt(stage, 2, lines, true)).toBeNull()
})

test.each(['allkeys-random', 'volatile-ttl'] as const)('neither FLUSHDB nor %s takes a fresh receipt', (policy) => {
  const stage = new Stage()
  attempt(stage, null, ['SET n 5'])
  attempt(stage, 1, ['INCR n'])
  attempt(stage, null, ['FLUSHDB'])
  Object.assign(stage.engine.eviction, {policy, maxBytes: 1})
  stage.engine.eviction.makeRoom()
  expect(attempt(stage, 1, ['INCR n'])).toBe(6)
})

/** An empty database with the receipt of request 1, whose reply is LARGE. */
function withReceipt(stage = new Stage()): Stage {
  attempt(stage, null, [`RPUSH q ${LARGE}`])
  attempt(stage, 1, ['LPOP q'])
  expect(stage.engine.keyspace.keyCount).toBe(1)
  return stage
}

describe('a client of the cluster port', () => {
  const RESERVED = expect.stringContaining('kv reserves key names') as string

  test.each<[string, unknown]>([
    ['DBSIZE', 0],
    ['KEYS *', []],
    ['SCAN 0 COUNT 1000', ['0', []]],
    ['RANDOMKEY', null],
    [`CLUSTER COUNTKEYSINSLOT ${tagBucket(0)}`, 0],
    [`CLUSTER GETKEYSINSLOT ${tagBucket(0)} 10`, []],
    ['INFO keyspace', expect.not.stringContaining('keys=')],
    ['FLUSHALL', 'OK'],
    [`GET ${NAME}`, RESERVED],
    [`DEL {0}a ${NAME}`, RESERVED],
    [`RENAME {0}a ${NAME}`, RESERVED],
    [`OBJECT ENCODING ${NAME}`, RESERVED],
    [`EVAL return(redis.call('get',ARGV[1])) 0 ${NAME}`, RESERVED],
  ])('neither sees nor changes a receipt with %s', (line, wanted) => {
    const stage = withReceipt()
    expect(stage.connect().call(...line.split(' '))).toEqual(wanted)
    expect(attempt(stage, 1, ['LPOP q'])).toBe(LARGE)
  })

  test('cannot reach it through a pattern of SORT, and FLUSHALL takes only the keys beside it', () => {
    const stage = withReceipt()
    const client = stage.connect()
    client.call('RPUSH', '{0}l', CLIENT)
    expect(client.call('SORT', '{0}l', 'BY', 'nosort', 'GET', 'kv:receipt:{0}*')).toEqual([null])
    expect(client.call('RANDOMKEY')).toBe('{0}l')
    client.call('FLUSHALL')
    expect(client.call('DBSIZE')).toBe(0)
    expect(attempt(stage, 1, ['LPOP q'])).toBe(LARGE)
  })

  test('hears no event and no invalidation of it', () => {
    const stage = new Stage()
    const listener = stage.connect()
    listener.call('HELLO', 3)
    listener.call('CONFIG', 'SET', 'notify-keyspace-events', 'KEAn')
    listener.call('CLIENT', 'TRACKING', 'ON', 'BCAST')
    listener.call('PSUBSCRIBE', '*')
    dropReceipt(withReceipt(stage).engine, 0, CLIENT)
    stage.engine.tick(stage.now)
    expect(listener.received.toString()).toContain('{0}q')
    expect(listener.received.toString()).not.toContain('kv:receipt')
  })

  test('keeps its own keys with similar names', () => {
    const client = new Stage().connect()
    client.call('SET', 'kv:receipt:{0}order-2024-000000017', 1)
    expect(client.call('KEYS', '*')).toEqual(['kv:receipt:{0}order-2024-000000017'])
  })
})

test('a receipt goes when its own reply is confirmed, not an earlier one', () => {
  const {engine} = withReceipt()
  dropReceipt(engine, 0, CLIENT, 0)
  expect(engine.keyspace.keyCount).toBe(1)
  dropReceipt(engine, 0, CLIENT, 1)
  expect(engine.keyspace.keyCount).toBe(0)
})

test('a receipt that is never confirmed loses its reply after a minute, and still stops a second run', () => {
  const stage = withReceipt()
  const wait = (seconds: number): void => {
    for (let i = 0; i < 10 * seconds; i++) stage.engine.tick((stage.now += 100))
  }
  attempt(stage, null, ['RPUSH q next'])
  wait(50)
  expect(attempt(stage, 1, ['LPOP q'])).toBe(LARGE)
  wait(20)
  expect(attempt(stage, 1, ['LPOP q'])).toMatch(/^-ERR outcome unknown/)
  expect(attempt(stage, null, ['LLEN q'])).toBe(1)
})
