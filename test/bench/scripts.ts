/** Lua scripts beside Redis: BullMQ, and scripts that never end. */
import {Queue, Worker} from 'bullmq'
import {Redis} from 'ioredis'
import {ENDLESS} from '../lua/endless.ts'
import {encodeCommand, withConnection} from '../support/raw-connection.ts'
import {rssBytes} from '../support/process-memory.ts'
import {BOTH_CORES, median} from './processes.ts'
import {kvProgram} from './programs.ts'
import {ask, withRedisAndKv, withServers, type Server} from './server.ts'
import type {PartOptions} from './options.ts'

const ROUNDS = 5
/** V8 has compiled what a queue needs after about 15,000. */
const JOBS = 20_000
const GENERATED = 100_000

/** The servers take turns; the first round warms them up. */
async function compare(
  name: string,
  bar: string,
  servers: readonly Server[],
  rounds: number,
  measure: (server: Server) => Promise<number>,
): Promise<void> {
  const samples = servers.map((): number[] => [])
  for (let round = 0; round <= rounds; round++) {
    for (const [i, server] of servers.entries()) samples[i]!.push(await measure(server))
  }
  const [redis, kv] = samples.map((list) => median(list.slice(1))) as [number, number]
  console.log(
    `${name.padEnd(32)} redis ${redis.toFixed(2)}, kv ${kv.toFixed(2)}, ratio ${(kv / redis).toFixed(2)} (${bar})`,
  )
}

/** Sends `WAIT 1` behind each script that is not in a pipeline, and holds the script's reply until that is answered. */
class WaitingClient extends Redis {
  override sendCommand(...[command, stream]: Parameters<Redis['sendCommand']>): unknown {
    const reply = super.sendCommand(command, stream)
    if (stream || !command.name.startsWith('eval')) return reply
    return Promise.all([reply, this.wait(1, 0)]).then(([own]) => own)
  }
}

/** Returns the jobs a second, from the first that is added to the last that is done. */
export async function runJobs(
  port: number,
  count: number,
  {waitsForReplica = false, db = 0, prefix = '{bench}'} = {},
): Promise<number> {
  const Client = waitsForReplica ? WaitingClient : Redis
  const connect = (): Redis => new Client({host: '127.0.0.1', port, db, maxRetriesPerRequest: null})
  const [adding, working] = [connect(), connect()]
  const queue = new Queue('jobs', {connection: adding, prefix})
  const worker = new Worker('jobs', async () => 'done', {connection: working, prefix, concurrency: 50})
  await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()])
  let left = count
  const done = new Promise((resolve, reject) =>
    worker.on('completed', () => --left === 0 && resolve(null)).on('error', reject),
  )
  const began = performance.now()
  for (let added = 0; added < count; added += 100) {
    await queue.addBulk(
      Array.from({length: Math.min(100, count - added)}, (_, i) => ({name: 'mail', data: {to: added + i}})),
    )
    if (waitsForReplica) await adding.wait(1, 0)
  }
  await done
  const tookMs = performance.now() - began
  await Promise.all([worker.close(), queue.close()])
  for (const client of [adding, working]) client.disconnect()
  return (count * 1000) / tookMs
}

/** How long the scripts take, and the longest that another client waits meanwhile; ms. */
function stall(port: number, sources: readonly string[]): Promise<[number, number]> {
  return withConnection(port, (hog) =>
    withConnection(port, async (other) => {
      const state = {tookMs: 0, longestMs: 0}
      const requests = Buffer.concat(sources.map((source) => encodeCommand(['EVAL', source, 1, 'k'])))
      const began = performance.now()
      hog.write(requests)
      void hog.replies(sources.length).then(() => (state.tookMs = performance.now() - began))
      while (state.tookMs === 0) {
        const asked = performance.now()
        await other.call('GET', 'other')
        state.longestMs = Math.max(state.longestMs, performance.now() - asked)
      }
      return [state.tookMs, state.longestMs]
    }),
  )
}

async function limits({port, pid}: Server, rounds: number): Promise<void> {
  const show = async (name: string, sources: readonly string[], times: number): Promise<void> => {
    const samples: [number, number][] = []
    while (samples.length < times) samples.push(await stall(port, sources))
    const [took, waited] = [0, 1]
      .map((i) => samples.map((sample) => sample[i]!))
      .map((ms) => `${median(ms).toFixed(0)} (worst ${Math.max(...ms).toFixed(0)})`)
    console.log(`${name.padEnd(32)} ends after ${took} ms, others wait ${waited} ms, RSS ${rssBytes(pid) >> 20} MB`)
  }
  await ask(port, 'CONFIG', 'SET', 'script-time-limit', '200')
  for (const [name, [source]] of Object.entries(ENDLESS)) await show(name, [source], rounds)
  await show('50 loops in one pipeline', Array<string>(50).fill('while true do end'), 1)
  await show(
    `${GENERATED} different scripts`,
    Array.from({length: GENERATED}, (_, i) => `return redis.call('strlen', KEYS[1]) + ${i}`),
    1,
  )
}

export function runQueue({rounds = ROUNDS}: PartOptions): Promise<void> {
  return withRedisAndKv((servers) =>
    compare('bullmq, jobs a second', '>= 0.8', servers, rounds, ({port}) => runJobs(port, JOBS)),
  )
}

export function runLimits({rounds = ROUNDS}: PartOptions): Promise<void> {
  // Both cores, as in production: V8 compiles and collects on threads of its own.
  return withServers(async (start) => limits(await start(kvProgram(), {cores: BOTH_CORES}), rounds))
}
