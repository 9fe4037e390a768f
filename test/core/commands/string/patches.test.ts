/** Changes of some bytes of a string cost what those bytes cost, and their records are absolute. */
import {expect, test} from 'vitest'
import {VALUE_BYTES_MAX} from '../../../../src/constants.ts'
import {OP_SET_RANGE} from '../../../../src/record/op.ts'
import {makeFrame, makeRecord} from '../../../record/make.ts'
import {seededRandom} from '../../../support/random.ts'
import {replay} from '../../records.ts'
import {START_MS, TestEngine} from '../../support.ts'
import {RecordedEngine} from '../shared/recorded.ts'

const MB = 1 << 20

test.each([
  ['SETBIT', [VALUE_BYTES_MAX * 8 - 1, 1]],
  ['SETRANGE', [VALUE_BYTES_MAX - 1, '\x01']],
  ['BITFIELD', ['SET', 'u8', 0, 0, 'SET', 'u8', `#${VALUE_BYTES_MAX - 1}`, 1]],
])('%s at the farthest offset has a small record', (name, args) => {
  const subject = new RecordedEngine()
  expect(subject.recordBytes(name, '{t}', ...args)).toBeLessThan(200)
  expect(subject.run('GETRANGE', '{t}', VALUE_BYTES_MAX - 2, -1)).toBe('\x00\x01')
})

test('a long string grows in steps, by zeros, and keeps its expiry', () => {
  const subject = new RecordedEngine()
  // The second value leaves bytes of the first behind its end.
  for (const bytes of [MB + 500, MB]) subject.run('SET', '{t}', Buffer.alloc(bytes, 0xff), 'PX', 9000)
  subject.run('SETBIT', '{t}', 8 * (MB + 400), 1)
  subject.expectNoTraceOf(['SETRANGE', '{t}', 2 * MB, 'x'], () => true)
  expect(subject.run('SETRANGE', '{t}', 2 * MB, '\x03')).toBe(2 * MB + 1)
  expect(subject.run('SETBIT', '{t}', 8 * 3 * MB, 1)).toBe(0)
  expect(subject.run('BITCOUNT', '{t}')).toBe(8 * MB + 4)
  expect(subject.run('PEXPIRETIME', '{t}')).toBe(START_MS + 9000)
  subject.expectSound()
})

test('ranges among other changes replay once or twice to the same data', () => {
  const subject = new RecordedEngine()
  const random = seededRandom(1)
  const key = (): string => `{t}${random.below(150)}`
  for (let i = 0; i < 1500; i++) {
    const command = random.pick([
      ['SETRANGE', key(), random.below(900), random.bytes(9)],
      ['APPEND', key(), random.bytes(200)],
      [
        'BITFIELD',
        key(),
        'OVERFLOW',
        'FAIL',
        'INCRBY',
        'u9',
        random.below(9000),
        random.below(900),
        'SET',
        'u4',
        6,
        i % 16,
      ],
      ['SET', key(), 'short'],
      ['HSET', key(), 'f', 'v'],
      ['PEXPIRE', key(), 1000 + i],
      ['RENAME', key(), key()],
      ['DEL', key()],
    ])
    subject.run(...command)
  }
  subject.expectSound()
})

test.each(['\0\0', '\0\0\0\x20'])('a record with the offset %j is refused', (field) => {
  const frame = makeFrame([makeRecord({op: OP_SET_RANGE, field, value: 'x'})])
  const subject = new TestEngine()
  expect(() => replay(subject, frame)).toThrow(/length/)
  expect(subject.run('DBSIZE')).toBe(0)
})

test('a signed bit field saturates to its minimum however far below that the number is', () => {
  const set = ['OVERFLOW', 'SAT', 'SET', 'i9', 0, '-9223372036854775808']
  expect(new TestEngine().run('BITFIELD', 'k', ...set, 'GET', 'i9', 0)).toEqual([0, -256])
})
