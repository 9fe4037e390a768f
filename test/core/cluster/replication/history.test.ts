/** A place is on a bucket's history if the bucket once was as it is there: not if only its numbers are smaller. */
import {expect, test} from 'vitest'
import {History} from '../../../../src/core/cluster/replication/history.ts'
import {BUCKET_COUNT} from '../../../../src/constants.ts'
import type {Effects} from '../../../../src/core/storage/changes/effects.ts'

const BUCKET = 7

/** The epochs of the bucket, in order, each with the seq up to which it went. */
function lived(...epochs: readonly (readonly [epoch: number, end: number])[]): History {
  const numbers = {seq: new Float64Array(BUCKET_COUNT), epoch: new Uint32Array(BUCKET_COUNT)}
  const history = new History(numbers as unknown as Effects)
  for (const [epoch, end] of epochs) {
    history.goOn(BUCKET, epoch)
    numbers.seq[BUCKET] = end
  }
  return history
}

test('a place counts up to the end of its epoch', () => {
  const history = lived([5, 100], [6, 200])
  const has = (epoch: number, seq: number): boolean => history.has(BUCKET, epoch, seq)
  expect([has(5, 90), has(5, 100), has(6, 100), has(6, 200)]).toEqual([true, true, true, true])
  expect([has(5, 105), has(6, 201), has(4, 90), has(7, 100)]).toEqual([false, false, false, false])
})

test('each change is of the epoch in which it was made, also around epochs without any', () => {
  const history = lived([5, 100], [6, 100], [8, 150], [9, 150])
  expect([99, 100, 101, 150, 151].map((seq) => history.epochOf(BUCKET, seq))).toEqual([5, 5, 8, 8, 9])
})

test('a position before the recorded epochs, or of an earlier copy, counts as another history', () => {
  const history = lived([1, 10], [2, 20], [3, 30], [4, 40], [5, 50], [6, 60])
  expect([1, 2].map((epoch) => history.has(BUCKET, epoch, 5))).toEqual([false, true])
  history.forget(BUCKET)
  expect([history.has(BUCKET, 5, 45), history.has(BUCKET, 6, 55)]).toEqual([false, true])
})
