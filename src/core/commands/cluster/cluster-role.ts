/**
 * Gives a node one role, as Redis has, although in kv each bucket has its own master. A node that is master of any
 * bucket is called a master, and its replicas are all nodes with copies of its buckets. Any other node is called a
 * replica of the master from which it has the most buckets. Offsets count this node's changes. A reply is sent only
 * when every in-sync replica has its changes, so no replica is shown as behind.
 *
 * While a bucket of a master has no replica, that master lists none. Alerts go by `connected_slaves`, and so does
 * Redisson, which fails a lock if replicas are listed and WAIT answers 0. The standalone port lists the replicas of the
 * selected database.
 */
import {MASTER_BUCKET} from '../../execution/sentinel/deployment.ts'
import {NO_NODE} from '../../cluster/map/layout.ts'
import {selfOf, viewOf} from '../../execution/topology/view.ts'
import {instanceOf} from '../../execution/sentinel/deployment.ts'
import type {Context} from '../../execution/context.ts'
import type {ClusterMap} from '../../cluster/map/cluster-map.ts'
import type {Member} from '../../cluster/map/member.ts'

interface Position {
  /** The master of which this node is a replica; null if it is a master itself. */
  readonly master: {readonly host: string; readonly port: number; readonly isLinked: boolean} | null
  /** The nodes that have replicas of this node's buckets. */
  readonly replicas: readonly Member[]
}

function positionOf(c: Context): Position {
  if (c.session.isOfReplicaPort) return {master: sentinelMaster(c), replicas: []}
  if (!c.engine.cluster) return {master: null, replicas: []}
  // The standalone port takes writes on every node.
  if (c.database !== null)
    return {
      master: null,
      replicas: databaseReplicas(c.engine.cluster.map, c.database.isSpread ? MASTER_BUCKET : c.database.bucket),
    }
  const view = viewOf(c.engine)
  const index = view.map.member(c.engine.nodeId)?.index ?? NO_NODE
  const master = view.map.members[view.mainMaster(index)] ?? null
  const lacksReplica = view.groups.some((group) => group.master === index && group.replicas.length === 0)
  if (master === null) return {master, replicas: lacksReplica ? [] : view.replicasOf(index)}
  return {master: {host: master.host, port: master.port, isLinked: isLinked(c, master)}, replicas: []}
}

/** The bucket's live replicas, each with the port that a standalone client can use. */
function databaseReplicas(map: ClusterMap, bucket: number): Member[] {
  return map.copies(bucket).flatMap((index) => {
    const member = map.members[index]
    if (!member || member.isDown || index === map.master[bucket]) return []
    return [{...member, port: member.replicaPort ?? member.standalonePort ?? member.port}]
  })
}

/** The replica port calls itself a replica of the master that the sentinels name. */
function sentinelMaster({engine}: Context): Position['master'] {
  const {deployment, isServing} = engine.sentinel
  const {host, port} = deployment.master ?? instanceOf(selfOf(engine), 'standalonePort')
  return {host, port, isLinked: isServing}
}

/** The server mode of the client's port, as HELLO and INFO report it. */
export function modeName({session, database}: Context): 'sentinel' | 'cluster' | 'standalone' {
  if (session.isOfSentinelPort) return 'sentinel'
  return database === null ? 'cluster' : 'standalone'
}

/** `master` or `replica`, as HELLO reports it. */
export function roleName(c: Context): 'master' | 'replica' {
  return positionOf(c).master ? 'replica' : 'master'
}

export function role(c: Context): void {
  const {out, effects} = c
  const {master, replicas} = positionOf(c)
  if (master) {
    out.array(5)
    out.bulkString('slave')
    out.bulkString(master.host)
    out.integer(master.port)
    out.bulkString(master.isLinked ? 'connected' : 'connect')
    out.integer(effects.changes)
    return
  }
  out.array(3)
  out.bulkString('master')
  out.integer(effects.changes)
  out.array(replicas.length)
  for (const {host, port} of replicas) {
    out.array(3)
    out.bulkString(host)
    out.bulkInteger(port)
    out.bulkInteger(effects.changes)
  }
}

/** The fields of INFO replication that depend on the map. */
export function replicationFields(c: Context): (readonly [string, string | number])[] {
  const {master, replicas} = positionOf(c)
  const {changes} = c.effects
  if (master) {
    return [
      ['role', 'slave'],
      ['master_host', master.host],
      ['master_port', master.port],
      ['master_link_status', master.isLinked ? 'up' : 'down'],
      ['master_last_io_seconds_ago', master.isLinked ? 0 : -1],
      ['master_sync_in_progress', c.database === null && isSyncing(c) ? 1 : 0],
      ['slave_repl_offset', changes],
      ['slave_read_only', c.database === null ? 1 : 0],
      ['connected_slaves', 0],
    ]
  }
  return [
    ['role', 'master'],
    ['connected_slaves', replicas.length],
    ...replicas.map((replica, i): readonly [string, string] => {
      const state = isLinked(c, replica) ? 'online' : 'wait_bgsave'
      return [`slave${i}`, `ip=${replica.host},port=${replica.port},state=${state},offset=${changes},lag=0`]
    }),
  ]
}

function isLinked({engine}: Context, {id, index}: Member): boolean {
  return id === engine.nodeId || (engine.cluster?.links.state(index).isConnected ?? false)
}

function isSyncing(c: Context): boolean {
  const {map} = viewOf(c.engine)
  const index = map.member(c.engine.nodeId)?.index ?? NO_NODE
  return index !== NO_NODE && map.syncing.includes(index)
}
