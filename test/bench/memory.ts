/**
 * Memory per key as shipped: `node test/bench/memory.ts`. Resident bytes with 1 M keys above resident bytes when empty. kv writes its log and the
 * others their append-only file, all with `everysec`. VALKEY_SERVER names a valkey-server to measure too.
 */
import {execFileSync} from 'node:child_process'
import {setTimeout as sleep} from 'node:timers/promises'
import {residentBytes, startKv, startRedisLike, type BenchServer} from './processes.ts'

const KEYS = 1_000_000
const KEYS_PER_PIPE = 100_000
const SETTLE_MS = 3_000
const VALUE = 'x'.repeat(100)
const FIELDS = Array.from({length: 8}, (_, i) => `field${i} value-of-field-${i}`).join(' ')

const SHAPES: Readonly<Record<string, (i: number) => string>> = {
  'strings of 100 bytes': (i) => `SET key:${i} ${VALUE}\r\n`,
  'hashes of 8 short fields': (i) => `HSET key:${i} ${FIELDS}\r\n`,
}

async function bytesPerKey(server: BenchServer, request: (i: number) => string): Promise<number> {
  try {
    await sleep(SETTLE_MS)
    const empty = residentBytes(server.pid)
    for (let from = 0; from < KEYS; from += KEYS_PER_PIPE) {
      const input = Array.from({length: KEYS_PER_PIPE}, (_, i) => request(from + i)).join('')
      execFileSync('redis-cli', ['-p', String(server.port), '--pipe'], {input})
    }
    await sleep(SETTLE_MS)
    return (residentBytes(server.pid) - empty) / KEYS
  } finally {
    await server.stop()
  }
}

export async function runMemoryBench(): Promise<void> {
  const valkey = process.env['VALKEY_SERVER']
  const peers = {redis: 'redis-server', ...(valkey && {valkey})}
  console.log(`resident bytes per key above empty, ${KEYS} keys, with the log`)
  for (const [shape, request] of Object.entries(SHAPES)) {
    const kv = await bytesPerKey(await startKv('kv', undefined, 'everysec'), request)
    for (const [name, program] of Object.entries(peers)) {
      const peer = await bytesPerKey(await startRedisLike(name, program, 'everysec'), request)
      console.log(
        `${shape.padEnd(26)} kv ${kv.toFixed(0)}  ${name} ${peer.toFixed(0)}  ratio ${(kv / peer).toFixed(2)}`,
      )
    }
  }
}

if (import.meta.main) await runMemoryBench()
