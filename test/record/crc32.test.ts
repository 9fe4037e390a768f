/** The CRC of short ranges is zlib's: files and packets of every version depend on that. */
import {crc32} from 'node:zlib'
import {expect, test} from 'vitest'
import {Prng} from '../../src/base/prng.ts'
import {crc32Of} from '../../src/record/crc32.ts'

test('every length, at any place and after any sum', () => {
  const random = new Prng(1)
  const bytes = Buffer.from(Array.from({length: 600}, () => random.below(256)))
  for (let length = 0; length <= bytes.length; length++) {
    const [from, before] = [random.below(bytes.length - length + 1), random.next32() >>> 0]
    expect(crc32Of(bytes, from, from + length, before)).toBe(crc32(bytes.subarray(from, from + length), before))
  }
  expect(crc32Of(Buffer.from('123456789'), 0, 9)).toBe(0xcbf43926)
})
