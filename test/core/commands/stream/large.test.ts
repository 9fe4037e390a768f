/**
 * Streams of very many entries: no call does more than a few thousand things, and nothing stays behind. Work is
 * counted, not timed.
 *
 * @module-tag release
 */
import {expect, test} from 'vitest'
import {WAITING} from '../../../../src/core/execution/context.ts'
import {PART_OF_STREAM} from '../../../../src/core/storage/types/stream/part-value.ts'
import {Change} from '../../../../src/record/codec.ts'
import {OP_PART_SET} from '../../../../src/record/op.ts'
import {ReplyWriter} from '../../../../src/resp/reply-writer.ts'
import {checkKeyspace, emptyBytes} from '../../keyspace-check.ts'
import {parseReply} from '../../../support/resp-split.ts'
import {TestEngine, bucketOf, plain} from '../../support.ts'
import type {Argument, Plain} from '../../support.ts'

const ENTRIES = 30_000
const BUDGET = 1000

function fill(subject: TestEngine, key: string, entries: number): void {
  for (let i = 1; i <= entries; i++) subject.run('xadd', key, `${i}-0`, 'field', `value ${i}`)
}

function expectEmpty(subject: TestEngine): void {
  subject.collect()
  expect(subject.engine.keyspace.memory.usedBytes).toBe(emptyBytes())
}

/**
 * Runs the command step by step; no step may make more changes, write more bytes or free more blocks than this budget
 * allows.
 */
function act(subject: TestEngine, ...words: Argument[]): Plain {
  const {client, engine, host} = subject
  const {dict, effects, memory} = {...engine.keyspace, effects: engine.effects}
  const remove = dict.remove.bind(dict)
  let done = 0
  dict.remove = (...args) => {
    done++
    remove(...args)
  }
  const measure = (call: () => void): void => {
    const changes = effects.changes
    done = 0
    call()
    expect(done + effects.changes - changes, words.slice(0, 2).join(' ')).toBeLessThan(5 * BUDGET)
  }
  let sent: ReturnType<typeof client.send> | undefined
  measure(() => (sent = client.send(...words)))
  while (sent!.verdict === WAITING && !host.answers.has(client.session)) measure(() => engine.work(BUDGET))
  while (engine.keyspace.hasGarbage) measure(() => engine.keyspace.collect(BUDGET))
  delete (dict as Partial<typeof dict>).remove
  expect(memory.usedBytes).toBeGreaterThan(0)
  const write = host.answers.get(client.session)
  if (!write) return sent!.reply!
  host.answers.delete(client.session)
  const out = new ReplyWriter()
  write(out)
  return plain(parseReply(out.take()))
}

test('streams: very many entries are read, trimmed and deleted in steps', () => {
  const subject = new TestEngine()
  fill(subject, 's', ENTRIES)
  expect(act(subject, 'xrange', 's', '-', '+')).toHaveLength(ENTRIES)
  expect((act(subject, 'xread', 'streams', 's', 100) as [string, Plain[]][])[0]![1]).toHaveLength(ENTRIES - 100)
  expect(act(subject, 'xinfo', 'stream', 's', 'full', 'count', 0)).toHaveLength(18)
  expect(act(subject, 'xtrim', 's', 'maxlen', 1000)).toBe(ENTRIES - 1000)
  expect(subject.run('xrange', 's', '-', '+', 'count', 1)).toEqual([
    [`${ENTRIES - 999}-0`, ['field', `value ${ENTRIES - 999}`]],
  ])
  checkKeyspace(subject.engine)
  expect(act(subject, 'del', 's')).toBe(1)
  expectEmpty(subject)
})

test('streams: a group with very much pending is read, claimed from and destroyed in steps', () => {
  const subject = new TestEngine()
  fill(subject, 's', ENTRIES)
  subject.run('xgroup', 'create', 's', 'g', 0)
  for (let given = 0; given < ENTRIES; given += 1000) {
    const consumer = given % 3000 === 0 ? 'alice' : 'bob'
    const reply = act(subject, 'xreadgroup', 'group', 'g', consumer, 'count', 1000, 'streams', 's', '>') as [
      string,
      Plain[],
    ][]
    expect(reply[0]![1]).toHaveLength(1000)
  }
  const third = ENTRIES / 3
  const consumers = [
    ['alice', String(third)],
    ['bob', String(2 * third)],
  ]
  expect(subject.run('xpending', 's', 'g')).toEqual([ENTRIES, '1-0', `${ENTRIES}-0`, consumers])
  expect(act(subject, 'xpending', 's', 'g', '-', '+', 1_000_000)).toHaveLength(ENTRIES)
  expect(act(subject, 'xpending', 's', 'g', '-', '+', 1_000_000, 'alice')).toHaveLength(third)
  const claimed = act(subject, 'xautoclaim', 's', 'g', 'carol', 0, 0, 'count', 500, 'justid') as Plain[]
  expect(claimed[0]).toBe('501-0')
  expect(act(subject, 'xgroup', 'delconsumer', 's', 'g', 'alice')).toBe(third - 500)
  expect(subject.run('xpending', 's', 'g', '-', '+', 1, 'alice')).toEqual([])
  checkKeyspace(subject.engine)
  expect(act(subject, 'xgroup', 'destroy', 's', 'g')).toBe(1)
  expect(subject.run('xlen', 's')).toBe(ENTRIES)
  checkKeyspace(subject.engine)
  subject.run('del', 's')
  expectEmpty(subject)
})

test('streams: one that is trimmed and deleted before its blocks are freed leaves nothing', () => {
  const subject = new TestEngine()
  fill(subject, '{t}s', ENTRIES)
  subject.run('xtrim', '{t}s', 'maxlen', 10)
  expect(subject.engine.keyspace.hasGarbage).toBe(true)
  subject.run('del', '{t}s')
  subject.run('xadd', '{t}s', '1-0', 'f', 'v')
  subject.collect()
  checkKeyspace(subject.engine)
  expect(subject.run('xlen', '{t}s')).toBe(1)
  subject.run('del', '{t}s')
  expectEmpty(subject)
})

test('streams: defragmentation moves blocks, and they are found', () => {
  const subject = new TestEngine()
  const value = 'x'.repeat(1500)
  for (let i = 1; i <= 60_000; i++) subject.run('xadd', `s${i % 3}`, `${i}-0`, 'f', `${value}${i}`)
  for (let i = 1; i <= 60_000; i++) if (i % 20 > 1) subject.run('xdel', `s${i % 3}`, `${i}-0`)
  const all = (): Plain[] => [0, 1, 2].map((n) => subject.run('xrange', `s${n}`, '-', '+'))
  const before = all()
  const {defrag} = subject.engine
  for (defrag.plan(); defrag.isBusy;) defrag.work(2000)
  expect(defrag.movedNodes).toBeGreaterThan(500)
  expect(all()).toEqual(before)
  checkKeyspace(subject.engine)
  subject.run('del', 's0')
  subject.run('del', 's1')
  subject.run('del', 's2')
  expectEmpty(subject)
})

test('streams: DUMP, RESTORE, COPY and RENAME keep groups and what is pending, small and large', () => {
  for (const entries of [3, 5000]) {
    const subject = new TestEngine()
    fill(subject, '{t}a', entries)
    subject.run('xgroup', 'create', '{t}a', 'g', 0)
    subject.run('xreadgroup', 'group', 'g', 'c', 'count', 2, 'streams', '{t}a', '>')
    subject.run('xdel', '{t}a', '1-0')
    const facts = (key: string): Plain[] => [
      subject.run('xrange', key, '-', '+'),
      subject.run('xpending', key, 'g'),
      subject.run('xinfo', 'groups', key),
      subject.run('debug', 'digest-value', key),
    ]
    const before = facts('{t}a')
    const payload = subject.run('dump', '{t}a') as string
    expect(subject.run('restore', '{t}b', 0, payload)).toBe('OK')
    expect(subject.run('copy', '{t}b', '{t}c')).toBe(1)
    expect(subject.run('rename', '{t}c', '{t}d')).toBe('OK')
    for (const key of ['{t}b', '{t}d']) expect(facts(key)).toEqual(before)
    expect(subject.run('xadd', '{t}d', '*', 'f', 'v')).not.toBeNull()
    subject.collect()
    checkKeyspace(subject.engine)
    subject.run('del', '{t}a', '{t}b', '{t}d')
    expectEmpty(subject)
  }
})

test('streams: records that no master has written change nothing', () => {
  const subject = new TestEngine()
  subject.run('xadd', 's', '1-0', 'f', 'v')
  const {keyspace} = subject.engine
  const key = Buffer.from('s')
  const change = new Change()
  change.op = OP_PART_SET
  change.type = PART_OF_STREAM
  change.bucket = bucketOf(subject, 's')
  change.hash = keyspace.hash(key, 0, key.length)
  change.setKey(key, 0, key.length)
  const names = ['', '\0\0', '\x01', '\x01\x09', '\x01\x01\0\0', '\x02\0\0\0\0\x03', '\x02\0\0\0\0\x01', 'x'.repeat(90)]
  const values = ['', '\0', '\x02', '\x01\x01a', '\x02\x01a\xff', 'x'.repeat(40)]
  const before = subject.run('xinfo', 'stream', 's', 'full')
  for (const name of names) {
    for (const value of values) {
      change.node = keyspace.find(change.bucket, change.hash, key, 0, key.length)
      change.setPart(Buffer.from(name, 'latin1'), 0, name.length)
      change.setValue(Buffer.from(value, 'latin1'), 0, value.length)
      expect(keyspace.types.apply(change), JSON.stringify([name, value])).toBe(change.node)
    }
  }
  expect(subject.run('xinfo', 'stream', 's', 'full')).toEqual(before)
})
