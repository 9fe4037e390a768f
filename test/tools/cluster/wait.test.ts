import {expect, test} from 'vitest'
import {pollUntil} from '../../../src/tools/cluster/wait.ts'

function counter(): () => Promise<number> {
  let count = 0
  return () => Promise.resolve(++count)
}

test('a poll returns the first value that is wanted', async () => {
  expect(await pollUntil(counter(), (count) => count === 3, {timeoutMs: Infinity, pauseMs: () => 1})).toBe(3)
})

test('a poll reads at least once, and returns the last value when the time is up', async () => {
  expect(await pollUntil(counter(), () => false, {timeoutMs: 0})).toBe(1)
})

test('a signal ends the pause of a poll', async () => {
  const options = {timeoutMs: Infinity, pauseMs: () => 3_600_000, signal: AbortSignal.timeout(5)}
  await expect(pollUntil(counter(), () => false, options)).rejects.toMatchObject({code: 'E_INTERRUPTED'})
})
