/**
 * The rows about moves: `kv buckets move` beside Valkey's CLUSTER MIGRATESLOTS. The buckets go to the other node while
 * it is idle, and back under a probe.
 */
import {execFile} from 'node:child_process'
import {promisify} from 'node:util'
import {formatBuckets} from '../../../src/base/bucket-ranges.ts'
import {BUCKET_COUNT} from '../../../src/constants.ts'
import {freePort} from '../../support/ports.ts'
import {encodeCommand, withConnection} from '../../support/raw-connection.ts'
import {sleep, waitFor} from '../../support/wait.ts'
import {fill, keyIn} from '../cluster/keys.ts'
import {untilCalm} from '../cluster/our-cluster.ts'
import {startProbe} from '../cluster/probe.ts'
import {rangesOf} from '../cluster/redis-cluster.ts'
import {LOAD_CORE, SERVER_CORE, sum} from '../processes.ts'
import {ask, PATIENCE, withServers, type Server} from '../server.ts'
import {startKvCluster} from './kv-cluster.ts'
import {Values} from './values.ts'
import type {Program} from '../programs.ts'
import type {Row, Run, Section} from './row.ts'

const BUCKETS = 1_000
const VALUE_BYTES = 100
const PROBE_RATE = 1_000
const PROBE_KEYS_PER_NODE = 20
const PROBE_WARM_UP_MS = 1_000
const NODES = [{cores: SERVER_CORE}, {cores: LOAD_CORE}]

const SPEED: Row = {name: 'move of 1,000 buckets: speed when idle', unit: 'keys/s', wanted: 1.1, kind: 'at least'}
const TAIL: Row = {name: 'move of 1,000 buckets: p99 of other clients', unit: 'ms', wanted: 12, kind: 'absolute'}

async function order({clusterPort, name}: Server, ...args: (string | number)[]): Promise<void> {
  const reply = await ask(clusterPort, 'CLUSTER', ...args)
  if (reply !== '+OK\r\n') throw new Error(`${name} refused CLUSTER ${args[0]}: ${reply}`)
}

async function startValkeyCluster(start: typeof Server.start, program: Program): Promise<Server[]> {
  const servers: Server[] = []
  for (const [i, node] of NODES.entries()) {
    const busPort = await freePort()
    const flags = ['--cluster-enabled', 'yes', '--cluster-port', `${busPort}`]
    const server = await start(program, {...node, hasLog: true, flags})
    await order(server, 'SET-CONFIG-EPOCH', i + 1)
    await order(server, 'ADDSLOTSRANGE', (i * BUCKET_COUNT) / 2, ((i + 1) * BUCKET_COUNT) / 2 - 1)
    if (servers[0]) await order(servers[0], 'MEET', '127.0.0.1', server.port, busPort)
    servers.push(server)
  }
  for (const {port} of servers)
    await waitFor('the cluster is up', async () => (await ask(port, 'CLUSTER', 'INFO')).includes('cluster_state:ok'))
  return servers
}

/** The buckets of which this server is master, by its own account. */
async function bucketsOf({clusterPort}: Server): Promise<number[]> {
  return (await rangesOf(clusterPort))
    .filter(({master}) => master === clusterPort)
    .flatMap(({first, last}) => Array.from({length: last - first + 1}, (_, i) => first + i))
}

/** Returns the seconds that the move took, without the start of kv's command. */
async function move(buckets: readonly number[], from: Server, to: Server): Promise<number> {
  if (from.program.isKv) {
    const nodes = ['--node', `127.0.0.1:${from.clusterPort}`, '--to', `127.0.0.1:${to.clusterPort}`]
    const args = ['buckets', 'move', formatBuckets(buckets), ...nodes, '--json']
    const {stdout} = await promisify(execFile)(from.program.path, args)
    return (JSON.parse(stdout) as {elapsedMs: number}).elapsedMs / 1000
  }
  const id = (await ask(to.port, 'CLUSTER', 'MYID')).split('\r\n')[1]!
  const startedMs = performance.now()
  await order(from, 'MIGRATESLOTS', 'SLOTSRANGE', buckets[0]!, buckets.at(-1)!, 'NODE', id)
  await waitFor('the slots have moved', async () => (await bucketsOf(to)).includes(buckets[0]!), {timeoutMs: 600_000})
  return (performance.now() - startedMs) / 1000
}

async function untilIdle(servers: readonly Server[]): Promise<void> {
  if (servers[0]!.program.isKv) await untilCalm({ports: servers.map(({clusterPort}) => clusterPort)})
  for (const server of servers) await waitFor('the rewrite ends', async () => !(await server.isRewriting()), PATIENCE)
}

async function requireKeys({clusterPort, name}: Server, buckets: readonly number[], keys: number): Promise<void> {
  const replies = await withConnection(clusterPort, (connection) => {
    connection.write(Buffer.concat(buckets.map((bucket) => encodeCommand(['CLUSTER', 'COUNTKEYSINSLOT', bucket]))))
    return connection.replies(buckets.length, 30_000)
  })
  const count = sum(replies.map((reply) => Number(reply.toString().slice(1))))
  if (count !== keys) throw new Error(`${name} moved ${count} of ${keys} keys.`)
}

/** The p99 in ms of requests to buckets that stay, while `work` runs. */
async function tailDuring(servers: readonly Server[], moving: number[], work: () => Promise<unknown>): Promise<number> {
  const staying = (await Promise.all(servers.map(bucketsOf))).flatMap((buckets) =>
    buckets.filter((bucket) => !moving.includes(bucket)).slice(-PROBE_KEYS_PER_NODE),
  )
  const probe = await startProbe({
    ports: servers.map(({clusterPort}) => clusterPort),
    keys: staying.map((bucket) => keyIn(bucket, 0)),
    value: new Values().json(VALUE_BYTES),
    rate: PROBE_RATE,
  })
  try {
    await sleep(PROBE_WARM_UP_MS)
    await probe.take()
    await work()
    return (await probe.take()).p99
  } finally {
    await probe.stop()
  }
}

function measure(program: Program, run: Run): Promise<[keysPerSecond: number, p99Ms: number]> {
  return withServers(async (start) => {
    const servers = await (program.isKv ? startKvCluster(start, program, NODES, 0) : startValkeyCluster(start, program))
    const [first, second] = servers as [Server, Server]
    const buckets = (await bucketsOf(first)).slice(0, BUCKETS)
    const perBucket = Math.ceil(run.keys / BUCKETS)
    const values = new Values()
    await fill(first.clusterPort, buckets, perBucket, () => values.json(VALUE_BYTES))
    await untilIdle(servers)
    const speed = (perBucket * BUCKETS) / (await move(buckets, first, second))
    await requireKeys(second, buckets, perBucket * BUCKETS)
    if (!run.wants(TAIL)) return [speed, NaN]
    await untilIdle(servers)
    return [speed, await tailDuring(servers, buckets, () => move(buckets, second, first))]
  })
}

export const MOVE_SECTION: Section = {
  rows: [SPEED, TAIL],
  async measure(run) {
    run.note(
      `Moves: ${run.keys.toLocaleString('en-US')} strings of ${VALUE_BYTES} B, between two nodes that have a core each, their journal on and no replicas. ` +
        'Valkey uses `CLUSTER MIGRATESLOTS`, which Redis and Valkey 8 lack. The other clients send 1,000 requests a second to buckets that stay.',
    )
    const results: (readonly [number, number])[] = []
    for (const program of run.programs) {
      const canMove = program.isKv || (program.name === 'Valkey' && Number.parseInt(program.version) >= 9)
      results.push(canMove ? await measure(program, run) : [NaN, NaN])
    }
    for (const [i, row] of [SPEED, TAIL].entries()) {
      const figures = results.map((result) => result[i]!)
      run.report(row, figures)
    }
  },
}
