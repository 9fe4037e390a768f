/**
 * Lists, sets, sorted sets and streams beside redis-server, in one run: `node test/bench/types.ts [rounds] [filter]`. CPU per operation, the
 * servers taking turns on one core as in cpu.ts; then resident bytes per element, of one large key and of many small ones.
 */
import {spawnSync} from 'node:child_process'
import {setTimeout as sleep} from 'node:timers/promises'
import {cpuUs, median, redisBenchmark, residentBytes, startKv, startRedisLike} from './processes.ts'
import type {BenchServer} from './processes.ts'

/** CPU and memory against Redis that we want. */
const BAR = '1.00'
const OPERATIONS = 300_000
const MEMBERS = 1_000_000
const ELEMENTS = 1_000_000
const SMALL_KEY = 10
/** Until memory that was freed on the way is given back. */
const SETTLE_MS = 3000

type Words = readonly string[]

interface Case {
  readonly name: string
  readonly command: Words
  /** Executed before each round as often as the command, and not measured. */
  readonly before?: Words
}

const LPUSH = ['lpush', 'list', 'element:__rand_int__']
const SADD = ['sadd', 'set', 'member:__rand_int__']
const ZADD = ['zadd', 'scores', '__rand_int__', 'member:__rand_int__']
const CASES: readonly Case[] = [
  {name: 'LPUSH', command: LPUSH},
  {name: 'RPOP', command: ['rpop', 'list'], before: LPUSH},
  {name: 'LRANGE 10', command: ['lrange', 'list', '0', '9'], before: LPUSH},
  {name: 'SADD', command: SADD},
  {name: 'SPOP', command: ['spop', 'set'], before: SADD},
  {name: 'ZADD', command: ZADD},
  {name: 'ZRANGE 10', command: ['zrange', 'scores', '0', '9'], before: ZADD},
  {name: 'ZPOPMIN', command: ['zpopmin', 'scores'], before: ZADD},
  {name: 'XADD', command: ['xadd', 'stream', '*', 'field', 'value:__rand_int__']},
]

function run(server: BenchServer, command: Words): void {
  redisBenchmark(server.port, OPERATIONS, 16, MEMBERS, command)
}

function sample(server: BenchServer, {command, before}: Case): number {
  if (before) run(server, before)
  const began = cpuUs(server.pid)
  run(server, command)
  return (cpuUs(server.pid) - began) / OPERATIONS
}

async function runTypesCpu(rounds: number, filter: string): Promise<void> {
  const servers = [await startRedisLike('redis', 'redis-server'), await startKv()]
  try {
    console.log('-P 16        redis us/op   kv us/op   ratio   bar')
    for (const one of CASES.filter((candidate) => candidate.name.includes(filter))) {
      const samples = servers.map((server) => [sample(server, one)])
      for (let round = 0; round < rounds; round++) {
        for (const [i, server] of servers.entries()) samples[i]!.push(sample(server, one))
      }
      const [redis, kv] = samples.map((of) => median(of.slice(1)))
      const figures = [
        redis!.toFixed(3).padStart(12),
        kv!.toFixed(3).padStart(10),
        (kv! / redis!).toFixed(2).padStart(7),
      ]
      console.log(`${one.name.padEnd(11)} ${figures.join(' ')}  ${BAR}`)
    }
  } finally {
    for (const server of servers) await server.stop()
  }
}

interface Filling {
  readonly name: string
  /** The command that adds element `i` to this key. */
  readonly add: (key: string, i: number) => Words
}

const FILLINGS: readonly Filling[] = [
  {name: 'list', add: (key, i) => ['rpush', key, `element:${i}`]},
  {name: 'set', add: (key, i) => ['sadd', key, `member:${i}`]},
  {name: 'stream', add: (key, i) => ['xadd', key, '*', 'field', `value:${i}`]},
  {name: 'sorted set', add: (key, i) => ['zadd', key, String(i), `member:${i}`]},
]

/** All commands in one go. */
function send(server: BenchServer, commands: Iterable<Words>): void {
  const lines: string[] = []
  for (const words of commands) {
    lines.push(`*${words.length}`, ...words.flatMap((word) => [`$${word.length}`, word]))
  }
  const input = `${lines.join('\r\n')}\r\n`
  const {status, stderr} = spawnSync('redis-cli', ['-p', String(server.port), '--pipe'], {input, encoding: 'utf8'})
  if (status !== 0) throw new Error(`${server.name} was not filled: ${stderr}`)
}

function* fill({add}: Filling, perKey: number): Iterable<Words> {
  for (let i = 0; i < ELEMENTS; i++) yield add(`key:${Math.floor(i / perKey)}`, i)
}

async function bytesPerElement(start: () => Promise<BenchServer>, filling: Filling, perKey: number): Promise<number> {
  const server = await start()
  try {
    // What a server takes for having served anybody at all is no element's.
    run(server, ['set', 'key', '__rand_int__'])
    const empty = residentBytes(server.pid)
    send(server, fill(filling, perKey))
    await sleep(SETTLE_MS)
    return (residentBytes(server.pid) - empty) / ELEMENTS
  } finally {
    await server.stop()
  }
}

async function runTypesMemory(filter: string): Promise<void> {
  console.log(`bytes per element, ${ELEMENTS} elements  redis      kv   ratio   bar`)
  for (const filling of FILLINGS.filter(({name}) => name.includes(filter))) {
    for (const perKey of [ELEMENTS, SMALL_KEY]) {
      const redis = await bytesPerElement(() => startRedisLike('redis', 'redis-server'), filling, perKey)
      const kv = await bytesPerElement(() => startKv(), filling, perKey)
      const name = `${filling.name}, ${perKey === ELEMENTS ? 'one key' : `${perKey} a key`}`
      const figures = [redis.toFixed(1).padStart(6), kv.toFixed(1).padStart(7), (kv / redis).toFixed(2).padStart(7)]
      console.log(`${name.padEnd(36)} ${figures.join(' ')}  ${BAR}`)
    }
  }
}

export async function runTypesBench(rounds: number, filter = ''): Promise<void> {
  await runTypesCpu(rounds, filter)
  console.log()
  await runTypesMemory(filter)
}

if (import.meta.main) await runTypesBench(Number(process.argv[2] ?? 5), process.argv[3])
