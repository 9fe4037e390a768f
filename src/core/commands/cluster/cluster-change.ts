/**
 * The CLUSTER subcommands with which operators change the cluster: CHANGE, FORGET, FAILOVER, MEET. Each proposes an
 * entry to the Raft log, here or at the leader. `+OK` means only that it was proposed: the entry may be lost, or its
 * condition may no longer hold when it is applied. To be sure, a caller checks the map and repeats the command, which
 * is idempotent.
 */
import {assert} from '../../../base/assert.ts'
import {BUCKET_COUNT, CLUSTER_CHANGE_BYTES_MAX, MEMORY_NEEDED_SHARE} from '../../../constants.ts'
import {parseEntry} from '../../cluster/map/entry.ts'
import {NO_NODE} from '../../cluster/map/layout.ts'
import {moveProblem} from '../../cluster/memory/forecasts.ts'
import {selfOf, viewOf} from '../../execution/topology/view.ts'
import {COPY_STALE} from '../../cluster/replication/copy-state.ts'
import {memberArgument} from './cluster-topology.ts'
import {ERR_SYNTAX} from '../../execution/context.ts'
import {formatBuckets, parseBuckets} from '../../../base/bucket-ranges.ts'
import {awaitedNodes, noLongerAwaited} from '../../cluster/events/awaited-nodes.ts'
import {clientText} from '../../cluster/events/wording.ts'
import {okUnless} from '../../execution/waiting/waits.ts'
import type {Cluster} from '../../cluster/cluster.ts'
import type {MapEntry} from '../../cluster/map/entry.ts'
import type {Context} from '../../execution/context.ts'
import type {Member} from '../../cluster/map/member.ts'

const ERR_ALONE = 'ERR this node is a cluster of its own: there is no cluster map to change'

/** The entry types that an operator may propose. The others record what a node observed or did. */
const FOR_OPERATORS: ReadonlySet<MapEntry['type']> = new Set([
  'target',
  'untarget',
  'assign',
  'unassign',
  'rebalance',
  'removed',
  'accept-loss',
  'restore',
  'replicas',
  'fsync',
  'leaving',
  'level',
  // `kv restore` knows the sizes of buckets before they have their keys.
  'weights',
])

/** The error if a proposal made on this node cannot reach a leader; otherwise null. */
export function proposalProblem(cluster: Cluster): string | null {
  if (!cluster.isAdmitted || cluster.isGone) return 'ERR this node is not a member of the cluster'
  if (cluster.raft.leader === null) return 'ERR the cluster has no leader at the moment; nothing was changed'
  return null
}

/** CLUSTER CHANGE: proposes the given entry of the cluster map. Internal, for the command line. */
export function change(c: Context): void {
  const {cluster} = c.engine
  if (!cluster) return c.fail(ERR_ALONE)
  if (c.request.len[2]! > CLUSTER_CHANGE_BYTES_MAX) return c.fail('ERR the entry is too long')
  const entry = parseEntry(c.text(2))
  if (entry === null) return c.fail('ERR that is not an entry of the cluster map')
  if (!FOR_OPERATORS.has(entry.type)) return c.fail(`ERR entries of type '${entry.type}' are not for operators`)
  const awaited = entry.type === 'removed' && awaitedNodes(cluster.map).find(({id}) => id === entry.node)
  const problem = (awaited ? null : entryProblem(c, entry)) ?? proposalProblem(cluster)
  if (problem !== null) return c.fail(problem)
  proposePins(c, cluster, entry)
  if (awaited) c.engine.events.report(noLongerAwaited(awaited, clientText(c.session)))
  else cluster.propose(entry, clientText(c.session))
  c.out.ok()
}

/** Databases that an operator moves do not follow their clients (database/locality.ts), until the next rebalance. */
function proposePins({engine: {databases}}: Context, cluster: Cluster, entry: MapEntry): void {
  const {members, catalog} = cluster.map
  if (entry.type === 'rebalance' && catalog.pins.size > 0) cluster.propose({type: 'unpin'})
  if (entry.type !== 'target' || !members.some((member) => member?.standalonePort)) return
  const ofDatabases = new Set(databases.indexes.map((index) => databases.of(index).bucket))
  const buckets = parseBuckets(entry.buckets)!.filter((bucket) => ofDatabases.has(bucket))
  if (buckets.length > 0) cluster.propose({type: 'pin', node: entry.node, buckets: formatBuckets(buckets)})
}

/** The error if the entry is already certain to be refused; otherwise null. */
function entryProblem(c: Context, entry: MapEntry): string | null {
  const {map} = viewOf(c.engine)
  if (!('node' in entry)) return null
  const member = map.member(entry.node)
  if (member === null) return `ERR Unknown node ${entry.node}`
  if (entry.type === 'leaving' && entry.incarnation !== member.incarnation) {
    return 'ERR that node has restarted since'
  }
  if (entry.type === 'restore') return staleProblem(c, entry)
  if (entry.type === 'assign') {
    // `kv buckets move` has checked the whole move against the lower mark. The margin is for estimates that change
    // meanwhile.
    const problem = moveProblem(c.engine.cluster!, member.index, parseBuckets(entry.buckets)!, MEMORY_NEEDED_SHARE)
    return problem && `ERR ${problem}`
  }
  return entry.type === 'removed' ? removalProblem(c, member) : null
}

/** The entry makes a node serve whatever it has of these buckets. Only that node knows whether this is a stale copy. */
function staleProblem(
  {engine: {cluster}}: Context,
  {node, buckets}: Extract<MapEntry, {type: 'restore'}>,
): string | null {
  if (node !== cluster!.self.id) return 'ERR send this to the node that has the stale copies'
  const {map, replica} = cluster!
  const lacking = parseBuckets(buckets)!.find((one) => map.master[one] === NO_NODE && replica.copy[one] !== COPY_STALE)
  return lacking === undefined ? null : `ERR this node has no stale copy of bucket ${lacking}`
}

function removalProblem(c: Context, {id, index, isDown}: Member): string | null {
  if (isDown || viewOf(c.engine).copies[index] === 0) return null
  return `ERR node ${id} is alive and holds buckets: stop it with kv node stop`
}

/** CLUSTER FORGET: removes a node that is permanently gone. */
export function forget(c: Context): void {
  const {cluster} = c.engine
  const member = memberArgument(c, 2)
  if (member === null) return
  if (member.id === c.engine.nodeId) return c.fail("ERR I tried hard but I can't forget myself...")
  // The member is another node, so there is a cluster.
  assert(cluster !== null, 'a node without a cluster knows only itself')
  const problem = removalProblem(c, member) ?? proposalProblem(cluster)
  if (problem !== null) return c.fail(problem)
  cluster.propose({type: 'removed', node: member.id}, clientText(c.session))
  c.out.ok()
}

/**
 * CLUSTER FAILOVER: this replica takes over those of its master's buckets for which it is in sync. A dead master is
 * replaced automatically, without this command.
 */
export function failover(c: Context): void {
  const isKnown = c.argc === 2 || (c.argc === 3 && (c.is(2, 'FORCE') || c.is(2, 'TAKEOVER')))
  if (!isKnown) return c.fail(ERR_SYNTAX)
  const {cluster} = c.engine
  const view = viewOf(c.engine)
  const self = view.map.member(c.engine.nodeId)
  const main = self ? view.mainMaster(self.index) : NO_NODE
  if (!cluster || !self || main === NO_NODE) return c.fail('ERR You should send CLUSTER FAILOVER to a replica')
  if (self.isLeaving) return c.fail('ERR this node is leaving')
  const problem = proposalProblem(cluster)
  if (problem !== null) return c.fail(problem)
  const buckets: number[] = []
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
    if (view.map.master[bucket] === main && view.map.isInSync(bucket, self.index)) buckets.push(bucket)
  }
  cluster.propose({type: 'target', node: self.id, buckets: formatBuckets(buckets)}, clientText(c.session))
  c.out.ok()
}

/** Digits and dots, or hex digits and colons: enough to tell an address from a name. */
function isIpAddress(text: string): boolean {
  return /^\d{1,3}(\.\d{1,3}){3}$/.test(text) || (text.includes(':') && /^[0-9a-fA-F:.]+$/.test(text))
}

/**
 * CLUSTER MEET: this node, which must be alone and empty, asks to join the cluster of the node at the address. Unlike
 * in Redis, a member cannot invite another node.
 */
export function meet(c: Context): void {
  if (!isIpAddress(c.text(2))) return c.fail(`ERR Invalid node address specified: ${c.latin1(2)}:${c.latin1(3)}`)
  const port = c.integer(3)
  if (Number.isNaN(port)) return c.fail(`ERR Invalid TCP base port specified: ${c.latin1(3)}`)
  if (port < 1 || port > 65_535) return c.fail(`ERR Invalid node address specified: ${c.latin1(2)}:${c.latin1(3)}`)
  const host = c.text(2)
  const {members} = viewOf(c.engine)
  if (members.some((member) => member.host === host && member.port === port)) return c.out.ok()
  if (members.length > 1) {
    const {host: own, port: ownPort} = selfOf(c.engine)
    return c.fail(`ERR nodes join by themselves: kv cluster join ${host}:${port} --to ${own}:${ownPort}`)
  }
  const {keyCount} = c.engine.keyspace
  const keys = keyCount === 1 ? '1 key' : `${keyCount} keys`
  if (keyCount > 0) return c.fail(`ERR this node has ${keys}: only an empty one can join another cluster`)
  if (c.engine.scripting.catalog.libraries.length > 0)
    return c.fail('ERR this node has functions: only an empty one can join another cluster')
  if (c.engine.search.indexes.all.length > 0)
    return c.fail('ERR this node has search indexes: only an empty one can join another cluster')
  if (c.engine.users.stored.length > 0)
    return c.fail('ERR this node has users: only an empty one can join another cluster')
  const reply = c.defer()
  c.engine.host.meet(host, port, (error) => reply(okUnless(error)))
}

/** Raft decides that a node is down, and there are no failure reports to count. So the reply is 1 or 0. */
export function countFailureReports(c: Context): void {
  const member = memberArgument(c, 2)
  if (member) c.out.integer(member.isDown ? 1 : 0)
}
