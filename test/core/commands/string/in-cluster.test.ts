/** What is built on strings, in a cluster. */
import {expect, test} from 'vitest'
import {ClusterStage} from '../cluster/cluster-support.ts'
import {COPY_WHOLE} from '../../../../src/core/cluster/replication/copy-state.ts'

test('PFCOUNT leaves a replica as it is', () => {
  const node = new ClusterStage()
  const bucket = Number(node.call('CLUSTER', 'KEYSLOT', 'h'))
  node.call('PFADD', 'h', 'a', 'b')
  const before = node.call('GETBIT', 'h', 120)
  node.join(1)
  node.copy(1, String(bucket))
  node.move(1, String(bucket))
  node.cluster.replica.copy[bucket] = COPY_WHOLE
  const reader = node.stage.connect()
  reader.call('READONLY')
  expect(reader.call('PFCOUNT', 'h')).toBe(2)
  // The bit that says that the estimate is stale.
  expect([before, reader.call('GETBIT', 'h', 120)]).toEqual([1, 1])
})
