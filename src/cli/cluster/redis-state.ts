/**
 * A Redis or Valkey cluster, described as kv describes its own, for read-only commands. Every node is asked,
 * since only it knows its open slots and its link.
 */
import {formatBuckets} from '../../base/bucket-ranges.ts'
import {Connection} from '../../client/connection/connection.ts'
import {replyText} from '../../client/protocol/reply.ts'
import {BUCKET_COUNT} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {parseFigures} from '../node/info-fields.ts'
import {parseNodes, type NodeLine} from './redis-nodes.ts'
import type {Address} from '../../base/address.ts'
import type {Access} from '../../client/connection/access.ts'
import type {ClusterState, MemberState, Move, RangeState, RedisMember} from '../../tools/cluster/cluster-state.ts'

const ASK_TIMEOUT_MS = 1_000

/** A node's line in the asked node's CLUSTER NODES, and its own report or the reason why there is none. */
export interface RedisNode {
  readonly line: NodeLine
  readonly own: {readonly nodes: readonly NodeLine[]; readonly info: ReadonlyMap<string, string>} | string
}

/** `text`: the reply of the node at `asked` to CLUSTER NODES. */
export async function askRedisCluster(text: string, asked: Address, access: Access): Promise<ClusterState> {
  const lines = parseNodes(text, asked.host).filter(({flags}) => !flags.includes('handshake'))
  const ask = async (line: NodeLine): Promise<RedisNode> => {
    if (line.flags.includes('fail') || line.flags.includes('noaddr')) return {line, own: 'it has failed'}
    return {line, own: await askNode(line.flags.includes('myself') ? asked : line, access)}
  }
  return describeRedisCluster(await Promise.all(lines.map(ask)))
}

async function askNode({host, port}: Address, access: Access): Promise<RedisNode['own']> {
  const limits = {connectTimeoutMs: ASK_TIMEOUT_MS, replyTimeoutMs: ASK_TIMEOUT_MS}
  try {
    const connection = await Connection.connect({host, port}, {...access, ...limits})
    const asking = Promise.all([connection.call(['CLUSTER', 'NODES']), connection.call(['INFO'])])
    const [nodes, info] = await asking.finally(() => connection.close())
    return {nodes: parseNodes(replyText(nodes) ?? '', host), info: parseFigures(replyText(info) ?? '')}
  } catch (error) {
    if (error instanceof KvError) return error.message
    throw error
  }
}

export function describeRedisCluster(found: readonly RedisNode[]): ClusterState {
  // Each master, and then its replicas.
  const placeOf = ({line}: RedisNode): number =>
    (found.find((one) => one.line.id === (line.masterId || line.id))?.line.slots[0] ?? BUCKET_COUNT) +
    (line.masterId ? 0.5 : 0)
  const nodes = found.toSorted((a, b) => placeOf(a) - placeOf(b))
  const asked = nodes.find(({line}) => line.flags.includes('myself'))
  const members = nodes.map((node, slot) => memberOf(node, slot, nodes))
  const ranges = rangesOf(nodes, members)
  const where = (test: (range: RangeState) => boolean): string =>
    formatBuckets(
      ranges.filter(test).flatMap(([first, last]) => Array.from({length: last - first + 1}, (_, i) => first + i)),
    )
  const isValkey = typeof asked?.own === 'object' && asked.own.info.has('valkey_version')
  return {
    ...{version: 1, clusterId: isValkey ? 'valkey' : 'redis', product: isValkey ? 'Valkey' : 'Redis'},
    ...{self: asked?.line.id ?? '', revision: Math.max(1, ...nodes.map(({line}) => line.epoch)), leader: null, term: 0},
    ...{isAdmitted: true, hasLease: true, joinProblem: '', isBalancing: false, replicas: 1, wantedCopies: 2},
    ...{members, ranges, moves: movesOf(nodes)},
    lost: where(([, , master]) => master < 0),
    down: where(([, , master]) => members[master]?.isDown === true),
    underReplicated: where(([, , master, replicas]) => master >= 0 && replicas.length === 0),
  }
}

function ownLine({own}: RedisNode): NodeLine | undefined {
  return typeof own === 'string' ? undefined : own.nodes.find(({flags}) => flags.includes('myself'))
}

function memberOf(node: RedisNode, slot: number, all: readonly RedisNode[]): MemberState {
  const {line, own} = node
  const {id, host, port, masterId, flags} = line
  const info = typeof own === 'string' ? new Map<string, string>() : own.info
  const isInSync = masterId !== '' && info.get('master_link_status') === 'up'
  const copied = all.find((one) => one.line.id === masterId)?.line.slots.length ?? 0
  const redis: RedisMember = {
    masterId: masterId || null,
    silence: typeof own === 'string' ? own : null,
    disagrees: typeof own !== 'string' && layoutOf(own.nodes) !== layoutOf(all.map((one) => one.line)),
  }
  return {
    ...{id, incarnation: '', host, port, peerHost: host, peerPort: line.busPort, slot, redis},
    version: info.get('valkey_version') ?? info.get('redis_version') ?? '-',
    role: masterId === '' ? 'master' : 'replica',
    ...{isVoter: line.slots.length > 0, isVoterOnly: false, isLeaving: false},
    isDown: flags.includes('fail') || flags.includes('noaddr'),
    masters: line.slots.length,
    copies: line.slots.length + (isInSync ? copied : 0),
    syncing: isInSync ? 0 : copied,
    isConnected: line.isConnected,
    unackedBytes: 0,
  }
}

function layoutOf(lines: readonly NodeLine[]): string {
  return lines
    .flatMap(({id, slots}) => (slots.length > 0 ? `${id} ${formatBuckets(slots)}` : []))
    .sort()
    .join()
}

function rangesOf(nodes: readonly RedisNode[], members: readonly MemberState[]): RangeState[] {
  const masters = new Int16Array(BUCKET_COUNT).fill(-1)
  nodes.forEach(({line}, slot) => line.slots.forEach((bucket) => (masters[bucket] = slot)))
  const ranges: RangeState[] = []
  for (let first = 0, last = 0; first < BUCKET_COUNT; first = ++last) {
    const master = masters[first]!
    while (masters[last + 1] === master) last++
    const replicas = members.filter(({redis, copies}) => copies > 0 && redis!.masterId === members[master]?.id)
    ranges.push([first, last, master, replicas.map(({slot}) => slot)])
  }
  return ranges
}

/** A slot counts once, whether one side of its migration has it open or both. */
function movesOf(nodes: readonly RedisNode[]): Move[] {
  // Only masters count, because Valkey's replicas repeat their master's open slots.
  const masters = nodes.filter(({line}) => line.masterId === '')
  const open = masters.flatMap((node) =>
    (ownLine(node)?.open ?? []).map(({slot, isImporting, other}) => {
      return isImporting ? {slot, from: other, to: node.line.id} : {slot, from: node.line.id, to: other}
    }),
  )
  return [...Map.groupBy(open, ({from, to}) => from + to).values()].map((ofPair) => {
    const slots = [...new Set(ofPair.map(({slot}) => slot))].sort((a, b) => a - b)
    return {
      kind: 'master',
      from: ofPair[0]!.from,
      to: ofPair[0]!.to,
      buckets: formatBuckets(slots),
      count: slots.length,
    }
  })
}
