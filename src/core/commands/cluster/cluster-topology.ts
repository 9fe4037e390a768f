/**
 * The cluster as clients see it: SLOTS, SHARDS, NODES, INFO, REPLICAS, LINKS. All replies come from the committed map,
 * so all nodes give the same. SLOTS and SHARDS are written once for each revision of the map and protocol, and copied
 * from then on.
 *
 * SLOTS, SHARDS and NODES give each node one role (see view.ts), and never list a master as a replica of other buckets.
 * If they did, redis-py and node-redis would keep the role of a node's first mention and skip it in commands for all
 * masters, and redis-rb would send writes to it.
 */
import {namedZoneOf} from '../../../base/zone.ts'
import {BUCKET_COUNT} from '../../../constants.ts'
import {NO_NODE} from '../../cluster/map/layout.ts'
import {servedCount} from '../../execution/topology/bucket-health.ts'
import {portFor} from '../../execution/admission/redirects.ts'
import {selfOf, viewOf} from '../../execution/topology/view.ts'
import {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {ClusterView, Shard} from '../../execution/topology/view.ts'
import type {Session} from '../../execution/session/session.ts'
import type {Context} from '../../execution/context.ts'
import type {Member, MemberInfo} from '../../cluster/map/member.ts'

type Field = readonly [name: string, value: string | number]

/** Replies with what `write` wrote for this view and protocol, now or earlier. */
function replyOnce(c: Context, view: ClusterView, name: string, write: (out: ReplyWriter) => void): void {
  const key = `${name} ${c.out.proto} ${c.session.isOfTlsPort}`
  let reply = view.replies.get(key)
  if (!reply) {
    const out = new ReplyWriter()
    out.proto = c.out.proto
    write(out)
    reply = out.take()
    view.replies.set(key, reply)
  }
  c.out.raw(reply)
}

function writeFields(out: ReplyWriter, fields: readonly Field[]): void {
  out.map(fields.length)
  for (const [name, value] of fields) {
    out.bulkString(name)
    if (typeof value === 'number') out.integer(value)
    else out.bulkString(value)
  }
}

export function slots(c: Context): void {
  const view = viewOf(c.engine)
  replyOnce(c, view, 'slots', (out) => writeSlots(out, view, c.session))
}

/**
 * Only what a client can use: ranges whose master is up, and replicas that are up and hold all buckets of that master.
 */
function writeSlots(out: ReplyWriter, view: ClusterView, session: Session): void {
  // The nodes of a shard are the same bytes in each of its ranges.
  const parts = new ReplyWriter()
  parts.proto = out.proto
  const written = new Map<number, {count: number; from: number; length: number}>()
  for (const {master, replicas} of view.shards) {
    const from = parts.pos
    const isComplete = ({index}: Member): boolean => view.held(index, master.index) === view.masters[master.index]
    const listed = [master, ...replicas.filter((replica) => !replica.isDown && isComplete(replica))]
    for (const member of listed) writeSlotsNode(parts, member, session)
    written.set(master.index, {count: listed.length, from, length: parts.pos - from})
  }
  const ranges = view.masterRanges.filter(({master}) => view.isLive(master))
  out.array(ranges.length)
  for (const {first, last, master} of ranges) {
    const {count, from, length} = written.get(master)!
    out.array(2 + count)
    out.integer(first)
    out.integer(last)
    out.rawRange(parts.buf, from, length)
  }
}

function writeSlotsNode(out: ReplyWriter, member: Member, session: Session): void {
  const {id, host} = member
  const zone = namedZoneOf(member)
  out.array(4)
  out.bulkString(host)
  out.integer(portFor(session, member))
  out.bulkString(id)
  writeFields(out, zone === undefined ? [] : [['availability-zone', zone]])
}

export function shards(c: Context): void {
  const view = viewOf(c.engine)
  // The replication offset is the map's revision. All nodes agree on it, so no node appears to be behind.
  if (c.engine.cluster) replyOnce(c, view, 'shards', (out) => writeShards(out, view, view.revision, c.session))
  else writeShards(c.out, view, c.effects.changes, c.session)
}

function writeShards(out: ReplyWriter, view: ClusterView, offset: number, session: Session): void {
  const {shards: all} = view
  out.array(all.length)
  for (const shard of all) {
    // Two fields, as Redis 7.2 has them: go-redis refuses a shard that has more.
    out.map(2)
    out.bulkString('slots')
    out.array(shard.ranges.length * 2)
    for (const {first, last} of shard.ranges) {
      out.integer(first)
      out.integer(last)
    }
    out.bulkString('nodes')
    out.array(1 + shard.replicas.length)
    for (const member of [shard.master, ...shard.replicas])
      writeShardNode(out, shard, member, offset, portFor(session, member))
  }
}

/** Without the zone, which Valkey 9.1 has here: clients that refuse a field they do not know would stop working. */
function writeShardNode(out: ReplyWriter, shard: Shard, member: Member, offset: number, port: number): void {
  const {id, host, isDown} = member
  const fields: readonly Field[] = [
    ['id', id],
    ['port', port],
    ['ip', host],
    ['endpoint', host],
    ['role', member === shard.master ? 'master' : 'replica'],
    ['replication-offset', offset],
    ['health', isDown ? 'fail' : 'online'],
  ]
  writeFields(out, fields)
}

/** A shard has the id of its master. */
export function myshardid(c: Context): void {
  const view = viewOf(c.engine)
  const index = view.map.member(c.engine.nodeId)?.index ?? NO_NODE
  c.out.bulkString(view.map.members[view.mainMaster(index)]?.id ?? c.engine.nodeId)
}

export function nodes(c: Context): void {
  const view = viewOf(c.engine)
  const lines = view.members.map((member) => nodeLine(c, view, member))
  // This node is not in the map: it is still joining, or was removed.
  if (!view.map.member(c.engine.nodeId)) lines.push(strangerLine(selfOf(c.engine)))
  c.out.verbatim('txt', lines.join(''))
}

function strangerLine({id, host, port, peerPort}: MemberInfo): string {
  return `${id} ${host}:${port}@${peerPort} myself,master - 0 0 0 connected\n`
}

function nodeLine(c: Context, view: ClusterView, member: Member): string {
  const {id, host, peerPort, index, isDown} = member
  const port = portFor(c.session, member)
  const isSelf = id === c.engine.nodeId
  const main = view.mainMaster(index)
  const flags = [...(isSelf ? ['myself'] : []), main === NO_NODE ? 'master' : 'slave', ...(isDown ? ['fail'] : [])]
  const masterId = view.map.members[main]?.id ?? '-'
  const epoch = view.epochs[main === NO_NODE ? index : main]!
  const isConnected = isSelf || c.engine.cluster?.links.state(index).isConnected === true
  const state = isConnected ? 'connected' : 'disconnected'
  const ranges = slotRanges(view, index).map((range) => ` ${range}`)
  return `${id} ${host}:${port}@${peerPort} ${flags.join(',')} ${masterId} 0 0 ${epoch} ${state}${ranges.join('')}\n`
}

function slotRanges(view: ClusterView, index: number): string[] {
  const own = view.masterRanges.filter(({master}) => master === index)
  return own.map(({first, last}) => (first === last ? `${first}` : `${first}-${last}`))
}

export function info(c: Context): void {
  const view = viewOf(c.engine)
  const {okCount, members, epochs, masters} = view
  const served = servedCount(c.engine)
  const lost = view.groups.find(({master}) => master === NO_NODE)?.count ?? 0
  const self = view.map.member(c.engine.nodeId)
  const fields: readonly Field[] = [
    ['cluster_state', served === BUCKET_COUNT ? 'ok' : 'fail'],
    ['cluster_slots_assigned', view.revision === 0 ? 0 : BUCKET_COUNT - lost],
    ['cluster_slots_ok', served],
    // The map shows these buckets' masters as up, but this node cannot confirm that.
    ['cluster_slots_pfail', okCount - served],
    ['cluster_slots_fail', view.revision === 0 ? 0 : BUCKET_COUNT - okCount],
    ['cluster_slots_lost', lost],
    ['cluster_known_nodes', self ? members.length : members.length + 1],
    ['cluster_size', members.filter(({index}) => masters[index]! > 0).length],
    ['cluster_current_epoch', epochs.reduce((a, b) => Math.max(a, b), 0)],
    ['cluster_my_epoch', self ? epochs[self.index]! : 0],
    ['cluster_revision', view.revision],
    ['cluster_stats_messages_sent', 0],
    ['cluster_stats_messages_received', 0],
    ['total_cluster_links_buffer_limit_exceeded', 0],
  ]
  c.out.verbatim('txt', fields.map(([name, value]) => `${name}:${value}\r\n`).join(''))
}

/** The member whose id is argument `i`; null if the error is written. */
export function memberArgument(c: Context, i: number): Member | null {
  const member = viewOf(c.engine).map.member(c.text(i))
  if (member === null) c.fail(`ERR Unknown node ${c.latin1(i)}`)
  return member
}

/**
 * CLUSTER REPLICAS: the nodes with replicas of the given node's buckets, as lines of NODES. A line also shows the
 * buckets of which that node is master.
 */
export function replicas(c: Context): void {
  const member = memberArgument(c, 2)
  if (member === null) return
  const view = viewOf(c.engine)
  const found = view.replicasOf(member.index)
  c.out.array(found.length)
  for (const replica of found) c.out.bulkString(nodeLine(c, view, replica).trimEnd())
}

/** One connection with each peer carries both directions. */
export function links(c: Context): void {
  const {cluster} = c.engine
  const peers = viewOf(c.engine).members.filter(({id}) => id !== c.engine.nodeId)
  const linked = cluster ? peers.filter(({index}) => cluster.links.state(index).isConnected) : []
  c.out.array(linked.length)
  for (const {id, index} of linked) {
    const bytes = cluster!.links.state(index).unackedBytes
    const fields: readonly Field[] = [
      ['direction', 'to'],
      ['node', id],
      ['create-time', 0],
      ['events', 'rw'],
      ['send-buffer-allocated', bytes],
      ['send-buffer-used', bytes],
    ]
    writeFields(c.out, fields)
  }
}
