/**
 * What is kv's own about scripts: limits, buckets, turns, what is kept. What Redis has, too, is compared with it:
 * test/lua/, test/compat/differential/.
 */
import {beforeEach, describe, expect, test} from 'vitest'
import {keyBucket} from '../../../../src/base/crc16.ts'
import {sha1} from '../../../../src/base/native/sha1.ts'
import {CATALOG_EVAL_SCRIPTS_MAX} from '../../../../src/constants.ts'
import {Catalog} from '../../../../src/core/cluster/map/catalog.ts'
import {DONE, PARKED, WAITING} from '../../../../src/core/execution/context.ts'
import {ENDLESS} from '../../../lua/endless.ts'
import {TestEngine, type Plain} from '../../support.ts'
import {SCRIPT_CACHE_SCRIPTS_MAX} from '../../../../src/core/execution/script/script-cache.ts'

const LOOP = 'while true do end'
const WRITE = "redis.call('set', KEYS[1], 1) "

let subject: TestEngine
beforeEach(() => {
  subject = new TestEngine()
  subject.run('CONFIG', 'SET', 'script-time-limit', 6)
})

const evaluate = (source: string): Plain => subject.run('EVAL', source, 1, 'k')
const failure = (words: RegExp | string): unknown => ({error: expect.stringMatching(words)})

function pushed(): string {
  const {out, host} = subject
  out.clear()
  for (const {write} of host.pushed.splice(0)) write(out)
  return out.buf.toString('latin1', 0, out.pos)
}

describe('limits', () => {
  test.each(Object.entries(ENDLESS))('%s is ended, and the next script runs', (_name, [source, error]) => {
    subject.run('CONFIG', 'SET', 'script-time-limit', 10)
    expect(evaluate(source)).toEqual(failure(error))
    expect(evaluate("return redis.call('exists', KEYS[1])")).toBe(0)
  })

  test("steps that are slow count by the processor's time", () => {
    const source = 'for i = 1, 1e5 do end return 1'
    expect(evaluate(source)).toBe(1)
    let ms = 0
    subject.host.cpuMs = () => ms++
    expect(evaluate(source)).toEqual(failure(/^BUSY .*script-time-limit \(6 ms\)/))
  })

  test.each(['a == b', 'a < b', 'rawequal(a, b)', '({})[a]', 'a:byte()'])('so does %s, of long strings', (use) => {
    let ms = 0
    subject.host.cpuMs = () => ms++
    expect(evaluate(`local a, b = ('a'):rep(2^22), ('b'):rep(2^22) for i = 1, 50 do local c = ${use} end`)).toEqual(
      failure(/^BUSY /),
    )
  })

  test('a chain of tail calls needs no stack', () => {
    expect(
      evaluate('local function f(n) if n == 0 then return tostring(n) end return f(n - 1) end return f(5e4)'),
    ).toBe('0')
  })

  test('after a long script others wait for their turn, in order, and other commands do not', () => {
    const other = subject.connect()
    evaluate(LOOP)
    for (let round = 0; round < 2; round++) {
      const [next, last] = round === 0 ? [other, subject.client] : [subject.client, other]
      expect(next.send('EVAL', LOOP, 0).verdict).toBe(PARKED)
      expect(last.send('EVAL', LOOP, 0).verdict).toBe(PARKED)
      expect(subject.connect().send('GET', 'k').verdict).toBe(DONE)
      subject.settle()
      expect(subject.host.woken.splice(0)).toEqual([next.session, last.session])
      expect(next.send('EVAL', LOOP, 0).verdict).toBe(DONE)
    }
  })

  test('all scripts of a transaction run, and other buckets are served between them', () => {
    let ms = 0
    subject.host.cpuMs = () => ms++
    subject.run('MULTI')
    for (let i = 0; i < 50; i++) evaluate("return redis.call('incr', KEYS[1])")
    expect(subject.client.send('EXEC').verdict).toBe(WAITING)
    expect(subject.connect().run('SET', 'other', 1)).toBe('OK')
    expect(subject.connect().run('GET', 'k')).toBe('50')
  })

  test.each([
    [' '.repeat(10 * 2 ** 20), /may have 1048576 bytes/],
    [`return {${'1,'.repeat(40_000)}}`, /more than 65536 tokens/],
    [`local t = {} ${'t.a, '.repeat(200)} t.a = 1`, /more than 200 variables in assignment/],
    [`return ${'('.repeat(300)}`, /too many syntax levels/],
    [`local a return a${'+a'.repeat(30_000)}`, /too complex/],
  ])('a source beyond them is refused (%#)', (source, words) => {
    expect(evaluate(source)).toEqual(failure(words))
  })
})

describe('the effects of a call', () => {
  test('the writes before an error stay', () => {
    expect(evaluate(`${WRITE} error('no')`)).toEqual(failure('no script:'))
    expect(subject.run('GET', 'k')).toBe('1')
  })

  test('those before a key of another bucket do not; a key made up in its own is fine', () => {
    expect(evaluate(`${WRITE} redis.call('get', 'other')`)).toEqual(failure('do not hash to the same slot'))
    expect(subject.run('GET', 'k')).toBeNull()
    expect(evaluate("return redis.call('incr', '{k}more')")).toBe(1)
  })

  test('messages and events leave only with a script that was not cut', () => {
    const source = `${WRITE} redis.call('publish', 'c', 'first') redis.call('publish', 'c', 'other') `
    subject.run('CONFIG', 'SET', 'notify-keyspace-events', 'EA')
    subject.connect().run('PSUBSCRIBE', '*')
    evaluate(source + LOOP)
    expect(pushed()).toBe('')
    evaluate(source)
    expect(pushed()).toMatch(/:set.*first.*other/s)
  })

  test('a client that waits for a list is given nothing by a script that is cut', () => {
    subject.connect().send('BLPOP', 'k', 0)
    for (const [rest, answers] of [
      [LOOP, 0],
      ['', 1],
    ] as const) {
      evaluate(`redis.call('rpush', KEYS[1], 'job') ${rest}`)
      subject.settle()
      expect(subject.host.answers.size).toBe(answers)
    }
  })

  test('without room only a script that has written already goes on', () => {
    subject.run('CONFIG', 'SET', 'maxmemory', 1)
    expect(evaluate(WRITE)).toEqual(failure(/^OOM /))
    expect(evaluate('#!lua\nreturn 1')).toEqual(failure(/^OOM /))
    expect(evaluate(`#!lua flags=allow-oom\n${WRITE}`)).toBeNull()
    expect(evaluate(`redis.call('del', KEYS[1]) ${WRITE}`)).toBeNull()
  })
})

test('a script waits for a bucket that is parked, also for one that it has not declared, and for a pause', () => {
  subject.engine.parking.park(keyBucket(Buffer.from('k'), 0, 1))
  expect(subject.connect().send('EVAL', 'return 1', 1, 'k').verdict).toBe(PARKED)
  expect(subject.connect().send('EVAL', "pcall(redis.call, 'incr', 'k')", 0).verdict).toBe(PARKED)
  subject.run('CLIENT', 'PAUSE', 1000, 'WRITE')
  expect(subject.connect().send('EVAL', 'return 1', 0).verdict).toBe(PARKED)
  expect(subject.run('EVAL_RO', 'return ARGV[1]', 0, 'k')).toBe('k')
})

test('no command blocks in a script, and none changes every bucket', () => {
  expect(evaluate("return redis.call('blpop', KEYS[1], 0)")).toBeNull()
  expect(evaluate("return redis.call('flushall')")).toEqual(failure('not allowed from script'))
})

test('replies of every type reach a script, if it may call DEBUG', () => {
  const ask = (type: string): Plain =>
    evaluate(`redis.setresp(3) return cjson.encode(redis.call('debug', 'protocol', '${type}'))`)
  expect(ask('true')).toEqual(failure('not allowed from script'))
  subject.run('DEBUG', 'SET-DISABLE-DENY-SCRIPTS', 1)
  expect(['true', 'null', 'attrib', 'bignum', 'verbatim'].map(ask)).toEqual(
    [/^true$/, /^null$/, /^"Some real/, /^{"big_number":"123/, /"format":"txt"/].map((form): unknown =>
      expect.stringMatching(form),
    ),
  )
})

test('monitors see the script, then its commands', () => {
  subject.connect().run('MONITOR')
  evaluate(WRITE)
  expect(pushed()).toMatch(/^.*127.0.0.1:1\] "EVAL".*\r\n.*\[0 lua\] "set" "k" "1"\r\n$/)
})

describe('a script reaches nothing outside', () => {
  test.each([
    'process',
    'globalThis',
    'constructor',
    '__proto__',
    'stack',
    'G',
    'io',
    'require',
    'dofile',
    'debug',
    'getfenv',
  ])('%s', (name) => {
    expect(evaluate(`return ${name}`)).toEqual(failure('nonexistent global variable'))
    expect(evaluate(`local ${name} = {} return type(${name}.${name}) .. type(('').${name})`)).toBe('nilnil')
  })

  test('its strings stay strings', () => {
    const text = '");throw 1;//\\`${1}\xe2\x80\xa8\n\0|'
    expect(evaluate(`return next({[ [[${text}]] ] = 1})`)).toBe(text)
  })

  test.each([
    'redis.call = 1',
    'setmetatable(_G, nil)',
    "getmetatable('').__index = 1",
    'getmetatable(_G).__index = nil',
    'table.insert(string, 1)',
    'rawset(cjson, 1, 1)',
  ])('and leaves nothing to the next: %s', (source) => expect(evaluate(source)).toEqual(failure('readonly table')))

  test('not even a setting', () => {
    expect(evaluate('cjson.encode_number_precision(2) return cjson.encode(1.125)')).toBe('1.1')
    expect(evaluate('return cjson.encode(1.125)')).toBe('1.125')
  })
})

describe('the script cache', () => {
  test('scripts that are never repeated push out neither one in use nor a loaded one', () => {
    const loaded = subject.run('SCRIPT', 'LOAD', 'return -1') as string
    evaluate('return -2')
    for (let i = 0; i < 2 * SCRIPT_CACHE_SCRIPTS_MAX; i++) {
      evaluate(`return ${i}`)
      if (i % 100 === 0) expect(subject.run('EVALSHA', sha1('return -2'), 0)).toBe(-2)
    }
    expect([...subject.engine.scripting.cache.shas]).toHaveLength(SCRIPT_CACHE_SCRIPTS_MAX)
    expect(subject.run('SCRIPT', 'SHOW', loaded)).toBe('return -1')
    expect(subject.run('EVALSHA', loaded, 0)).toBe(-1)
  })

  test('the catalog is bounded, comes back from a snapshot, and passes over entries that come late', () => {
    const catalog = new Catalog()
    const scripts = Array.from({length: 2 * CATALOG_EVAL_SCRIPTS_MAX}, (_, i) => ({
      source: `--\xff${i}`,
      isLoaded: i === 0,
    }))
    const added = [{name: 'a', source: '', functions: []}]
    const fill = (): void => {
      catalog.apply({type: 'scripts', flushes: 0, scripts})
      catalog.apply({type: 'libraries', version: 0, token: '1', removed: [], added})
    }
    fill()
    expect(catalog.content?.scripts).toEqual([scripts[0], ...scripts.slice(CATALOG_EVAL_SCRIPTS_MAX)])
    expect(new Catalog(catalog.toSnapshot())).toEqual(catalog)
    catalog.apply({type: 'scripts-flushed', flushes: 0})
    catalog.apply({type: 'libraries', version: 1, token: '2', removed: ['a'], added: []})
    fill()
    expect(catalog.content).toBeNull()
  })
})
