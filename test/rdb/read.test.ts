/**
 * The reader of RDB: files of real servers, the encodings of older ones, and bytes that are wrong.
 *
 * @module-tag scaled
 */
import {describe, expect, test} from 'vitest'
import {Prng} from '../../src/base/prng.ts'
import {Crc64} from '../../src/rdb/crc64.ts'
import {RdbError} from '../../src/rdb/format.ts'
import {TestEngine, type Plain} from '../core/support.ts'
import {rounds} from '../support/scale.ts'
import {RECORDED, bytesOf, fileOf, littleEndian, payloadOf, readInto, recorded, text, type Piece} from './support.ts'
import {moduleId} from '../../src/rdb/module-items.ts'

const LONG = 'long'.repeat(20)

test('the checksum of 123456789 is the one that the catalogue of CRCs gives for this polynomial', () => {
  expect(new Crc64().add(Buffer.from('123456789')).digest().reverse().toString('hex')).toBe('e9c6d914c4b8d9ca')
})

test.each(RECORDED)('the file of %s gives its keys', (name) => {
  const t = new TestEngine()
  expect(readInto(t, recorded(name))).toMatchObject({keys: 15, libraries: [expect.anything()]})
  const times = name === 'redis-7.0' ? [-1, -1, -1] : [4_000_000_000_002, 4_000_000_000_009, -1]
  const replies: [string, Plain][] = [
    ['mget {0}text {0}number {0}compressed', ['hello', '-70000', LONG]],
    ['pexpiretime {0}expiring', 4_000_000_000_000],
    ['lrange {0}list 0 -1', ['a', '1', '-300', '70000', '9000000000', LONG]],
    ['smembers {0}integers', ['-70000', '1', '9000000000']],
    [`smismember {0}table a ${LONG} b`, [1, 1, 0]],
    ['zrange {0}zset 0 -1 withscores', ['c', '-inf', 'a', '1', 'b', '2.5']],
    [`zscore {0}skiplist ${LONG}`, 'inf'],
    ['hmget {0}fields a b', ['1', 'two']],
    ['hpexpiretime {0}longfields fields 3 a b c', times],
    ['xrange {0}stream - 1', [['1-2', ['b', '2', 'c', '3']]]],
    ['xpending {0}stream group', [2, '1-1', '1-2', [['consumer', '2']]]],
    ['get {3}other', 'v'],
  ]
  for (const [line, reply] of replies) expect(t.run(...line.split(' ')), line).toEqual(reply)
})

function sized(rest: number, ...entries: Piece[]): Buffer {
  const body = bytesOf(Buffer.alloc(rest), entries, 255)
  return text(littleEndian(body.length + 4, 4), body)
}
const ziplist = (...entries: Piece[]): Buffer => sized(6, ...entries.map((entry) => [0, entry]))
const listpack = (...entries: Piece[]): Buffer => sized(2, entries)
const BOUNDARY = 'x'.repeat(16_378)
const boundary = (...back: number[]): Buffer => listpack(0xf0, littleEndian(16_378, 4), BOUNDARY, back, 5, 1)

const OLD_VALUES: [string, Piece, string, Plain][] = [
  ['a zipmap with free bytes', [9, text(1, 1, 'f', 1, 2, 'v??', 255)], 'hgetall k', ['f', 'v']],
  [
    'a ziplist of every integer',
    [10, ziplist(0xf3, [0xfe, 0x80], [0xc0, 1, 1], [0xf0, 255, 255, 255], [0xd0, 0, 0, 0, 128], [0x40, 1, 'a'])],
    'lrange k 0 -1',
    ['2', '-128', '257', '-1', '-2147483648', 'a'],
  ],
  ['a list of ziplists', [14, 2, ziplist([1, 'a']), ziplist([1, 'b'])], 'lrange k 0 -1', ['a', 'b']],
  ['scores as text', [3, 2, text('a'), 3, '1.5', text('b'), 254], 'zmscore k a b', ['1.5', 'inf']],
  ['a sorted set as a ziplist', [12, ziplist([1, 'a'], 0xf4)], 'zscore k a', '3'],
  [
    "the longest entry with two length bytes, in Redis 7.0's form",
    [18, 1, 2, boundary(0, 255, 255)],
    'lindex k 1',
    '5',
  ],
  ['the same in the later form', [18, 1, 2, boundary(127, 255)], 'lindex k 1', '5'],
  [
    'a stream of Redis 5 whose stated length is wrong',
    [
      15,
      1,
      text(Buffer.alloc(16)),
      listpack(
        [1, 0, 1].map((n) => [n, 1]),
        [0x81, 'f', 2],
        [0, 2, 1, 0, 9, 4].map((n) => [n, 1]),
      ),
      7,
      1,
      0,
      0,
    ],
    'xlen k',
    1,
  ],
]

test.each(OLD_VALUES)('%s', (_, value, line, reply) => {
  const t = new TestEngine()
  expect(t.run('restore', 'k', 0, payloadOf(9, value))).toBe('OK')
  expect(t.run(...line.split(' '))).toEqual(reply)
})

test('keys and fields are right wherever the window ends, and a value may be larger than it', () => {
  const pairs = Array.from({length: 3000}, (_, i) => [`field ${i}`, `${i}`.padEnd(700, '.')] as const)
  const large = Buffer.alloc(2_500_000, 'abc')
  const hash = [4, text('hash'), 0x4b, 0xb8, pairs.map((pair) => pair.map((one) => text(one)))]
  const t = new TestEngine()
  readInto(t, fileOf('REDIS0009', hash, 0, text('large'), text(large), 0, text('last'), text('v')))
  expect(t.run('hmget', '{0}hash', ...pairs.map(([name]) => name))).toEqual(pairs.map(([, value]) => value))
  expect(t.run('get', '{0}large') === large.toString()).toBe(true)
  expect(t.run('get', '{0}last')).toBe('v')
})

describe('a value that kv cannot hold is skipped and named', () => {
  const MODULE = [0x81, Buffer.from(moduleId('TSDB-TYPE', 3).toString(16), 'hex')]
  test.each([
    ['module type TSDB-TYPE: "k"', [7, text('k'), MODULE, 2, 7, 5, text('{}'), 4, Buffer.alloc(8), 0]],
    ['data of the module TSDB-TYPE', [247, MODULE, 2, 1, 2, 0, 0, 247, MODULE, 2, 2, 2, 1, 0]],
    ['array: "\\x1b[2J" in database 2', [254, 2, 28, text('\x1b[2J'), 2, 0, 0, 3, text('a'), 1, 1, Buffer.alloc(8)]],
    ['databases above 1023: "k" in database 1024', [254, 0x44, 0, 0, text('k'), text('v')]],
  ] as [string, Piece][])('%s', (line, pieces) => {
    const findings = readInto(new TestEngine(), fileOf('REDIS0014', pieces, 254, 0, 0, text('next'), text('v')))
    expect([findings.unsupportedLines(), findings.keys]).toEqual([[line], 1])
  })
})

describe('bytes that are wrong', () => {
  const faultOf = (file: Buffer, checks = true, t = new TestEngine()): string => {
    try {
      readInto(t, file, checks)
      return 'none'
    } catch (error) {
      if (error instanceof RdbError) return error.fault
      throw error
    }
  }
  const TERABYTE = [0x81, 0, 0, 1, 0, 0, 0, 0, 0]

  test.each([
    ['version', fileOf('REDIS0080')],
    ['checksum', bytesOf('REDIS0009', 255, 'checksum')],
    ['none', bytesOf('REDIS0009', 255, Buffer.alloc(8))],
    ['truncated', fileOf('REDIS0009', 0, text('k'), TERABYTE)],
    ['truncated', fileOf('REDIS0009', 1, text('k'), TERABYTE)],
    ['damaged', fileOf('REDIS0009', 0, text('k'), 0xc3, 1, TERABYTE, 0)],
    ['unsupported', fileOf('REDIS0009', 99, text('k'))],
  ])('%s: %#', (fault, file) => expect(faultOf(file)).toBe(fault))

  test('every beginning of a file is truncated', () => {
    const [file, t] = [recorded('redis-8.8'), new TestEngine()]
    const faults = Array.from(file, (_, length) => faultOf(file.subarray(0, length), true, t))
    expect(new Set(faults)).toEqual(new Set(['truncated']))
  })

  test.each(RECORDED)('after mutations of %s, whatever was read can be dumped and restored', (name) => {
    const [random, t] = [new Prng(7), new TestEngine()]
    const faults = new Set<string>()
    for (let round = rounds(400, 1_200); round > 0; round--) {
      let file = recorded(name)
      for (let left = 1 + random.below(3); left > 0; left--) {
        const at = 9 + random.below(file.length - 9)
        const bytes = [[], [random.below(256)], [file[at]! ^ (1 << random.below(8))], [0x80, 127], [255]][
          random.below(5)
        ]!
        file = bytesOf(file.subarray(0, at), bytes, file.subarray(at + random.below(2)))
      }
      const fault = faultOf(file, false, t)
      faults.add(fault)
      for (const key of fault === 'none' ? (t.run('keys', '*') as string[]) : [])
        expect(t.run('restore', key, 0, t.run('dump', key) as string, 'replace'), key).toBe('OK')
      t.run('flushall')
      t.collect()
    }
    expect([...faults].sort()).toEqual(['damaged', 'none', 'truncated', 'unsupported'])
    expect(t.engine.keyspace.memory.usedBytes).toBe(new TestEngine().engine.keyspace.memory.usedBytes)
  })
})
