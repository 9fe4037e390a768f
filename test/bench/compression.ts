/** What the compression of values saves and what it costs, with values that resemble an application's. */
import {Prng} from '../../src/base/prng.ts'
import {rssBytes} from '../support/process-memory.ts'
import {encodeCommand, withConnection} from '../support/raw-connection.ts'
import {sleep, waitFor} from '../support/wait.ts'
import {bulkLoad, keysUpTo} from './bulk-load.ts'
import {cpuUs, onLoadCore, redisBenchmark} from './processes.ts'
import {kvProgram, programsOf} from './programs.ts'
import {figure, machineLine, printTable, type Cell} from './report.ts'
import {ask, withServers, type Server} from './server.ts'
import {prose, REAL_VALUES} from './table/real-values.ts'
import {keyOf} from './table/values.ts'
import {compare} from './ways.ts'
import {zipf} from './zipf.ts'
import type {PartOptions} from './options.ts'

const SETTLE_MS = 60_000
const CACHE_LIMIT = '16mb'
const CACHE_KEYS = 200_000
const BATCH = 200

const load = (server: Server, kind: string, keys: number, name = keyOf): Promise<void> =>
  bulkLoad(server.port, REAL_VALUES[kind]!(), keysUpTo(keys, name))

/** The growth of each server's RSS a minute after the last write, and the CPU that kv used in that minute. */
function memoryRow(options: PartOptions, kind: string, keys: number): Promise<Cell[]> {
  return withServers(async (start) => {
    const servers = await Promise.all(programsOf(options).map((program) => start(program)))
    const empty = servers.map(({pid}) => rssBytes(pid))
    const kv = servers.find(({name}) => name === 'kv')!
    await onLoadCore(() => load(kv, kind, keys))
    const [settled, loadedUs] = [sleep(SETTLE_MS), cpuUs(kv.pid)]
    for (const other of servers) if (other !== kv) await onLoadCore(() => load(other, kind, keys))
    await settled
    const bytes = servers.map(({pid}, i) => (rssBytes(pid) - empty[i]!) / keys)
    const best = Math.min(...bytes.filter((_, i) => !servers[i]!.program.isKv))
    return [kind, ...bytes, figure(bytes[servers.indexOf(kv)]! / best), (cpuUs(kv.pid) - loadedUs) / keys]
  })
}

export async function runMemory(options: PartOptions): Promise<void> {
  const {isQuick, keys = isQuick ? 100_000 : 1_000_000, only} = options
  const programs = programsOf(options)
  const rows: Cell[][] = []
  for (const kind of Object.keys(REAL_VALUES)) if (only.test(kind)) rows.push(await memoryRow(options, kind, keys))
  const titles = ['values', ...programs.map(({name}) => name), 'kv / better peer', 'CPU us a key']
  printTable(`RSS in bytes a key, ${figure(keys)} keys. ${machineLine(programs)}`, titles, rows)
}

export function runCpu({isQuick, rounds = 5, kv}: PartOptions): Promise<void> {
  const [coldKeys, hotKeys, requests] = [isQuick ? 100_000 : 400_000, 1_000, isQuick ? 50_000 : 400_000]
  return withServers(async (start) => {
    const servers = [await start(kvProgram(kv)), await start(kvProgram(kv))] as const
    await ask(servers[0].port, 'CONFIG', 'SET', 'compress-values', 'no')
    const ways = servers.map(({name, port, pid}) => ({name, port, pids: [pid]}))
    const row = (name: string, count: number, keys: number, command: readonly string[]): Cell[] => [
      name,
      ...compare(ways, rounds, ({port, pids: [pid]}) => {
        const beganUs = cpuUs(pid!)
        redisBenchmark(port, count, 16, keys, command)
        return (cpuUs(pid!) - beganUs) / count
      }),
    ]
    // These are the names that redis-benchmark makes.
    const coldKey = (index: number): string => `cold:${String(index).padStart(12, '0')}`
    for (const server of servers) await load(server, 'prose of 1 KB', coldKeys, coldKey)
    const isCompressed = async (): Promise<boolean> =>
      Number(/kv_compressed_values:(\d+)/.exec(await ask(servers[1].port, 'INFO', 'memory'))![1]) > 0.95 * coldKeys
    await waitFor('the values are compressed', isCompressed, {timeoutMs: 2 * SETTLE_MS})
    const rows = [
      row('GET of cold keys', coldKeys / 8, coldKeys, ['GET', 'cold:__rand_int__']),
      row('SET of hot keys', requests, hotKeys, ['SET', 'hot:__rand_int__', prose(1_000)()]),
      row('GET of hot keys', requests, hotKeys, ['GET', 'hot:__rand_int__']),
    ]
    printTable('CPU us a request, prose of 1 KB, -P 16', ['', 'without compression', 'with'], rows)
  })
}

/** Reads keys by their popularity, and sets those that are missing. The first half warms the cache. */
function hitRate(server: Server, reads: number): Promise<number> {
  const [nextKey, nextValue] = [zipf(CACHE_KEYS, new Prng(1)), prose(1_000)]
  return withConnection(server.port, async (connection) => {
    await connection.call('CONFIG', 'SET', 'maxmemory', CACHE_LIMIT, 'maxmemory-policy', 'allkeys-lru')
    let hits = 0
    for (let done = 0; done < reads; done += BATCH) {
      const keys = Array.from({length: BATCH}, () => keyOf(nextKey()))
      connection.write(Buffer.concat(keys.map((key) => encodeCommand(['GET', key]))))
      const values = await connection.replies(BATCH)
      const missing = keys.filter((_, i) => String(values[i]) === '$-1\r\n')
      connection.write(Buffer.concat(missing.map((key) => encodeCommand(['SET', key, nextValue()]))))
      await connection.replies(missing.length)
      if (done >= reads / 2) hits += BATCH - missing.length
      // LRU measures time in seconds, so all servers need the same pace.
      await sleep(10)
    }
    return (200 * hits) / reads
  })
}

export function runCache(options: PartOptions): Promise<void> {
  return withServers(async (start) => {
    const servers = await Promise.all(programsOf(options).map((program) => start(program)))
    const rates = await Promise.all(servers.map((server) => hitRate(server, options.isQuick ? 100_000 : 300_000)))
    const rows = servers.map(({name}, i) => [name, rates[i]!])
    printTable(`An LRU cache of ${CACHE_LIMIT}, prose of 1 KB`, ['', 'hits, %'], rows)
  })
}
