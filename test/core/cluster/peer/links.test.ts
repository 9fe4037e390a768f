/** Whom a node is connected with while members come and go. */
import {expect, test} from 'vitest'
import {Links} from '../../../../src/core/cluster/peer/links.ts'
import {Link} from '../../../../src/core/cluster/peer/link.ts'
import {incarnation, makeMap, mustApply, nodeId} from '../make.ts'
import type {LinkHost} from '../../../../src/core/cluster/peer/link-host.ts'

function makeLinks(): Links {
  const host = {keepsPackets: false} as LinkHost
  return new Links((id, its) => new Link(id, its, incarnation(1), host))
}

test('a former member stays connected until it hangs up, because it may not know that it has left', () => {
  const map = makeMap(3)
  const links = makeLinks()
  const named = (): string[] => links.peers(map, nodeId(0)).map(({id}) => id)
  links.follow(map, nodeId(0))
  links.connected(nodeId(1), incarnation(1), 0)
  expect(named()).toEqual([nodeId(1), nodeId(2)])
  for (const n of [1, 2]) mustApply(map, {type: 'removed', node: nodeId(n)})
  links.follow(map, nodeId(0))
  expect(named()).toEqual([nodeId(1)])
  expect([1, 2].map((n) => links.isFormer(nodeId(n), map))).toEqual([true, false])
  links.disconnected(nodeId(1))
  expect(named()).toEqual([])
  expect(links.isFormer(nodeId(1), map)).toBe(false)
})
