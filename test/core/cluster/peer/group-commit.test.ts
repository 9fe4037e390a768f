/** When records wait for more. */
import {expect, test} from 'vitest'
import {GroupCommit} from '../../../../src/core/cluster/peer/group-commit.ts'

/** A write every 0.25 ms, by these clients in turn. Returns the batches that 40 writes take. */
function batches(clients: readonly object[], bytes = 100, leaves = false): number {
  const group = new GroupCommit()
  let count = 0
  for (let i = 0; i < 40; i++) {
    const client = clients[i % clients.length]!
    group.waits(client, i / 4)
    if (!group.gathers(bytes, i / 4)) count++
    if (leaves) group.forget(client)
  }
  return count
}

test('several clients share one batch a millisecond', () => expect(batches([{}, {}, {}])).toBe(10))

test('a lone client never waits, even if it reconnects each time', () => {
  expect(batches([{}])).toBe(40)
  expect(batches([{}, {}], 100, true)).toBe(40)
})

test('much data does not wait, nor does a record that no replica must acknowledge', () => {
  expect(batches([{}, {}], 20_000)).toBe(40)
  expect(batches([{}, {}], Infinity)).toBe(40)
})
