/** The use of zstd through the handles of Node.js' streams. */
import {zstdDecompressSync} from 'node:zlib'
import {expect, test} from 'vitest'
import {Prng} from '../../../src/base/prng.ts'
import {READ_HEAD_BYTES, WRITTEN_HEAD_BYTES, Zstd, compressedBytesMax} from '../../../src/base/native/zstd.ts'
import {train} from '../../../src/core/storage/compression/train.ts'
import {finish} from '../../../src/json/meter.ts'
import {noise, sessionText} from '../../support/sample-values.ts'

const samples = Array.from({length: 200}, (_, i) => Buffer.from(sessionText(i)))
const dictionary = finish(train(samples, new Prng(1)))

test.each([null, dictionary])("one stream serves many values, and writes frames of zstd's format (%#)", (used) => {
  const zstd = new Zstd(used)
  for (const text of [sessionText(1_000), 'a', noise(300), 'ab'.repeat(131_072), noise(262_144), sessionText(1_001)]) {
    const value = Buffer.from(`<${text}>`, 'latin1').subarray(1, -1)
    const out = Buffer.alloc(compressedBytesMax(value.length))
    const written = out.subarray(0, zstd.compress(value, 0, value.length, out))
    expect(zstdDecompressSync(written, used ? {dictionary: used} : {}).equals(value)).toBe(true)
    const frame = Buffer.concat([Buffer.alloc(READ_HEAD_BYTES), written.subarray(WRITTEN_HEAD_BYTES)])
    const back = Buffer.alloc(value.length + 2)
    zstd.decompress(frame, 0, frame.length, back, 1, value.length)
    expect(back.toString('latin1') === `\0${text}\0`).toBe(true)
  }
  zstd.close()
})

test('a dictionary has what the samples share, and nothing that only a few have', () => {
  const secret = 'correct-horse-battery-staple'
  const some = samples.map((sample, i) => Buffer.concat([sample, Buffer.from(i < 7 ? secret.repeat(20) : '')]))
  const learned = finish(train(some, new Prng(1)))
  expect(learned.includes('"originalMaxAge":86400000')).toBe(true)
  for (let at = 0; at + 6 <= secret.length; at++) expect(learned.includes(secret.slice(at, at + 6))).toBe(false)
  for (const sample of samples) expect(learned.includes(/"csrf":"(\w{8})/.exec(sample.toString())![1]!)).toBe(false)
})
