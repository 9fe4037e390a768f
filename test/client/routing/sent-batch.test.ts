/** The numbers that a sender keeps for its batch, as its headers show them. */
import {expect, test} from 'vitest'
import {SentBatch, type StampedContent} from '../../../src/client/routing/sent-batch.ts'
import type {AttemptFlags} from '../../../src/protocol/batch-state.ts'
import {RECEIPT_MS} from '../../../src/constants.ts'
import {BATCH_HEADER_BYTES, BatchHeader} from '../../../src/protocol/batch-header.ts'
import {RetrySessions} from '../../../src/protocol/retry-sessions.ts'

const CONTENT: StampedContent = {count: 4, writeCount: 3, stamp: 10, tag: 2}

function begun(content = CONTENT, sessions = new RetrySessions('0123456789abcdef', 'outside')): SentBatch {
  const batch = new SentBatch(sessions)
  batch.begin(content, 0)
  return batch
}

function headerOf(batch: SentBatch, flags?: AttemptFlags): BatchHeader {
  const request = batch.header(0, flags)
  const header = new BatchHeader()
  header.read(request, request.length - BATCH_HEADER_BYTES - 2, BATCH_HEADER_BYTES)
  return header
}

function outlive(batch: SentBatch, stamp: number): void {
  batch.lost()
  batch.handedBack({reason: 'stale', stamp, tag: 2})
}

test('a batch in doubt keeps its number and positions, until its last write is answered', () => {
  const batch = begun()
  const {session} = headerOf(batch)
  batch.answered(1)
  expect(batch.doubtCount).toBe(0)
  batch.lost()
  expect([batch.count, batch.doubtCount]).toEqual([3, 2])
  const expected = {session, batch: 1, attempt: 2, first: 1, end: 4, writeEnd: 3, stamp: 10, tag: 2, isWatchLost: true}
  expect(headerOf(batch, {isWatchLost: true})).toMatchObject(expected)
  batch.answered(2)
  expect([batch.count, batch.doubtCount]).toEqual([1, 0])
  batch.begin(CONTENT, 0)
  expect(headerOf(batch)).toMatchObject({session, batch: 2, attempt: 1, first: 0, isWatchLost: false})
})

test.each([
  ['back', 3],
  ['stale', 3],
  ['off', 3],
  ['lost', 3],
  ['unserved', 0],
] as const)('after a loss, %s leaves %i requests in doubt', (reason, doubtCount) => {
  const batch = begun()
  batch.lost()
  batch.handedBack({reason, stamp: 11, tag: 2})
  expect(batch.doubtCount).toBe(doubtCount)
})

test('requests are spent when they have outlived two masters, and not by lost connections', () => {
  const batch = begun()
  for (let i = 0; i < 3; i++) batch.lost()
  outlive(batch, 11)
  expect(headerOf(batch)).toMatchObject({stamp: 11, spentEnd: 0})
  outlive(batch, 12)
  expect(headerOf(batch)).toMatchObject({stamp: 12, spentEnd: 4})
})

test('only a blocking command is never spent and never too old', () => {
  const [plain, blocking] = [begun(), begun({...CONTENT, count: 1, writeCount: 1, isBlocking: true})]
  expect(plain.isTooOld(RECEIPT_MS)).toBe(false)
  plain.lost()
  for (const stamp of [11, 12, 13]) outlive(blocking, stamp)
  expect(headerOf(blocking).spentEnd).toBe(0)
  expect([plain.isTooOld(1_000), plain.isTooOld(RECEIPT_MS), blocking.isTooOld(RECEIPT_MS)]).toEqual([
    false,
    true,
    false,
  ])
})

test('batches beside each other share a session, which is free when both are answered', () => {
  const sessions = new RetrySessions('0123456789abcdef', 'outside')
  const [one, other] = [begun(CONTENT, sessions), new SentBatch(sessions)]
  other.begin(CONTENT, 0, one)
  const {session} = headerOf(one)
  expect(headerOf(other)).toMatchObject({session, batch: 1, attempt: 1})
  expect([one, one, other, other].map((batch) => headerOf(batch).attempt)).toEqual([2, 3, 3, 4])
  one.answered(4)
  expect(sessions.borrow().id).not.toBe(session)
  other.answered(4)
  expect(sessions.borrow().id).toBe(session)
})
