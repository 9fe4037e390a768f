/** The buffers here are never written, so they take no memory of the system. */
import {expect, test, vi} from 'vitest'
import {KIND_FIXED, Memory} from '../../../src/core/storage/keyspace/memory.ts'
import {Collector, HeapGrowth} from '../../../src/node/runtime/garbage-collection.ts'
import {collectGarbage} from '../../../src/threads/collect.ts'

const BYTES = 400_000_000

function watch(): {keyspace: Memory; collector: Collector; collect: () => void} {
  const [keyspace, collect] = [new Memory(), vi.fn()]
  const collector = new Collector([new HeapGrowth(keyspace)], collect)
  // The second collection waits until the first has freed its buffers.
  collectGarbage()
  collectGarbage()
  collector.tick(10_000)
  return {keyspace, collector, collect}
}

test('buffers that nobody counts start a collection, and only one if they stay in use', () => {
  const {collector, collect} = watch()
  const buffers = [new ArrayBuffer(BYTES)]
  for (const now of [20_000, 30_000, 40_000]) collector.tick(now)
  expect(collect).toHaveBeenCalledTimes(1)

  buffers.push(new ArrayBuffer(BYTES))
  collector.tick(50_000)
  expect(collect).toHaveBeenCalledTimes(buffers.length)
})

test('a keyspace that grows starts no collection', () => {
  const {keyspace, collector, collect} = watch()
  keyspace.alloc(BYTES, KIND_FIXED)
  collector.tick(20_000)
  expect(keyspace.stats().extentBytes).toBeGreaterThan(BYTES)
  expect(collect).not.toHaveBeenCalled()
})

test('two collections follow a burst, and an idle node then starts no more', () => {
  const dropper = {droppedBytes: BYTES, takeDroppedBytes: (): number => (dropper.droppedBytes = 0)}
  const times: number[] = []
  let now = 10_000
  const collector = new Collector([dropper], () => void times.push(now))
  for (; now < 1e6; now += 1_000) collector.tick(now)
  expect(times).toEqual([10_000, 40_000, 100_000])
})
