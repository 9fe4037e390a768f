/**
 * Whatever the length and the place, bytes are copied and compared as one by one, and nothing beside them is touched.
 */
import {expect, test} from 'vitest'
import {copyBytes, equalBytes, knownView, viewOf} from '../../src/base/bytes.ts'
import {Prng} from '../../src/base/prng.ts'

const LENGTHS = [...Array.from({length: 70}, (_, length) => length), 255, 256, 257, 1000]

function random(prng: Prng, length: number): Buffer {
  return Buffer.from(Array.from({length}, () => prng.below(256)))
}

test.each([true, false])('copies what it is told to, and nothing else (source known: %s)', (isKnown) => {
  const prng = new Prng(1)
  for (const length of LENGTHS) {
    for (let round = 0; round < 8; round++) {
      const [at, from] = [prng.below(16), prng.below(16)]
      const source = random(prng, from + length + prng.below(4))
      const target = random(prng, at + length + prng.below(12))
      const expected = Buffer.from(target)
      source.copy(expected, at, from, from + length)
      if (isKnown) viewOf(source)
      expect(knownView(source) !== null).toBe(isKnown)
      copyBytes(target, new DataView(target.buffer, target.byteOffset, target.length), at, source, from, length)
      expect(target).toEqual(expected)
    }
  }
})

test('finds each difference, and only within the range', () => {
  const prng = new Prng(2)
  for (const length of LENGTHS.slice(0, 40)) {
    const [at, from] = [prng.below(8), prng.below(8)]
    const a = random(prng, at + length + 4)
    const b = random(prng, from + length + 4)
    a.copy(b, from, at, at + length)
    const isEqual = (): boolean =>
      equalBytes(new DataView(a.buffer, a.byteOffset, a.length), at, viewOf(b), from, length)
    expect(isEqual()).toBe(true)
    for (let i = 0; i < length; i++) {
      b[from + i]! ^= 1 << prng.below(8)
      expect(isEqual()).toBe(false)
      b[from + i] = a[at + i]!
    }
  }
})

test('a view is of the very bytes, and a large buffer is not kept', () => {
  const small = Buffer.from('abc').subarray(1)
  expect(viewOf(small)).toBe(viewOf(small))
  expect(viewOf(small).getUint8(0)).toBe(98)
  const large = Buffer.alloc(17 * 1024 * 1024, 'x')
  expect(viewOf(large).getUint8(5)).toBe(120)
  expect(knownView(large) === null).toBe(true)
  expect(knownView(small)).not.toBeNull()
})
