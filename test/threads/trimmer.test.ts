import {expect, test} from 'vitest'
import {Trimmer} from '../../src/threads/trimmer.ts'

const MB = 1024 * 1024

/** Reports one size of the buffers each second, in MB. Returns the seconds at which the heap was trimmed. */
function trimsOf(sizes: readonly number[]): number[] {
  const seconds: number[] = []
  let second = 0
  const trimmer = new Trimmer(() => void seconds.push(second))
  for (; second < sizes.length; second++) trimmer.tick(second * 1000, sizes[second]! * MB)
  return seconds
}

test('the heap is trimmed once after a burst', () => {
  expect(trimsOf([10, 500, 10, 10, 10, 10, 10, 10, 10, 10])).toEqual([4])
})

test('a load that reuses its memory keeps it', () => {
  expect(trimsOf([500, 10, 10, 500, 10, 10, 480, 10, 10, 500])).toEqual([])
})

test('small decreases add up', () => {
  expect(trimsOf([500, 470, 470, 470, 470, 470, 430, 430, 430, 430])).toEqual([8])
})
