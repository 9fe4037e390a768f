/**
 * A planned change of master, which a sentinel announces only when the old master's clients have no request under way.
 *
 * go-redis closes its connections to the old master as soon as it hears of a new one, and sends their unanswered
 * requests again. So a sentinel first calls the old master, which holds new requests unexecuted and answers when its
 * replies have left (routing/entry/switch-pause.ts). Until then the sentinel names the old one. A call always ends, so
 * a master that dies meanwhile delays the announcement by at most two seconds.
 */
import {addressOf, instanceOf, isDeparting} from './deployment.ts'
import type {Cluster} from '../../cluster/cluster.ts'
import type {Member} from '../../cluster/map/member.ts'
import type {Forwarding} from '../database/forwarding.ts'
import type {PeerCalls, Procedure} from '../../cluster/peer/calls.ts'
import type {Instance} from './deployment.ts'

interface HoldingNode {
  readonly databases: {readonly forwarding: Pick<Forwarding, 'pauseClients'> | null}
}

export interface SwitchingNode extends HoldingNode {
  readonly cluster: Cluster | null
  readonly calls: PeerCalls
}

export const HOLD_CLIENTS: Procedure<{readonly engine: HoldingNode}, null, null> = {
  name: 'hold-clients',
  run: ({engine: {databases}}, _, answer) =>
    databases.forwarding ? databases.forwarding.pauseClients(() => answer(null)) : answer(null),
}

/**
 * The processes that serve the old master's address, if this sentinel must wait for them. There are several if they are
 * the cores of a machine.
 */
export function holdersOf(cluster: Cluster, master: Instance, hasSubscribers: boolean): Pick<Member, 'id'>[] {
  const {map, self} = cluster
  const isThere = (member: Member | typeof self): boolean =>
    addressOf(instanceOf(member, 'standalonePort')) === addressOf(master)
  // A stopping node holds its clients unasked: it may leave the map before another sentinel's call arrives.
  const isStopping = isThere(self) && isDeparting(cluster)
  // With --cores, a client's subscribed connection may be on another core, so a core waits even without subscribers.
  if (!isStopping && !hasSubscribers && !(self.core && self.sentinelPort)) return []
  const others = map.members.filter((one): one is Member => !!one && !one.isDown && one.id !== self.id && isThere(one))
  return [...(isThere(self) ? [self] : []), ...(cluster.isAdmitted ? others : [])]
}

/** Calls `done` when all holders have paused their clients, or have not answered in time. */
export function pauseClients(node: SwitchingNode, holders: readonly Pick<Member, 'id'>[], done: () => void): void {
  const isHolder = ({id}: Pick<Member, 'id'>): boolean => holders.some((holder) => holder.id === id)
  const isHere = isHolder(node.cluster!.self)
  let owed = isHere ? 2 : 1
  const answered = (): void => void (--owed === 0 && done())
  node.calls.call(node.calls.peers.filter(isHolder), HOLD_CLIENTS, null, answered)
  if (isHere) HOLD_CLIENTS.run({engine: node}, null, answered)
}
