/** Bits of strings that take many steps, against bits that are looked at one by one. */
import * as fc from 'fast-check'
import {describe, expect, it} from 'vitest'
import {RecordWriter} from '../../../../src/record/codec.ts'
import {checkKeyspace, contents, emptyBytes} from '../../keyspace-check.ts'
import {keyBucket} from '../../../../src/base/crc16.ts'
import {seededRandom} from '../../../support/random.ts'
import {replay} from '../../records.ts'
import {TestEngine} from '../../support.ts'

const KEY = '{t}a'
/** Most bytes alike, so that what is looked for is far away. */
const bytes = fc
  .tuple(fc.constantFrom(0, 255), fc.integer({min: 0, max: 4000}), fc.uint8Array({maxLength: 6}))
  .map(([filler, length, rest]) => Buffer.concat([Buffer.alloc(length, filler), rest, Buffer.alloc(3, filler)]))
const index = fc.integer({min: -36_000, max: 36_000})

function bitsOf(value: Buffer): number[] {
  return [...value].flatMap((byte) => Array.from({length: 8}, (_, i) => (byte >> (7 - i)) & 1))
}

function started(): TestEngine {
  const subject = new TestEngine()
  subject.engine.firstStepBudget = 1
  subject.workBudget = 2
  return subject
}

describe('bits', () => {
  it('are counted right when another job has left a fraction of the budget', () => {
    const subject = started()
    subject.workBudget = 1.2
    subject.run('SET', KEY, Buffer.alloc(20_000, 0x55))
    expect(subject.run('BITCOUNT', KEY)).toBe(80_000)
  })

  it.each([0, 1])('of the value %i are found after long runs without one', (bit) => {
    const subject = new TestEngine()
    for (const place of [0, 65_535, 65_536, 65_537, 131_071, 400_003, 799_999]) {
      subject.run('SET', KEY, Buffer.alloc(100_000, bit === 1 ? 0 : 255))
      subject.run('SETBIT', KEY, place, bit)
      expect(subject.run('BITPOS', KEY, bit)).toBe(place)
      expect(subject.run('BITPOS', KEY, bit, place + 1, 800_000, 'BIT')).toBe(-1)
    }
  })

  it('are counted and found in any range', async () => {
    const subject = started()
    await fc.assert(
      fc.property(bytes, index, index, fc.constantFrom(0, 1), (value, start, end, bit) => {
        subject.run('SET', KEY, value)
        const bits = bitsOf(value)
        const from = Math.max(0, start < 0 ? bits.length + start : start)
        const to = Math.max(0, end < 0 ? bits.length + end : end)
        const range = bits.slice(from, to + 1)
        const found = range.indexOf(bit)
        // As in Redis: BITCOUNT looks at the order of two negative indexes before they are cut off at the beginning,
        // BITPOS does not.
        const isBackwards = start < 0 && end < 0 && start > end
        const count = isBackwards ? 0 : range.filter((one) => one === 1).length
        expect(subject.run('BITCOUNT', KEY, start, end, 'BIT')).toBe(count)
        expect(subject.run('BITPOS', KEY, bit, start, end, 'BIT')).toBe(found < 0 ? -1 : from + found)
        expect(subject.run('BITCOUNT', KEY)).toBe(bits.filter((one) => one === 1).length)
      }),
    )
  })

  it.each<[string, (x: number, y: number, z: number) => number]>([
    ['DIFF', (x, y, z) => x & ~(y | z)],
    ['DIFF1', (x, y, z) => ~x & (y | z)],
    ['ANDOR', (x, y, z) => x & (y | z)],
    ['ONE', (x, y, z) => (x ^ y ^ z) & ~(x & y & z)],
  ])('are joined by %s over several steps, whichever source is the longest', (how, join) => {
    const subject = started()
    const random = seededRandom(1)
    const values = [70_003, 40_001, 5].map((length) => Buffer.alloc(length).map(() => random.below(256)))
    for (const [i, value] of values.entries()) subject.run('SET', `{t}${i}`, Buffer.from(value))
    for (const order of [
      [0, 1, 2],
      [2, 0, 1],
      [1, 2, 0],
    ]) {
      const [x, y, z] = order.map((i) => values[i]!)
      const want = Buffer.alloc(70_003).map((_, i) => join(x![i] ?? 0, y![i] ?? 0, z![i] ?? 0))
      expect(subject.run('BITOP', how, KEY, ...order.map((i) => `{t}${i}`))).toBe(want.length)
      expect(subject.run('GET', KEY) === Buffer.from(want).toString('latin1')).toBe(true)
    }
  })

  it('are joined, and the record says what came of it', {tags: ['release']}, async () => {
    await fc.assert(
      fc.property(bytes, bytes, fc.constantFrom('AND', 'OR', 'XOR'), (a, b, how) => {
        const subject = started()
        const writer = new RecordWriter()
        subject.engine.effects.listen(keyBucket(Buffer.from('t'), 0, 1), writer)
        subject.run('SET', KEY, a)
        subject.run('SET', '{t}b', b)
        const join = (x: number, y: number): number => (how === 'AND' ? x & y : how === 'OR' ? x | y : x ^ y)
        const want = Buffer.alloc(Math.max(a.length, b.length)).map((_, i) => join(a[i] ?? 0, b[i] ?? 0))
        expect(subject.run('BITOP', how, '{t}b', KEY, '{t}b')).toBe(want.length)
        expect(subject.run('GET', '{t}b')).toBe(Buffer.from(want).toString('latin1'))
        const copy = new TestEngine(2)
        replay(copy, Buffer.from(writer.frame()))
        expect(contents(copy.engine)).toEqual(contents(subject.engine))
        checkKeyspace(subject.engine)
        subject.run('DEL', KEY, '{t}b')
        expect(subject.engine.keyspace.memory.usedBytes).toBe(emptyBytes())
      }),
    )
  })
})
