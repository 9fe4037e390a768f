/**
 * The cost of a command grows with its own job, not with what else the node holds. The tests count calls and steps;
 * `npm run bench -- long growth` measures CPU time.
 */
import {afterEach, describe, expect, test, vi} from 'vitest'
import {UserRules} from '../../src/core/execution/acl/user-rules.ts'
import {WAITING} from '../../src/core/execution/context.ts'
import {NO_DATABASE} from '../../src/core/execution/command/database-indexes.ts'
import {Dict} from '../../src/core/storage/keyspace/dict.ts'
import {SetStore} from '../../src/core/storage/types/set/set-store.ts'
import {PartCursor} from '../../src/core/storage/types/stream/part-cursor.ts'
import {ReplyWriter} from '../../src/resp/reply-writer.ts'
import {checkKeyspace} from './keyspace-check.ts'
import {Stage} from './server-support.ts'
import {TestEngine, type Argument, type Plain} from './support.ts'
import type {MockInstance} from 'vitest'

afterEach(() => vi.restoreAllMocks())

function names(prefix: string, count: number): string[] {
  return Array.from({length: count}, (_, i) => `${prefix}${i}`)
}

/** How often the action calls the methods that these spies watch. */
function callsOf(spies: readonly MockInstance[], action: () => unknown): number {
  action()
  const calls = spies.reduce((sum, {mock}) => sum + mock.calls.length, 0)
  for (const spy of spies) spy.mockRestore()
  return calls
}

function inDatabase(database = 0): TestEngine {
  const subject = new TestEngine()
  subject.client.session.database = database
  return subject
}

describe('a full tracking table', () => {
  function tracking(keysMax: number): ReturnType<Stage['connect']> {
    const client = new Stage().connect()
    client.send('HELLO', 3)
    client.send('CLIENT', 'TRACKING', 'ON')
    client.send('CONFIG', 'SET', 'tracking-table-max-keys', keysMax)
    client.replies()
    return client
  }

  // A new iterator of a Map passes over every entry that was deleted before the first live one.
  test('finds its oldest key without an iterator', () => {
    const client = tracking(100)
    client.call('MGET', ...names('{t}old', 100))
    const spies = (['keys', 'values', 'entries'] as const).map((method) => vi.spyOn(Map.prototype, method))
    expect(callsOf(spies, () => client.send('MGET', ...names('{t}new', 100)))).toBeLessThan(10)
    expect(client.replies()).toHaveLength(101)
  })

  test('invalidates the oldest keys of all buckets, and none twice', () => {
    const client = tracking(4)
    for (const key of ['a', 'b', '{c}1', 'd']) client.call('GET', key)
    for (const key of ['b', 'd']) client.send('SET', key, 'v')
    client.replies()
    for (const key of ['b', 'e', 'f', 'g', 'h', 'i']) client.send('EXISTS', key)
    expect(client.replies().filter(Array.isArray)).toEqual(['a', '{c}1', 'b', 'e'].map((key) => ['invalidate', [key]]))
  })
})

describe('a change of one user', () => {
  test('reads the rules of no other user', () => {
    const subject = new TestEngine()
    for (const name of names('u', 100)) subject.run('acl', 'setuser', name, 'on', '>pw', '+@all', '-@dangerous')
    subject.run('acl', 'setuser', 'default', 'on')
    const spies = [vi.spyOn(UserRules, 'of'), vi.spyOn(JSON, 'stringify')]
    const calls = callsOf(spies, () => {
      expect(subject.run('acl', 'setuser', 'u1', '>other')).toBe('OK')
      expect(subject.run('acl', 'deluser', 'u2')).toBe(1)
    })
    expect(calls).toBeLessThan(10)
  })

  test.each([
    ['+@all', true],
    ['+@all -@dangerous', false],
    ['+@all -@dangerous +acl', true],
    ['+@admin -acl|setuser', false],
    ['-acl +acl|setuser', true],
    ['+acl|setuser -@slow', false],
    ['+acl|getuser +@read', false],
    ['+@all -acl (+@admin)', true],
  ])('with %s as the last administrator: allowed is %s', (rules, isAllowed) => {
    const subject = new TestEngine()
    subject.run('acl', 'setuser', 'u', 'on', 'nopass', ...rules.split(' '))
    expect(subject.run('acl', 'dryrun', 'u', 'acl', 'setuser', 'x') === 'OK').toBe(isAllowed)
    expect(subject.run('acl', 'setuser', 'default', 'off') === 'OK').toBe(isAllowed)
  })
})

describe('a stream with many groups and consumers', () => {
  function field(reply: Plain, name: string): Plain {
    const words = reply as Plain[]
    return words[words.indexOf(name) + 1]!
  }

  function moves(subject: TestEngine, line: string): number {
    const spies = [vi.spyOn(PartCursor.prototype, 'seek'), vi.spyOn(PartCursor.prototype, 'forward')]
    return callsOf(spies, () => expect(subject.run(...line.split(' '))).toBeInstanceOf(Array))
  }

  test.each(['xinfo stream s', 'xdelex s ids 1 1-1', 'xackdel s g0 ids 1 1-1'])('%s visits no other group', (line) => {
    const subject = new TestEngine()
    subject.run('xadd', 's', '1-1', 'f', 'v')
    for (const group of names('g', 300)) subject.run('xgroup', 'create', 's', group, 0)
    subject.run('xreadgroup', 'group', 'g0', 'c', 'streams', 's', '>')
    expect(moves(subject, line)).toBeLessThan(20)
  })

  test('XINFO GROUPS counts consumers without visiting them', () => {
    const subject = new TestEngine()
    subject.run('xgroup', 'create', 's', 'g', 0, 'mkstream')
    for (const consumer of names('c', 500)) subject.run('xgroup', 'createconsumer', 's', 'g', consumer)
    expect(moves(subject, 'xinfo groups s')).toBeLessThan(20)
    expect(field((subject.run('xinfo', 'groups', 's') as Plain[])[0]!, 'consumers')).toBe(500)
  })

  test('XPENDING visits only the consumers that have pending entries', () => {
    const subject = new TestEngine()
    subject.run('xgroup', 'create', 's', 'g', 0, 'mkstream')
    for (const consumer of names('c', 300)) subject.run('xgroup', 'createconsumer', 's', 'g', consumer)
    for (const [i, consumer] of ['c7', 'c200', 'c7'].entries()) {
      subject.run('xadd', 's', `1-${i}`, 'f', 'v')
      subject.run('xreadgroup', 'group', 'g', consumer, 'streams', 's', '>')
    }
    expect(moves(subject, 'xpending s g')).toBeLessThan(20)
    expect(subject.run('xpending', 's', 'g')).toEqual([
      3,
      '1-0',
      '1-2',
      [
        ['c200', '1'],
        ['c7', '2'],
      ],
    ])
  })

  test.each(['groups s', 'consumers s g0', 'stream s full'])('XINFO %s works in steps and sorts by name', (line) => {
    const subject = new TestEngine()
    const all = [...names('g', 300), '\xff', '']
    for (const name of all) subject.run('xgroup', 'create', 's', name, 0, 'mkstream')
    for (const name of all) subject.run('xgroup', 'createconsumer', 's', 'g0', name)
    const words = ['xinfo', ...line.split(' ')]
    const reply = subject.run(...words)
    const items = (line.endsWith('full') ? field(reply, 'groups') : reply) as Plain[]
    expect(items.map((item) => field(item, 'name'))).toEqual(all.sort())
    subject.engine.firstStepBudget = 300
    const spies = [vi.spyOn(PartCursor.prototype, 'seek'), vi.spyOn(PartCursor.prototype, 'forward')]
    expect(callsOf(spies, () => expect(subject.client.send(...words).verdict).toBe(WAITING))).toBeLessThan(150)
  })

  test.each([3, 300])('the count of %d groups follows changes, COPY and RESTORE', (count) => {
    const subject = inDatabase()
    subject.run('xadd', 's', '1-1', 'f', 'v')
    for (const group of names('g', count)) subject.run('xgroup', 'create', 's', group, 0)
    for (const group of ['g0', 'g1']) subject.run('xreadgroup', 'group', group, 'c', 'streams', 's', '>')
    subject.run('xgroup', 'setid', 's', 'g2', '$')
    subject.run('xgroup', 'destroy', 's', 'g1')
    subject.run('xtrim', 's', 'maxlen', 0)
    subject.run('copy', 's', 'copied')
    subject.run('restore', 'restored', 0, subject.run('dump', 's') as string)
    for (const key of ['s', 'copied', 'restored'])
      expect(field(subject.run('xinfo', 'stream', key), 'groups'), key).toBe(count - 1)
  })
})

describe.each([
  ['a database', 0],
  ['the cluster port', NO_DATABASE],
])('RANDOMKEY over expired keys of %s', (_, database) => {
  function expired(count: number): TestEngine {
    const subject = inDatabase(database)
    for (const key of names('k', count)) subject.run('set', key, 'v', 'px', 1)
    subject.sleep(10)
    return subject
  }

  test('deletes them, so that the next call does not meet them', () => {
    const subject = expired(1000)
    expect(subject.run('randomkey')).toBeNull()
    expect(subject.run('dbsize')).toBe(0)
  })

  test('finds the only live key', () => {
    const subject = expired(1000)
    subject.run('set', 'live', 'v')
    for (let i = 0; i < 5; i++) expect(subject.run('randomkey')).toBe('live')
  })

  test('works in steps', () => {
    const subject = expired(3000)
    expect(subject.client.send('randomkey').verdict).toBe(WAITING)
    expect(subject.engine.keyspace.keyCount).toBeGreaterThan(1500)
  })

  test('ends where it may not delete them', () => {
    const subject = expired(1000)
    subject.engine.effects.mayExpire = () => false
    expect([subject.run('randomkey'), subject.run('dbsize')]).toEqual([null, 1000])
  })
})

test('RANDOMKEY of a database finds the only live key where it may not delete the others', () => {
  const subject = inDatabase()
  for (const key of names('k', 2000)) subject.run('set', key, 'v', 'px', 1)
  subject.run('set', 'live', 'v')
  subject.sleep(10)
  subject.engine.effects.mayExpire = () => false
  for (let i = 0; i < 5; i++) expect(subject.run('randomkey')).toBe('live')
})

describe('a command over many keys', () => {
  const COUNT = 600
  const KEYS = names('k', COUNT)

  /** Key `k<i>` has the member `m<i>`. The key `all` has those and `own`. */
  function filled(add: (key: string, member: string) => Argument[]): TestEngine {
    const subject = inDatabase()
    for (const [i, key] of KEYS.entries()) for (const one of [key, 'all']) subject.run(...add(one, `m${i}`))
    subject.run(...add('all', 'own'))
    subject.workBudget = subject.engine.firstStepBudget = 10
    return subject
  }

  function expectFewLookups(subject: TestEngine, words: readonly Argument[], reply: Plain): void {
    const spies = [vi.spyOn(Dict.prototype, 'find'), vi.spyOn(SetStore.prototype, 'has')]
    expect(callsOf(spies, () => expect(subject.run(...words)).toEqual(reply))).toBeLessThan(12 * COUNT)
    subject.run('flushall')
    subject.collect()
    checkKeyspace(subject.engine)
  }

  test.each([
    ['sunionstore to', COUNT],
    ['sdiffstore to all', 1],
    ['sdiff all', ['own']],
    [`zunionstore to ${COUNT}`, COUNT],
    [`zdiff ${COUNT + 1} all`, ['own']],
  ])('%s ... looks up each set a few times', (line, reply) => {
    const subject = filled((key, member) => ['sadd', key, member])
    expectFewLookups(subject, [...line.split(' '), ...KEYS], reply)
  })

  test('ZDIFF looks up each sorted set a few times, and keeps the scores of the first', () => {
    const subject = filled((key, member) => ['zadd', key, 7, member])
    expectFewLookups(subject, ['zdiff', COUNT + 2, 'all', 'missing', ...KEYS, 'withscores'], ['own', '7'])
  })

  test('XREAD does not make a buffer for each stream', () => {
    const subject = inDatabase()
    for (const key of KEYS) for (const id of ['1-1', '1-2']) subject.run('xadd', key, id, 'f', key)
    const words = ['xread', 'streams', ...KEYS, ...KEYS.map(() => 0)]
    const reply = KEYS.map((key) => [key, ['1-1', '1-2'].map((id) => [id, ['f', key]])])
    const spies = [vi.spyOn(ReplyWriter.prototype, 'take')]
    expect(callsOf(spies, () => expect(subject.run(...words)).toEqual(reply))).toBeLessThan(10)
  })
})

test('CONFIG GET lists the parameters once for many unknown names', () => {
  const stage = new Stage()
  const get = (): void =>
    expect(stage.connect().call('CONFIG', 'GET', ...names('none', 50), 'maxclient?')).toEqual(['maxclients', '1000'])
  expect(callsOf([vi.spyOn(stage.settings, 'keys')], get)).toBe(1)
})

test('COMMAND GETKEYSANDFLAGS does not copy the request for each key', () => {
  const subject = new TestEngine()
  const ask = (): void => expect(subject.run('command', 'getkeysandflags', 'del', ...names('k', 200))).toHaveLength(200)
  expect(callsOf([vi.spyOn(Array.prototype, 'slice')], ask)).toBeLessThan(100)
})

describe('HRANDFIELD of a hash whose fields have expiries', () => {
  function withFields(live: number, expired: number): TestEngine {
    const subject = new TestEngine()
    for (const name of names('live', live)) subject.run('hsetex', 'h', 'ex', 100, 'fields', 1, name, name)
    for (const name of names('old', expired)) subject.run('hsetex', 'h', 'px', 1, 'fields', 1, name, name)
    subject.sleep(10)
    return subject
  }

  test('picks a few fields without a walk over all', () => {
    const subject = withFields(500, 50)
    const jobs = vi.spyOn(subject.engine, 'startJob')
    const reply = subject.run('hrandfield', 'h', 5, 'withvalues') as string[]
    expect([reply.length, new Set(reply).size, jobs.mock.calls.length]).toEqual([10, 5, 0])
  })

  test.each([0, 3, 5, 30])('gives only live fields, and as many as it can of %d', (live) => {
    const reply = withFields(live, 60).run('hrandfield', 'h', 5) as string[]
    expect(reply.filter((name) => !name.startsWith('live'))).toEqual([])
    expect([reply.length, new Set(reply).size]).toEqual([Math.min(5, live), Math.min(5, live)])
  })
})
