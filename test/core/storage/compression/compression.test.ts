/**
 * When values are compressed, and that clients notice nothing of it.
 *
 * @module-tag scaled
 */
import {describe, expect, test} from 'vitest'
import {keyBucket} from '../../../../src/base/crc16.ts'
import {canonicalSnapshot} from '../../../../src/core/storage/keyspace/canonical.ts'
import {RecordWriter} from '../../../../src/record/codec.ts'
import {seededRandom} from '../../../support/random.ts'
import {noise, pageText, sessionText} from '../../../support/sample-values.ts'
import {rounds} from '../../../support/scale.ts'
import {randomRequest} from '../../../support/table-commands.ts'
import {checkKeyspace, emptyBytes} from '../../keyspace-check.ts'
import {replay} from '../../records.ts'
import {TestEngine, type Argument, type Plain} from '../../support.ts'

const KEYS = 1_500

function filled(textOf = sessionText): TestEngine {
  const t = new TestEngine()
  for (let i = 0; i < KEYS; i++) t.run('SET', `k${i}`, textOf(i))
  return t
}

const dataBytes = ({engine}: TestEngine): number => engine.keyspace.memory.usedBytes - emptyBytes()
const count = ({engine}: TestEngine): number => engine.keyspace.compressed.count

describe('in the background', () => {
  test('cold values shrink to less than half, and hot ones stay plain', () => {
    const t = filled()
    const before = dataBytes(t)
    for (let second = 0; second < 40; second++) {
      t.run('GET', 'k0')
      t.advance(1_000)
      if (second < 15) expect(count(t)).toBe(0)
    }
    expect(count(t)).toBe(KEYS - 1)
    expect(dataBytes(t)).toBeLessThan(0.5 * before)
    checkKeyspace(t.engine)
  })

  test('a scan leaves them compressed, and a key that is read again at once becomes plain', () => {
    const t = filled()
    t.advance(30_000)
    const before = dataBytes(t)
    for (let i = 0; i < KEYS; i++) expect(t.run('GET', `k${i}`)).toBe(sessionText(i))
    expect([count(t), dataBytes(t)]).toEqual([KEYS, before])
    t.run('GET', 'k1')
    expect(count(t)).toBe(KEYS - 1)
  })

  test('the idle time and the expiry of a key stay as they were', () => {
    const t = filled()
    t.run('PEXPIRE', 'k1', 31_000)
    t.advance(30_000)
    expect([t.run('OBJECT', 'IDLETIME', 'k1'), t.run('PTTL', 'k1'), count(t)]).toEqual([30, 1_000, KEYS])
    t.advance(2_000)
    expect(count(t)).toBe(KEYS - 1)
  })

  test('a value that does not shrink is tried once', () => {
    const t = filled((i) => noise(300, i))
    t.advance(30_000)
    expect([count(t), t.engine.keyspace.memory.hasDirtyPages]).toEqual([0, false])
    t.run('SET', 'k1', 'a'.repeat(300))
    t.advance(30_000)
    expect(count(t)).toBe(1)
  })

  test('a new kind of value gets a new dictionary, and an unused one is freed', () => {
    const t = filled()
    const dictionaries = (): number => t.engine.keyspace.compressed.dictionaries.filter(Boolean).length - 1
    t.advance(30_000)
    for (let i = 0; i < 4 * KEYS; i++) t.run('SET', `page${i}`, pageText(i))
    t.advance(30_000)
    expect(dictionaries()).toBeGreaterThan(1)
    expect(t.run('MEMORY', 'USAGE', `page${4 * KEYS - 1}`)).toBeLessThan(0.3 * pageText(0).length)
    t.run('FLUSHALL')
    t.advance(10_000)
    t.advance(10_000)
    expect([dictionaries(), dataBytes(t)]).toEqual([0, 0])
  })

  test('compress-values no stops it, and a key that is used becomes plain', () => {
    const t = filled()
    t.advance(30_000)
    t.run('CONFIG', 'SET', 'compress-values', 'no')
    t.run('SET', 'new', sessionText(1))
    expect(t.run('GET', 'k1')).toBe(sessionText(1))
    t.advance(30_000)
    expect(count(t)).toBe(KEYS - 1)
  })
})

describe('with every value compressed after every request', () => {
  const NAMES = ['{a}1', '{a}2', '{a}3']
  const BUCKET = keyBucket(Buffer.from('a'), 0, 1)
  const GROUPS = ['string', 'hash', 'json', 'generic', 'bitmap', 'hyperloglog']
  /** Their replies are random, or tell how a value is stored. */
  const LEFT_OUT = /^(hrandfield|randomkey|object|migrate|wait|waitaof|dump|pfdebug|pfselftest|json\.debug)/
  const documentOf = (count: number): string =>
    `[1,"a",${Array.from({length: count}, (_, i) => sessionText(i)).join()}]`
  const FILLERS: readonly ((key: string) => Argument[])[] = [
    (key) => ['SET', key, sessionText(1)],
    (key) => ['SET', key, sessionText(2).repeat(30), 'EX', 1_000],
    (key) => ['HSET', key, ...['a', 'b', '1', 'c'].flatMap((name) => [name, 'value '.repeat(9)])],
    (key) => ['JSON.SET', key, '$', documentOf(2)],
    (key) => ['JSON.SET', key, '$', documentOf(40)],
    (key) => ['PFADD', key, ...Array.from({length: 3_000}, (_, i) => i % 900)],
    (key) => ['DEL', key],
    (key) => ['BLESS', 'SET', key, 'NO-EVICT'],
  ]

  test.each(Array.from({length: rounds(4, 40)}, (_, seed) => seed))(
    'seed %i gives the same replies and data',
    (seed) => {
      const random = seededRandom(seed)
      const [plain, subject, replica] = [new TestEngine(seed), new TestEngine(seed), new TestEngine(2)]
      const writer = new RecordWriter()
      subject.engine.effects.listen(BUCKET, writer)
      if (seed % 2 === 1) subject.engine.firstStepBudget = subject.workBudget = 3
      const commands = [...plain.engine.table.byName.values()].filter(
        ({spec, fullName}) => spec.keys && GROUPS.includes(spec.group) && !LEFT_OUT.test(fullName),
      )
      const run = (request: readonly Argument[]): void => {
        const wanted: Plain = plain.run(...request)
        expect(subject.run(...request), request.join(' ').slice(0, 100)).toEqual(wanted)
      }
      let compressedCount = 0
      for (let step = 0; step < 500; step++) {
        const request = (): string[] => randomRequest(random, random.pick(commands), NAMES)
        if (random.chance(0.3)) run(random.pick(FILLERS)(random.pick(NAMES)))
        else if (random.chance(0.15)) [['MULTI'], request(), request(), ['EXEC']].forEach(run)
        else if (random.chance(0.1)) undoneScript(subject, request(), NAMES)
        else run(request())
        if (writer.pendingBytes > 0) replay(replica, Buffer.from(writer.frame()))
        for (const t of [plain, subject, replica]) t.sleep(3_000)
        for (const t of [subject, replica]) t.engine.keyspace.compressor.squeezeAll()
        compressedCount += count(subject)
      }
      expect(compressedCount).toBeGreaterThan(300)
      const [wanted, ...others] = [plain, subject, replica].map((t) => canonicalSnapshot(t.engine.keyspace, BUCKET))
      for (const other of others) expect(other.equals(wanted!)).toBe(true)
      for (const t of [subject, replica]) {
        t.advance(0)
        checkKeyspace(t.engine)
      }
    },
  )

  /** Runs a request in a script that is then stopped for its memory, and undone. */
  function undoneScript(t: TestEngine, request: readonly string[], names: readonly string[]): void {
    const script = "redis.pcall(unpack(ARGV)) string.rep('x', 2^30)"
    t.run('EVAL', script, names.length, ...names, ...request)
  }
})

test('beside nodes that cannot compress, a full node has no more data than fits there', () => {
  const t = filled()
  const {keyspace, eviction} = t.engine
  keyspace.compressor.mustFitPlain = () => true
  eviction.maxBytes = keyspace.memory.usedBytes + 50_000
  t.advance(30_000)
  expect(count(t)).toBe(KEYS)
  for (let i = KEYS; t.run('SET', `k${i}`, sessionText(i)) === 'OK'; i++);
  expect(keyspace.plainBytes - eviction.maxBytes).toBeLessThan(5_000)
})

test('an index finds, returns and follows compressed documents', () => {
  const t = new TestEngine()
  const c = t.connectTo(0)
  for (let i = 0; i < 100; i++) c.run('JSON.SET', `k${i}`, '$', sessionText(i))
  t.advance(30_000)
  c.run('FT.CREATE', 'i', 'ON', 'JSON', 'SCHEMA', '$.csrf', 'AS', 'csrf', 'TAG')
  t.advance(100)
  expect(count(t)).toBe(100)
  const query = `@csrf:{${(JSON.parse(sessionText(7)) as {csrf: string}).csrf}}`
  expect(c.run('FT.SEARCH', 'i', query)).toEqual([1, 'k7', ['$', sessionText(7)]])
  c.run('SET', 'k7', 'gone')
  expect(c.run('FT.SEARCH', 'i', query)).toEqual([0])
})
