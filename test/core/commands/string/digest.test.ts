/** Digests of strings: equal to Redis' for every length class of XXH3, and computed in steps. */
import {expect, test} from 'vitest'
import {PARKED, WAITING} from '../../../../src/core/execution/context.ts'
import {RecordWriter} from '../../../../src/record/codec.ts'
import {contents, emptyBytes} from '../../keyspace-check.ts'
import {replay} from '../../records.ts'
import {TestEngine, bucketOf} from '../../support.ts'

/** `length:digest`, as Redis 8.8 answers for `valueOf(length)`. */
const OF_REDIS = `
  0:2d06800538d394c2 1:e12ef9d2eb86ceeb 2:9b1a6061ce99c7ba 3:bb6a7c406858e104 4:ba81cdc0f9020d0b
  8:fd9cc56d48200548 9:4fbff37292141340 16:1861ad0095b8ec71 17:ddbb589d4ba7b11c 32:5c09b7f6025e54aa
  33:b411367741d14d06 64:495099fc487fd8e0 65:1e883288b15e74bc 96:362cacd516c14ba3 97:9688c9bc644820f8
  128:699681b4472b7e2a 129:36ed361d987f53f9 143:848025240a7d5494 144:b321ab6cc0699295 239:ec75906d2e060d34
  240:86500b77a21a455b 241:9dd656c4ae53da47 256:f29f16c0ebbcae68 257:c190dc25057549a5 1023:f5261d1c45301b03
  1024:97c94edc2c58ba8b 1025:3b3b76323d277d08 1088:44d6c0d3bdc34902 1089:44cdc8997e3b35e3 2048:71903645651d47b5
  2049:efae5fac0fb10c81 32768:bbbbcced24ed69a8 33793:8952d82690a4d5ab 100000:93277d71f2d95f8b`
  .trim()
  .split(/\s+/)
  .map((pair) => pair.split(':') as [string, string])
const LARGE = valueOf(100_000)
const LARGE_DIGEST = OF_REDIS.at(-1)![1]

function valueOf(length: number): Buffer {
  return Buffer.from(Array.from({length}, (_, i) => ((i * i + 131 * i + length) % 251) + (i >> 8)))
}

/** An engine in which `k` is a string that takes several steps. */
function withLarge(): TestEngine {
  const subject = new TestEngine()
  subject.engine.firstStepBudget = subject.workBudget = 1
  subject.run('set', 'k', LARGE)
  return subject
}

test('DIGEST equals that of Redis at both ends of every length class', () => {
  const subject = new TestEngine()
  const found = OF_REDIS.map(([length]) => {
    subject.run('set', 'k', valueOf(Number(length)))
    return [length, subject.run('digest', 'k')]
  })
  expect(found).toEqual(OF_REDIS)
})

test.each([
  [['digest', 'k'], LARGE_DIGEST, 1],
  [['delex', 'k', 'ifdeq', LARGE_DIGEST], 1, 0],
  [['delex', 'k', 'ifdne', LARGE_DIGEST], 0, 1],
  [['set', 'k', 'v', 'ifdeq', LARGE_DIGEST], 'OK', 1],
  [['set', 'k', 'v', 'ifdne', LARGE_DIGEST], null, 1],
])('%j hashes in steps, and only its key waits', (words, reply, exists) => {
  const subject = withLarge()
  const other = subject.connect()
  expect(subject.client.send(...words).verdict).toBe(WAITING)
  expect(other.send('set', 'k', 'other').verdict).toBe(PARKED)
  expect(other.run('set', '{k}2', 'v')).toBe('OK')
  expect([subject.client.answer(), subject.run('exists', 'k')]).toEqual([reply, exists])
})

test('a large new value is written in steps and replicated, or dropped if the digest differs', () => {
  const subject = withLarge()
  const writer = new RecordWriter()
  const fresh = 'n'.repeat(300_000)
  subject.engine.keyspace.longValueBytes = 1000
  subject.engine.effects.listen(bucketOf(subject, 'k'), writer)
  expect(subject.run('set', 'k', fresh, 'ifdne', LARGE_DIGEST)).toBe(null)
  expect(subject.run('set', 'k', fresh, 'ifdeq', LARGE_DIGEST, 'get', 'px', 5000) === LARGE.toString('latin1')).toBe(
    true,
  )
  expect([subject.run('strlen', 'k'), subject.run('pttl', 'k')]).toEqual([fresh.length, 5000])
  const replica = new TestEngine(2)
  replay(replica, Buffer.from(writer.frame()))
  expect(contents(replica.engine)).toEqual(contents(subject.engine))
  subject.run('del', 'k')
  expect(subject.engine.keyspace.memory.usedBytes).toBe(emptyBytes())
})

test('the conditions work in a transaction and in a script', () => {
  const subject = withLarge()
  subject.run('multi')
  subject.run('set', 'k', 'hello', 'ifdeq', LARGE_DIGEST)
  subject.run('digest', 'k')
  expect(subject.run('exec')).toEqual(['OK', '9555e8555c62dcfd'])
  const script = "return redis.call('delex', KEYS[1], 'ifdeq', redis.call('digest', KEYS[1]))"
  expect([subject.run('eval', script, 1, 'k'), subject.run('exists', 'k')]).toEqual([1, 0])
})
