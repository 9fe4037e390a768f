/**
 * Streams arrive on a Redis server as they are in a log, with their groups and what is pending.
 *
 * @module-tag release
 */
import {expect, test} from 'vitest'
import {Recorder} from '../../../datalog/recorder.ts'
import {plainRedis, replayTo} from '../../../tools/replay/replay-support.ts'
import {encodeCommand, rawConnection} from '../../../support/raw-connection.ts'
import {TestEngine} from '../../support.ts'

function recorded(): Recorder {
  const subject = new TestEngine()
  const recorder = new Recorder(['small', 'large', 'empty', 'gone'], subject)
  recorder.follow()
  subject.run('xadd', 'small', '5-1', 'f', 'nul\0 \r\n\xff', 'g', '')
  subject.run('xadd', 'small', '7-0', 'f', 'v')
  subject.run('xadd', 'small', '9-0', 'f', 'v')
  subject.run('xgroup', 'create', 'small', 'g', 0)
  subject.run('xreadgroup', 'group', 'g', 'alice', 'count', 2, 'streams', 'small', '>')
  subject.run('xgroup', 'createconsumer', 'small', 'g', 'bob')
  subject.run('xdel', 'small', '9-0')
  subject.run('pexpire', 'small', 900_000_000)
  for (let i = 1; i <= 2000; i++) subject.run('xadd', 'large', `${i}-0`, 'field', `value ${i}`)
  subject.run('xtrim', 'large', 'maxlen', 1900)
  subject.run('xgroup', 'create', 'empty', 'g', 0, 'mkstream')
  subject.run('xadd', 'gone', '1-0', 'f', 'v')
  subject.run('del', 'gone')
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

test('streams: a log with them is replayed into Redis, once or twice', async () => {
  const {log, subject} = recorded()
  const port = await plainRedis()
  const report = await replayTo({log, port})
  expect(report).toMatchObject({
    written: {keys: 3, strings: 0, streams: 3, expiring: 1},
    refused: {count: 0},
    verified: {keys: 3, differing: {count: 0, names: []}},
  })
  const questions = [
    ['xrange', 'small', '-', '+'],
    ['xrange', 'large', '-', '+'],
    ['xpending', 'small', 'g'],
    ['xinfo', 'groups', 'small'],
    ['xinfo', 'groups', 'empty'],
    ['xlen', 'empty'],
  ]
  for (const words of questions) {
    expect(await ask(port, ...words), words.join(' ')).toBe(subject.client.raw(...words).toString('latin1'))
  }
  // What comes next gets the same id, and is counted in the same way.
  expect(await ask(port, 'xadd', 'small', '8-*', 'f', 'v')).toContain('equal or smaller')
  const again = await replayTo({log, port}, {mode: 'overwrite'})
  expect(again.refused.count + again.verified.differing.count).toBe(0)
})

test('streams: what another server has instead is found', () => {
  const {keyspace} = recorded().subject.engine
  const key = Buffer.from('small')
  let node = 0
  for (let bucket = keyspace.nextBucket(0); bucket >= 0 && node === 0; bucket = keyspace.nextBucket(bucket + 1)) {
    node = keyspace.find(bucket, keyspace.hash(key, 0, key.length), key, 0, key.length)
  }
  const {foreign} = keyspace.types.of(node)
  const own = [
    [
      Buffer.from('5-1'),
      [Buffer.from('f'), Buffer.from('nul\0 \r\n\xff', 'latin1'), Buffer.from('g'), Buffer.from('')],
    ],
    [Buffer.from('7-0'), [Buffer.from('f'), Buffer.from('v')]],
  ]
  const differenceWith = (length: number, entries: unknown, pending: unknown): string | undefined => {
    const answers: Readonly<Record<string, unknown>> = {XLEN: length, XRANGE: entries, XPENDING: pending}
    const server = {hasFieldExpiry: true, now: () => 0}
    const dialogue = foreign.compare({key, node, expireAt: Infinity}, server, 0)
    for (let step = dialogue.next(); ; step = dialogue.next(answers[String(step.value[0])])) {
      if (step.done) return step.value.difference
    }
  }
  expect(differenceWith(2, own, [2])).toBeUndefined()
  expect(differenceWith(3, own, [2])).toBe('it has 3 entries, not 2')
  expect(differenceWith(2, own.slice(0, 1), [2])).toBe('its entry 7-0 is missing or has other fields')
  expect(differenceWith(2, [own[0], [Buffer.from('7-0'), [Buffer.from('f'), Buffer.from('w')]]], [2])).toContain('7-0')
  expect(differenceWith(2, own, [1])).toBe('its group g has 1 pending, not 2')
  expect(differenceWith(2, own, null)).toBe('its group g is missing')
})

test('streams: entries that are trimmed or deleted stay pending on the other server', async () => {
  const losses = {trimmed: ['xtrim', 'maxlen', '2'], emptied: ['xtrim', 'maxlen', '0'], holed: ['xdel', '1', '3', '5']}
  const recorder = new Recorder(Object.keys(losses))
  const {subject} = recorder
  recorder.follow()
  for (const [key, [command, ...rest]] of Object.entries(losses)) {
    for (let i = 1; i <= 5; i++) subject.run('xadd', key, i, 'f', 'v')
    subject.run('xgroup', 'create', key, 'g', 0)
    subject.run('xreadgroup', 'group', 'g', 'alice', 'streams', key, '>')
    subject.run(command!, key, ...rest)
  }
  recorder.drain()
  const port = await plainRedis()
  expect(await replayTo({log: recorder.log, port})).toMatchObject({
    refused: {count: 0},
    verified: {differing: {count: 0}},
  })
  // How a server keeps the entries is its own affair.
  const facts = (reply: string): string => reply.replaceAll(/radix-tree-\w+\r\n:\d+/g, '')
  for (const key of Object.keys(losses)) {
    for (const words of [
      ['xpending', key, 'g'],
      ['xinfo', 'groups', key],
      ['xinfo', 'stream', key],
    ]) {
      expect(facts(await ask(port, ...words)), words.join(' ')).toBe(
        facts(subject.client.raw(...words).toString('latin1')),
      )
    }
  }
})
