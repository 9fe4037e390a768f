/**
 * How long are the buckets of a master that is killed (kill -9) without a master? The time counts from the kill until
 * each of several keys of the victim has been rewritten, every key tried again as soon as an attempt failed. Ours,
 * Redis with its default node timeout (15 s), and Redis with 1 s, take turns: one after the other is killed, restarted
 * and waited for.
 *
 *   npm run bench -- cluster failover [--rounds 20]
 *
 * `cluster indexed` compares two of our clusters with the same hashes, one of which has an index on them.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {Router} from '../../../src/client/routing/router.ts'
import {isError} from '../../../src/client/protocol/reply.ts'
import {median} from '../processes.ts'
import {keyIn} from './keys.ts'
import {startOurCluster, stateOf, untilCalm} from './our-cluster.ts'
import {RedisCluster, askRedis, rangesOf} from './redis-cluster.ts'
import {figure, printTable, verdict, type Cell} from '../report.ts'
import {requirePeer} from '../programs.ts'
import type {PartOptions} from '../options.ts'

const HOST = '127.0.0.1'
/** Keys of the victim that must be writable again, spread over its buckets. */
const KEYS = 8
/** After a round, so that leases, elections and Redis' own timers are at rest. */
const CALM_MS = 500
const RETRY_MS = 5
const GIVE_UP_MS = 90_000
/** Of ours: median and worst. */
const MEDIAN_BAR_MS = 400
const WORST_BAR_MS = 800

interface Node {
  readonly port: number
  kill(): Promise<void>
  restart(): Promise<void>
}

interface Contender {
  readonly name: string
  readonly rounds: number
  /** Milliseconds until writable, one for each round. */
  readonly times: number[]
  /** Of these the ones whose victim was the leader of our cluster as well. */
  readonly leaderTimes: number[]
  /** Port of the leader; Redis has none. */
  leader(): Promise<number | null>
  nodes(): readonly Node[]
  /** Resolves when every bucket has all of its copies again. */
  settled(): Promise<void>
  stop(): Promise<void>
}

/** Ours: a kill of any node, all of which are masters. */
async function startOurs(rounds: number, name = 'kv'): Promise<Contender> {
  const cluster = await startOurCluster()
  return {
    name,
    rounds,
    times: [],
    leaderTimes: [],
    async leader() {
      const {members, leader} = await stateOf(cluster.ports[0]!)
      return members.find(({id}) => id === leader)?.port ?? null
    },
    nodes: () =>
      cluster.nodes.map((node) => ({
        port: node.port,
        kill: () => node.kill(),
        restart: () => node.start(cluster.ports),
      })),
    settled: () => untilCalm(cluster),
    stop: () => cluster.stop(),
  }
}

async function startRedis(name: string, rounds: number, settings: readonly string[]): Promise<Contender> {
  const cluster = await RedisCluster.start(settings, 1, requirePeer('Redis').path)
  return {
    name,
    rounds,
    times: [],
    leaderTimes: [],
    leader: () => Promise.resolve(null),
    nodes: () => cluster.nodes.map((node) => ({port: node.port, kill: () => node.kill(), restart: () => node.start()})),
    settled: () => cluster.settled(),
    stop: () => cluster.stop(),
  }
}

/**
 * Every third victim is the Raft leader, whose kill also needs an election. Chance would give one contender more of
 * these slower failovers than another.
 */
async function victimOf(contender: Contender, masters: readonly Node[]): Promise<Node> {
  const leader = await contender.leader()
  const isLeadersTurn = contender.times.length % 3 === 2
  const due = masters.filter(({port}) => (port === leader) === isLeadersTurn)
  const candidates = due.length > 0 ? due : masters
  return candidates[Math.floor(Math.random() * candidates.length)]!
}

/** Kills a master and measures; then brings it back. */
async function round(contender: Contender): Promise<void> {
  const nodes = contender.nodes()
  const ranges = await rangesOf(nodes[0]!.port)
  const masters = nodes.filter(({port}) => ranges.some(({master}) => master === port))
  const victim = await victimOf(contender, masters)
  const buckets = ranges
    .filter(({master}) => master === victim.port)
    .flatMap(({first, last}) => Array.from({length: last - first + 1}, (_, i) => first + i))
  const keys = Array.from({length: KEYS}, (_, i) => keyIn(buckets[Math.floor((i * buckets.length) / KEYS)]!, 0))
  const others = nodes.filter(({port}) => port !== victim.port).map(({port}) => port)
  await Promise.all(keys.map((key) => untilWritten([victim.port], key)))
  await sleep(CALM_MS)
  const isLeader = (await contender.leader()) === victim.port
  const startedMs = performance.now()
  await victim.kill()
  await Promise.all(keys.map((key) => untilWritten(others, key)))
  const tookMs = performance.now() - startedMs
  await victim.restart()
  await contender.settled()
  await sleep(CALM_MS)
  contender.times.push(tookMs)
  if (isLeader) contender.leaderTimes.push(tookMs)
  const who = isLeader ? ', the leader' : ''
  console.error(`  failover ${contender.times.length}: ${contender.name} ${tookMs.toFixed(0)} ms${who}`)
}

/** Writes the key with clients that know nothing yet, until one is told OK. */
async function untilWritten(ports: readonly number[], key: string): Promise<void> {
  const seeds = ports.map((port) => ({host: HOST, port}))
  for (const untilMs = performance.now() + GIVE_UP_MS; performance.now() < untilMs;) {
    const client = Router.forTool(seeds, {replyTimeoutMs: 300, connectTimeoutMs: 100})
    const reply = await client.send(['SET', key, 'v'], key).catch(() => null)
    client.cut()
    if (reply !== null && !isError(reply)) return
    await sleep(RETRY_MS)
  }
  throw new Error(`${key} could not be written for ${GIVE_UP_MS / 1000} s`)
}

function row({name, times, leaderTimes}: Contender): Cell[] {
  const middle = median(times)
  const worst = Math.max(...times)
  if (!name.startsWith('kv')) return [name, times.length, middle, worst, '', '', '']
  const isFast = verdict(middle <= MEDIAN_BAR_MS, `<= ${MEDIAN_BAR_MS}`)
  const ofLeader = leaderTimes.length === 0 ? '' : `${figure(median(leaderTimes))} (${leaderTimes.length})`
  return [name, times.length, middle, worst, ofLeader, isFast, verdict(worst <= WORST_BAR_MS, `<= ${WORST_BAR_MS}`)]
}

export function runFailover({isQuick, rounds}: PartOptions): Promise<void> {
  return compare(async (contenders) => {
    contenders.push(await startOurs(isQuick ? 2 : (rounds ?? 20)))
    const short = ['--cluster-node-timeout', '1000']
    contenders.push(await startRedis('redis, node timeout 1 s', isQuick ? 1 : 5, short))
    if (!isQuick) contenders.push(await startRedis('redis, defaults (15 s)', 2, []))
  })
}

export function runIndexedFailover({keys = 100_000, rounds = 10}: PartOptions): Promise<void> {
  return compare(async (contenders) => {
    for (const name of ['kv without an index', 'kv with an index']) {
      contenders.push(await startOurs(rounds, name))
      await addDocuments(contenders.at(-1)!.nodes()[0]!.port, keys)
    }
    const {port} = contenders[1]!.nodes()[0]!
    const reply = await askRedis(port, 'FT.CREATE idx PREFIX 1 doc: SCHEMA t TEXT g TAG n NUMERIC'.split(' '))
    if (isError(reply)) throw new Error(reply.text)
  })
}

async function addDocuments(port: number, count: number): Promise<void> {
  const client = Router.forTool([{host: HOST, port}], {replyTimeoutMs: GIVE_UP_MS})
  const add = (i: number): Promise<unknown> =>
    client.send(['HSET', `doc:${i}`, 't', `common w${i % 1000}`, 'g', `g${i % 1000}`, 'n', i], `doc:${i}`)
  for (let first = 0; first < count; first += 1000)
    await Promise.all(Array.from({length: Math.min(1000, count - first)}, (_, i) => add(first + i)))
  client.cut()
}

/** `start` adds the contenders. They take turns, and the table is printed. */
async function compare(start: (contenders: Contender[]) => Promise<void>): Promise<void> {
  const contenders: Contender[] = []
  try {
    await start(contenders)
    for (const contender of contenders) await contender.settled()
    while (contenders.some((contender) => contender.times.length < contender.rounds)) {
      for (const contender of contenders) if (contender.times.length < contender.rounds) await round(contender)
    }
    const titles = ['kill -9 of a master', 'kills', 'median ms', 'worst ms', 'leader killed', 'bar: median', 'worst']
    printTable('Failover: until all of 8 keys of it are written again', titles, contenders.map(row))
  } finally {
    await Promise.all(contenders.map((contender) => contender.stop()))
  }
}
