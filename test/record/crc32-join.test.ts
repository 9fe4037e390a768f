import {crc32} from 'node:zlib'
import {expect, test} from 'vitest'
import {joinCrc32} from '../../src/record/crc32.ts'
import {seededRandom} from '../support/random.ts'

test('crc32: of two pieces as one, wherever they are cut', () => {
  const random = seededRandom(1)
  for (const length of [0, 1, 2, 7, 8, 9, 255, 4096, 100_001]) {
    const bytes = random.bytes(length)
    for (const cut of [0, 1, random.below(length + 1), length]) {
      const [a, b] = [bytes.subarray(0, cut), bytes.subarray(cut)]
      expect(joinCrc32(crc32(a), crc32(b), b.length)).toBe(crc32(bytes))
    }
  }
})
