import {expect, test} from 'vitest'
import {awaitedNodes} from '../../../../src/core/cluster/events/awaited-nodes.ts'
import {History} from '../../../../src/core/cluster/map/history.ts'
import type {EventKind} from '../../../../src/base/monitoring/cluster-event.ts'

test.each([
  ['a left stopped', ''],
  ['a left restart; a left stopped', 'a'],
  ['a left restart; b left restart; b joined', 'a'],
  ['a left restart; c joined', ''],
  ['a left restart; a left removed', ''],
  ['a left restart; a returned; a left stopped', ''],
])('after "%s", the cluster waits for "%s"', (events, awaited) => {
  const history = new History()
  for (const [node = '', kind, cause = ''] of events.split('; ').map((event) => event.split(' ')))
    history.add({kind: `node-${kind}` as EventKind, cause, node, nodeId: node, text: '', time: 0})
  expect(
    awaitedNodes({history, member: () => null})
      .map(({id}) => id)
      .join(),
  ).toBe(awaited)
})
