/**
 * Long requests beside Valkey. kv runs as three nodes with data dirs, and the client talks to one that is not the
 * master of its database. Valkey runs alone, with its append-only file. Meanwhile a client of another database reads
 * from the master's node, in a thread of its own.
 */
import {once} from 'node:events'
import {Worker} from 'node:worker_threads'
import {clusterWithRemoteMaster} from '../../e2e/support/remote-master.ts'
import {rawConnection, withConnection, type Arg} from '../../support/raw-connection.ts'
import {stateOf} from '../cluster/our-cluster.ts'
import {printTable, verdict, type Cell} from '../report.ts'
import type {PartOptions} from '../options.ts'
import {median} from '../processes.ts'
import {requirePeer} from '../programs.ts'
import {Server} from '../server.ts'
import {encodeAll, exchange} from './exchange.ts'
import {dataRequests} from './lines.ts'

const TIMEOUT_MS = 120_000
const VALUE_BYTES = 400_000_000
const QUICK_DIVISOR = 1000
const WAIT_MS_MAX = 50
const ROUNDS = 3

type Requests = readonly (readonly Arg[])[]

interface LongRequest {
  readonly name: string
  readonly data?: () => Iterable<readonly Arg[]>
  readonly requests: Requests
  /** The start of the last reply. Counters in it show that the request ran exactly once. */
  readonly reply: string
  /** kv may take so many times Valkey's time. */
  readonly ratioMax: number
}

interface Outcome {
  readonly ms: number
  readonly waitMs: number
  readonly problem: string | null
}

function longRequests(divisor: number, bytes: number): LongRequest[] {
  const [calls, numbers, members] = [100_000 / divisor, 10_000_000 / divisor, 1_000_000 / divisor]
  const set = ['SET', 'value', Buffer.alloc(bytes, 'large value ')]
  const callsScript = "for i = 2, ARGV[1] do redis.call('INCR', KEYS[1]) end return redis.call('INCR', KEYS[1])"
  const loopScript = "local sum = 0 for i = 1, ARGV[1] do sum = sum + i end return redis.call('INCRBY', KEYS[1], sum)"
  return [
    {
      name: `script of ${calls} calls`,
      requests: [['EVAL', callsScript, 1, 'n', calls]],
      reply: `:${calls}\r\n`,
      ratioMax: 10,
    },
    {
      name: `Lua loop over ${numbers} numbers`,
      requests: [['EVAL', loopScript, 1, 'n', numbers]],
      reply: `:${(numbers * (numbers + 1)) / 2}\r\n`,
      ratioMax: 3,
    },
    {
      name: `ZUNIONSTORE of 2 x ${members} in MULTI`,
      data: () => ['zadd a [@ a#]', 'zadd b [@ b#]'].flatMap((line) => [...dataRequests(line, members)]),
      requests: [['MULTI'], ['INCR', 'n'], ['ZUNIONSTORE', 'union', 2, 'a', 'b'], ['EXEC']],
      reply: `*2\r\n:1\r\n:${2 * members}\r\n`,
      ratioMax: 3,
    },
    {name: `SET of ${bytes / 1e6} MB`, requests: [set], reply: '+OK\r\n', ratioMax: 3},
    {
      name: `GET of ${bytes / 1e6} MB`,
      data: () => [set],
      requests: [['GET', 'value']],
      reply: `$${bytes}\r\nlarge value `,
      ratioMax: 3,
    },
  ]
}

/**
 * Runs the action while another client reads from database 1 at this port; returns that client's longest wait, in ms.
 */
async function longestWait(port: number, action: () => Promise<void>): Promise<number> {
  const worker = new Worker(new URL('other-client.ts', import.meta.url), {workerData: port})
  try {
    await once(worker, 'message')
    await action()
    worker.postMessage('stop')
    return ((await once(worker, 'message')) as [number])[0]
  } finally {
    await worker.terminate()
  }
}

async function run({data, requests, reply}: LongRequest, port: number, otherPort: number): Promise<Outcome> {
  const connection = await rawConnection(port)
  let ms = Number.NaN
  try {
    const built = await exchange(connection, encodeAll([['FLUSHDB'], ...(data?.() ?? [])]), TIMEOUT_MS)
    if (built.error !== null) throw new Error(`building the data: ${built.error}`)
    const pieces = encodeAll(requests)
    const waitMs = await longestWait(otherPort, async () => {
      const start = performance.now()
      const {error, last} = await exchange(connection, pieces, TIMEOUT_MS)
      ms = performance.now() - start
      const got = last.toString('latin1', 0, reply.length)
      if (error !== null || got !== reply) throw new Error(error ?? `wrong reply ${JSON.stringify(got)}`)
    })
    return {ms, waitMs, problem: null}
  } catch (error) {
    return {ms: Number.NaN, waitMs: Number.NaN, problem: (error as Error).message}
  } finally {
    connection.close()
  }
}

/**
 * Which nodes are up and which hold each bucket. The map's revision would not do: it also rises when a master reports
 * that a bucket has become heavy.
 */
async function placement(port: number): Promise<string> {
  const {members, ranges} = await stateOf(port)
  return JSON.stringify([members.map(({incarnation, isDown}) => [incarnation, isDown]), ranges])
}

/** The row of one request. It gets new servers, so that a failover does not spoil the next row. */
async function compare(request: LongRequest, rounds: number): Promise<Cell[]> {
  const {cluster, entry, master} = await clusterWithRemoteMaster([0, 1])
  const valkey = await Server.start(requirePeer('Valkey'), {hasLog: true})
  try {
    await withConnection(valkey.port, (admin) => admin.call('CONFIG', 'SET', 'auto-aof-rewrite-percentage', 0))
    const before = await placement(entry.port)
    const ours: Outcome[] = []
    const theirs: Outcome[] = []
    for (let round = 0; round < rounds && !ours.at(-1)?.problem; round++) {
      theirs.push(await run(request, valkey.port, valkey.port))
      ours.push(await run(request, entry.standalonePort, master.standalonePort))
    }
    const hasMapChanged = (await placement(entry.port).catch(() => null)) !== before
    const [ms, valkeyMs] = [median(ours.map((one) => one.ms)), median(theirs.map((one) => one.ms))]
    const waits = [ours, theirs].map((all) => Math.max(...all.map(({waitMs}) => waitMs)))
    const problem = ours.at(-1)!.problem ?? theirs.find((one) => one.problem !== null)?.problem ?? null
    const isMet = problem === null && !hasMapChanged && ms <= request.ratioMax * valkeyMs && waits[0]! <= WAIT_MS_MAX
    if (problem !== null) console.error(`${request.name}: ${problem}`)
    if (!isMet) process.exitCode = 1
    const bar = verdict(isMet, `${request.ratioMax} x, ${WAIT_MS_MAX} ms`)
    return [request.name, ms, valkeyMs, ms / valkeyMs, hasMapChanged ? 'CHANGED' : 'same', ...waits, bar]
  } finally {
    await Promise.all([cluster.stop(), valkey.stop()])
  }
}

export async function runRequests({isQuick, rounds = isQuick ? 1 : ROUNDS, bytes, only}: PartOptions): Promise<void> {
  const divisor = isQuick ? QUICK_DIVISOR : 1
  const rows: Cell[][] = []
  for (const request of longRequests(divisor, bytes ?? VALUE_BYTES / divisor))
    if (only.test(request.name)) rows.push(await compare(request, rounds))
  const titles = ['request', 'kv ms', 'Valkey ms', 'ratio', 'cluster map', 'other client waits ms', 'in Valkey', 'bar']
  printTable(`Long requests: median time and longest wait of ${rounds} rounds`, titles, rows)
}
