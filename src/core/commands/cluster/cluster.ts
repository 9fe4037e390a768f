/**
 * Dispatches the subcommands of CLUSTER, and implements those about the keys of one bucket. The others are in
 * cluster-topology.ts (for clients), cluster-state.ts (for kv's tools), cluster-change.ts (changes by operators),
 * cluster-move.ts (moving buckets) and slot-stats.ts (bucket statistics).
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {keyBucket} from '../../../base/crc16.ts'
import {keyLength, keyOffset, pageBytes} from '../../storage/keyspace/node.ts'
import {NO_NODE} from '../../cluster/map/layout.ts'
import {viewOf} from '../../execution/topology/view.ts'
import {ERR_NOT_INTEGER} from '../../execution/context.ts'
import {CLUSTER_SPEC} from './cluster-specs.ts'
import {BUCKET_SPECS} from './bucket-specs.ts'
import {copyhash} from './cluster-copies.ts'
import {change, countFailureReports, failover, forget, meet} from './cluster-change.ts'
import {bucketmoved, dumpbucket, listbuckets, requestmove} from './cluster-move.ts'
import {recover} from './cluster-recover.ts'
import {CLUSTERSCAN} from './cluster-scan.ts'
import {settings} from '../server/config/config-operator.ts'
import {peers, state} from './cluster-state.ts'
import {info, links, myshardid, nodes, replicas, shards, slots} from './cluster-topology.ts'
import {events, report} from './event-commands.ts'
import {hotkeys, keystats} from '../internal/key-commands.ts'
import {helpReply} from '../shared/help.ts'
import {slotStats} from './slot-stats.ts'
import {withHandlers, withSubcommands} from '../../execution/handlers.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'

function keyslot(c: Context): void {
  const {buf, off, len} = c.request
  c.out.integer(keyBucket(buf, off[2]!, len[2]!))
}

/**
 * A master hides its replicas of other masters' buckets, unless the client has sent READONLY: redis-cli takes a master
 * with keys of a slot for its owner.
 */
function showsKeys({engine, session}: Context, bucket: number): boolean {
  const {cluster} = engine
  if (cluster === null || cluster.map.master[bucket] === cluster.selfIndex || session.isReadonly) return true
  return viewOf(engine).mainMaster(cluster.selfIndex) !== NO_NODE
}

function countkeysinslot(c: Context): void {
  const bucket = c.integer(2)
  if (Number.isNaN(bucket)) return c.fail(ERR_NOT_INTEGER)
  if (bucket < 0 || bucket >= BUCKET_COUNT) return c.fail('ERR Invalid slot')
  c.out.integer(showsKeys(c, bucket) ? c.keyspace.visibleCount(bucket) : 0)
}

function getkeysinslot(c: Context): void {
  const bucket = c.integer(2)
  const wanted = c.integer(3)
  if (Number.isNaN(bucket) || Number.isNaN(wanted)) return c.fail(ERR_NOT_INTEGER)
  if (bucket < 0 || bucket >= BUCKET_COUNT || wanted < 0) return c.fail('ERR Invalid slot or number of keys')
  const {keyspace, out} = c
  if (!showsKeys(c, bucket)) return out.array(0)
  const found: number[] = []
  let cursor = 0
  do {
    cursor = keyspace.dict.scan(keyspace.table(bucket), cursor, (node) => {
      if (!keyspace.tags.isReceipt(node)) found.push(node)
    })
  } while (cursor !== 0 && found.length < wanted)
  const count = Math.min(found.length, wanted)
  out.array(count)
  for (const node of found.slice(0, count)) {
    out.bulk(pageBytes(keyspace.memory, node), keyOffset(keyspace.memory, node), keyLength(keyspace.memory, node))
  }
}

const CLUSTER_COMMAND: CommandSpec = withSubcommands(CLUSTER_SPEC, {
  slots,
  shards,
  nodes,
  info,
  myid: (c) => c.out.bulkString(c.engine.nodeId),
  myshardid,
  keyslot,
  countkeysinslot,
  getkeysinslot,
  replicas,
  slaves: replicas,
  links,
  'slot-stats': slotStats,
  failover,
  forget,
  meet,
  'count-failure-reports': countFailureReports,
  peers,
  state,
  settings,
  change,
  recover,
  copyhash,
  events,
  report,
  keystats,
  hotkeys,
  help: (c) => helpReply(c, CLUSTER_SPEC),
})

export const CLUSTER_COMMANDS: readonly CommandSpec[] = [
  CLUSTER_COMMAND,
  CLUSTERSCAN,
  ...withHandlers(BUCKET_SPECS, {listbuckets, requestmove, dumpbucket, bucketmoved}),
]
