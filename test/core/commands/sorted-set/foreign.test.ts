/**
 * Sorted sets arrive on a Redis server as they are in a log, and what differs there is named.
 *
 * @module-tag release
 */
import {expect, test} from 'vitest'
import {Recorder} from '../../../datalog/recorder.ts'
import {plainRedis, replayTo} from '../../../tools/replay/replay-support.ts'
import {encodeCommand, rawConnection} from '../../../support/raw-connection.ts'
import {TestEngine} from '../../support.ts'

const SCORES = ['0.1', 'inf', '-inf', '1e+300', '-7', '123456.789012345']

function recorded(): Recorder {
  const subject = new TestEngine()
  const recorder = new Recorder(['small', 'large', 'gone'], subject)
  recorder.follow()
  subject.run('zadd', 'small', ...SCORES.flatMap((score, i) => [score, `m${i}`]), 2, 'nul\0 \r\n\xff')
  subject.run('pexpire', 'small', 900_000_000)
  subject.run('zadd', 'large', ...Array.from({length: 3000}, (_, i) => [i / 8, `m${i}`]).flat())
  subject.run('zremrangebyrank', 'large', 0, 99)
  subject.run('zadd', 'gone', 1, 'a')
  subject.run('zpopmin', 'gone')
  recorder.drain()
  return recorder
}

async function ask(port: number, ...words: string[]): Promise<string> {
  const connection = await rawConnection(port)
  connection.write(encodeCommand(words.map((word) => Buffer.from(word, 'latin1'))))
  const [reply] = await connection.replies(1)
  connection.close()
  return reply!.toString('latin1')
}

test('sorted sets: a log with them is replayed into Redis, once or twice', async () => {
  const {log, subject} = recorded()
  const port = await plainRedis()
  const report = await replayTo({log, port})
  expect(report).toMatchObject({
    written: {keys: 2, strings: 0, maps: 0, sortedSets: 2, fields: 0, expiring: 1},
    refused: {count: 0},
    verified: {keys: 2, differing: {count: 0, names: []}},
  })
  for (const key of ['small', 'large']) {
    const words = ['zrange', key, '0', '-1']
    expect(await ask(port, ...words)).toBe(subject.client.raw(...words).toString('latin1'))
  }
  expect(await ask(port, 'zrangebyscore', 'small', '(0', '0.1')).toContain('m0')
  const again = await replayTo({log, port}, {mode: 'overwrite'})
  expect(again.verified.differing.count).toBe(0)
})

test('sorted sets: what another server has instead is found', async () => {
  const {engine} = recorded().subject
  const {keyspace} = engine
  const key = Buffer.from('small')
  const bucket = keyspace.nextBucket(0)
  const nodes = [bucket, keyspace.nextBucket(bucket + 1)].map((one) =>
    keyspace.find(one, keyspace.hash(key, 0, key.length), key, 0, key.length),
  )
  const node = nodes.find((found) => found !== 0)!
  const {foreign} = keyspace.types.of(node)
  const differenceWith = (scores: unknown, count: number): string | undefined => {
    const server = {hasFieldExpiry: true, now: () => 0}
    const dialogue = foreign.compare({key, node, expireAt: Infinity}, server, 0)
    for (let step = dialogue.next(); ; step = dialogue.next(step.value[0] === 'ZCARD' ? count : scores)) {
      if (step.done) return step.value.difference
    }
  }
  const all = engine.keyspace.types.sortedSets
  const scores: Buffer[] = []
  all.walk(node, 0, all.count(node), 1, (_bytes, _off, _len, score) => {
    scores.push(Buffer.from(score === Infinity ? 'inf' : score === -Infinity ? '-inf' : String(score)))
  })
  expect(differenceWith(scores, 7)).toBeUndefined()
  expect(differenceWith(scores, 8)).toBe('it has more members')
  expect(differenceWith(scores.with(0, Buffer.from('1')), 7)).toContain('has another score')
  expect(differenceWith([null, ...scores.slice(1)], 7)).toContain('is missing')
  expect(differenceWith('no list', 7)).toBe('it is not a sorted set')
})
