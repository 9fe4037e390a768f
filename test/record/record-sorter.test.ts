/** Sorting a turn's records keeps the order and the groups of each bucket, and sets aside exactly what must wait. */
import * as fc from 'fast-check'
import {expect, test} from 'vitest'
import {RecordCursor, RecordWriter} from '../../src/record/codec.ts'
import {joinRows, runsOf, walkSpans} from '../../src/record/frames/frame-rows.ts'
import {RecordSorter} from '../../src/record/record-sorter.ts'
import {makeRecord, readGroups, writeRecord} from './make.ts'

const BATCH_BYTES = 300
const LARGE_BYTES = 500

/** Each group is a list of the buckets of its records. */
function rowsOf(groups: readonly (readonly number[])[]): Buffer[] {
  const writer = new RecordWriter(BATCH_BYTES)
  const seqs = [0, 0, 0]
  for (const group of groups) {
    writer.beginGroup()
    for (const bucket of group) writeRecord(writer, makeRecord({bucket, seq: ++seqs[bucket]!}))
    writer.endGroup()
  }
  return writer.frames()
}

/** The seqs of one bucket, by group. */
function groupsOf(rows: readonly Buffer[], bucket: number): number[][] {
  return readGroups(Buffer.concat(rows))
    .map((group) => group.filter((record) => record.bucket === bucket).map(({seq}) => seq))
    .filter(({length}) => length > 0)
}

const anyBucket = fc.integer({min: 0, max: 2})
const anyGroups = fc.array(
  fc.oneof(
    fc.tuple(anyBucket, fc.integer({min: 1, max: 40})).map(([bucket, count]) => Array<number>(count).fill(bucket)),
    fc.array(anyBucket, {minLength: 1, maxLength: 40}),
  ),
)

test('each bucket keeps its groups, in order', async () => {
  await fc.assert(
    fc.property(anyGroups, fc.subarray([0, 1, 2]), (groups, aside) => {
      const rows = rowsOf(groups)
      const {rest, restRecords, portions} = new RecordSorter().sort(rows, aside, LARGE_BYTES)
      for (const bucket of [0, 1, 2]) {
        const own = portions.filter((portion) => portion.bucket === bucket).flatMap((portion) => portion.rows)
        expect([...groupsOf(rest, bucket), ...groupsOf(own, bucket)]).toEqual(groupsOf(rows, bucket))
      }
      for (const bucket of aside) expect(groupsOf(rest, bucket)).toEqual([])
      for (const {rows: own, largeEpoch} of portions)
        if (largeEpoch !== null) expect(readGroups(joinRows(own))).toHaveLength(1)
      expect(portions.reduce((sum, {records}) => sum + records, restRecords)).toBe(groups.flat().length)
    }),
    {numRuns: 50},
  )
})

test('a large group that fills its frames alone is not copied, and other buckets are not set aside', () => {
  const group = rowsOf([Array<number>(100).fill(1)])
  const {rest, portions} = new RecordSorter().sort([...group, ...rowsOf([[2]])], [], LARGE_BYTES)
  expect(portions).toMatchObject([{bucket: 1, records: 100, largeEpoch: 1}])
  expect(portions[0]!.rows.every(({buffer}) => buffer === group[0]!.buffer)).toBe(true)
  expect(groupsOf(rest, 2)).toEqual([[1]])
})

test('spans cover exactly the records that are there', async () => {
  await fc.assert(
    fc.property(anyGroups, (groups) => {
      const buckets: number[] = []
      for (const run of runsOf(rowsOf(groups)))
        walkSpans(run, new RecordCursor(), ({bucket}, count) => buckets.push(...Array<number>(count).fill(bucket)))
      expect(buckets).toEqual(groups.flat())
    }),
    {numRuns: 50},
  )
})
