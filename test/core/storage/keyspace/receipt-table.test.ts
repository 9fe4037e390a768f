import fc from 'fast-check'
import {expect, test} from 'vitest'
import {ReceiptTable} from '../../../../src/core/storage/keyspace/receipt-table.ts'

const BUCKETS = [0, 1, 16_383]
const step = fc.record({
  kind: fc.constantFrom('add', 'add', 'add', 'next batch', 'drop'),
  key: fc.constantFrom('session-0001', 'session-0002', 'session-0003'),
  bucket: fc.constantFrom(...BUCKETS),
})

test("each bucket lists the receipts of its sessions' newest batches", () => {
  const property = fc.property(fc.array(step, {maxLength: 60}), (steps) => {
    const table = new ReceiptTable()
    const batches = new Map<string, number>()
    let model: {key: string; bucket: number}[] = []
    for (const {kind, key, bucket} of steps) {
      const batch = (batches.get(key) ?? 1) + Number(kind === 'next batch')
      batches.set(key, batch)
      const goes = (one: {key: string; bucket: number}): boolean =>
        (kind === 'drop' || one.key === key) && (kind === 'next batch' || one.bucket === bucket)
      model = model.filter((one) => !goes(one)).concat(kind === 'add' ? [{key, bucket}] : [])
      if (kind === 'add') table.add(key, bucket, {batch, from: 0, end: 1, ageSeconds: 0}, 'reply')
      else if (kind === 'drop') table.drop(bucket)
      else table.open(key, batch, 1)
    }
    const listed = BUCKETS.flatMap((bucket) => table.of(bucket)).filter(({end}) => end > 0)
    expect(listed.map(({session, bucket}) => `${session.key} ${bucket}`).sort()).toEqual(
      model.map(({key, bucket}) => `${key} ${bucket}`).sort(),
    )
    expect(table.replyBytes).toBe(model.length * 'reply'.length)
  })
  fc.assert(property)
})
