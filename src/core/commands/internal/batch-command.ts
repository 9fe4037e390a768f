/**
 * KVBATCH, which `kv proxy` and the client library call (protocol/kvbatch.ts). The batches themselves never reach a
 * handler: see routing/batch-receiver.ts.
 */
import {LEVEL_OLDEST} from '../../../base/feature-level.ts'
import {ERR_NO_MASTER, helloText, type NodeState} from '../../../protocol/kvbatch.ts'
import {selfOf} from '../../execution/topology/view.ts'
import {newcomer, type Member} from '../../cluster/map/member.ts'
import {helpReply} from '../shared/help.ts'
import {text} from '../shared/spec-builders.ts'
import {attach, putBack, replay, statusOf, strayNote, tunnel} from './proxy-commands.ts'
import {formatByOwner} from '../../../base/bucket-ranges.ts'
import {BUCKET_COUNT, POLLER_NAME} from '../../../constants.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import {ERR_SYNTAX, type Context} from '../../execution/context.ts'

function hello(c: Context, more = ''): void {
  const {engine, session, out} = c
  const {databases, roles, cluster} = engine
  const {forwarding, onUnknownOutcome} = databases
  const state = roles.isPassing ? 'passing' : 'on'
  if (cluster !== null && cluster.map.level < LEVEL_OLDEST)
    return c.fail('LOADING This node has not joined its cluster yet')
  forwarding?.takeBatches(session)
  out.simple(helloText({state, stamp: cluster?.appliedIndex ?? 0, onUnknownOutcome}) + more)
}

/** Only the probes of a proxy send this, so it marks the connection as one that statistics leave out. */
function status(c: Context): void {
  const {engine, session} = c
  session.name = POLLER_NAME
  if (engine.relay !== null) engine.relay.isProxied = true
  hello(c, ` ${JSON.stringify(statusOf(engine))}`)
}

function nodes(c: Context): void {
  const {engine, out} = c
  const {cluster, databases, roles} = engine
  const hasBuckets = c.argc === 3 && c.is(2, 'BUCKETS')
  if (c.argc > 2 && !hasBuckets) return c.fail(ERR_SYNTAX)
  // A node that is cut off may have a stale map.
  if (roles.isCutOff) return c.fail(ERR_NO_MASTER)
  const members = cluster?.map.members ?? [newcomer(selfOf(engine), 0)]
  const listed = members.filter((member): member is Member => Boolean(member?.standalonePort))
  // The spread database has no master of its own.
  const masterOf = (index: number): number | undefined => (cluster ? cluster.map.master[databases.of(index).bucket] : 0)
  const served = Map.groupBy(databases.indexes, masterOf)
  const buckets = hasBuckets ? formatByOwner(cluster?.map.master ?? new Uint8Array(BUCKET_COUNT)) : null
  out.array(listed.length)
  for (const member of listed) {
    const indexes = served.get(member.index) ?? []
    out.array(hasBuckets ? 6 : 5)
    out.bulkString(member.id)
    out.bulkString(member.host)
    out.integer(member.standalonePort!)
    out.bulkString(stateOf(member))
    out.array(indexes.length)
    for (const index of indexes) out.integer(index)
    if (buckets) out.bulkString(buckets.get(member.index) ?? '')
  }
}

function stateOf({isDown, isLeaving, stop}: Member): NodeState {
  return isDown ? 'down' : isLeaving || stop !== undefined ? 'stopping' : 'up'
}

/**
 * Reached only if the batch receiver did not accept the header. Closes the connection, because the requests after the
 * header must not run: their sender will send them again.
 */
function run(c: Context): void {
  c.fail(
    'ERR KVBATCH RUN takes the header of a batch, after KVBATCH HELLO. Only kv proxy and the client library send it',
  )
  c.session.closesAfterReply = true
}

const SHARED = {group: 'connection', since: '7.2.4', complexity: 'O(1)'} as const
const FOR_PROXY = {
  ...SHARED,
  flags: ['noscript', 'stale', 'fast', 'no_auth', 'no_multi', 'skip_monitor', 'skip_slowlog', 'allow_busy'],
} as const

export const BATCH_COMMAND: CommandSpec = {
  ...SHARED,
  name: 'kvbatch',
  arity: -2,
  flags: [],
  summary: 'Lets kv proxy and the client library send requests that run once.',
  subcommands: [
    {
      ...SHARED,
      name: 'hello',
      arity: 2,
      flags: ['noscript', 'stale', 'fast', 'no_auth', 'no_multi', 'skip_monitor', 'allow_busy'],
      summary: 'Says whether the node takes batches.',
      run: hello,
    },
    {
      ...SHARED,
      name: 'nodes',
      arity: -2,
      flags: ['noscript', 'stale', 'no_multi', 'skip_monitor', 'allow_busy'],
      complexity: 'O(N) where N is the number of nodes and databases',
      summary: 'Lists the standalone ports, and the databases that each node is master of.',
      args: [{name: 'buckets', type: 'pure-token', token: 'BUCKETS', optional: true}],
      run: nodes,
    },
    {
      ...SHARED,
      name: 'run',
      arity: 3,
      flags: ['noscript', 'loading', 'stale', 'fast', 'no_auth', 'no_multi', 'skip_monitor', 'allow_busy'],
      summary: 'Begins a batch.',
      args: [{name: 'header', type: 'string'}],
      run,
    },
    {
      ...FOR_PROXY,
      name: 'status',
      arity: 2,
      summary: "Returns the reply of KVBATCH HELLO and the node's limits for clients.",
      run: status,
    },
    {
      ...FOR_PROXY,
      name: 'attach',
      arity: 6,
      summary: 'Marks the connection as that of a client of kv proxy.',
      args: [text('token'), text('previous'), text('user'), text('move')],
      run: attach,
    },
    {
      ...FOR_PROXY,
      name: 'message',
      arity: 6,
      summary: 'Names the next request, so that its messages arrive once.',
      args: [text('name'), text('attempt'), text('publisher'), text('generation')],
      run: strayNote,
    },
    {
      ...FOR_PROXY,
      name: 'active',
      arity: 3,
      summary: "Tells a client's node that the client has run a command on a lane.",
      args: [text('command')],
      run: strayNote,
    },
    {
      ...SHARED,
      name: 'tunnel',
      arity: 2,
      // Admin only, because the node trusts the client addresses that come through a tunnel.
      flags: ['admin', 'noscript', 'stale', 'no_multi', 'skip_slowlog', 'allow_busy'],
      summary: 'Makes the connection carry many clients of kv proxy.',
      run: tunnel,
    },
    {
      ...FOR_PROXY,
      name: 'replay',
      arity: -4,
      complexity: 'O(N) where N is the number of recent messages',
      summary: 'Sends a subscriber the messages that it has missed between two nodes.',
      args: [text('cursor'), text('age'), {...text('proof'), optional: true}],
      run: replay,
    },
    {
      ...FOR_PROXY,
      name: 'putback',
      arity: 4,
      summary: 'Pushes back the element that was last popped for a blocked client of kv proxy.',
      args: [text('token'), text('checksum')],
      run: putBack,
    },
    {
      ...SHARED,
      name: 'help',
      arity: 2,
      flags: ['loading', 'stale'],
      summary: 'Returns helpful text about the different subcommands.',
      run: (c: Context) => helpReply(c, BATCH_COMMAND),
    },
  ],
}
