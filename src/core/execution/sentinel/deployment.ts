/**
 * The cluster in Sentinel's terms: one master, its replicas, and the sentinels that watch them. It is computed from the
 * agreed map alone, so all sentinels name the same master without talking to each other.
 *
 * Every standalone port takes every command, so any node would do as the master. The master of database 0 is chosen:
 * that saves most clients a hop, and changes only when that database moves. The cores of a machine share their ports,
 * and count as one instance.
 */
import {tagBucket} from '../../../base/database-tag.ts'
import type {Cluster} from '../../cluster/cluster.ts'
import type {ClusterMap} from '../../cluster/map/cluster-map.ts'
import type {Member, MemberInfo} from '../../cluster/map/member.ts'

/** The bucket of database 0. SWAPDB does not change the choice, since clients reconnect when the master changes. */
export const MASTER_BUCKET = tagBucket(0)

export interface Instance {
  /** The id of the instance's node. */
  readonly id: string
  readonly host: string
  readonly port: number
}

export interface Deployment {
  /**
   * The standalone ports of the nodes that are up and not stopping. The first is the master, and the second would
   * succeed it.
   */
  readonly servers: readonly Instance[]
  /** Null if no node with a standalone port is up. */
  readonly master: Instance | null
  /** The replica ports of the other servers, or the master's own if there are no others. */
  readonly replicas: readonly Instance[]
  /** Sentinel ports, this node's included. */
  readonly sentinels: readonly Instance[]
  readonly epoch: number
}

export const NO_DEPLOYMENT: Deployment = {servers: [], master: null, replicas: [], sentinels: [], epoch: 0}

type PortName = 'standalonePort' | 'replicaPort' | 'sentinelPort'

export function addressOf({host, port}: Instance): string {
  return `${host}:${port}`
}

export function instanceOf(member: MemberInfo, port: PortName): Instance {
  return {id: member.id, host: member.host, port: member[port] ?? 0}
}

/** The `instances` whose address is not among `others`. */
export function without(instances: readonly Instance[], others: readonly Instance[]): Instance[] {
  const known = new Set(others.map(addressOf))
  return instances.filter((instance) => !known.has(addressOf(instance)))
}

function stays({isLeaving, stop}: Member): boolean {
  return !isLeaving && stop !== 'restart'
}

/** True if this node is about to close its ports while the rest of the cluster keeps running. */
export function isDeparting({map, self, membership, isGone}: Cluster): boolean {
  return isGone || membership.isLeaving || map.member(self.id)?.stop === 'restart'
}

export function deploymentOf(map: ClusterMap): Deployment {
  const copies = map.copies(MASTER_BUCKET)
  const up = map.members.flatMap((member) => (member?.standalonePort && !member.isDown ? [member] : []))
  const rank = (index: number): number => (copies.includes(index) ? copies.indexOf(index) : copies.length)
  const ranked = up.toSorted((a, b) => rank(a.index) - rank(b.index) || Number(a.isVoterOnly) - Number(b.isVoterOnly))
  const staying = ranked.filter(stays)
  const servers = instancesOf(staying, 'standalonePort')
  const replicas = instancesOf(staying, 'replicaPort')
  const others = without(replicas, instancesOf(staying.slice(0, 1), 'replicaPort'))
  return {
    servers,
    // When all nodes stop at once, the last one serves to the end.
    master: servers[0] ?? instancesOf(ranked, 'standalonePort')[0] ?? null,
    replicas: others.length > 0 ? others : replicas,
    // In the order of the map, so that a machine keeps its id when buckets move between its cores.
    sentinels: instancesOf(up.filter(stays), 'sentinelPort'),
    epoch: map.epoch[MASTER_BUCKET]!,
  }
}

/** Returns one instance for each address, with the id of the first member that has that address. */
function instancesOf(members: readonly MemberInfo[], port: PortName): Instance[] {
  const all = members.filter((member) => member[port]).map((member) => instanceOf(member, port))
  return [...Map.groupBy(all, addressOf).values()].map(([first]) => first!)
}
