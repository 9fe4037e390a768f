import {expect, test} from 'vitest'
import {faultsOf} from '../../../../../src/verify/chaos/drivers/kv/moment-log.ts'
import {Network} from '../../../../../src/verify/chaos/drivers/proxy.ts'
import type {KvPlace} from '../../../../../src/verify/chaos/drivers/kv/kv-place.ts'

test('a starting node counts as running 3 s after it has read its journal', () => {
  const cluster = {places: [{name: 'n1', state: 'starting'} as KvPlace], network: new Network(), fsync: 'no' as const}
  expect(faultsOf(cluster, new Map(), 9_000).running).toEqual([])
  expect(faultsOf(cluster, new Map([['n1', 6_000]]), 9_000).running).toEqual([])
  expect(faultsOf(cluster, new Map([['n1', 6_000]]), 9_001).running).toEqual(['n1'])
})
