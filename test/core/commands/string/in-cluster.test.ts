/** What is built on strings, in a cluster at the first feature level. */
import {expect, test} from 'vitest'
import {RecordCursor, RecordWriter, walkFrames} from '../../../../src/record/codec.ts'
import {OP_SET} from '../../../../src/record/op.ts'
import {ClusterStage} from '../cluster/cluster-support.ts'
import {COPY_WHOLE} from '../../../../src/core/cluster/replication/copy-state.ts'

test('older nodes get only records that they know', () => {
  const node = new ClusterStage()
  const writer = new RecordWriter()
  node.stage.engine.effects.listen(Number(node.call('CLUSTER', 'KEYSLOT', 't')), writer)
  node.call('SETBIT', '{t}bits', 90_000, 1)
  node.call('PFADD', '{t}hll', ...Array.from({length: 500}, (_, i) => i))
  expect(String(node.call('GEOADD', '{t}geo', 1, 1, 'm'))).toContain('feature level 5')
  expect(String(node.call('SORT', '{t}a', 'STORE', '{t}b'))).toContain('feature level 5')
  const ops: number[] = []
  walkFrames(writer.frame(), new RecordCursor(), ({op}) => void ops.push(op))
  expect(ops).toEqual([OP_SET, OP_SET])
})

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
