/** Order labels where there is little room: many insertions at one place, and the ends of all labels. */
import {expect, test} from 'vitest'
import {Change, NO_EXPIRY} from '../../../../../src/record/codec.ts'
import {OP_PART_SET} from '../../../../../src/record/op.ts'
import {PART_OF_LIST} from '../../../../../src/core/storage/types/list/list-labels.ts'
import {TestEngine, bucketOf} from '../../../support.ts'

test('labels: thousands of elements inserted at one place change some neighbours each', {tags: ['release']}, () => {
  const subject = new TestEngine()
  const list = ['a', 'b']
  subject.run('rpush', 'l', ...list)
  const before = subject.engine.effects.changes
  for (let i = 0; i < 5000; i++) {
    const isAfter = i % 3 !== 0
    list.splice(isAfter ? 1 : list.indexOf('b'), 0, `v${i}`)
    subject.run('linsert', 'l', isAfter ? 'after' : 'before', isAfter ? 'a' : 'b', `v${i}`)
  }
  expect(subject.run('lrange', 'l', 0, -1)).toEqual(list)
  expect(subject.engine.effects.changes - before).toBeLessThan(5000 * 60)
})

test('labels: a list at an end of all labels gets others', () => {
  for (const label of ['0000000000000000', '0000000000000001', '001fffffffffffff', 'ffffffffffffffff', '']) {
    const subject = new TestEngine()
    const {effects, keyspace} = subject.engine
    const change = new Change()
    const key = Buffer.from('l')
    change.op = OP_PART_SET
    change.type = PART_OF_LIST
    change.bucket = bucketOf(subject, 'l')
    change.hash = keyspace.hash(key, 0, 1)
    change.at = NO_EXPIRY
    change.setKey(key, 0, 1)
    change.setPart(Buffer.from(label, 'hex'), 0, label.length / 2)
    change.setValue(Buffer.from('m'), 0, 1)
    effects.apply(change)
    subject.run('expire', 'l', 1000)
    expect(subject.run('lpush', 'l', 'b', 'a')).toBe(3)
    expect(subject.run('rpush', 'l', 'y', 'z')).toBe(5)
    expect(subject.run('linsert', 'l', 'after', 'z', '!')).toBe(6)
    expect(subject.run('lrange', 'l', 0, -1)).toEqual(['a', 'b', 'm', 'y', 'z', '!'])
    expect(subject.run('lpop', 'l', 3)).toEqual(['a', 'b', 'm'])
    expect(subject.run('ttl', 'l')).toBe(1000)
  }
})
