/** A data-log node writes down what follows, and says once what does not. */
import {beforeEach, describe, expect, test} from 'vitest'
import {Engine} from '../../../../src/core/engine.ts'
import {REFUSED_GAP, REFUSED_STALE} from '../../../../src/core/cluster/peer/message.ts'
import {Recorder} from '../../../../src/core/cluster/replication/recorder.ts'
import {BUCKET_WHOLE, LogOutline} from '../../../../src/datalog/rebuild/outline.ts'
import {RecordCursor, RecordWriter, checkFrame, readFrame} from '../../../../src/record/codec.ts'
import {
  SNAPSHOT_FIRST,
  SNAPSHOT_GAP,
  SNAPSHOT_RENEWED,
  LOG_EPOCH,
  LOG_SNAPSHOT,
  LOG_SNAPSHOT_BEGIN,
  LOG_SNAPSHOT_END,
  LOG_RECORDS,
  decodeLogLines,
} from '../../../../src/record/log-entry.ts'
import {LogPositions} from '../../../../src/record/log-position.ts'
import {setOf} from '../../../record/make.ts'
import type {Host} from '../../../../src/core/execution/host.ts'
import type {LogEntry} from '../../../../src/record/log-entry.ts'

const MASTER = 3
const EPOCH = 5
const KEY = Buffer.from('key')

let entries: LogEntry[]
let recorder: Recorder

function makeRecorder(positions = new LogPositions()): Recorder {
  const engine = new Engine({nodeId: '', seed: 1, now: 0}, {requestWork: () => undefined} as unknown as Host)
  const sink = {append: (kind: number, body: Buffer) => entries.push({kind, body: Buffer.from(body)})}
  return new Recorder(engine.effects, {parking: engine.parking, fenced: () => undefined}, sink, positions)
}

beforeEach(() => {
  entries = []
  recorder = makeRecorder()
})

type Change = readonly [bucket: number, seq: number, epoch?: number]

/** A message of records; `groups` of them are whole or not at all. */
function message(...groups: readonly (readonly Change[])[]): Buffer {
  const writer = new RecordWriter()
  for (const group of groups) {
    writer.beginGroup()
    for (const [bucket, seq, epoch = EPOCH] of group) {
      writer.write(setOf([bucket, epoch, seq, 0], KEY, KEY))
    }
    writer.endGroup()
  }
  return Buffer.from(writer.frame())
}

/** What was written: records as `bucket.seq`, a bar behind each group; lines as `bucket@epoch.seq/code`. */
function written(): string[] {
  return entries.map(({kind, body}) => {
    if (kind === LOG_RECORDS || kind === LOG_SNAPSHOT)
      return `${kind === LOG_SNAPSHOT ? 'image' : 'records'} ${records(body)}`
    const lines = (decodeLogLines(body) ?? []).map(({bucket, epoch, seq, code}) => `${bucket}@${epoch}.${seq}/${code}`)
    return `${{[LOG_SNAPSHOT_BEGIN]: 'begin', [LOG_SNAPSHOT_END]: 'end', [LOG_EPOCH]: 'epoch'}[kind]} ${lines.join()}`
  })
}

function records(body: Buffer): string {
  const cursor = new RecordCursor()
  const verdict = readFrame(body, 0, body.length)
  if (verdict.kind !== 'ok') return verdict.kind
  expect(checkFrame(cursor, body, verdict.frame)).toBeNull()
  let text = ''
  cursor.openFrame(body, verdict.frame)
  while (cursor.next()) text += `${cursor.bucket}.${cursor.seq}${cursor.isGroupEnd ? '|' : ' '}`
  return text
}

function giveSnapshot(bucket: number, seq: number, epoch = EPOCH): void {
  recorder.syncBegin(MASTER, {bucket, epoch, positionEpoch: epoch, seq, index: 0})
  recorder.syncEnd(MASTER, {bucket, epoch})
}

test('an image, the records of its time, and those behind it', () => {
  recorder.syncBegin(MASTER, {bucket: 7, epoch: EPOCH, positionEpoch: EPOCH, seq: 40, index: 0})
  recorder.snapshot(MASTER, message([[7, 40]]))
  expect(recorder.records(MASTER, message([[7, 41]]))).toEqual([])
  expect(recorder.isWhole(7)).toBe(false)
  recorder.syncEnd(MASTER, {bucket: 7, epoch: EPOCH})
  expect(recorder.isWhole(7)).toBe(true)
  recorder.records(MASTER, message([[7, 42]], [[7, 43]]))
  expect(written()).toEqual([
    `begin 7@5.40/${SNAPSHOT_FIRST}`,
    'image 7.40|',
    'records 7.41|',
    'end 7@5.41/0',
    'records 7.42|7.43|',
  ])
  expect(recorder.mark).toBe(5)
})

test('records of a bucket without an image are refused, once', () => {
  expect(recorder.records(MASTER, message([[7, 1]]))).toEqual([{bucket: 7, epoch: EPOCH, code: REFUSED_GAP}])
  expect(recorder.records(MASTER, message([[7, 2]]))).toEqual([])
  expect(written()).toEqual([])
})

test('a gap is refused once, and healed by an image that says so', () => {
  giveSnapshot(7, 1)
  expect(recorder.records(MASTER, message([[7, 3]]))).toEqual([{bucket: 7, epoch: EPOCH, code: REFUSED_GAP}])
  expect(recorder.records(MASTER, message([[7, 4]]))).toEqual([])
  expect(recorder.isWhole(7)).toBe(false)
  giveSnapshot(7, 4)
  expect(recorder.isWhole(7)).toBe(true)
  expect(written().slice(2)).toEqual([`begin 7@5.4/${SNAPSHOT_GAP}`, 'end 7@5.4/0'])
  expect(recorder.gaps).toBe(1)
})

describe('a snapshot that renews a bucket', () => {
  beforeEach(() => {
    giveSnapshot(7, 1)
    entries = []
    recorder.syncBegin(MASTER, {bucket: 7, epoch: EPOCH, positionEpoch: EPOCH, seq: 1, index: 0})
    recorder.snapshot(MASTER, message([[7, 1]]))
    recorder.records(MASTER, message([[7, 2]]))
  })

  test('is written as it comes, while the old one counts', () => {
    expect(written()).toEqual([`begin 7@5.1/${SNAPSHOT_RENEWED}`, 'image 7.1|', 'records 7.2|'])
    expect([recorder.isWhole(7), recorder.isRenewable(7)]).toEqual([true, false])
    recorder.syncEnd(MASTER, {bucket: 7, epoch: EPOCH})
    expect(written().at(-1)).toBe('end 7@5.2/0')
    expect(recorder).toMatchObject({gaps: 0, renewed: 1})
  })

  test('has no end after a gap', () => {
    recorder.records(MASTER, message([[7, 9]]))
    recorder.syncEnd(MASTER, {bucket: 7, epoch: EPOCH})
    expect(written()).toHaveLength(3)
  })

  test('that a new master cut short is no damage, also when the image before it has been removed', () => {
    recorder.agree(MASTER, {bucket: 7, epoch: EPOCH + 1, positionEpoch: EPOCH, seq: 2})
    expect(recorder.isRenewable(7)).toBe(true)
    recorder.records(MASTER, message([[7, 3, EPOCH + 1]]))
    giveSnapshot(7, 3, EPOCH + 1)
    const outline = new LogOutline()
    entries.forEach(({kind, body}, offset) => outline.take({kind, body, segment: 2, offset, time: 0}))
    expect([outline.stateOf(7), outline.seq[7]]).toEqual([BUCKET_WHOLE, 3])
  })
})

test('of a message only what follows is written, groups whole', () => {
  giveSnapshot(7, 1)
  giveSnapshot(9, 1)
  entries = []
  const verdicts = recorder.records(
    MASTER,
    message(
      [
        [7, 2],
        [7, 3],
      ],
      [[9, 5]],
      [[7, 4]],
      [[9, 6]],
    ),
  )
  expect(verdicts).toEqual([{bucket: 9, epoch: EPOCH, code: REFUSED_GAP}])
  expect(written()).toEqual(['records 7.2 7.3|7.4|'])
})

test('a former master writes nothing, and is told of the new epoch', () => {
  giveSnapshot(7, 1)
  recorder.learn(7, EPOCH + 1, MASTER + 1)
  entries = []
  const stale = [{bucket: 7, epoch: EPOCH + 1, code: REFUSED_STALE}]
  expect(recorder.records(MASTER, message([[7, 2]]))).toEqual(stale)
  recorder.snapshot(MASTER, message([[7, 2]]))
  expect(recorder.syncBegin(MASTER, {bucket: 7, epoch: EPOCH, positionEpoch: EPOCH, seq: 2, index: 0})).toBe(false)
  recorder.syncEnd(MASTER, {bucket: 7, epoch: EPOCH})
  expect(recorder.agree(MASTER, {bucket: 7, epoch: EPOCH, positionEpoch: EPOCH, seq: 1})).toBeNull()
  expect(written()).toEqual([])
})

describe('a new master asks where the log is', () => {
  beforeEach(() => {
    giveSnapshot(7, 1)
    entries = []
  })
  const ask = (positionEpoch: number, seq: number): boolean | null =>
    recorder.agree(MASTER, {bucket: 7, epoch: EPOCH + 1, positionEpoch, seq})

  test('where it is itself: the log goes on in its epoch', () => {
    expect(ask(EPOCH, 1)).toBe(true)
    recorder.records(MASTER, message([[7, 2, EPOCH + 1]]))
    expect(written()).toEqual(['epoch 7@6.1/0', 'records 7.2|'])
    // Asked again in the middle of its epoch.
    expect(ask(EPOCH + 1, 2)).toBe(true)
    expect(written()).toHaveLength(2)
  })

  test.each([
    ['ahead', EPOCH, 2],
    ['behind', EPOCH, 0],
    ['of another past', EPOCH - 1, 1],
  ])('%s: it waits for an image, in silence', (_, positionEpoch, seq) => {
    expect(ask(positionEpoch, seq)).toBe(false)
    expect(recorder.records(MASTER, message([[7, 2, EPOCH + 1]]))).toEqual([])
    expect(written()).toEqual([])
  })

  test('after a restart with what was durable', () => {
    const before = recorder.positions
    recorder = makeRecorder(before)
    expect(ask(EPOCH, 1)).toBe(true)
  })
})
