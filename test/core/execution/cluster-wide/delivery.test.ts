import {expect, test, vi} from 'vitest'
import {awaitAllDeliveries} from '../../../../src/core/execution/cluster-wide/delivery.ts'
import type {Member} from '../../../../src/core/cluster/map/member.ts'
import type {ClusterPort} from '../../../../src/core/execution/ports.ts'

/** Returns true if a moved client goes on while this peer answers no call. */
function goesOnWithout(silent: Partial<Member>): boolean {
  const call = (peers: readonly object[], _procedure: unknown, _argument: unknown, answered: () => void): void => {
    if (!peers.includes(silent)) answered()
  }
  const done = vi.fn()
  const calls = {peersAndFormer: [{standalonePort: 1}, silent], call}
  awaitAllDeliveries({cluster: null, calls} as unknown as ClusterPort, done)
  return done.mock.calls.length > 0
}

test.each<[string, Partial<Member>]>([
  ['a data-log node', {isVoterOnly: true, log: 'sync'}],
  ['a node that only votes', {isVoterOnly: true}],
])('a moved client waits for %s only if it has a standalone port', (_, member) => {
  expect(goesOnWithout(member)).toBe(true)
  expect(goesOnWithout({...member, standalonePort: 2})).toBe(false)
})

test('a moved client waits for a data node without a standalone port, because scripts publish there', () => {
  expect(goesOnWithout({isVoterOnly: false})).toBe(false)
})
