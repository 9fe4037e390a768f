/**
 * A script of random commands that is cut leaves nothing, in the keyspace or in the records; those of one that ends are
 * one group, and give a copy the same.
 *
 * @module-tag scaled
 */
import {expect, test} from 'vitest'
import {keyBucket} from '../../../../src/base/crc16.ts'
import {canonicalSnapshot} from '../../../../src/core/storage/keyspace/canonical.ts'
import {RecordWriter} from '../../../../src/record/codec.ts'
import {RANDOM_KEYS, randomCommand} from '../../../compat/differential/random-commands.ts'
import {RANDOM_FAMILIES} from '../../../compat/differential/random-families.ts'
import {sortedSetMakers} from '../../../compat/differential/random-sorted-sets.ts'
import {streamMakers} from '../../../compat/differential/random-streams.ts'
import {seededRandom, type Random} from '../../../support/random.ts'
import {checkIndexes, emptyBytes} from '../../keyspace-check.ts'
import {groupSizes, replay} from '../../records.ts'
import {TestEngine, type Plain} from '../../support.ts'
import {everyNth, rounds} from '../../../support/scale.ts'

const RUNS = Number(process.env['KV_TEST_RUNS'] ?? rounds(1, 2))
const KEY = RANDOM_KEYS[0]!
const BUCKET = keyBucket(Buffer.from(KEY), 0, KEY.length)
const SMALL_BATCH_BYTES = 2000

/** Each command stands behind the count of its words. */
const COMMANDS = `
local i = 1
while ARGV[i] do redis.pcall(unpack(ARGV, i + 1, i + ARGV[i])) i = i + ARGV[i] + 1 end
`
const CUT = `${COMMANDS} string.rep('x', 2^30)`

type Make = (random: Random) => string[]

const key = (r: Random): string => r.pick(RANDOM_KEYS)
const many = (r: Random, make: (i: number) => (string | number)[]): string[] =>
  Array.from({length: r.pick([3, 700])}, (_, i) => make(i).map(String)).flat()
const ofFamily =
  (names: RegExp): Make =>
  (r) => {
    for (;;) {
      const words = randomCommand(r)
      if (names.test(words[0]!)) return words
    }
  }
const oneOf =
  (makers: readonly Make[]): Make =>
  (r) =>
    r.pick(makers)(r)

/** How a key is filled, and what is done to it. */
const KINDS: Record<string, readonly [(r: Random, key: string) => string[][], Make]> = {
  strings: [
    (r, k) => [['SET', k, 'v'.repeat(r.pick([3, 9000]))]],
    oneOf([randomCommand, ...Object.values(RANDOM_FAMILIES)]),
  ],
  maps: [
    (r, k) => [['HSET', k, ...many(r, (i) => [`f${i}`, i])]],
    oneOf([
      ofFamily(/^H/),
      (r) => [r.pick(['HSET', 'HDEL']), key(r), `f${r.below(5)}`, 'v'],
      (r) => ['HPEXPIRE', key(r), `${r.below(40)}`, 'FIELDS', '1', `f${r.below(5)}`],
    ]),
  ],
  lists: [
    (r, k) => [['RPUSH', k, ...many(r, (i) => [`${i % 9}`.padEnd(40)])]],
    oneOf([
      ofFamily(/^(L|RP)/),
      (r) => ['LREM', key(r), '0', `${r.below(9)}`.padEnd(40)],
      (r) => ['LINSERT', key(r), 'AFTER', '1'.padEnd(40), 'x'],
    ]),
  ],
  sets: [
    (r, k) => [['SADD', k, ...many(r, (i) => [i])]],
    oneOf([ofFamily(/^S(ADD|REM|MOVE|\w+STORE)/), (r) => ['SPOP', key(r), '300']]),
  ],
  'sorted sets': [(r, k) => [['ZADD', k, ...many(r, (i) => [i / 10, i])]], oneOf(sortedSetMakers(key))],
  streams: [
    (r, k) => [
      ...many(r, (i) => [i + 1]).map((id) => ['XADD', k, `0-${id}`, 'f', id.padEnd(30)]),
      ['XGROUP', 'CREATE', k, 'g', '0'],
      ['XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', '200', 'STREAMS', k, '>'],
    ],
    oneOf([
      ...streamMakers(key),
      (r) => ['XGROUP', 'DESTROY', key(r), 'g'],
      (r) => ['XDEL', key(r), '0-2'],
      (r) => ['XAUTOCLAIM', key(r), 'g', 'd', '0', '0'],
    ]),
  ],
}

const OF_KEYS: Make = (r) =>
  r.pick([
    ['DEL', key(r)],
    ['RENAME', key(r), key(r)],
    ['COPY', key(r), key(r), 'REPLACE'],
    ['PEXPIRE', key(r), '25'],
    ['PERSIST', key(r)],
    ['SET', key(r), 'v'],
  ])

function stateOf({engine: {keyspace, effects}}: TestEngine): unknown {
  return [
    canonicalSnapshot(keyspace, BUCKET).toString('latin1'),
    effects.seq[BUCKET],
    keyspace.keyCount,
    keyspace.expiringCount,
  ]
}

/** Each script is stopped in its first run, and runs again in a thread, in the smallest steps. */
function makeLong(subject: TestEngine): void {
  subject.engine.scripting.runner.firstRunMs = 0
  subject.engine.firstStepBudget = 1
  subject.workBudget = 30
}

const KIND_LIST = Object.entries(KINDS)
const CASES = [
  ...KIND_LIST.map(([name, kind]) => [name, 'short', kind] as const),
  ...everyNth(4, KIND_LIST).map(([name, kind]) => [name, 'long', kind] as const),
]

test.each(CASES)('%s, in %s scripts', (_name, way, [fill, make]) => {
  for (let seed = 1; seed <= RUNS; seed++) {
    const random = seededRandom(seed)
    const [subject, copy] = [new TestEngine(seed), new TestEngine()]
    const writer = new RecordWriter(SMALL_BATCH_BYTES)
    const run = (script: string): Plain => {
      const commands = Array.from({length: 1 + random.below(12)}, () => (random.chance(0.1) ? OF_KEYS : make)(random))
      return subject.run(
        'EVAL',
        way === 'long' ? `for i = 1, 2e4 do end ${script}` : script,
        1,
        KEY,
        ...[['INCR', `${KEY}n`], ...commands].flatMap((words) => [words.length, ...words]),
      )
    }
    subject.engine.effects.listen(BUCKET, writer)
    for (const words of RANDOM_KEYS.flatMap((name) => fill(random, name))) subject.run(...words)
    replay(copy, writer.frame())
    if (way === 'long') makeLong(subject)
    for (let round = 0; round < rounds(3, 10); round++) {
      subject.sleep(10)
      const before = stateOf(subject)
      expect(run(CUT)).toEqual({error: expect.stringContaining('nothing of it was applied')})
      expect(stateOf(subject), `seed ${seed}`).toEqual(before)
      expect(writer.pendingBytes).toBe(0)
      subject.run('MULTI')
      subject.run('INCR', `${KEY}n`)
      for (const script of [COMMANDS, CUT, random.pick([COMMANDS, CUT])]) run(script)
      subject.run('EXEC')
      checkIndexes(subject.engine)
      const frames = writer.frame()
      expect(groupSizes(frames)).toHaveLength(1)
      replay(copy, frames)
      expect(stateOf(copy), `seed ${seed}`).toEqual(stateOf(subject))
    }
    subject.run('FLUSHALL')
    subject.collect()
    expect(subject.engine.keyspace.memory.usedBytes).toBe(emptyBytes())
    expect(subject.engine.keyspace.wheel.size).toBe(0)
  }
})

test.each([
  "'ltrim', KEYS[1], 0, 0",
  "'copy', KEYS[1], KEYS[1] .. 'x'",
  "'rename', KEYS[1], KEYS[1] .. 'x'",
  "'sort', KEYS[1], 'store', KEYS[1]",
])('one that is cut in the middle of %s leaves nothing', (command) => {
  const subject = new TestEngine()
  const writer = new RecordWriter()
  // In pieces: 40,000 arguments at once nearly fill the stack.
  for (let first = 0; first < 40_000; first += 10_000)
    subject.run('RPUSH', KEY, ...Array.from({length: 10_000}, (_, i) => first + i))
  subject.run('CONFIG', 'SET', 'script-time-limit', 1)
  subject.engine.effects.listen(BUCKET, writer)
  const before = stateOf(subject)
  expect(subject.run('EVAL', `redis.call(${command})`, 1, KEY)).toEqual({error: expect.stringMatching(/^BUSY /)})
  expect(stateOf(subject)).toEqual(before)
  subject.run('DEL', KEY)
  subject.collect()
  expect(groupSizes(writer.frame())).toEqual([1])
  expect(subject.engine.keyspace.memory.usedBytes).toBe(emptyBytes())
})
