/** The backlog gives what follows, in order and whole, or leaves a bucket where it was. */
import {expect, test} from 'vitest'
import {Backlog, BACKLOG_CHUNK_BYTES, BACKLOG_PUSH_BYTES_MAX} from '../../../../src/core/cluster/replication/backlog.ts'
import {RecordCursor, RecordWriter, checkFrame, readFrame, walkFrames} from '../../../../src/record/codec.ts'
import {setOf} from '../../../record/make.ts'

const BYTES_MAX = 20 * BACKLOG_CHUNK_BYTES

type Change = readonly [bucket: number, seq: number]

function frames(valueBytes: number, ...groups: readonly (readonly Change[])[]): Buffer {
  return framesOf(2, valueBytes, ...groups)
}

function framesOf(epoch: number, valueBytes: number, ...groups: readonly (readonly Change[])[]): Buffer {
  const writer = new RecordWriter()
  const value = Buffer.alloc(valueBytes)
  for (const group of groups) {
    writer.beginGroup()
    for (const [bucket, seq] of group)
      writer.write(setOf([bucket, epoch, seq, 0], value.subarray(0, 1), value.subarray(0, valueBytes)))
    writer.endGroup()
  }
  return Buffer.from(writer.frame())
}

function records(row: Buffer): string {
  if (row.length === 0) return ''
  const cursor = new RecordCursor()
  const verdict = readFrame(row, 0, row.length)
  if (verdict.kind !== 'ok') return verdict.kind
  expect(checkFrame(cursor, row, verdict.frame)).toBeNull()
  cursor.openFrame(row, verdict.frame)
  let text = ''
  while (cursor.next()) text += `${cursor.bucket}.${cursor.seq}${cursor.isGroupEnd ? '|' : ' '}`
  return text
}

/** What follows `from` in epoch 2, or where the past changed. */
function rest(backlog: Backlog, bucket: number, from: number, to: number, epochOf = (_seq: number) => 2): string {
  const bytes = backlog.pick({bucket, from, to, epochOf}, Infinity)
  const row = backlog.take()
  expect(row.length > 0).toBe(bytes > 0)
  return bytes < 0 ? 'not there' : records(row)
}

test('records that follow come in order, with their groups', () => {
  const backlog = new Backlog(() => BYTES_MAX)
  backlog.push(frames(1, [[7, 1]], [[8, 1]]))
  expect(rest(backlog, 7, 0, 1)).toBe('7.1|')
  const more: readonly (readonly Change[])[] = [
    [
      [7, 2],
      [7, 3],
    ],
    [[8, 2]],
    [[7, 4]],
  ]
  backlog.push(frames(1, ...more))
  expect(rest(backlog, 7, 1, 4)).toBe('7.2 7.3|7.4|')
  backlog.rest()
  expect(rest(backlog, 8, 0, 2)).toBe('8.1|8.2|')
})

test('records that are gone, or of another epoch, are not offered', () => {
  const backlog = new Backlog(() => BYTES_MAX)
  backlog.push(frames(1, [[7, 5]], [[8, 2]]))
  expect(rest(backlog, 7, 3, 5)).toBe('not there')
  expect(rest(backlog, 8, 1, 2, () => 1)).toBe('not there')
  expect(rest(backlog, 8, 1, 3)).toBe('not there')
})

test('of two records with one number the one counts that came true, and it can be given as of another epoch', () => {
  const backlog = new Backlog(() => BYTES_MAX)
  backlog.push(frames(1, [[7, 1]], [[7, 2]]))
  backlog.push(framesOf(3, 1, [[7, 2]], [[7, 3]]))
  const span = {bucket: 7, from: 0, to: 3, epochOf: (seq: number) => (seq < 2 ? 2 : 3)}
  expect(backlog.pick(span, Infinity, 9)).toBeGreaterThan(0)
  const row = backlog.take()
  const epochs: number[] = []
  expect(walkFrames(row, new RecordCursor(), ({epoch}) => epochs.push(epoch))).toBeNull()
  expect([records(row), epochs]).toEqual(['7.1|7.2|7.3|', [9, 9, 9]])
})

test('more than is wanted is not given', () => {
  const backlog = new Backlog(() => BYTES_MAX)
  backlog.push(frames(1_000, [[7, 1]], [[7, 2]]))
  const span = {bucket: 7, from: 0, to: 2, epochOf: () => 2}
  expect(backlog.pick(span, 1_500)).toBe(-1)
  expect(backlog.pick(span, 3_000)).toBeGreaterThan(2_000)
})

test('a huge change is not kept, and those before it are of no use', () => {
  const backlog = new Backlog(() => BYTES_MAX)
  backlog.push(frames(1, [[7, 1]]))
  backlog.push(frames(BACKLOG_PUSH_BYTES_MAX, [[7, 2]]))
  backlog.push(frames(1, [[7, 3]]))
  expect(rest(backlog, 7, 0, 3)).toBe('not there')
  expect(rest(backlog, 7, 2, 3)).toBe('7.3|')
})

test('records beyond the reach of the search count as gone', () => {
  const backlog = new Backlog(() => BYTES_MAX)
  backlog.push(frames(BACKLOG_CHUNK_BYTES, [[7, 1]]))
  backlog.push(frames(BACKLOG_CHUNK_BYTES, [[8, 1]]))
  const pick = (bucket: number): number =>
    backlog.pick({bucket, from: 0, to: 1, epochOf: () => 2, reach: 1000}, Infinity)
  expect([pick(7), pick(8) > 0]).toEqual([-1, true])
})

test('the backlog forgets its oldest records', () => {
  const backlog = new Backlog(() => BYTES_MAX)
  const size = 100_000
  const count = Math.ceil(BYTES_MAX / size) + 5
  for (let seq = 1; seq <= count; seq++) backlog.push(frames(size, [[7, seq]]))
  const pick = (from: number): number => backlog.pick({bucket: 7, from, to: count, epochOf: () => 2}, Infinity)
  expect(pick(0)).toBe(-1)
  while (!backlog.prepare());
  // It is forgotten in chunks, whose ends may be empty.
  expect(pick(Math.ceil(count / 10 + BACKLOG_CHUNK_BYTES / size))).toBeGreaterThan(0)
})
