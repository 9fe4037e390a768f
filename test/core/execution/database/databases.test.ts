/** Databases in one engine: what else lies in their buckets, their counts and records, and what must not show a tag. */
import {expect, test} from 'vitest'
import {tagBucket} from '../../../../src/base/database-tag.ts'
import {PARKED, WAITING} from '../../../../src/core/execution/context.ts'
import {RecordWriter} from '../../../../src/record/codec.ts'
import {runSeed, seededRandom} from '../../../support/random.ts'
import {checkKeyspace, contents} from '../../keyspace-check.ts'
import {groupSizes, replay} from '../../records.ts'
import {Stage, type Client} from '../../server-support.ts'
import {TestEngine} from '../../support.ts'

function select(stage: Stage, index: number): Client {
  const client = stage.connect()
  client.session.database = index
  return client
}

function recorded(stage: Stage): RecordWriter {
  const writer = new RecordWriter()
  for (const tag of [0, 1]) stage.engine.effects.listen(tagBucket(tag), writer)
  return writer
}

function fill(client: Client, count: number): void {
  client.call('MSET', ...Array.from({length: count}, (_, i) => [`k${i}`, 'v']).flat())
}

function settle({engine}: Stage): void {
  while (engine.work(10_000));
}

function expectReplayed(stage: Stage, frames: Buffer): void {
  const copy = new TestEngine()
  replay(copy, frames)
  settle(stage)
  checkKeyspace(stage.engine)
  expect(contents(copy.engine)).toEqual(contents(stage.engine))
  expect(copy.engine.keyspace.tags.keys).toEqual(stage.engine.keyspace.tags.keys)
}

test.each([
  {count: 2, records: 2},
  {count: 5000, records: 4},
])('FLUSHDB of $count keys leaves the others of the bucket, in $records records', ({count, records}) => {
  const stage = new Stage()
  const writer = recorded(stage)
  const client = select(stage, 0)
  const other = stage.connect()
  other.call('SET', 'early{0}', 'v', 'EX', '100')
  fill(client, count)
  other.call('HSET', 'late{0}', 'f', 'v')
  other.call('SET', '{0}renamed', 'v')
  other.call('RENAME', '{0}renamed', '0')
  expect(client.call('DBSIZE')).toBe(count)
  expect(client.call('RANDOMKEY')).toMatch(/^k\d+$/)
  client.call('FLUSHDB')
  expect([client.call('KEYS', '*'), client.call('SCAN', '0'), client.call('RANDOMKEY')]).toEqual([[], ['0', []], null])
  client.call('FLUSHALL')
  expect([other.call('DBSIZE'), other.call('TTL', 'early{0}')]).toEqual([3, 100])
  const frames = Buffer.from(writer.frame())
  expect(groupSizes(frames).at(-1)).toBe(records)
  expectReplayed(stage, frames)
})

test('counts and records follow random commands', () => {
  const stage = new Stage()
  const writer = recorded(stage)
  const client = select(stage, 0)
  const random = seededRandom(runSeed())
  const lines = [
    'SET # v',
    'SET # v PX 50',
    'HSET # f v',
    'PEXPIRE # 90',
    'PERSIST #',
    'DEL #',
    'RENAME # #',
    'MOVE # @',
    'COPY # # DB @ REPLACE',
    'SELECT @',
    "EVAL redis.call('swapdb',0,1) 0",
  ]
  for (let i = 0; i < 2000; i++) {
    client.call(
      ...lines[random.below(lines.length)]!.replace(/[#@]/g, (mark) => `${random.below(mark === '#' ? 9 : 2)}`).split(
        ' ',
      ),
    )
    stage.pass(3)
    settle(stage)
    const keys = Object.entries(contents(stage.engine)).filter(([key]) => key.startsWith('{0}'))
    const {tags} = stage.engine.keyspace
    expect([tags.keys[0], tags.expiring[0]]).toEqual([
      keys.length,
      keys.filter(([, {at}]) => at < stage.now + 1000).length,
    ])
  }
  expectReplayed(stage, Buffer.from(writer.frame()))
})

test('a script that is cut leaves nothing in any database', () => {
  const stage = new Stage()
  const writer = recorded(stage)
  const client = select(stage, 0)
  fill(client, 3)
  const before = contents(stage.engine)
  const calls = ["'move', 'k0', 1", "'select', 1", "'set', 'n', 1", "'swapdb', 0, 1", "'flushall'"]
  client.call('CONFIG', 'SET', 'script-time-limit', '10')
  expect(client.call('EVAL', `${calls.map((call) => `redis.call(${call})`).join(' ')} while true do end`, '0')).toMatch(
    /^-BUSY/,
  )
  expect(contents(stage.engine)).toEqual(before)
  expect([client.call('DBSIZE'), stage.engine.effects.seq[tagBucket(1)]]).toEqual([3, 0])
  expectReplayed(stage, Buffer.from(writer.frame()))
})

test('FLUSHDB waits for a job of its database, and not for one of another', () => {
  const stage = new Stage()
  const reader = select(stage, 0)
  fill(reader, 5000)
  expect(reader.send('KEYS', '*')).toBe(WAITING)
  expect(select(stage, 0).send('FLUSHDB')).toBe(PARKED)
  expect(select(stage, 1).call('FLUSHDB')).toBe('OK')
  settle(stage)
  expect(reader.replies()[0]).toHaveLength(5000)
})

test("a cursor goes on where it was given, and begins again in another's table", () => {
  const stage = new Stage()
  const [first, second] = [select(stage, 0), select(stage, 1)]
  for (const client of [first, second]) fill(client, 500)
  const [cursor, names] = first.call('SCAN', '0') as [string, string[]]
  expect(first.call('SCAN', cursor, 'COUNT', '1000')).toEqual([
    '0',
    expect.objectContaining({length: 500 - names.length}),
  ])
  expect(second.call('SCAN', cursor)).toEqual(second.call('SCAN', '0'))
})

test('MONITOR and DEBUG know the database, and show no tag', () => {
  const stage = new Stage()
  const [monitor, client] = [select(stage, 0), select(stage, 12)]
  monitor.call('MONITOR')
  client.call('EVAL', "redis.call('set', KEYS[1], 1)", '1', 'k')
  client.call('OBJECT', 'ENCODING', 'k')
  expect(monitor.replies()).toEqual(
    [/\[12 .* "1" "k"$/, /\[12 lua] "set" "k" "1"$/, /"ENCODING" "k"$/].map((line): unknown =>
      expect.stringMatching(line),
    ),
  )
  expect(client.call('DEBUG', 'OBJECT', 'k')).toContain('encoding:int')
})
