/**
 * How long a node takes until it serves again what is on its disk, beside redis-server with its append-only file: `npm run bench:restart [-- keys [rounds]]`. Both
 * are killed when all keys are acknowledged, then started in turn on one core.
 */
import {spawn, type ChildProcess} from 'node:child_process'
import {once} from 'node:events'
import {mkdtempSync, rmSync} from 'node:fs'
import {connect} from 'node:net'
import {tmpdir} from 'node:os'
import {join} from 'node:path'
import freshBuild from '../support/runner/fresh-build.ts'
import {withConnection} from '../support/raw-connection.ts'
import {sleep, waitFor} from '../support/wait.ts'
import {machineLine} from './cluster/report.ts'
import {cpuUs, freePort, median, residentBytes, SERVER_CORE} from './processes.ts'

const KEYS = Number(process.argv[2] ?? 5_000_000)
const ROUNDS = Number(process.argv[3] ?? 3)
const VALUE = 'x'.repeat(100)
const BATCH = 10_000
/** Until what was acknowledged last is on the disk, and buffers are given back. */
const SETTLE_MS = 3_000
const PATIENCE = {timeoutMs: 600_000}

const keyOf = (i: number): string => `key:${String(i).padStart(8, '0')}`

interface Server {
  readonly name: string
  readonly port: number
  readonly dir: string
  readonly args: readonly string[]
  readonly seconds: number[]
  readonly cpuSeconds: number[]
  /** Resident bytes: empty, filled, and after each restart. */
  readonly bytes: number[]
}

async function makeServer(name: 'kv' | 'redis'): Promise<Server> {
  const dir = mkdtempSync(join(tmpdir(), 'kv-bench-'))
  const port = await freePort()
  const own = [process.execPath, join(import.meta.dirname, 'kv-server.ts'), String(port), dir, 'everysec']
  const redis = ['redis-server', '--port', String(port), '--dir', dir, '--save', '', '--appendonly', 'yes']
  return {name, port, dir, args: name === 'kv' ? own : redis, seconds: [], cpuSeconds: [], bytes: []}
}

async function fill(port: number): Promise<void> {
  const socket = connect(port, '127.0.0.1')
  await once(socket, 'connect')
  let answered = 0
  socket.on('data', (bytes) => (answered += bytes.length))
  for (let from = 0; from < KEYS; from += BATCH) {
    let text = ''
    for (let i = from; i < Math.min(KEYS, from + BATCH); i++) {
      text += `*3\r\n$3\r\nSET\r\n$12\r\n${keyOf(i)}\r\n$100\r\n${VALUE}\r\n`
    }
    if (!socket.write(text)) await once(socket, 'drain')
  }
  await waitFor('all is acknowledged', () => answered === KEYS * '+OK\r\n'.length, PATIENCE)
  socket.destroy()
}

/** Null: nobody answers there. */
function ask(port: number, ...args: readonly string[]): Promise<string | null> {
  return withConnection(port, (client) => client.call(...args)).catch(() => null)
}

async function start({args, port}: Server): Promise<ChildProcess> {
  const child = spawn('taskset', ['-c', SERVER_CORE, ...args], {stdio: 'ignore'})
  await waitFor('it takes writes', async () => (await ask(port, 'SET', 'first', '1')) === '+OK\r\n', PATIENCE)
  return child
}

freshBuild()
const servers = [await makeServer('kv'), await makeServer('redis')]
try {
  console.log(machineLine())
  for (let round = 0; round <= ROUNDS; round++) {
    for (const server of servers) {
      const startedMs = performance.now()
      const child = await start(server)
      if (round === 0) {
        server.bytes.push(residentBytes(child.pid!))
        await fill(server.port)
      } else {
        server.seconds.push((performance.now() - startedMs) / 1000)
        server.cpuSeconds.push(cpuUs(child.pid!) / 1e6)
        const last = await ask(server.port, 'GET', keyOf(KEYS - 1))
        if (!last?.includes(VALUE)) throw new Error(`${server.name} has lost what it acknowledged`)
      }
      await sleep(SETTLE_MS)
      server.bytes.push(residentBytes(child.pid!))
      child.kill('SIGKILL')
      await once(child, 'exit')
    }
  }
  for (const {name, seconds, cpuSeconds, bytes} of servers) {
    const [wall, cpu] = [median(seconds).toFixed(1), median(cpuSeconds).toFixed(1)]
    console.log(`${name.padEnd(6)} ${KEYS} keys are served after ${wall} s, CPU ${cpu} s`)
    const [before, after] = [bytes[1]!, median(bytes.slice(2))].map((all) => ((all - bytes[0]!) / KEYS).toFixed(0))
    console.log(`${name.padEnd(6)} resident bytes per key: ${before} before, ${after} after a restart`)
  }
} finally {
  for (const {dir} of servers) rmSync(dir, {recursive: true, force: true})
}
