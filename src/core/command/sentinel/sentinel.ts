/**
 * SENTINEL, on the standalone port only: so it is not in the table of commands, which both ports share.
 *
 * Every node takes every command, so each is a sentinel that names itself as the master, under any name. A client then loses its sentinel together with its
 * master and asks the next one: no +switch-master is needed. A node that cannot serve says so in the way that makes each client go on to the next sentinel.
 */
import {selfOf, viewOf} from '../../cluster/view.ts'
import {Command} from '../command.ts'
import type {ClusterPort} from '../../ports.ts'
import type {CommandSpec} from '../command.ts'
import type {Context} from '../context.ts'
import type {Handler} from '../handlers.ts'
import type {MemberInfo} from '../../cluster/map/member.ts'

const USUAL_NAME = 'mymaster'
/** While a leader fails over no node has a lease: that must not turn clients away from all of them. */
const DOWN_AFTER_MS = 3_000
const CUT_OFF = 'this node has no contact with a majority of its cluster: ask another, and see kv cluster check'
const ERR_NO_AUTH =
  "NOAUTH Authentication required. Give the client the master's password for sentinels too, or start the nodes with --sentinel-open"

function isServing({cluster}: ClusterPort): boolean {
  return cluster === null || (cluster.isAdmitted && cluster.now < cluster.gate.leaseUntil + DOWN_AFTER_MS)
}

function own(engine: ClusterPort): MemberInfo {
  return engine.cluster?.self ?? {...selfOf(engine), standalonePort: engine.host.facts().standalonePort ?? 0}
}

/** One node for each other address that takes clients: the cores of a machine share one. */
function others(engine: ClusterPort): MemberInfo[] {
  const addressOf = ({host, standalonePort}: MemberInfo): string => `${host}:${standalonePort}`
  const living = viewOf(engine).members.filter((one) => one.standalonePort && !one.isDown && !one.isLeaving)
  const byAddress = new Map(living.map((member) => [addressOf(member), member]))
  byAddress.delete(addressOf(own(engine)))
  return [...byAddress.values()]
}

/** Null: this node knows none that serves. */
function masterOf(engine: ClusterPort): MemberInfo | null {
  const heir = engine.cluster?.membership.isLeaving ? others(engine)[0] : undefined
  return heir ?? (isServing(engine) ? own(engine) : null)
}

function writeInstance({out}: Context, node: MemberInfo, more: Readonly<Record<string, string | number>>): void {
  const fields = Object.entries({
    ...{name: node.id, ip: node.host, port: node.standalonePort, runid: node.id},
    ...more,
    'down-after-milliseconds': DOWN_AFTER_MS,
  })
  out.map(fields.length)
  for (const text of fields.flat()) out.bulkString(String(text))
}

function voterCount({cluster}: ClusterPort): number {
  return cluster?.raft.config.voters.length ?? 1
}

function writeMaster(c: Context, name: string): void {
  const {engine} = c
  const node = masterOf(engine)
  writeInstance(c, node ?? own(engine), {
    name,
    flags: node ? 'master' : 's_down,master',
    'role-reported': 'master',
    'config-epoch': 0,
    'num-slaves': replicasOf(engine).length,
    'num-other-sentinels': others(engine).length,
    quorum: (voterCount(engine) >> 1) + 1,
  })
}

/** An error would end the search of redis-py, which asks this; a flag would not move on node-redis, which asks for one master. */
function masters(c: Context): void {
  const names = new Set([USUAL_NAME, ...c.engine.sentinel.names])
  c.out.array(names.size)
  for (const name of names) writeMaster(c, name)
}

function master(c: Context): void {
  if (masterOf(c.engine) === null) return c.fail(`MASTERDOWN ${CUT_OFF}`)
  writeMaster(c, c.text(2))
}

function masterAddress({engine, out}: Context): void {
  const node = masterOf(engine)
  if (node === null) return out.nullArray()
  out.array(2)
  out.bulkString(node.host)
  out.bulkString(String(node.standalonePort))
}

/** Clients that read from replicas need one: a node without others is its own. */
function replicasOf(engine: ClusterPort): MemberInfo[] {
  if (masterOf(engine) === null) return []
  const nodes = others(engine)
  return nodes.length > 0 ? nodes : [own(engine)]
}

function replicas(c: Context): void {
  const nodes = replicasOf(c.engine)
  const {host, standalonePort = 0} = masterOf(c.engine) ?? own(c.engine)
  c.out.array(nodes.length)
  for (const node of nodes) {
    writeInstance(c, node, {
      name: `${node.host}:${node.standalonePort}`,
      flags: 'slave',
      'role-reported': 'slave',
      'master-link-status': 'ok',
      'master-host': host,
      'master-port': standalonePort,
    })
  }
}

function sentinels(c: Context): void {
  const nodes = others(c.engine)
  c.out.array(nodes.length)
  for (const node of nodes) writeInstance(c, node, {flags: 'sentinel'})
}

function checkQuorum(c: Context): void {
  if (!isServing(c.engine)) return c.fail(`NOQUORUM ${CUT_OFF}`)
  c.out.simple(`OK ${others(c.engine).length + 1} usable Sentinels. A majority of the voters is in contact`)
}

function help({out}: Context): void {
  out.array(1 + 2 * ANSWERED.length)
  out.simple('SENTINEL <subcommand> [<master-name>]. Any name will do. Subcommands are:')
  for (const {name, arity, summary} of ANSWERED) {
    out.simple(`${name.toUpperCase()}${arity === 3 ? ' <master-name>' : ''}`)
    out.simple(`    ${summary}`)
  }
}

function spec(name: string, arity: number, summary: string, answer: Handler): CommandSpec {
  const run: Handler = (c) => (c.session.isAuthenticated || c.engine.sentinel.isOpen ? answer(c) : c.fail(ERR_NO_AUTH))
  return {name, arity, summary, run, flags: ['no_auth', 'no_multi', 'admin'], group: 'server', since: '2.8.4'}
}

function refused(names: readonly string[], why: string): CommandSpec[] {
  return names.map((name) =>
    spec(name, -2, 'Refused.', (c) => c.fail(`ERR SENTINEL ${name.toUpperCase()} is not supported: ${why}`)),
  )
}

const ANSWERED: readonly CommandSpec[] = [
  spec('get-master-addr-by-name', 3, 'Host and port of a node that takes all commands.', masterAddress),
  spec('master', 3, 'That node in detail.', master),
  spec('masters', 2, 'The same under the name mymaster and those of --sentinel-name.', masters),
  spec('replicas', 3, 'Nodes to read from.', replicas),
  spec('slaves', 3, 'As REPLICAS.', replicas),
  spec('sentinels', 3, 'The other nodes that answer SENTINEL.', sentinels),
  spec('ckquorum', 3, 'Whether this node is in contact with a majority.', checkQuorum),
  spec('myid', 2, 'The id of this node.', (c) => c.out.bulkString(c.engine.nodeId)),
  spec('help', 2, 'This text.', help),
]

export const SENTINEL = new Command({
  ...spec('sentinel', -2, 'Where the master is, for clients that are set up for Sentinel.', help),
  subcommands: [
    ...ANSWERED,
    ...refused(
      ['failover', 'simulate-failure', 'is-master-down-by-addr'],
      'kv fails over by itself. To move a database: kv buckets move --help',
    ),
    ...refused(
      ['monitor', 'remove', 'set', 'reset', 'config', 'flushconfig', 'debug', 'info-cache', 'pending-scripts'],
      'kv watches only its own nodes, and needs no settings for that. To see them: kv node list',
    ),
  ],
})
