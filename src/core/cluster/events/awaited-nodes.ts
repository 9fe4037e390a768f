/**
 * A node without a journal must leave its cluster for a restart, so the cluster map cannot show that it is away. The
 * history does: the node counts as away from its own report until it returns, another node joins, or it is removed.
 */
import {formatAddress, type Address} from '../../../base/address.ts'
import type {EventFacts} from '../../../base/monitoring/cluster-event.ts'
import type {MapState} from '../map/map-state.ts'

export interface AwaitedNode {
  readonly id: string
  readonly address: string
}

export function leavesForRestart(self: Address, why: string): EventFacts {
  return {kind: 'node-left', cause: 'restart', text: `${formatAddress(self)} leaves for a restart, because ${why}`}
}

export function noLongerAwaited({id, address}: AwaitedNode, by: string): EventFacts {
  return {kind: 'node-left', cause: 'removed', text: `${address} was removed`, node: address, nodeId: id, by}
}

export function awaitedNodes(map: Pick<MapState, 'history' | 'member'>): AwaitedNode[] {
  const awaited: AwaitedNode[] = []
  for (const {kind, cause, nodeId: id = '', node: address = ''} of map.history.after(0)) {
    const at = awaited.findIndex((one) => one.id === id || one.address === address)
    if (kind === 'node-joined') awaited.splice(Math.max(0, at), 1)
    else if (at >= 0 && (kind === 'node-returned' || (kind === 'node-left' && cause === 'removed')))
      awaited.splice(at, 1)
    else if (at < 0 && kind === 'node-left' && cause === 'restart') awaited.push({id, address})
  }
  return awaited.filter(({id}) => map.member(id) === null)
}
