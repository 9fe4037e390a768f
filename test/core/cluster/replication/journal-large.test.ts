/** A node's own log takes the snapshot of a large bucket once, and no faster than its disk does. */
import {expect, test} from 'vitest'
import {keyBucket} from '../../../../src/base/crc16.ts'
import {BUCKET_COUNT} from '../../../../src/constants.ts'
import {Journal} from '../../../../src/core/cluster/replication/journal.ts'
import {JournalContent} from '../../../../src/core/cluster/replication/journal-content.ts'
import {LOG_SNAPSHOT, LOG_SNAPSHOT_END, LOG_RECORDS, type LogEntry} from '../../../../src/record/log-entry.ts'
import {TestEngine} from '../../support.ts'
import {
  PORTION_BYTES,
  PORTIONS_FOR_CHANGES,
  PORTIONS_FOR_SNAPSHOTS,
} from '../../../../src/core/cluster/replication/disk-window.ts'

const BUCKET = keyBucket(Buffer.from('a'), 0, 1)
const WINDOW_BYTES = PORTION_BYTES * PORTIONS_FOR_SNAPSHOTS
const VALUE_BYTES = 64_000

function makeJournal(bytes: number): {journal: Journal; entries: LogEntry[]; told: boolean[]} {
  const subject = new TestEngine()
  for (let i = 0; i * VALUE_BYTES < bytes; i++) subject.run('SETRANGE', `{a}${i}`, `${VALUE_BYTES}`, 'v')
  const entries: LogEntry[] = []
  const sink = {
    append: (kind: number, body: Buffer) => entries.push({kind, body: Buffer.from(body)}),
    hurry: () => undefined,
  }
  const told: boolean[] = []
  const owner = {flushChanges: () => undefined, onFull: (isFull: boolean) => void told.push(isFull)}
  const journal = new Journal(subject.engine.effects, sink, [BUCKET], owner)
  journal.follow('everysec', new Uint8Array(BUCKET_COUNT))
  return {journal, entries, told}
}

function work(journal: Journal): void {
  while (journal.work(1_000));
  journal.flush()
}

test('a new image waits for the disk, and is made once though it is asked for again meanwhile', () => {
  const {journal, entries} = makeJournal(1.25 * WINDOW_BYTES)
  const ends = (): number => entries.filter(({kind}) => kind === LOG_SNAPSHOT_END).length
  journal.renew([BUCKET])
  work(journal)
  expect(ends()).toBe(0)
  journal.renew([BUCKET])
  for (let i = 0; i < 3; i++) {
    journal.logged(entries.length)
    work(journal)
  }
  expect(ends()).toBe(1)
})

test("a master's image is acknowledged only while the disk keeps up", () => {
  const {journal} = makeJournal(0)
  const portion = Buffer.alloc(PORTION_BYTES)
  for (let i = 0; i < PORTIONS_FOR_SNAPSHOTS; i++) {
    expect(journal.ackMark).toBe(0)
    journal.received(LOG_SNAPSHOT, portion)
  }
  expect(journal.ackMark).toBe(1)
})

test('a disk that is behind holds writes and acknowledgements back until it has caught up', () => {
  const {journal, told} = makeJournal(0)
  journal.window.portionBytes = 10
  for (let i = 0; i < PORTIONS_FOR_CHANGES; i++) {
    expect([journal.ackMark, told]).toEqual([0, []])
    journal.received(LOG_RECORDS, Buffer.alloc(10))
  }
  expect([journal.ackMark, told]).toEqual([1, [true]])
  journal.logged(1)
  journal.changed(Buffer.alloc(10), 1)
  expect(told).toEqual([true, false, true])
  journal.fail()
  expect([journal.ackMark, told.at(-1)]).toEqual([0, false])
})

test('a restart applies nothing from before the last complete image', () => {
  const {journal, entries} = makeJournal(3 * VALUE_BYTES)
  journal.forget(BUCKET)
  journal.hold(BUCKET)
  work(journal)
  const oldCount = entries.length
  journal.renew([BUCKET])
  work(journal)
  const {effects, keyspace} = new TestEngine().engine
  const content = new JournalContent(effects, new Float64Array(BUCKET_COUNT).fill(2))
  for (const {kind, body} of entries.slice(0, oldCount)) content.take(kind, body, 1)
  expect(keyspace.keyCount).toBe(0)
  for (const {kind, body} of entries.slice(oldCount)) content.take(kind, body, 2)
  expect([content.end(), keyspace.keyCount]).toEqual([[BUCKET], 3])
})

test('a log that has a bucket several times is read into memory for one', () => {
  const {journal, entries} = makeJournal(20 * VALUE_BYTES)
  journal.forget(BUCKET)
  journal.hold(BUCKET)
  work(journal)
  const {effects, keyspace} = new TestEngine().engine
  const content = new JournalContent(effects)
  const read = (): number => {
    for (const {kind, body} of entries) expect(content.take(kind, body)).toBeNull()
    return keyspace.memory.usedBytes
  }
  expect(read()).toBe(read())
})

test('a change that fits no entry counts as written only when the new snapshot of its bucket is durable', () => {
  const {journal, entries} = makeJournal(3 * VALUE_BYTES)
  journal.rewrite(BUCKET, 7)
  work(journal)
  expect([journal.turns.hasWritten(6), journal.turns.hasWritten(7)]).toEqual([true, false])
  journal.logged(entries.length)
  expect(journal.turns.hasWritten(7)).toBe(true)
})
