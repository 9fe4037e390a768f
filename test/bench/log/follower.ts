/**
 * Valkey takes writes at a steady rate. A replica of its own follows it, or `kv migrate start` does. All processes
 * share both cores.
 */
import {once} from 'node:events'
import {connect} from 'node:net'
import {setTimeout as sleep} from 'node:timers/promises'
import {startChild} from '../../support/child.ts'
import {encodeCommand} from '../../support/raw-connection.ts'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'
import {BOTH_CORES, cpuUs, median, sum} from '../processes.ts'
import {kvProgram, requirePeer} from '../programs.ts'
import {figure, printTable} from '../report.ts'
import {PATIENCE, ask, withServers, type Server} from '../server.ts'
import {Values, keyOf} from '../table/values.ts'
import type {FollowState} from '../../../src/protocol/migration.ts'
import type {PartOptions} from '../options.ts'

const WRITES_PER_SECOND = 100_000
const BATCH_WRITES = 1_000
/** They are sent in turn, and each has other keys. */
const BATCHES = 200
const SAMPLE_MS = 250
const ON_DISK = {hasLog: true, cores: BOTH_CORES}

interface Copy {
  readonly pids: readonly number[]
  /** The offset of the source's stream up to which it has applied all writes. */
  applied(): Promise<number>
  stop?(): Promise<unknown>
}

type StartCopy = (source: Server, start: typeof Server.start) => Promise<Copy>

async function offsetIn(port: number, field: string): Promise<number> {
  return Number(new RegExp(`${field}:(\\d+)`).exec(await ask(port, 'INFO', 'replication'))?.[1])
}

const startReplica: StartCopy = async (source, start) => {
  const {port, pid} = await start(source.program, {...ON_DISK, flags: ['--replicaof', '127.0.0.1', `${source.port}`]})
  await waitFor('it is in sync', async () => (await ask(port, 'INFO')).includes('master_link_status:up'), PATIENCE)
  return {pids: [pid], applied: () => offsetIn(port, 'slave_repl_offset')}
}

const startFollower =
  (nodeCount: number): StartCopy =>
  async (source, start) => {
    const nodes = [await start(kvProgram(), ON_DISK)]
    const {clusterPort, program} = nodes[0]!
    const address = `127.0.0.1:${clusterPort}`
    while (nodes.length < nodeCount) nodes.push(await start(program, {...ON_DISK, flags: ['--join', address]}))
    const kv = (...words: string[]) => startChild(program.path, [...words, '--node', address])
    if (nodeCount > 1) await kv('cluster', 'check', '--wait').exited
    const folder = tempDir('follower')
    const follower = kv('migrate', 'start', `redis://127.0.0.1:${source.port}`, '--dir', folder.path)
    if ((await kv('migrate', 'status', '--wait').exited) !== 0) throw new Error(follower.stderr())
    return {
      pids: [follower.pid, ...nodes.map(({pid}) => pid)],
      applied: async () => {
        const {report} = JSON.parse((await ask(clusterPort, 'KVFOLLOW', 'STATE')).split('\r\n')[1]!) as FollowState
        if (!report || report.failure !== undefined) throw new Error(follower.stderr())
        return report.shards[0]!.applied
      },
      stop: () => follower.stop().finally(() => folder.remove()),
    }
  }

/** Half are SETs of 100 B, a quarter INCRs and a quarter HSETs. */
function makeBatches(): Buffer[] {
  const values = new Values()
  const writeOf = (i: number): (string | number | Uint8Array)[] => {
    if (i % 2 === 0) return ['SET', keyOf(i), values.token(100)]
    return i % 4 === 1 ? ['INCR', keyOf(i)] : ['HSET', keyOf(i), 'seen', i]
  }
  return Array.from({length: BATCHES}, (_, batch) =>
    Buffer.concat(Array.from({length: BATCH_WRITES}, (_, i) => encodeCommand(writeOf(batch * BATCH_WRITES + i)))),
  )
}

/** Resolves when the source has executed them all. Returns their number. */
async function writeSteadily(port: number, seconds: number, batches: readonly Buffer[]): Promise<number> {
  const socket = connect(port, '127.0.0.1').resume()
  const [beganMs, count] = [performance.now(), (seconds * WRITES_PER_SECOND) / BATCH_WRITES]
  for (let i = 0; i < count; i++) {
    const earlyMs = beganMs + (1000 * seconds * i) / count - performance.now()
    if (earlyMs > 0) await sleep(earlyMs)
    if (!socket.write(batches[i % batches.length]!)) await once(socket, 'drain')
  }
  await once(socket.end('QUIT\r\n'), 'close')
  return count * BATCH_WRITES
}

async function measure(source: Server, copy: Copy, seconds: number): Promise<number[]> {
  const [batches, lags] = [makeBatches(), [] as number[]]
  const end = (): Promise<number> => offsetIn(source.port, 'master_repl_offset')
  const [firstOffset, firstCpuUs, beganMs] = [await end(), copy.pids.map(cpuUs), performance.now()]
  const writing = writeSteadily(source.port, seconds, batches)
  while ((await Promise.race([writing, sleep(SAMPLE_MS, null)])) === null) {
    const applied = await copy.applied()
    lags.push((await end()) - applied)
  }
  const [writes, tookMs, lastOffset] = [await writing, performance.now() - beganMs, await end()]
  await waitFor('it has applied all', async () => (await copy.applied()) >= lastOffset, PATIENCE)
  const msOf = (bytes: number): number => (bytes * tookMs) / (lastOffset - firstOffset)
  const lateMs = performance.now() - beganMs - tookMs
  const costs = copy.pids.map((pid, i) => (cpuUs(pid) - firstCpuUs[i]!) / writes)
  return [(1000 * writes) / tookMs, msOf(median(lags)), msOf(Math.max(...lags)), lateMs, Math.max(...costs), sum(costs)]
}

export async function runFollower({isQuick, only}: PartOptions): Promise<void> {
  const seconds = isQuick ? 1 : 30
  const ways = Object.entries({
    'a replica of Valkey': startReplica,
    'the follower and one node': startFollower(1),
    'the follower and three nodes': startFollower(3),
  }).filter(([name], i) => i === 0 || only.test(name))
  const rows: number[][] = []
  for (const [, startCopy] of ways) {
    await withServers(async (start) => {
      const source = await start(requirePeer('Valkey'), {cores: BOTH_CORES, flags: ['--repl-diskless-sync-delay', '0']})
      const copy = await startCopy(source, start)
      rows.push(await measure(source, copy, seconds).finally(() => copy.stop?.()))
    })
  }
  printTable(
    `Following Valkey for ${seconds} s, each with its journal`,
    ['', 'writes a second', 'median lag, ms', 'largest', 'at the end', 'µs a write: busiest process', 'all', 'ratio'],
    ways.map(([name], i) => [name, ...[...rows[i]!, rows[i]!.at(-1)! / rows[0]!.at(-1)!].map((one) => figure(one))]),
  )
}
