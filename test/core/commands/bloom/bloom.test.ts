/** Bloom filters as stored values. test/compat/answers/ compares their replies with those of Redis. */
import {expect, test} from 'vitest'
import {BucketSnapshot} from '../../../../src/core/storage/keyspace/bucket-snapshot.ts'
import {Defrag} from '../../../../src/core/storage/keyspace/defrag.ts'
import {RecordWriter} from '../../../../src/record/writer.ts'
import {checkKeyspace, contents} from '../../keyspace-check.ts'
import {replay} from '../../records.ts'
import {TestEngine} from '../../support.ts'
import {RecordedEngine} from '../shared/recorded.ts'

const items = (count: number, prefix = 'item'): string[] => Array.from({length: count}, (_, i) => `${prefix}${i}`)

test('a large filter and an add are short records, and a snapshot under adds gives the same filter', () => {
  const [subject, writer, copy] = [new RecordedEngine(), new RecordWriter(), new TestEngine()]
  expect(subject.recordBytes('BF.RESERVE', '{t}', 0.01, 200_000)).toBeLessThan(200)
  expect(subject.recordBytes('BF.ADD', '{t}', 'a')).toBeLessThan(100)
  expect(subject.recordBytes('BF.ADD', '{t}', 'a')).toBe(0)
  subject.run('BF.MADD', '{t}', ...items(100))
  const snapshot = new BucketSnapshot(subject.engine.effects, subject.bucket, writer)
  for (let i = 0; snapshot.step(1) <= 0; i++)
    for (const key of ['{t}', '{t}growing']) subject.run('BF.MADD', key, ...items(40, `${i}:`))
  replay(copy, Buffer.concat(writer.frames()))
  expect(contents(copy.engine)).toEqual(contents(subject.engine))
  checkKeyspace(subject.engine)
  subject.expectSound()
})

test('chunks, payloads and copies give the same filter', () => {
  const subject = new RecordedEngine()
  subject.run('BF.INSERT', '{t}', 'CAPACITY', 1000, 'EXPANSION', 1000, 'ITEMS', ...items(1500))
  const payload = subject.run('DUMP', '{t}') as string
  const after = (cursor: number): [number, string] => subject.run('BF.SCANDUMP', '{t}', cursor) as [number, string]
  for (let [cursor, chunk] = after(0); cursor !== 0; [cursor, chunk] = after(cursor)) {
    const half = cursor === 1 ? 0 : chunk.length >> 1
    expect(subject.run('BF.LOADCHUNK', '{t}chunks', cursor, chunk.slice(half))).toBe('OK')
    if (half > 0) subject.run('BF.LOADCHUNK', '{t}chunks', cursor - chunk.length + half, chunk.slice(0, half))
  }
  subject.run('RESTORE', '{t}restored', 0, payload)
  subject.run('COPY', '{t}', '{t}copy')
  subject.run('RENAME', '{t}', '{t}renamed')
  for (const key of ['{t}chunks', '{t}restored', '{t}copy', '{t}renamed']) {
    expect(subject.run('DUMP', key) === payload).toBe(true)
    expect(subject.run('BF.MEXISTS', key, ...items(1500))).not.toContain(0)
  }
  subject.expectSound()
})

test('a script that is undone leaves no bit, page or layer', () => {
  const subject = new TestEngine()
  subject.spreadUntil('done')
  subject.run('BF.INSERT', 'f', 'CAPACITY', 5, 'EXPANSION', 5000, 'ITEMS', 'a')
  const before = contents(subject.engine)
  const script = "redis.call('BF.MADD', KEYS[1], unpack(ARGV)) redis.call('GET', 'elsewhere')"
  expect(subject.connectTo(0).run('EVAL', script, 1, 'f', ...items(1000))).toEqual({
    error: expect.stringContaining('same slot'),
  })
  expect(contents(subject.engine)).toEqual(before)
})

test('filters and documents answer alike after defragmentation has moved their parts', () => {
  const subject = new TestEngine()
  const text = JSON.stringify(items(10_000))
  subject.run('BF.RESERVE', 'kept', 0.01, 500_000)
  subject.run('JSON.SET', 'doc', '$', '[]')
  subject.run('BF.RESERVE', 'gone', 0.01, 30_000_000)
  for (const item of items(20)) {
    subject.run('BF.ADD', 'kept', item)
    subject.run('JSON.ARRAPPEND', 'doc', '$', text)
    subject.run('BF.MADD', 'gone', ...items(100, item))
  }
  subject.run('DEL', 'gone')
  subject.collect()
  const answers = (): unknown[] => [
    subject.run('BF.MEXISTS', 'kept', ...items(40)),
    subject.run('JSON.GET', 'doc', '$[*][-1]'),
  ]
  const [before, defrag] = [answers(), new Defrag(subject.engine.keyspace)]
  for (defrag.plan(); defrag.isBusy;) defrag.work(1000)
  expect(defrag.movedNodes).toBeGreaterThan(100)
  expect(answers()).toEqual(before)
})

test.each([
  ['BF.RESERVE f 0.01 100000000', "OOM could not create filter: it needs 137846920 bytes, and 'maxmemory' leaves"],
  ['BF.INSERT f CAPACITY 9223372036854775807 ITEMS a', 'a layer may have at most 512 MB'],
  ['BF.RESERVE f nan 10', 'bad error rate'],
  ['BF.RESERVE f 1 10', 'error rate range'],
  ['BF.RESERVE f 0.1 0', 'larger than 0'],
  ['BF.RESERVE f 0.1 1 EXPANSION 2 NONSCALING', 'cannot expand'],
  ['BF.INSERT f NOCREATE ITEMS a', 'not found'],
  ['BF.LOADCHUNK f 1 nonsense', 'bad data'],
  ['BF.ADD doc a', 'WRONGTYPE'],
])('%s is refused', (request, error) => {
  const subject = new TestEngine()
  subject.run('JSON.SET', 'doc', '$', 1)
  subject.engine.eviction.maxBytes = 50e6
  expect(subject.run(...request.split(' '))).toEqual({error: expect.stringContaining(error)})
  expect(subject.run('DBSIZE')).toBe(1)
})

test('a layer that would pass the memory limit is refused, and the filter keeps its items', () => {
  const subject = new TestEngine()
  subject.engine.eviction.maxBytes = 2e6
  const reply = subject.run('BF.INSERT', 'f', 'CAPACITY', 100, 'EXPANSION', 30_000, 'ITEMS', ...items(200)) as unknown[]
  expect([reply.at(-1), subject.run('BF.CARD', 'f')]).toEqual([
    {error: expect.stringMatching(/^OOM could not expand/)},
    100,
  ])
})

test.each(['BF.MADD {t}', 'BF.INSERT {t}new ERROR 1e-30 ITEMS', 'BF.MEXISTS {t}'])(
  '%s of many items takes steps, and can be cancelled',
  (start) => {
    const [subject, request] = [new RecordedEngine(), [...start.split(' '), ...items(3000)]]
    subject.run('BF.INSERT', '{t}', 'CAPACITY', 100, 'EXPANSION', 1, 'ITEMS', ...items(99, 'old'))
    const before = contents(subject.engine)
    let steps = 0
    subject.expectNoTraceOf(request, () => ++steps > 3)
    expect(contents(subject.engine)).toEqual(before)
    expect(subject.run(...request)).toHaveLength(3000)
    subject.expectSound()
  },
)

test('many items give the same filter at once, in a transaction and in a script', () => {
  const [subject, all] = [new RecordedEngine(), items(2000)]
  const wanted = all.map((item) => subject.run('BF.ADD', '{t}single', item))
  expect(subject.run('BF.MADD', '{t}many', ...all)).toEqual(wanted)
  for (const request of [['MULTI'], ['BF.MADD', '{t}multi', ...all]]) subject.run(...request)
  expect(subject.run('EXEC')).toEqual([wanted])
  expect(subject.run('EVAL', "return redis.call('BF.MADD', KEYS[1], unpack(ARGV))", 1, '{t}script', ...all)).toEqual(
    wanted,
  )
  for (const key of ['{t}many', '{t}multi', '{t}script'])
    expect(subject.run('DUMP', key)).toBe(subject.run('DUMP', '{t}single'))
  subject.expectSound()
})

test('one transaction cannot fill several filters that each fit alone', () => {
  const subject = new TestEngine()
  const {eviction, keyspace} = subject.engine
  const names = items(10, '{t}')
  eviction.maxBytes = 20e6
  for (const name of names) expect(subject.run('BF.RESERVE', name, 0.01, 10_000_000)).toBe('OK')
  subject.run('MULTI')
  for (const name of names) subject.run('BF.MADD', name, ...items(1500))
  const replies = subject.run('EXEC') as unknown[][]
  expect([replies[0]![0], replies.at(-1)![0]]).toEqual([1, {error: expect.stringMatching(/^OOM/)}])
  expect(keyspace.memory.usedBytes).toBeLessThan(1.2 * eviction.maxBytes)
})
