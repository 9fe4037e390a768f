/** Finds a client by its id: on this node, or else the nodes that may have it. */
import {memberOfClient} from '../../execution/session/client-id.ts'
import {NO_NODE} from '../../cluster/map/layout.ts'
import {peersOf} from '../../execution/cluster-wide/whole-cluster.ts'
import type {Member} from '../../cluster/map/member.ts'
import type {Session} from '../../execution/session/session.ts'
import type {Context} from '../../execution/context.ts'

export function localClient({engine}: Context, id: number): Session | null {
  for (const session of engine.host.sessions()) if (session.id === id && !session.isOfSentinelPort) return session
  return null
}

/** A client that connected before its node had an index may be on any node. */
export function nodesOfClient(c: Context, id: number): Member[] {
  if (localClient(c, id) !== null) return []
  const wanted = memberOfClient(id)
  return peersOf(c).filter(({index}) => index === wanted || wanted === NO_NODE)
}
