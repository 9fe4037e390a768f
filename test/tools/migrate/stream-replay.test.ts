/** The follower's reading of a replication stream, without servers. */
import {expect, test} from 'vitest'
import {tagBucket} from '../../../src/base/database-tag.ts'
import {StreamReplay} from '../../../src/tools/migrate/follower/stream-replay.ts'
import {BucketBatch, type BucketSender} from '../../../src/tools/migrate/bucket-sender.ts'
import {encodeCommand} from '../../support/raw-connection.ts'
import type {SpoolState} from '../../../src/tools/migrate/follower/spool.ts'

const STREAM = ['SET a 1', 'MULTI', 'SET b 1', 'SET c exec', 'EXEC', 'SET d 1'].map((line) =>
  encodeCommand(line.split(' ')),
)
const endOf = (count: number): number => Buffer.concat(STREAM.slice(0, count)).length

test.each([1, 7, 1_000])('a transaction is applied whole or not at all, in pieces of %i bytes', async (size) => {
  const [batch, bucket, bytes] = [new BucketBatch(), tagBucket(0), Buffer.concat(STREAM)]
  const send = async (_: unknown, then: () => void): Promise<void> => then()
  const sender = {marks: new Map([[bucket, 'x:0']]), of: () => batch, send} as unknown as BucketSender
  const state = {
    attempt: 'x',
    offset: 0,
    checkpoint: {offset: 0, db: 0, tags: [], changed: []},
  } as unknown as SpoolState
  const unused = (): Promise<void> => Promise.reject(new Error('not expected'))
  let known = 0
  const hooks = {setTags: unused, changeScripts: unused, dropSubscribers: unused}
  const onApplied = (offset: number, incomplete: number): void => void (known = offset + incomplete)
  const replay = new StreamReplay(
    {sender, buckets: [bucket], databases: 1, state, isAtLevel10: true, ...hooks, onApplied},
    bytes.length,
  )
  for (let end = 0; end < bytes.length;) {
    await replay.take(bytes.subarray(end, (end = Math.min(end + size, bytes.length))), 0)
    const keys = [...batch.out.buf.toString('latin1', 0, batch.out.pos).matchAll(/SET\r\n\$1\r\n(.)/g)].map(
      ([, key]) => key,
    )
    const [count, offset] =
      end < endOf(1) ? [0, 0] : end < endOf(5) ? [1, endOf(1)] : end < endOf(6) ? [3, endOf(5)] : [4, end]
    expect([keys.join(''), replay.checkpoint.offset, known]).toEqual(['abcd'.slice(0, count), offset, end])
  }
})
