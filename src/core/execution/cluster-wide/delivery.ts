/**
 * Waits until the messages that a node has published so far have reached the other nodes. Calls travel behind messages
 * on the same connections, so one round trip from that node to each of its peers is enough. A peer that has gone silent
 * is given up at the next tick.
 *
 * A node that has left the cluster takes part until it disconnects, because it still has publishers and subscribers.
 */
import {procedure, type NodeProcedure} from './whole-cluster.ts'
import {hasSubscribers} from '../pubsub/roster.ts'
import type {Member} from '../../cluster/map/member.ts'
import type {ClusterPort} from '../ports.ts'

/** Stands for this node among the member indexes. A node that has left the cluster has no index. */
export const THIS_NODE = -2

const PING = {...procedure('ping', () => null), isRepeatable: true, awaitsFormer: true}
const DELIVER: NodeProcedure<null, null> = {
  name: 'deliver-messages',
  isRepeatable: true,
  awaitsFormer: true,
  run: ({engine}, _, answer) => deliverOwn(engine, () => answer(null)),
}

export const MESSAGE_PROCEDURES = [PING, DELIVER]

function deliverOwn(engine: ClusterPort, done: () => void): void {
  const {cluster, calls} = engine
  cluster?.relay.flush()
  calls.call(calls.peersAndFormer.filter(hasSubscribers), PING, null, done, (peer) => isListening(engine, peer))
}

function isListening({cluster, calls}: ClusterPort, peer: Member): boolean {
  const {links, relay} = cluster!
  const link = calls.current(peer) === null ? links.connectedTo(peer.id) : links.ofMember(peer.index)
  return link !== null && relay.roster.isListening(link)
}

/**
 * Calls `done` later, when a node's messages so far are delivered. `publisher` is that node's member index, or
 * THIS_NODE.
 */
export function awaitDelivery(engine: ClusterPort, publisher: number, done: () => void): void {
  const {calls} = engine
  if (publisher === THIS_NODE) return deliverOwn(engine, done)
  const peers = calls.peersAndFormer.filter(({index}) => index === publisher)
  calls.call(peers, DELIVER, null, done, (peer) => isListening(engine, peer))
}

/**
 * Like `awaitDelivery`, for the messages of all nodes. A node with neither buckets nor a standalone port publishes
 * nothing for a proxy's client. It is not asked, because a data log that is catching up answers late.
 */
export function awaitAllDeliveries(engine: ClusterPort, done: () => void): void {
  let left = 2
  const ended = (): void => void (--left === 0 && done())
  deliverOwn(engine, ended)
  const publishers = engine.calls.peersAndFormer.filter(hasSubscribers)
  engine.calls.call(publishers, DELIVER, null, ended, (peer) => isListening(engine, peer))
}
