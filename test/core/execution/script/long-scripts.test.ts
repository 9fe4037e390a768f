/** Scripts that outlast their first run: they give what short ones give, hold only their bucket, and can be killed. */
import {afterEach, beforeEach, describe, expect, test} from 'vitest'
import {SCRIPT_THREADS_MAX} from '../../../../src/constants.ts'
import {DONE, PARKED, WAITING} from '../../../../src/core/execution/context.ts'
import {TestEngine, bucketOf, type Client, type Plain} from '../../support.ts'
import {HeldEngine, LOOP, SLOW, failure} from '../running/held-engine.ts'

const WRITE = "redis.call('incr', KEYS[1]) "

let subject: HeldEngine
beforeEach(() => {
  subject = new HeldEngine()
})
afterEach(() => subject.host.scriptThreads.close())

function begin(source: string, key = '{t}k'): Client {
  const client = subject.begin('EVAL', source, 1, key)
  subject.work()
  return client
}

test.each([
  'return {KEYS[1], ARGV[1], #ARGV, {true, false}, 1.5}',
  `${WRITE} return redis.call('get', KEYS[1])`,
  `${WRITE} error('no')`,
  `${WRITE} return redis.call('lpush', KEYS[1], 1)`,
  `${WRITE} redis.call('get', 'elsewhere')`,
  "return {redis.pcall('nope'), redis.pcall('get'), redis.pcall('get', {}), redis.error_reply('MINE text')}",
  "redis.setresp(3) redis.call('hset', KEYS[1], 'f', '') return redis.call('hgetall', KEYS[1])",
  "return {redis.acl_check_cmd('get', KEYS[1]), pcall(redis.acl_check_cmd, 'nope')}",
  "local t = {3, 1, 2} table.sort(t, function(a, b) redis.call('incr', KEYS[1]) return a < b end) return t",
  "return coroutine.wrap(function() coroutine.yield(redis.call('incr', KEYS[1])) end)()",
  "redis.call('set', KEYS[1], ('x'):rep(2^20) .. 'y') return redis.call('get', KEYS[1])",
  "for i = 1, 3000 do redis.call('zadd', KEYS[1], i, i) end return redis.call('zrange', KEYS[1], 0, -1)",
  "redis.log(redis.LOG_DEBUG, 'text') return cjson.decode('{\"a\":[1]}').a",
])('a long script gives and leaves what a short one does: %s', (source) => {
  const outcomes = [new TestEngine(), subject].map((one) =>
    ([2, 3] as const).map((proto) => {
      const reply = one.connect(proto).raw('EVAL', SLOW + source, 1, '{t}k', 'argument')
      return [reply.toString('latin1'), one.run('DUMP', '{t}k'), one.engine.table.byName.get('eval')!.failedCalls]
    }),
  )
  expect(outcomes[1]).toEqual(outcomes[0])
})

test('a long script runs once: its first run leaves no write, message or count', () => {
  subject.connect().run('SUBSCRIBE', 'c')
  const client = begin(`${WRITE} redis.call('publish', 'c', 'm') for i = 1, 1e7 do end`)
  expect([subject.writer.pendingBytes, subject.host.pushed.length]).toEqual([0, 0])
  client.answer()
  expect([subject.groups(), subject.host.pushed.length, subject.run('GET', '{t}k')]).toEqual([[1], 1, '1'])
  expect(subject.run('INFO', 'commandstats')).toContain('cmdstat_incr:calls=1,')
})

test('a large script with coroutines has no first run, and a long LCS takes steps', () => {
  const plain = new TestEngine()
  const source = `-- coroutine ${'.'.repeat(70_000)}\nreturn 1`
  expect([plain.client.send('EVAL', source, 0).verdict, plain.client.answer()]).toEqual([WAITING, 1])
  plain.run('MSET', '{t}a', 'xy'.repeat(500), '{t}b', 'y'.repeat(1000))
  expect([plain.client.send('LCS', '{t}a', '{t}b', 'LEN').verdict, plain.client.answer()]).toEqual([WAITING, 500])
})

test('only its bucket waits, and short scripts run elsewhere', () => {
  begin(WRITE + LOOP)
  expect(subject.connect().send('GET', '{t}other').verdict).toBe(PARKED)
  expect(subject.connect().send('EVAL', WRITE, 1, 'elsewhere').verdict).toBe(DONE)
})

test('in a database it sees its keys without their tag, and SELECT ends with it', () => {
  const client = subject.connect()
  client.session.database = 1
  const source = `${SLOW} ${WRITE} redis.call('select', 2) ${SLOW} ${WRITE} ${WRITE} return KEYS[1]`
  expect(client.run('EVAL', source, 1, 'k')).toBe('k')
  expect([client.run('GET', 'k'), client.run('SELECT', 2), client.run('GET', 'k')]).toEqual(['1', 'OK', '2'])
})

describe('a bucket that it has not declared', () => {
  test('is waited for, and held from its first use on', () => {
    subject.engine.parking.park(subject.bucket)
    const client = subject.begin('EVAL', `${SLOW} redis.call('incr', '{t}k') for i = 1, 1e7 do end return 1`, 0)
    subject.settle()
    subject.engine.parking.unpark(subject.bucket)
    subject.work()
    expect(subject.connect().send('GET', '{t}k').verdict).toBe(PARKED)
    expect([client.answer(), subject.groups()]).toEqual([1, [1]])
  })

  test('is not waited for by one that holds another', () => {
    begin(LOOP, 'elsewhere')
    const client = subject.begin('EVAL', `${SLOW} ${WRITE} redis.call('dbsize')`, 1, '{t}k')
    expect([client.answer(), subject.run('GET', '{t}k')]).toEqual([failure(/^TRYAGAIN/), null])
  })
})

describe('after busy-reply-threshold', () => {
  test('clients of its bucket get BUSY, also those that waited, and EXEC is aborted', () => {
    const [waiting, queuing] = [subject.connect(), subject.connect()]
    queuing.run('MULTI')
    queuing.run('GET', '{t}k')
    subject.run('CONFIG', 'SET', 'lua-time-limit', 100)
    begin(LOOP)
    waiting.send('GET', '{t}k')
    subject.pass(99)
    expect(subject.host.woken).toEqual([])
    subject.pass(1)
    expect(subject.host.woken).toEqual([waiting.session])
    expect(waiting.run('GET', '{t}k')).toEqual(failure(/^BUSY .*only call SCRIPT KILL or SHUTDOWN NOSAVE\.$/))
    expect(queuing.run('EXEC')).toEqual(failure(/^EXECABORT .*BUSY/))
    expect(subject.run('GET', 'elsewhere')).toBeNull()
  })

  test('SCRIPT KILL undoes it; sent earlier it waits until then', () => {
    subject.run('SET', '{t}k', 5)
    subject.groups()
    const client = begin(WRITE + LOOP)
    const killer = subject.begin('SCRIPT', 'KILL')
    subject.pass(5000)
    expect([killer.answer(), client.answer()]).toEqual(['OK', failure(/^ERR Script killed by user with SCRIPT KILL/)])
    expect([subject.run('GET', '{t}k'), subject.groups()]).toEqual(['5', []])
    expect(subject.run('SCRIPT', 'KILL')).toEqual(failure(/^NOTBUSY/))
    expect(subject.engine.scripting.runner.running.killedCount).toBe(1)
  })

  test('SCRIPT KILL spares a script that ends before it', () => {
    const client = begin('for i = 1, 1e7 do end return 1')
    const killer = subject.begin('SCRIPT', 'KILL')
    subject.settle()
    expect([client.answer(), killer.answer()]).toEqual([1, failure(/^NOTBUSY/)])
  })

  test('a function is shown by FUNCTION STATS, and only FUNCTION KILL ends it', () => {
    subject.run('FUNCTION', 'LOAD', `#!lua name=l\nredis.register_function('f', function() ${LOOP} end)`)
    const client = subject.begin('FCALL', 'f', 1, '{t}k')
    subject.work()
    subject.pass(5000)
    const running = ['name', 'f', 'command', ['FCALL', 'f', '1', '{t}k'], 'duration_ms', 5000]
    expect((subject.run('FUNCTION', 'STATS') as Plain[])[1]).toEqual(running)
    expect(subject.run('SCRIPT', 'KILL')).toEqual(failure(/^BUSY .*FUNCTION KILL/))
    expect([subject.run('FUNCTION', 'KILL'), client.answer()]).toEqual(['OK', failure('with FUNCTION KILL')])
  })
})

test('of ten endless loops some wait for a thread, and one SCRIPT KILL ends all', () => {
  const clients = Array.from({length: 10}, (_, i) => subject.begin('EVAL', WRITE + LOOP, 1, `k${i}`))
  subject.work(100)
  expect(subject.engine.keyspace.keyCount).toBe(SCRIPT_THREADS_MAX)
  subject.pass(5000)
  expect(subject.engine.scripting.runner.running.all.filter(({isOverdue}) => isOverdue)).toHaveLength(10)
  expect(subject.run('SCRIPT', 'KILL')).toBe('OK')
  for (const client of clients) expect(client.answer()).toEqual(failure('killed by user'))
  expect([subject.run('DBSIZE'), subject.run('EVAL', `${SLOW} return 1`, 0)]).toEqual([0, 1])
})

describe('it is undone', () => {
  test('at script-time-limit', () => {
    subject.run('CONFIG', 'SET', 'script-time-limit', 2000)
    const client = begin(WRITE + LOOP)
    subject.pass(2001)
    expect([client.answer(), subject.run('DBSIZE')]).toEqual([failure(/^BUSY .*script-time-limit \(2000 ms\)/), 0])
  })

  test('when the node stops', () => {
    const client = begin(WRITE + LOOP)
    subject.engine.scripting.runner.running.isStopping = true
    subject.pass(100)
    expect([client.answer(), subject.run('DBSIZE')]).toEqual([failure('the node is stopping'), 0])
  })

  test('at once when its bucket is lost, and its client is sent on', () => {
    const client = begin(WRITE + LOOP)
    const {parking, keyspace, effects} = subject.engine
    parking.abandon(bucketOf(subject, '{t}k'))
    expect([keyspace.keyCount, effects.seq[subject.bucket], subject.groups()]).toEqual([0, 0, []])
    subject.settle()
    expect(subject.sentOn).toEqual([client.session])
  })

  test.each([
    ['a string that doubles', "local s = 'x' while true do s = s .. s end"],
    ['strings', "local t = {} for i = 1, 1e9 do t[i] = (i .. string.rep('x', 2^20)):sub(2) end"],
    ['one list', 'local t = {} for i = 1, 1e9 do t[i] = i end'],
    ['one map', 'local t = {} for i = 1, 1e9 do t[-i] = i end'],
    ['a huge reply', "local t = {('x'):rep(2^20)} for i = 1, 60 do t = {t, t} end return t"],
    ['keys', "for i = 1, 1e9 do redis.call('setrange', KEYS[1] .. i, 2^24, 'x') end"],
    ['writes of one key', "local v = ('x'):rep(2^24) while true do redis.call('set', KEYS[1], v) end"],
  ])('when it takes memory without end: %s', {tags: ['release']}, (_name, source) => {
    subject.workBudget = 10_000
    expect(subject.run('EVAL', SLOW + WRITE + source, 1, '{t}k')).toEqual(failure(/^ERR not enough memory/))
    expect([subject.run('DBSIZE'), subject.run('EVAL', `${SLOW} return 1`, 0)]).toEqual([0, 1])
  })
})
