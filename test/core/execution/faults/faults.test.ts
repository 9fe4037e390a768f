import {expect, test, vi} from 'vitest'
import {WAITING} from '../../../../src/core/execution/context.ts'
import {RecordCursor, RecordWriter, walkFrames} from '../../../../src/record/codec.ts'
import {TestEngine, request} from '../../support.ts'
import {inject, untilChange} from './inject.ts'

const INTERNAL = {error: expect.stringMatching(/^ERR internal error in /)}

/**
 * An engine without a replica, whose faults are expected. `recorded`: the keys of the records of the bucket of `{a}`.
 */
function lone(): {t: TestEngine; exits: () => boolean; recorded: () => string[]} {
  const t = new TestEngine()
  const writer = new RecordWriter()
  let hasExited = false
  t.host.fault = () => undefined
  t.host.exit = () => void (hasExited = true)
  t.engine.effects.listen(t.run('CLUSTER', 'KEYSLOT', 'a') as number, writer)
  const exits = (): boolean => {
    for (let i = 0; i < 5; i++) t.advance(100)
    return hasExited
  }
  const recorded = (): string[] => {
    const keys: string[] = []
    const visit = ({buf, keyOff, keyLen}: RecordCursor): number =>
      keys.push(buf.toString('utf8', keyOff, keyOff + keyLen))
    expect(walkFrames(writer.frame(), new RecordCursor(), visit)).toBeNull()
    return keys
  }
  return {t, exits, recorded}
}

function fillSet(t: TestEngine): void {
  t.run('SADD', '{a}set', ...Array.from({length: 20_000}, (_, i) => `m${i}`))
}

test('a fault fails a test that does not expect it', () => {
  const t = new TestEngine()
  inject(t.engine, 'get', 'before', t.client.session)
  expect(() => t.run('GET', 'a')).toThrow('injected')
})

test('a fault without a change is an error and an event, also after a key has expired', () => {
  const {t, exits} = lone()
  t.run('SET', 'a', 1, 'PX', 5)
  t.sleep(10)
  inject(t.engine, 'get', 'after', t.client.session)
  expect(t.run('GET', 'a')).toEqual(INTERNAL)
  expect([t.run('INCR', 'a'), exits(), t.engine.events.counts.get('fault')]).toEqual([1, false, 1])
})

test('the only copy of a half-done change ends the node, and only earlier changes are recorded', () => {
  const {t, exits, recorded} = lone()
  t.run('MSET', '{a}1', 1, '{a}2', 2)
  inject(t.engine, 'mset', 'after', t.client.session)
  expect(t.run('MSET', '{a}3', 1, '{a}4', 2)).toEqual(INTERNAL)
  expect(t.connect().send('GET', '{a}3').reply).toBeUndefined()
  expect([recorded(), exits()]).toEqual([['{a}1', '{a}2'], true])
})

test.each([
  ['the string', 'Array buffer allocation failed'],
  ['its record', 'Failed to allocate memory'],
])('without memory for %s, a write gives an error and the node goes on', (what, message) => {
  const {t, exits, recorded} = lone()
  const fail = (): never => {
    throw new RangeError(message)
  }
  const write = request('SET', '{a}2', 'x'.repeat(70_000))
  const spy = what === 'the string' ? vi.spyOn(t.engine.keyspace.memory, 'alloc') : vi.spyOn(Buffer, 'allocUnsafeSlow')
  spy.mockImplementationOnce(fail)
  t.out.clear()
  t.engine.execute(t.client.session, write, t.out)
  spy.mockRestore()
  expect(t.out.buf.toString('latin1', 0, t.out.pos)).toMatch(/^-OOM/)
  expect([t.run('EXISTS', '{a}2'), t.run('INCR', '{a}1'), recorded(), exits()]).toEqual([0, 1, ['{a}1'], false])
})

test('in a transaction, a command that has changed nothing fails alone', () => {
  const {t, exits} = lone()
  inject(t.engine, 'get', 'before', t.client.session)
  for (const words of [['MULTI'], ['INCR', 'a'], ['GET', 'a'], ['INCR', 'a']]) t.run(...words)
  expect([t.run('EXEC'), exits()]).toEqual([[1, INTERNAL, 2], false])
})

test('a short script is undone', () => {
  const {t, exits, recorded} = lone()
  inject(t.engine, 'mset', 'after', t.client.session)
  expect(t.run('EVAL', "redis.call('INCR', 'a') redis.call('MSET', 'a', 5, '{a}b', 6)", 1, 'a')).toEqual(INTERNAL)
  expect([t.run('GET', 'a'), recorded(), exits()]).toEqual([null, [], false])
})

test('a job that only reads lets go of its keys', () => {
  const {t, exits} = lone()
  fillSet(t)
  const start = t.engine.parking.start.bind(t.engine.parking)
  t.engine.parking.start = (session, job, keys) =>
    start(session, Object.assign(job, {step: (): number => expect.fail('injected')}), keys)
  expect(t.run('SMEMBERS', '{a}set')).toEqual(INTERNAL)
  expect([t.run('SADD', '{a}set', 'x'), exits()]).toEqual([1, false])
})

test.each([
  ['a job', [], ['SUNIONSTORE', '{a}copy', '{a}set']],
  ['a long transaction', [['MULTI'], ['INCR', 'a'], ['SUNIONSTORE', '{a}copy', '{a}set']], ['EXEC']],
  ['a long script', [], ['EVAL', "for i = 1, 1e5 do redis.call('INCR', 'a') end", '1', 'a']],
])('%s that throws in a later step leaves no record', (_, before, words) => {
  const {t, exits, recorded} = lone()
  t.engine.scripting.runner.firstRunMs = 0
  fillSet(t)
  recorded()
  for (const one of before) t.run(...one)
  expect(t.client.send(...words).verdict).toBe(WAITING)
  expect(untilChange(t.engine, 50, () => t.client.answer())).toEqual(INTERNAL)
  expect([recorded(), exits(), t.client.session.inTransaction]).toEqual([[], true, false])
  expect([t.run('INCR', 'b'), t.engine.scripting.runner.running.all]).toEqual([1, []])
})

test('a blocked request that throws when it is served gets the error, and the element stays', () => {
  const {t, exits} = lone()
  const waiter = t.connect()
  waiter.send('BLPOP', 'a', 0)
  inject(t.engine, 'blpop', 'before', waiter.session)
  t.run('RPUSH', 'a', 'x')
  t.settle()
  expect([waiter.answer(), t.run('LLEN', 'a'), exits()]).toEqual([INTERNAL, 1, false])
})

test('a long script without a thread gets an error, and is undone', () => {
  const t = new TestEngine()
  t.engine.scripting.runner.firstRunMs = 0
  t.host.scriptThreads.take = () => null
  const reply = t.run('EVAL', "redis.call('INCR', 'a') for i = 1, 1e7 do end", 1, 'a')
  expect([reply, t.run('GET', 'a')]).toEqual([{error: expect.stringMatching(/^TRYAGAIN .*thread/)}, null])
})
