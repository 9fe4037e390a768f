/** Records of PARTS: what is joined, that they mean the same as the records they replace, and what is refused. */
import {expect, test} from 'vitest'
import {keyBucket} from '../../src/base/crc16.ts'
import {Prng} from '../../src/base/prng.ts'
import {JsonLines} from '../../src/cli/log/log-lines.ts'
import {canonicalSnapshot} from '../../src/core/storage/keyspace/canonical.ts'
import {BucketSnapshot} from '../../src/core/storage/keyspace/bucket-snapshot.ts'
import {Backlog} from '../../src/core/cluster/replication/backlog.ts'
import {Tail} from '../../src/datalog/reader/tail.ts'
import {RecordCursor, RecordWriter, walkFrames} from '../../src/record/codec.ts'
import {LOG_SNAPSHOT, LOG_RECORDS} from '../../src/record/log-entry.ts'
import {OP_NAMES, OP_PARTS} from '../../src/record/op.ts'
import {PAIRS_MAX} from '../../src/record/pairs.ts'
import {replay} from '../core/records.ts'
import {START_MS, TestEngine, type Argument} from '../core/support.ts'
import {makeFrame, makeRecord} from './make.ts'

const BUCKET = keyBucket(Buffer.from('a'), 0, 1)

class Master extends TestEngine {
  readonly writer = new RecordWriter()

  constructor(packsParts = true) {
    super()
    this.engine.effects.packsParts = packsParts
    this.engine.effects.listen(BUCKET, this.writer)
  }

  recordsOf(...commands: Argument[][]): Buffer {
    for (const command of commands) this.run(...command)
    return Buffer.from(this.writer.frame())
  }

  snapshot(budget = 50): Buffer {
    const writer = new RecordWriter()
    const snapshot = new BucketSnapshot(this.engine.effects, BUCKET, writer, false)
    while (snapshot.step(budget) <= 0);
    return Buffer.from(writer.frame())
  }
}

const contentOf = ({engine}: TestEngine): string => canonicalSnapshot(engine.keyspace, BUCKET).toString('latin1')

function replayed(frames: Buffer, target = new TestEngine()): TestEngine {
  replay(target, frames)
  return target
}

function opsOf(frames: Buffer): string[] {
  const ops: string[] = []
  const fault = walkFrames(frames, new RecordCursor(), ({op, changes}) => ops.push(`${OP_NAMES[op]} ${changes}`))
  return fault === null ? ops : [fault]
}

function tailOf(kind: number, body: Buffer): string[] {
  const lines: string[] = []
  new Tail({images: true}, new JsonLines((line) => lines.push(line))).take({kind, body, segment: 1, offset: 0, time: 0})
  return lines
}

function randomCommands(random: Prng): Argument[][] {
  const word = (): string => `${random.below(40)}`.padEnd([0, 0, 0, 3, 70, 130, 5000][random.below(7)]!, 'x')
  const some = (make: () => Argument[]): Argument[] =>
    Array.from({length: 1 + random.below(random.below(12) === 0 ? 700 : 6)}, make).flat()
  const short = (): string => `${random.below(900)}`
  return Array.from({length: 25}, () => {
    const [n, name] = [random.below(3), random.below(2) === 0 ? word : short]
    return [
      ['HSET', `{a}h${n}`, ...some(() => [name(), name()])],
      ['SADD', `{a}s${n}`, ...some(() => [name()])],
      ['ZADD', `{a}z${n}`, ...some(() => [random.below(9), name()])],
      [random.below(2) === 0 ? 'LPUSH' : 'RPUSH', `{a}l${n}`, ...some(() => [name()])],
      ['XADD', `{a}x${n}`, '*', 'f', name()],
      ['PEXPIREAT', `{a}${'hszlx'[random.below(5)]}${n}`, START_MS + 1e6],
      ['HPEXPIREAT', `{a}h${n}`, START_MS + 1e6, 'FIELDS', 1, short()],
    ][random.below(7)]!
  })
}

test('changes and snapshots give the same keys, seqs and lines of the log tools with PARTS as without', () => {
  for (let seed = 1; seed <= 4; seed++) {
    const commands = randomCommands(new Prng(seed))
    const [packed, single] = [new Master(), new Master(false)]
    const [changes, plainChanges] = [packed.recordsOf(...commands), single.recordsOf(...commands)]
    const wanted = contentOf(single)
    expect(contentOf(replayed(changes)) === wanted).toBe(true)
    expect(replayed(changes).engine.effects.seq[BUCKET]).toBe(single.engine.effects.seq[BUCKET])
    expect(tailOf(LOG_RECORDS, changes)).toEqual(tailOf(LOG_RECORDS, plainChanges))
    const snapshot = packed.snapshot()
    expect(snapshot.length).toBeLessThan(single.snapshot().length)
    expect(contentOf(replayed(snapshot, replayed(snapshot))) === wanted).toBe(true)
    expect(tailOf(LOG_SNAPSHOT, snapshot).sort()).toEqual(tailOf(LOG_SNAPSHOT, single.snapshot()).sort())
  }
})

test('one command is one record, and so is a small key with its expiry', () => {
  const master = new Master()
  expect(opsOf(master.recordsOf(['HSET', 'a', 'f', 1, 'g', 2], ['HSET', 'a', 'h', 3]))).toEqual([
    'parts 2',
    'map-set 1',
  ])
  master.recordsOf(['EXPIRE', 'a', 100])
  expect(opsOf(master.snapshot())).toEqual(['parts 3'])
  expect(replayed(master.snapshot()).run('TTL', 'a')).toBe(100)
  const members = Array.from({length: PAIRS_MAX + 1}, (_, i) => i)
  expect(opsOf(master.recordsOf(['SADD', '{a}s', ...members]))).toEqual([`parts ${PAIRS_MAX}`, 'part-set 1'])
})

test('a transaction has none, since it may span buckets', () => {
  const records = new Master().recordsOf(['MULTI'], ['HSET', 'a', 'f', 1, 'g', 2], ['EXEC'])
  expect(opsOf(records)).toEqual(['map-set 1', 'map-set 1'])
})

test('a field that comes twice is there once', () => {
  const copy = replayed(new Master().recordsOf(['HSET', 'a', 'f', 1, 'g', 2, 'f', 3]))
  expect(copy.run('HGETALL', 'a')).toEqual(['f', '3', 'g', '2'])
})

test.each([
  ['hash-max-listpack-entries', 1],
  ['hash-max-listpack-value', 2],
])('a replica keeps to its own %s', (setting, limit) => {
  const copy = new TestEngine()
  copy.run('CONFIG', 'SET', setting, limit)
  replayed(new Master().recordsOf(['HSET', 'a', 'f', 'one', 'g', 'two']), copy)
  expect([copy.run('OBJECT', 'ENCODING', 'a'), copy.run('HLEN', 'a')]).toEqual(['hashtable', 2])
})

test('a replica that was away catches up from the end of a record, never from its middle', () => {
  const backlog = new Backlog(() => 1e7)
  backlog.push(new Master().recordsOf(['RPUSH', 'a', 1, 2, 3], ['RPUSH', 'a', 4, 5]))
  const pick = (from: number): number => backlog.pick({bucket: BUCKET, from, to: 5, epochOf: () => 0}, 1e6)
  expect(pick(2)).toBe(-1)
  pick(3)
  expect(opsOf(backlog.take())).toEqual(['parts 2'])
})

test.each(['', '\x01', '\x01\x01f', '\x01\x01fvx', '\x81\x81\x01', '\x01\x81', '\0\0'.repeat(PAIRS_MAX + 1)])(
  'pairs that do not fit their lengths are refused: %#',
  (value) => {
    expect(opsOf(makeFrame([makeRecord({op: OP_PARTS, value})]))).toEqual([
      'the parts of a record do not fit their lengths',
    ])
  },
)
