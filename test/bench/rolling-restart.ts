/**
 * The manual's rolling restart of three nearly full nodes under writes: how long it takes, what the nodes send, and
 * what it costs clients. Half of the data is in database 0 and half in cluster keys. A version without `--on-stop` gets
 * a plain stop.
 */
import {randomBytes} from 'node:crypto'
import {mkdtempSync, rmSync} from 'node:fs'
import {tmpdir} from 'node:os'
import {join} from 'node:path'
import {setTimeout as sleep} from 'node:timers/promises'
import {parseState, type ClusterState} from '../../src/tools/cluster/cluster-state.ts'
import {connect, type KvClient} from '../../src/client/index.ts'
import {startChild, type Child} from '../support/child.ts'
import {freePort} from '../support/ports.ts'
import {waitFor} from '../support/wait.ts'
import {sum} from './processes.ts'
import {kvProgram, outputOf, type Program} from './programs.ts'
import {printTable} from './report.ts'
import {callOnce} from '../support/raw-connection.ts'
import {STARTED} from '../support/cluster.ts'
import type {PartOptions} from './options.ts'

const NODES = [0, 1, 2]
const VALUE = randomBytes(1_000)
const FULL_SHARE = 0.8
const WRITES_A_SECOND = 2_000
const COUNTERS = 2_000
const BATCH = 500
const FAILURES_SHOWN = 10
const WAIT = {timeoutMs: 600_000, intervalMs: 50}

export async function runRollingRestart(options: PartOptions): Promise<void> {
  const {isQuick, before, bytes = isQuick ? 40e6 : 2e9} = options
  const programs = [kvProgram(), ...(before === undefined ? [] : [kvProgram(before, 'before')])]
  const columns: Record<string, number>[] = []
  for (const program of programs) {
    const trio = new Trio(program, await Promise.all(NODES.map(() => Promise.all([freePort(), freePort()]))))
    columns.push(await measure(trio, bytes).finally(() => trio.end()))
  }
  const rows = Object.keys(columns[0]!).map((name) => [name, ...columns.map((column) => column[name]!)])
  printTable('A rolling restart', ['', ...programs.map(({version}) => version)], rows)
}

async function measure(trio: Trio, bytes: number): Promise<Record<string, number>> {
  for (const i of NODES) await trio.start(i)
  await trio.untilWell()
  const addresses = NODES.map((i) => trio.address(i))
  const clients = await Promise.all([connect(addresses), connect(addresses, {db: 0})])
  const keys = Math.ceil(bytes / 2 / VALUE.length / BATCH) * BATCH
  for (let first = 0; first < keys; first += BATCH) await inBatch(clients, first, (one, key) => one.set(key, VALUE))
  await trio.untilWell()
  const limit = Math.ceil(Math.max(...(await trio.figures('used_memory'))) / FULL_SHARE)
  await trio.kv('config', 'set', 'maxmemory-policy', 'allkeys-lru')
  await trio.kv('config', 'set', 'maxmemory', `${limit}`)

  const load = new Load(clients)
  const beganMs = performance.now()
  const handoversMs: number[] = []
  let sentBytes = -sum(await trio.figures('kv_peer_received_bytes'))
  for (const i of NODES) {
    sentBytes += (await trio.figures('kv_peer_received_bytes'))[i]!
    handoversMs.push(await trio.stop(i))
    await trio.start(i)
    await trio.untilWell()
  }
  const seconds = (performance.now() - beganMs) / 1_000
  sentBytes += sum(await trio.figures('kv_peer_received_bytes'))
  const lostWrites = await load.end()
  let found = 0
  for (let first = 0; first < keys; first += BATCH)
    found += sum(await inBatch(clients, first, async (one, key) => Number(await one.send(['EXISTS', key]))))
  await Promise.all(clients.map((client) => client.close()))
  return {
    'all three restarts, s': seconds,
    'longest handover, s': Math.max(...handoversMs) / 1_000,
    'sent between nodes, MB': sentBytes / 1e6,
    'the same, % of the data': (100 * sentBytes) / bytes,
    'keys lost or evicted': 2 * keys - found,
    'writes acknowledged': load.acknowledged,
    'writes failed': load.failed,
    'acknowledged writes lost': lostWrites,
  }
}

function inBatch<T>(clients: KvClient[], first: number, use: (one: KvClient, key: string) => Promise<T>): Promise<T[]> {
  return Promise.all(clients.flatMap((one) => Array.from({length: BATCH}, (_, i) => use(one, `key:${first + i}`))))
}

/** Increments counters at a fixed rate, with both clients in turn. */
class Load {
  acknowledged = 0
  failed = 0
  readonly #clients: readonly KvClient[]
  readonly #timer: NodeJS.Timeout
  #sent = 0

  constructor(clients: readonly KvClient[]) {
    const beganMs = performance.now()
    this.#clients = clients
    this.#timer = setInterval(() => {
      while (this.#sent < ((performance.now() - beganMs) * WRITES_A_SECOND) / 1_000) {
        const [client, key] = this.#counter(this.#sent++)
        client.increment(key).then(
          () => this.acknowledged++,
          (error: Error) => this.#fail(error),
        )
      }
    }, 10)
  }

  #fail({message}: Error): void {
    if (this.failed++ < FAILURES_SHOWN) console.log(`a write failed: ${message}`)
  }

  /** Returns how many acknowledged increments are missing. */
  async end(): Promise<number> {
    clearInterval(this.#timer)
    await waitFor('all writes are answered', () => this.acknowledged + this.failed === this.#sent, WAIT)
    const counters = Array.from({length: COUNTERS}, (_, i) => this.#counter(i))
    const counts = await Promise.all(counters.map(async ([client, key]) => Number(await client.get(key))))
    return Math.max(0, this.acknowledged - sum(counts))
  }

  #counter(n: number): [KvClient, string] {
    return [this.#clients[n % 2]!, `counter:${n % COUNTERS}`]
  }
}

class Trio {
  readonly #program: Program
  /** By node: its cluster port and its standalone port. */
  readonly #ports: readonly (readonly [number, number])[]
  readonly #dir = mkdtempSync(join(tmpdir(), 'kv-rolling-'))
  readonly #children: Child[] = []

  constructor(program: Program, ports: readonly (readonly [number, number])[]) {
    this.#program = program
    this.#ports = ports
  }

  address(i: number): string {
    return `127.0.0.1:${this.#ports[i]![0]}`
  }

  async start(i: number): Promise<void> {
    const {path} = this.#program
    const [port, standalonePort] = this.#ports[i]!
    const own = ['--port', `${port}`, '--standalone-port', `${standalonePort}`, '--data-dir', join(this.#dir, `${i}`)]
    const seed = this.#children.length === 0 ? [] : ['--join', this.address(i === 0 ? 1 : 0)]
    const mode = outputOf(path, 'node', 'start', '--help').includes('--on-stop') ? ['--on-stop', 'restart'] : []
    const child = (this.#children[i] = startChild(path, ['node', 'start', ...own, ...seed, ...mode]))
    await waitFor(`node ${i} serves`, () => STARTED.test(child.stderr()), WAIT)
  }

  /** Returns the ms until the node was master of no bucket. */
  async stop(i: number): Promise<number> {
    const beganMs = performance.now()
    this.#children[i]!.process.kill('SIGTERM')
    const isRelieved = async (): Promise<boolean> => {
      const {members} = await this.#state((i + 1) % NODES.length)
      return !members.some(({port, masters}) => port === this.#ports[i]![0] && masters > 0)
    }
    await waitFor(`node ${i} has no masters`, isRelieved, WAIT)
    const handoverMs = performance.now() - beganMs
    await this.#children[i]!.exited
    return handoverMs
  }

  async untilWell(): Promise<void> {
    for (let calm = 0; calm < 2; await sleep(250)) {
      const {members, isBalancing, moves, underReplicated} = await this.#state(0)
      const isBack = members.filter(({isDown, isReturning}) => !isDown && !isReturning).length === NODES.length
      calm = isBack && !isBalancing && moves.length === 0 && underReplicated === '' ? calm + 1 : 0
    }
  }

  async kv(...args: string[]): Promise<void> {
    const child = startChild(this.#program.path, [...args, '--node', this.address(0)])
    if ((await child.exited) !== 0) throw new Error(`kv ${args.join(' ')} failed: ${child.stderr()}`)
  }

  /** A field of INFO, by node. */
  async figures(name: string): Promise<number[]> {
    const infos = await Promise.all(this.#ports.map(([port]) => callOnce(port, 'INFO', 'everything')))
    return infos.map((info) => Number(new RegExp(`^${name}:(\\d+)`, 'm').exec(info)![1]))
  }

  async end(): Promise<void> {
    for (const child of this.#children) child.process.kill('SIGKILL')
    await Promise.all(this.#children.map((child) => child.exited))
    rmSync(this.#dir, {recursive: true, force: true})
  }

  async #state(i: number): Promise<ClusterState> {
    const text = await callOnce(this.#ports[i]![0], 'CLUSTER', 'STATE')
    return parseState(text.slice(text.indexOf('{')), {host: '127.0.0.1', port: this.#ports[i]![0]})
  }
}
