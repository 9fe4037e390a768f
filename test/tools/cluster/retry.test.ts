import {expect, test, vi} from 'vitest'
import {retry} from '../../../src/tools/cluster/retry.ts'

const [TEMPORARY, FINAL] = [new Error('temporary'), new Error('final')]
const OPTIONS = {canRetry: (error: unknown) => error === TEMPORARY, timeoutMs: Infinity, pauseMsMax: 1}

function failingWith(...errors: Error[]): () => Promise<string> {
  return () => (errors.length > 0 ? Promise.reject(errors.shift()!) : Promise.resolve('done'))
}

test('a temporary error is retried, and another error is thrown', async () => {
  const beforeRetry = vi.fn(() => Promise.resolve())
  expect(await retry(failingWith(TEMPORARY, TEMPORARY), {...OPTIONS, beforeRetry})).toBe('done')
  expect(beforeRetry).toHaveBeenCalledTimes(2)
  await expect(retry(failingWith(TEMPORARY, FINAL), OPTIONS)).rejects.toBe(FINAL)
})

test('the last error is thrown when the time is up', async () => {
  await expect(retry(() => Promise.reject(TEMPORARY), {...OPTIONS, timeoutMs: 10})).rejects.toBe(TEMPORARY)
  await expect(retry(failingWith(TEMPORARY), {...OPTIONS, timeoutMs: 0})).rejects.toBe(TEMPORARY)
})

test('a signal stops retries, but not the first try', async () => {
  const options = {...OPTIONS, signal: AbortSignal.abort()}
  expect(await retry(failingWith(), options)).toBe('done')
  await expect(retry(failingWith(TEMPORARY), options)).rejects.toMatchObject({code: 'E_INTERRUPTED'})
})
