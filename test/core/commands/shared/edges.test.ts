/** Where the short ways of the hot commands end and the general ones begin. */
import {expect, test} from 'vitest'
import {NO_EXPIRY, RecordCursor, RecordWriter, walkFrames} from '../../../../src/record/codec.ts'
import {checkKeyspace} from '../../keyspace-check.ts'
import {TestEngine, bucketOf} from '../../support.ts'

test('scores of every length come back as they were given', () => {
  const subject = new TestEngine()
  for (let digits = 1; digits <= 15; digits++) {
    for (const score of [
      '9'.repeat(digits),
      `1${'0'.repeat(digits)}`,
      `0.${'3'.repeat(digits)}`,
      `${'7'.repeat(digits)}.5`,
    ]) {
      subject.run('zadd', 'z', score, 'member')
      expect(subject.run('zscore', 'z', 'member')).toBe(score)
    }
  }
})

test('XADD * counts on from a last id of any size', () => {
  const subject = new TestEngine()
  for (const ms of [BigInt(subject.now), 2n ** 48n - 1n, 2n ** 48n, 2n ** 63n]) {
    for (const seq of [254n, 2n ** 31n - 2n, 2n ** 32n - 2n, 2n ** 48n - 2n]) {
      subject.run('xadd', 's', `${ms}-${seq}`, 'f', 'v')
      for (const more of [1n, 2n, 3n]) expect(subject.run('xadd', 's', '*', 'f', 'v')).toBe(`${ms}-${seq + more}`)
    }
  }
  expect(subject.run('xrange', 's', '-', '+')).toHaveLength(64)
})

test('the members of a very large set are drawn about equally often', {tags: ['release']}, () => {
  const [members, each] = [15_000, 20]
  const subject = new TestEngine()
  subject.run('sadd', 's', ...Array.from({length: members}, (_, i) => i))
  const counts = new Float64Array(members)
  for (const member of subject.run('srandmember', 's', -members * each) as string[]) counts[Number(member)]!++
  // Chi-squared for each degree of freedom: 1 for a perfect draw.
  expect(counts.reduce((sum, count) => sum + (count - each) ** 2 / each, 0) / members).toBeLessThan(1.1)
})

test('the record of a member has no expiry, whatever command came before', () => {
  const subject = new TestEngine()
  const writer = new RecordWriter()
  subject.engine.effects.listen(bucketOf(subject, 'z'), writer)
  subject.run('set', 'other', 'v', 'EX', 10)
  subject.run('zadd', 'z', 1, 'member')
  const times: number[] = []
  walkFrames(writer.frame(), new RecordCursor(), ({expireAt}) => times.push(expireAt))
  expect(times).toEqual([NO_EXPIRY])
})

test(
  'the trimmed part of a large list is freed in steps, while the list goes on and its blocks move',
  {tags: ['release']},
  () => {
    const subject = new TestEngine()
    const {keyspace, defrag} = subject.engine
    const element = (i: number): string => String(i).padEnd(3000, '.')
    for (let i = 0; i < 2000; i++) {
      subject.run('rpush', 'list', element(i))
      subject.run('rpush', 'gaps', ...Array.from({length: 7}, () => element(i)))
    }
    subject.run('del', 'gaps')
    subject.collect()
    defrag.plan()
    subject.run('ltrim', 'list', 0, 9)
    expect(keyspace.hasGarbage).toBe(true)
    subject.run('rpush', 'list', element(-1))
    const pages = keyspace.memory.pagesInUse
    while (defrag.isBusy) defrag.work(1000)
    expect(keyspace.memory.pagesInUse).toBeLessThan(pages)
    subject.collect()
    expect(subject.run('lrange', 'list', 8, -1)).toEqual([8, 9, -1].map(element))
    checkKeyspace(subject.engine)
  },
)
