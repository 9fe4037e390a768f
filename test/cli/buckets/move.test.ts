/** How often `kv buckets move` looks at the cluster. */
import {expect, test} from 'vitest'
import {pauseAfter} from '../../../src/cli/buckets/move.ts'

test.each([
  ['at the start', 5, 0, 1_000, 25],
  ['in a long move', 4_000, 200, 800, 500],
  ['near the end of a long move', 4_000, 995, 5, 25],
  ['while small buckets arrive as fast as they are ordered', 2_000, 5_120, 10_000, 50],
])('the pause %s', (_, elapsedMs, done, left, pauseMs) => {
  expect(pauseAfter(elapsedMs, done, left)).toBe(pauseMs)
})
