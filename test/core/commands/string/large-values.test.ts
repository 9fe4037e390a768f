/** SET and GET of a large value run in steps, and do what they do in one go. */
import {expect, test} from 'vitest'
import {keyBucket} from '../../../../src/base/crc16.ts'
import {DONE, PARKED, WAITING} from '../../../../src/core/execution/context.ts'
import {RecordWriter} from '../../../../src/record/codec.ts'
import {readGroups} from '../../../record/make.ts'
import {TestEngine, type Argument} from '../../support.ts'

const BUCKET = keyBucket(Buffer.from('a'), 0, 1)
const VALUE = Array.from({length: 20_000}, (_, i) => i).join()

function make(isStepped = true): {subject: TestEngine; writer: RecordWriter; events: string[]} {
  const subject = new TestEngine()
  const {engine} = subject
  const writer = new RecordWriter()
  const events: string[] = []
  if (isStepped) engine.keyspace.longValueBytes = 1_000
  engine.firstStepBudget = subject.workBudget = 10
  engine.effects.listen(BUCKET, writer)
  subject.run('CONFIG', 'SET', 'notify-keyspace-events', 'EAn')
  engine.effects.events.listener.publish = (channel) => void events.push(String(channel))
  return {subject, writer, events}
}

const COMMANDS: Argument[][] = [
  ['SET', 'a', VALUE],
  ['SET', 'a', VALUE, 'EX', 50],
  ['SET', 'a', VALUE, 'KEEPTTL'],
  ['SET', 'a', VALUE, 'NX'],
  ['SET', 'a', VALUE, 'XX', 'GET'],
  ['SETNX', 'a', VALUE],
  ['PSETEX', 'a', 700, VALUE],
]

test('replies, records, events and expiries are those of one go', () => {
  const [stepped, plain] = [make(), make(false)].map(({subject, writer, events}) => {
    const replies = COMMANDS.flatMap((command) =>
      [
        ['DEL', 'a'],
        ['SET', 'a', 'old', 'EX', 9],
        ['RPUSH', 'a', 'x'],
      ].flatMap((before) =>
        [['DEL', 'a'], before, command, ['GET', 'a'], ['PTTL', 'a']].map((args) => subject.run(...args)),
      ),
    )
    return {replies, events, groups: readGroups(writer.frame())}
  })
  expect(stepped).toEqual(plain)
  expect(plain!.events).toContain('__keyevent@0__:expire')
})

test.each([[['SET', 'a', VALUE]], [['GET', 'a']]])('only its own key waits for command %#', (command) => {
  const {subject} = make()
  subject.run('SET', 'a', VALUE)
  expect(subject.client.send(...command).verdict).toBe(WAITING)
  expect(subject.connect().send('APPEND', 'a', 'x').verdict).toBe(PARKED)
  expect(subject.connect().send('SET', '{a}other', 'x').verdict).toBe(DONE)
})

test('a SET that is abandoned leaves the old value, no record and no memory behind', () => {
  const {subject, writer} = make()
  const {parking, keyspace} = subject.engine
  subject.run('SET', 'a', 'old')
  const {usedBytes} = keyspace.memory
  parking.listener.sendOn = () => undefined
  subject.connect().send('SET', 'a', VALUE, 'EX', 5)
  parking.abandon(BUCKET)
  subject.settle()
  expect([subject.run('GET', 'a'), writer.recordCount, keyspace.memory.usedBytes]).toEqual(['old', 1, usedBytes])
})

test('a listener that comes midway gets the record', () => {
  const {subject, writer} = make()
  subject.engine.effects.listen(BUCKET, null)
  subject.client.send('SET', 'a', VALUE)
  subject.engine.effects.listen(BUCKET, writer)
  subject.settle()
  expect(readGroups(writer.frame())).toMatchObject([[{key: 'a', value: VALUE}]])
})

test('a key that expires during a GET is given completely or not at all', () => {
  const {subject} = make()
  const {client, host, out} = subject
  subject.run('SET', 'a', VALUE, 'PX', 5)
  client.send('GET', 'a')
  subject.sleep(10)
  subject.connect().run('SCAN', 0)
  subject.settle()
  out.clear()
  host.answers.get(client.session)!(out)
  expect(['$-1\r\n', `$${VALUE.length}\r\n${VALUE}\r\n`]).toContain(out.buf.toString('latin1', 0, out.pos))
})
