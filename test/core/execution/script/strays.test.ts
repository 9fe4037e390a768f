/** A script of the standalone port that reaches beyond its bucket keeps nothing, however it handles the error. */
import {describe, expect, test} from 'vitest'
import {RecordWriter} from '../../../../src/record/codec.ts'
import {contents} from '../../keyspace-check.ts'
import {replay} from '../../records.ts'
import {TestEngine, bucketOf, type Client} from '../../support.ts'

const WRITES = "redis.call('incr', 'k') redis.call('rpush', '{k}jobs', 1) redis.call('publish', 'news', 1)"
const STRAY = "'set', 'other', 1"

/** What the script does after its writes, and a part of its error. */
const ENDINGS: readonly (readonly [string, string])[] = [
  [`redis.call(${STRAY})`, 'same slot'],
  [`redis.pcall(${STRAY}) return redis.call('incr', 'k')`, 'same slot'],
  [`return redis.pcall(${STRAY})`, 'same slot'],
  [`pcall(redis.call, ${STRAY}) redis.call('get', 'k') error('own')`, 'same slot'],
  [`xpcall(function() redis.call(${STRAY}) end, tostring)`, 'same slot'],
  [`coroutine.resume(coroutine.create(function() redis.call(${STRAY}) end))`, 'same slot'],
  ["redis.call('mget', 'k', 'other')", 'same slot'],
  ["redis.call('keys', '*')", 'KEYS cannot be part'],
  ["redis.call('flushall')", 'FLUSHALL cannot be part'],
  ["redis.call('get', '{1}k')", 'no key may begin with {1}'],
  ["redis.call('move', 'k', 1)", 'keys of one database'],
  ["redis.call('select', 1) redis.pcall('get', 'k')", 'keys of one database'],
  ["redis.call('sort', '{k}jobs', 'by', 'weight:*')", 'same slot'],
]

function failure(text: string): unknown {
  return {error: expect.stringContaining(text)}
}

describe.each(['short', 'long'])('a %s script', (way) => {
  const start = way === 'long' ? `for i = 1, 2e4 do end ${WRITES}` : WRITES

  /** Replicas and the journal get the records of `writer`. */
  function spreadEngine(): {kv: TestEngine; client: Client; writer: RecordWriter} {
    const [kv, writer] = [new TestEngine(), new RecordWriter()]
    kv.spreadUntil('done')
    const client = kv.connectTo(0)
    client.run('CONFIG', 'SET', 'notify-keyspace-events', 'KEA')
    kv.connectTo(0).run('PSUBSCRIBE', '*')
    kv.engine.effects.listen(bucketOf(kv, 'k'), writer)
    if (way === 'long') kv.engine.scripting.runner.firstRunMs = 0
    return {kv, client, writer}
  }

  test('leaves no key, record, message or notification, and wakes no blocked client', () => {
    const {kv, client, writer} = spreadEngine()
    kv.connectTo(0).send('BLPOP', '{k}jobs', 0)
    for (const [ending, text] of ENDINGS) {
      expect(client.run('EVAL', `${start} ${ending}`, 1, 'k'), ending).toEqual(failure(text))
      const left = [contents(kv.engine), writer.pendingBytes, kv.host.pushed.length, kv.engine.blocking.count]
      expect(left, ending).toEqual([{}, 0, 0, 1])
    }
    expect(client.run('EVAL', `${start} redis.pcall('lpop', 'k') error('own')`, 1, 'k')).toEqual(failure('own'))
    expect(client.run('GET', 'k')).toBe('1')
    expect(kv.host.pushed.length).toBeGreaterThan(1)
  })

  test('is undone alone as a function in a transaction, and its error names the line', () => {
    const {client, writer} = spreadEngine()
    const library = `#!lua name=lib\nredis.register_function('f', function() ${start}\nredis.pcall(${STRAY}) end)`
    client.run('FUNCTION', 'LOAD', library)
    for (const line of ['MULTI', 'INCR k', 'FCALL f 1 k', 'INCR k']) client.run(...line.split(' '))
    expect(client.run('EXEC')).toEqual([1, failure('script: f, on @user_function:3.'), 2])
    const replica = new TestEngine()
    replay(replica, writer.frame())
    expect([replica.run('KEYS', '*'), replica.run('GET', 'k')]).toEqual([['k'], '2'])
  })

  test('of an ordinary database keeps nothing if it selects the spread one', () => {
    const {kv} = spreadEngine()
    const reply = kv.connectTo(1).run('EVAL', `${start} redis.call('select', 0) redis.pcall('get', 'k')`, 0)
    expect([reply, contents(kv.engine)]).toEqual([failure('keys of one database'), {}])
  })

  test('of the cluster port may catch the error and go on, as in Redis Cluster', () => {
    const {kv} = spreadEngine()
    expect(kv.run('EVAL', `${start} redis.pcall(${STRAY}) return redis.call('incr', 'k')`, 1, 'k')).toBe(2)
  })
})
