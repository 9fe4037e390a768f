/**
 * What came back with a node's disk, and is not in step any more: it counts for nothing, may be gone on with, and goes
 * when it is not wanted.
 */
import {beforeEach, describe, expect, test, vi} from 'vitest'
import {keyBucket} from '../../../../src/base/crc16.ts'
import {Replica} from '../../../../src/core/cluster/replication/replica.ts'
import {REFUSED_GAP, REFUSED_STALE} from '../../../../src/core/cluster/peer/message.ts'
import {RecordWriter} from '../../../../src/record/codec.ts'
import {TestEngine} from '../../support.ts'
import {setOf} from '../../../record/make.ts'
import {
  COPY_KEPT,
  COPY_NONE,
  COPY_STALE,
  COPY_SYNCING,
  COPY_WHOLE,
} from '../../../../src/core/cluster/replication/copy-state.ts'

const KEY = Buffer.from('key')
const BUCKET = keyBucket(KEY, 0, KEY.length)
const MASTER = 3

let subject: TestEngine
let replica: Replica

/** The disk had one key, at (5, 1). */
beforeEach(() => {
  subject = new TestEngine()
  const {effects, parking} = subject.engine
  replica = new Replica(effects, {parking, fenced: () => undefined})
  effects.epoch[BUCKET] = 5
  subject.run('set', 'key', 'old')
  replica.keep([BUCKET])
  replica.learn(BUCKET, 6, MASTER)
  replica.drop(BUCKET, 10, true)
})

function record(seq: number, epoch = 6): Buffer {
  const writer = new RecordWriter()
  writer.write(setOf([BUCKET, epoch, seq, 0], KEY, KEY))
  return Buffer.from(writer.frame())
}

const from = (positionEpoch: number, seq: number, epoch = 6) => ({bucket: BUCKET, epoch, positionEpoch, seq, index: 20})

test('a stale copy takes no records, and cannot become master', () => {
  expect(replica.copy[BUCKET]).toBe(COPY_STALE)
  expect([replica.isComplete(BUCKET), replica.claim(BUCKET)]).toEqual([false, false])
  expect(replica.records(MASTER, record(2))).toEqual([{bucket: BUCKET, epoch: 6, code: REFUSED_GAP}])
  expect(replica.agree(MASTER, from(5, 1))).toBe(false)
  expect(subject.run('get', 'key')).toBe('old')
})

test('a stale copy goes on from its place, and only from there', () => {
  expect(replica.placeOf({bucket: BUCKET, epoch: 6})).toEqual({bucket: BUCKET, epoch: 6, positionEpoch: 5, seq: 1})
  expect([replica.resume(MASTER, from(5, 2)), replica.resume(MASTER, from(5, 1, 4))]).toEqual([
    REFUSED_GAP,
    REFUSED_STALE,
  ])
  expect(replica.resume(MASTER, from(5, 1))).toBe(0)
  expect(replica.copy[BUCKET]).toBe(COPY_SYNCING)
  expect(replica.isComplete(BUCKET)).toBe(false)
  expect(replica.records(MASTER, record(2))).toEqual([])
  // An older line of the agreed log.
  replica.drop(BUCKET, 15, false)
  replica.syncEnd(MASTER, {bucket: BUCKET, epoch: 6})
  expect(replica.copy[BUCKET]).toBe(COPY_WHOLE)
  expect(subject.run('get', 'key')).toBe('key')
  expect(replica.history.has(BUCKET, 5, 1)).toBe(true)
})

test('a stale copy that meets a gap on the way goes on from there later', () => {
  replica.resume(MASTER, from(5, 1))
  replica.records(MASTER, record(2))
  expect(replica.records(MASTER, record(4))).toHaveLength(1)
  expect(replica.copy[BUCKET]).toBe(COPY_STALE)
  expect(replica.placeOf({bucket: BUCKET, epoch: 6})).toMatchObject({positionEpoch: 6, seq: 2})
})

test('half an image is no past of the bucket', () => {
  replica.syncBegin(MASTER, from(6, 9))
  expect(replica.placeOf({bucket: BUCKET, epoch: 6})).toMatchObject({positionEpoch: 0})
  expect(replica.resume(MASTER, from(6, 9))).toBe(REFUSED_GAP)
})

describe('the messages of an older master arrive between the question of the new one and its catch-up', () => {
  const NEXT = 4
  const END = {bucket: BUCKET, epoch: 8}
  const GAP = [{...END, code: REFUSED_GAP}]

  function completeInEpoch6(): void {
    replica.resume(MASTER, from(5, 1))
    replica.syncEnd(MASTER, {bucket: BUCKET, epoch: 6})
  }

  test('a copy that has refused the catch-up takes none of its records, and keeps its keys', () => {
    completeInEpoch6()
    expect(replica.resume(NEXT, from(5, 1, 8))).toBe(REFUSED_GAP)
    expect(replica.records(NEXT, record(2, 8))).toEqual(GAP)
    expect([replica.copy[BUCKET], subject.run('get', 'key')]).toEqual([COPY_KEPT, 'old'])
    expect(replica.placeOf(END)).toMatchObject({positionEpoch: 6, seq: 1})
  })

  test('the end of a refused catch-up does not complete half an image', () => {
    replica.syncBegin(MASTER, from(6, 1))
    expect(replica.resume(NEXT, from(5, 1, 8))).toBe(REFUSED_GAP)
    replica.syncEnd(NEXT, END)
    expect(replica.copy[BUCKET]).toBe(COPY_NONE)
  })

  test('a copy takes no record of an epoch whose master has not compared positions with it', () => {
    completeInEpoch6()
    expect(replica.records(NEXT, record(2, 8))).toEqual(GAP)
    expect(subject.run('get', 'key')).toBe('old')
  })
})

test('a stale copy is dropped when its bucket is lost', () => {
  replica.drop(BUCKET, 11, false)
  expect([replica.copy[BUCKET], subject.run('exists', 'key')]).toEqual([COPY_NONE, 0])
})

test('a stale copy is dropped before a write is refused for want of memory', () => {
  const {eviction, keyspace} = subject.engine
  vi.spyOn(subject.engine, 'dropSpareCopies').mockImplementation(() => replica.forgetStale())
  eviction.maxBytes = keyspace.memory.usedBytes - 1
  expect(subject.run('set', 'other', 'v')).toBe('OK')
  expect(replica.copy[BUCKET]).toBe(COPY_NONE)
  expect(eviction.spare()).toBe(false)
})
