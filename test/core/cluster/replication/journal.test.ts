/** Where the snapshots in a node's own log begin and end, and what it needs of its old files. */
import {describe, expect, test} from 'vitest'
import {Journal} from '../../../../src/core/cluster/replication/journal.ts'
import {JournalContent} from '../../../../src/core/cluster/replication/journal-content.ts'
import {ReplicaSets} from '../../../../src/core/cluster/replication/replica-sets.ts'
import {keyBucket} from '../../../../src/base/crc16.ts'
import {LogOutline} from '../../../../src/datalog/rebuild/outline.ts'
import {SegmentTable} from '../../../../src/datalog/segment/segment-table.ts'
import {BUCKET_COUNT} from '../../../../src/constants.ts'
import {Stage} from '../../server-support.ts'
import {LOG_BEGUN, LOG_WHOLE} from '../../../../src/record/log-position.ts'
import {COPY_NONE, COPY_STALE, COPY_WHOLE} from '../../../../src/core/cluster/replication/copy-state.ts'
import type {LogEntry} from '../../../../src/record/log-entry.ts'

const ALONE = {flushChanges: () => undefined, onFull: () => undefined}

const KEPT = 7
const MOVED = 8

test('old files can go though buckets have moved away: those are not waited for, and do not come back', () => {
  const {engine} = new Stage()
  const entries: LogEntry[] = []
  const table = new SegmentTable()
  table.begin(1, 0)
  const append = (kind: number, body: Buffer): number => {
    expect(table.takeOwn(kind, [body], 1, 0)).toBeNull()
    return entries.push({kind, body: Buffer.from(body)})
  }
  const journal = new Journal(engine.effects, {append, hurry: () => undefined}, [], ALONE)
  journal.follow('everysec', new Uint8Array(BUCKET_COUNT))
  for (const bucket of [KEPT, MOVED]) {
    engine.effects.epoch[bucket] = 1
    journal.hold(bucket)
  }
  journal.flush()
  journal.forget(MOVED)
  table.begin(2, 0)
  expect(table.neededBy(1)).toEqual([KEPT, MOVED])
  const renewedFrom = entries.length
  journal.renew(table.neededBy(1))
  while (journal.work(100));
  journal.flush()
  expect(table.neededBy(1)).toEqual([])
  for (const from of [0, renewedFrom]) {
    const content = new JournalContent(new Stage().engine.effects)
    for (const {kind, body} of entries.slice(from)) expect(content.take(kind, body)).toBeNull()
    expect(content.end()).toEqual([KEPT])
  }
  const outline = new LogOutline()
  entries.forEach(({kind, body}, offset) => outline.take({kind, body, segment: 1, offset, time: 0}))
  expect([KEPT, MOVED].map((bucket) => outline.stateOf(bucket))).toEqual([1, 0])
})

test('the image of an empty bucket ends where it began, and not at all if a copy takes its place', () => {
  const {effects} = new Stage().engine
  const table = new SegmentTable()
  const append = (kind: number, body: Buffer): number => {
    expect(table.takeOwn(kind, [body], 1, 0)).toBeNull()
    return table.blocks
  }
  const journal = new Journal(effects, {append, hurry: () => undefined}, [], ALONE)
  journal.follow('everysec', new Uint8Array(BUCKET_COUNT))
  for (const bucket of [KEPT, MOVED]) journal.hold(bucket)
  // A replica applies a record before it writes it down.
  effects.seq[KEPT] = 1
  journal.copyBegins(MOVED)
  journal.flush()
  expect([KEPT, MOVED].map((bucket) => table.positions.state[bucket])).toEqual([LOG_WHOLE, LOG_BEGUN])
})

test('a change of the turn in which the log is switched on is in the image, and not written after it', () => {
  const stage = new Stage()
  const {effects} = stage.engine
  const table = new SegmentTable()
  const append = (kind: number, body: Buffer): number => {
    expect(table.takeOwn(kind, [body], 1, 0)).toBeNull()
    return table.blocks
  }
  const bucket = keyBucket(Buffer.from('n'), 0, 1)
  const sets = new ReplicaSets(effects, () => null)
  const journal = new Journal(effects, {append, hurry: () => undefined}, [], {
    ...ALONE,
    flushChanges: () => sets.flush(),
  })
  sets.journal = journal
  sets.assign(bucket, [1], [])
  const client = stage.connect()
  client.call('INCR', 'n')
  journal.follow('everysec', new Uint8Array(BUCKET_COUNT).with(bucket, COPY_WHOLE))
  client.call('INCR', 'n')
  while (journal.work(100));
  journal.flush()
  expect([table.records, table.positions.seq[bucket], table.positions.state[bucket]]).toEqual([1, 2, LOG_WHOLE])
})

describe('after a disk failure', () => {
  /** Returns a journal with both buckets whose disk has just failed. */
  function failedJournal(): {journal: Journal; resume: (copyOfMoved: number) => void; load: () => readonly number[]} {
    const table = new SegmentTable()
    const content = new JournalContent(new Stage().engine.effects)
    const append = (kind: number, body: Buffer): number => {
      expect([table.takeOwn(kind, [body], 1, 0), content.take(kind, body)]).toEqual([null, null])
      return table.blocks
    }
    const journal = new Journal(new Stage().engine.effects, {append, hurry: () => undefined}, [], ALONE)
    const copies = new Uint8Array(BUCKET_COUNT).fill(COPY_WHOLE, KEPT, MOVED + 1)
    journal.follow('everysec', copies)
    journal.flush()
    journal.fail()
    const load = (): readonly number[] => {
      journal.flush()
      return content.end()
    }
    return {journal, load, resume: (copy) => journal.resume(table.positions, copies.with(MOVED, copy))}
  }

  test('a restart does not load a bucket that moved away meanwhile', () => {
    const {journal, resume, load} = failedJournal()
    journal.forget(MOVED, true)
    resume(COPY_NONE)
    expect(load()).toEqual([KEPT])
  })

  test('a stopping node still has the copy that it keeps only in its log', () => {
    const {journal, resume, load} = failedJournal()
    journal.keep(MOVED)
    journal.forget(MOVED, true)
    resume(COPY_NONE)
    expect(load()).toEqual([KEPT, MOVED])
  })

  test('a stale copy survives the deletion of old files, until the node discards it', () => {
    const {journal, resume, load} = failedJournal()
    resume(COPY_STALE)
    journal.renew([MOVED])
    while (journal.work(100));
    expect(load()).toEqual([KEPT, MOVED])
    journal.forget(MOVED, true)
    expect(load()).toEqual([KEPT])
  })
})
