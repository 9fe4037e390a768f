import {setImmediate as nextTurn} from 'node:timers/promises'
import {expect, test} from 'vitest'
import {sendAll, type BulkLimits} from '../../../src/tools/cluster/bulk-writer.ts'
import {waitFor} from '../../support/wait.ts'

const MB = 1024 * 1024

/** Starts `sendAll` with requests that stay in flight until the test ends them. */
function start(items: Iterable<number>, limits: BulkLimits<number>) {
  const requests: PromiseWithResolvers<void>[] = []
  const send = (): Promise<void> => requests[requests.push(Promise.withResolvers()) - 1]!.promise
  const run = {requests, outcome: undefined as unknown}
  sendAll(items, send, limits).then(
    () => (run.outcome = 'done'),
    (error: unknown) => (run.outcome = error),
  )
  return run
}

test('a request starts when an earlier one makes room', async () => {
  const run = start([1, 2, 3], {atOnce: 2})
  await nextTurn()
  expect(run.requests).toHaveLength(2)
  run.requests[1]!.resolve()
  await nextTurn()
  expect([run.requests.length, run.outcome]).toEqual([3, undefined])
  for (const request of run.requests) request.resolve()
  await nextTurn()
  expect(run.outcome).toBe('done')
})

test('a request above the limit of bytes is sent alone', async () => {
  const run = start([1, 100 * MB, 1], {bytesOf: (bytes) => bytes})
  for (const count of [1, 2, 3]) {
    await waitFor('the next request', () => run.requests.length >= count)
    for (let turn = 0; turn < 3; turn++) await nextTurn()
    expect(run.requests).toHaveLength(count)
    run.requests.at(-1)!.resolve()
  }
})

test('after a failure nothing starts, and the error waits for the requests in flight', async () => {
  const run = start([1, 2, 3], {atOnce: 2})
  await nextTurn()
  run.requests[0]!.reject('first')
  await nextTurn()
  expect([run.requests.length, run.outcome]).toEqual([2, undefined])
  run.requests[1]!.reject('second')
  await nextTurn()
  expect([run.requests.length, run.outcome]).toEqual([2, 'first'])
})

test('an error of the source also waits for the requests in flight', async () => {
  const error = new Error('interrupted')
  function* items(): Generator<number> {
    yield 1
    throw error
  }
  const run = start(items(), {})
  await nextTurn()
  expect(run.outcome).toBeUndefined()
  run.requests[0]!.resolve()
  await nextTurn()
  expect(run.outcome).toBe(error)
})
