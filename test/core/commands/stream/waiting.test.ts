/**
 * Clients that wait for entries: all of them read what comes, one consumer of a group gets it, and nobody waits for
 * what is gone.
 */
import {expect, test} from 'vitest'
import {Context, DONE, WAITING} from '../../../../src/core/execution/context.ts'
import {ROLE_FOREIGN} from '../../../../src/core/cluster/replication/roles.ts'
import {xread} from '../../../../src/core/commands/stream/xread.ts'
import {ReplyWriter} from '../../../../src/resp/reply-writer.ts'
import {parseReply} from '../../../support/resp-split.ts'
import {TestEngine, bucketOf, error, plain, request} from '../../support.ts'
import type {Argument, Client, Plain} from '../../support.ts'

/** The answer that this client was given since it was last asked for; undefined: it waits. */
function answer(subject: TestEngine, client: Client): Plain | undefined {
  subject.engine.work(1000)
  const write = subject.host.answers.get(client.session)
  if (!write) return undefined
  subject.host.answers.delete(client.session)
  const out = new ReplyWriter()
  out.proto = client.session.proto
  write(out)
  return plain(parseReply(Buffer.from(out.buf.subarray(0, out.pos))))
}

/** A client that waits with this command. */
function waiting(subject: TestEngine, ...command: Argument[]): Client {
  const client = subject.connect()
  expect(client.send(...command).verdict).toBe(WAITING)
  return client
}

function reader(subject: TestEngine, key: string, id: string): Client {
  return waiting(subject, 'xread', 'block', 0, 'streams', key, id)
}

function consumer(subject: TestEngine, name: string, ...keys: string[]): Client {
  return waiting(subject, 'xreadgroup', 'group', 'g', name, 'block', 0, 'streams', ...keys, ...keys.map(() => '>'))
}

const entry = (id: string, value = 'v'): Plain => [id, ['f', value]]

test('streams: an entry is given to all who wait for one, and stays', () => {
  const subject = new TestEngine()
  subject.run('xadd', 's', '1-0', 'f', 'old')
  const clients = [reader(subject, 's', '$'), reader(subject, 's', '1'), reader(subject, 's', '$')]
  const late = reader(subject, 's', '5')
  subject.run('xadd', 's', '2-0', 'f', 'v')
  for (const client of clients) expect(answer(subject, client)).toEqual([['s', [entry('2-0')]]])
  expect(answer(subject, late)).toBe(undefined)
  expect(subject.run('xlen', 's')).toBe(2)
  subject.run('xadd', 's', '6-0', 'f', 'w')
  expect(answer(subject, late)).toEqual([['s', [entry('6-0', 'w')]]])
  expect(subject.engine.blocking.keyCount).toBe(0)
  expect(subject.engine.effects.watches.isActive).toBe(false)
})

test('streams: who waits for a key that is not there yet gets its first entry, of a transaction all', () => {
  const subject = new TestEngine()
  const client = waiting(subject, 'xread', 'block', 0, 'count', 5, 'streams', '{s}1', '{s}2', '$', '$')
  subject.run('set', '{s}2', 'x')
  expect(answer(subject, client)).toBe(undefined)
  subject.run('multi')
  subject.run('xadd', '{s}1', '1-0', 'f', 'v')
  subject.run('xadd', '{s}1', '2-0', 'f', 'v')
  subject.run('del', '{s}2')
  subject.run('exec')
  expect(answer(subject, client)).toEqual([['{s}1', [entry('1-0'), entry('2-0')]]])
})

test('streams: an entry is given to the consumer who came first, and is pending of it', () => {
  const subject = new TestEngine()
  subject.run('xgroup', 'create', 's', 'g', '$', 'mkstream')
  const [first, second] = [consumer(subject, 'alice', 's'), consumer(subject, 'bob', 's')]
  const other = reader(subject, 's', '$')
  subject.run('xadd', 's', '1-0', 'f', 'v')
  expect(answer(subject, first)).toEqual([['s', [entry('1-0')]]])
  expect(answer(subject, second)).toBe(undefined)
  expect(answer(subject, other)).toEqual([['s', [entry('1-0')]]])
  subject.run('xadd', 's', '2-0', 'f', 'v')
  expect(answer(subject, second)).toEqual([['s', [entry('2-0')]]])
  const consumers = [
    ['alice', '1'],
    ['bob', '1'],
  ]
  expect(subject.run('xpending', 's', 'g')).toEqual([2, '1-0', '2-0', consumers])
})

test('streams: a consumer is told that its group or stream is gone, or is something else', () => {
  const subject = new TestEngine()
  const gone = "NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option"
  const changes: readonly (readonly [command: Argument[], told: string])[] = [
    [['xgroup', 'destroy', 's', 'g'], gone],
    [['del', 's'], gone],
    [['rename', 's', 's'], ''],
    [['set', 's', 'x'], 'WRONGTYPE Operation against a key holding the wrong kind of value'],
  ]
  for (const [command, told] of changes) {
    subject.run('del', 's')
    subject.run('xgroup', 'create', 's', 'g', '$', 'mkstream')
    const client = consumer(subject, 'c', 's')
    const other = reader(subject, 's', '$')
    subject.run(...command)
    expect(answer(subject, client), command.join(' ')).toEqual(told === '' ? undefined : error(told))
    expect(answer(subject, other)).toBe(undefined)
    subject.engine.disconnect(client.session)
    subject.engine.disconnect(other.session)
  }
  expect(subject.engine.blocking.count).toBe(0)
})

test('streams: a wait ends with its time, and changes nothing', () => {
  const subject = new TestEngine()
  subject.run('xgroup', 'create', 's', 'g', '$', 'mkstream')
  const client = waiting(subject, 'xreadgroup', 'group', 'g', 'c', 'block', 250, 'streams', 's', '>')
  const bucket = bucketOf(subject, 's')
  const before = subject.engine.effects.seq[bucket]
  subject.advance(200)
  expect(answer(subject, client)).toBe(undefined)
  subject.advance(100)
  expect(answer(subject, client)).toBe(null)
  expect(subject.engine.effects.seq[bucket]).toBe(before)
})

test('streams: nobody waits on a node that has the bucket no more', () => {
  const subject = new TestEngine()
  subject.run('xgroup', 'create', 's', 'g', '$', 'mkstream')
  const clients = [consumer(subject, 'c', 's'), reader(subject, 's', '$')]
  subject.engine.roles.set(bucketOf(subject, 's'), ROLE_FOREIGN, 0)
  for (const client of clients) expect(answer(subject, client)).toEqual(error('CLUSTERDOWN The cluster is down'))
  expect(subject.engine.blocking.count).toBe(0)
})

test('streams: what a waiting client is given is what was behind the last entry when it asked', () => {
  const subject = new TestEngine()
  subject.run('xadd', 's', '5-0', 'f', 'v')
  const client = reader(subject, 's', '$')
  subject.run('multi')
  subject.run('xadd', 's', '6-0', 'f', 'v')
  subject.run('xadd', 's', '7-0', 'f', 'v')
  subject.run('xdel', 's', '6-0')
  subject.run('exec')
  expect(answer(subject, client)).toEqual([['s', [entry('7-0')]]])
})

test('streams: who reads a copy is given what is there, and does not wait for more', () => {
  const subject = new TestEngine()
  const {engine} = subject
  subject.run('xadd', 's', '5-0', 'f', 'v')
  const context = new Context(engine, engine.effects)
  context.session = subject.client.session
  context.command = engine.table.byName.get('xread')!
  context.bucket = bucketOf(subject, 's')
  context.now = subject.now
  engine.roles.set(context.bucket, ROLE_FOREIGN, 0)
  const read = (id: string): Plain => {
    context.out = new ReplyWriter()
    context.request = request('xread', 'block', 0, 'streams', 's', id)
    xread(context)
    expect(context.verdict).toBe(DONE)
    return plain(parseReply(context.out.take()))
  }
  expect(read('0')).toEqual([['s', [entry('5-0')]]])
  expect(read('$')).toEqual(error('CLUSTERDOWN The cluster is down'))
})
