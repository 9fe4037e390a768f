/**
 * What the main table leaves out about hashes, lists, sets, sorted sets and streams: CPU of reads and pops, and memory
 * for each element.
 */
import {spawnSync} from 'node:child_process'
import {rssBytes} from '../support/process-memory.ts'
import {sleep} from '../support/wait.ts'
import {redisBenchmark} from './processes.ts'
import {withServers} from './server.ts'
import {cpuSection, IN_MEMORY_SETUP, RANDOM, type Case} from './table/cpu.ts'
import {printSections} from './table/table.ts'
import type {PartOptions} from './options.ts'
import type {Program} from './programs.ts'
import type {Section} from './table/row.ts'

const ELEMENTS = 1_000_000
const QUICK_ELEMENTS = 20_000
const SMALL_KEY = 10
const REQUESTS = 96_000
const KEYS = 100_000
/** Until the server has given back the memory that it freed on the way. */
const SETTLE_MS = 3000

/** Adds about as many different elements as there are requests. */
function adding(...command: string[]): NonNullable<Case['prepare']> {
  return (port, requests) => redisBenchmark(port, requests, 200, 1e9, command)
}

const ADD_SCORES = adding('ZADD', 'scores', RANDOM, `member:${RANDOM}`)
const CASES: readonly Case[] = [
  {
    name: 'HGET',
    command: ['HGET', `key:${RANDOM}`, 'field'],
    prepare: (port: number) => redisBenchmark(port, 4 * KEYS, 200, KEYS, ['HSET', `key:${RANDOM}`, 'field', 'value']),
  },
  {name: 'LRANGE of 10', command: ['LRANGE', 'list', '0', '9'], prepare: adding('LPUSH', 'list', `element:${RANDOM}`)},
  {name: 'SPOP', command: ['SPOP', 'set'], prepare: adding('SADD', 'set', `member:${RANDOM}`)},
  {name: 'ZRANGE of 10', command: ['ZRANGE', 'scores', '0', '9'], prepare: ADD_SCORES},
  {name: 'ZPOPMIN', command: ['ZPOPMIN', 'scores'], prepare: ADD_SCORES},
].map((one) => ({...one, wanted: 1, requests: REQUESTS}))

/** For each type, the inline command that adds element `i` to a key. */
const ADDS: Readonly<Record<string, (key: string, i: number) => string>> = {
  list: (key, i) => `RPUSH ${key} element:${i}`,
  set: (key, i) => `SADD ${key} member:${i}`,
  'sorted set': (key, i) => `ZADD ${key} ${i} member:${i}`,
  stream: (key, i) => `XADD ${key} * field value:${i}`,
}

function growthBytes(program: Program, input: string): Promise<number> {
  return withServers(async (start) => {
    const {port, pid, name} = await start(program)
    // What a server needs to serve clients at all belongs to no element.
    redisBenchmark(port, REQUESTS, 16, KEYS, ['SET', 'key', RANDOM])
    const emptyBytes = rssBytes(pid)
    const {status, stderr} = spawnSync('redis-cli', ['-p', `${port}`, '--pipe'], {input, encoding: 'utf8'})
    if (status !== 0) throw new Error(`${name} was not filled: ${stderr}`)
    await sleep(SETTLE_MS)
    return rssBytes(pid) - emptyBytes
  })
}

function memorySection(type: string, perKey: number): Section {
  const shape = perKey === ELEMENTS ? 'one key' : `${perKey} a key`
  const row = {name: `RSS an element, in memory: ${type}, ${shape}`, unit: 'B', wanted: 1}
  return {
    rows: [row],
    async measure(run) {
      const length = run.options.isQuick ? QUICK_ELEMENTS : ELEMENTS
      const input = Array.from({length}, (_, i) => `${ADDS[type]!(`key:${Math.floor(i / perKey)}`, i)}\r\n`).join('')
      const figures: number[] = []
      for (const program of run.programs) figures.push((await growthBytes(program, input)) / length)
      run.report(row, figures)
    },
  }
}

export function runCollections(options: PartOptions): Promise<void> {
  const memory = Object.keys(ADDS).flatMap((type) => [ELEMENTS, SMALL_KEY].map((perKey) => memorySection(type, perKey)))
  return printSections([cpuSection(IN_MEMORY_SETUP, CASES), ...memory], options)
}
