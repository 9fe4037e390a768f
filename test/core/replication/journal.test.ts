/** What a node's own log needs of its old files. */
import {expect, test} from 'vitest'
import {Journal} from '../../../src/core/replication/journal.ts'
import {JournalContent} from '../../../src/core/replication/journal-content.ts'
import {LogOutline} from '../../../src/datalog/outline.ts'
import {SegmentTable} from '../../../src/datalog/segment-table.ts'
import {BUCKET_COUNT} from '../../../src/constants.ts'
import {Stage} from '../server-support.ts'
import {LOG_BEGUN, LOG_WHOLE} from '../../../src/record/log-position.ts'
import type {LogEntry} from '../../../src/record/log-entry.ts'

const KEPT = 7
const MOVED = 8

test('old files can go though buckets have moved away: those are not waited for, and do not come back', () => {
  const {engine} = new Stage()
  const entries: LogEntry[] = []
  const table = new SegmentTable()
  table.begin(1, 0)
  const append = (kind: number, body: Buffer): number => {
    expect(table.takeOwn(kind, body, 1, 0)).toBeNull()
    return entries.push({kind, body})
  }
  const journal = new Journal(engine.effects, {append, hurry: () => undefined}, [])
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
    expect(table.takeOwn(kind, body, 1, 0)).toBeNull()
    return table.blocks
  }
  const journal = new Journal(effects, {append, hurry: () => undefined}, [])
  journal.follow('everysec', new Uint8Array(BUCKET_COUNT))
  for (const bucket of [KEPT, MOVED]) journal.hold(bucket)
  // A replica applies a record before it writes it down.
  effects.seq[KEPT] = 1
  journal.copyBegins(MOVED)
  journal.flush()
  expect([KEPT, MOVED].map((bucket) => table.positions.state[bucket])).toEqual([LOG_WHOLE, LOG_BEGUN])
})
