/**
 * A throwaway cluster for trying kv. It is that of `kv start`, except that a killed node stays dead, to show that the
 * others lose nothing. When the last one is killed, as in a power cut, all are restarted from their disks.
 */
import {rm} from 'node:fs/promises'
import {createRequire} from 'node:module'
import {join} from 'node:path'
import {formatAddress, type Address} from '../../base/address.ts'
import {DEFAULT_PORT, REDIS_PORT} from '../../constants.ts'
import {tryPort} from '../../node/listen.ts'
import {SILENT_LOG} from '../../node/log.ts'
import {DEFAULTS} from '../../settings/table.ts'
import {makeScratchDir} from '../../supervisor/folders.ts'
import {ClusterLink} from '../../tools/cluster/cluster-link.ts'
import {shortId} from '../../tools/cluster/cluster-state.ts'
import {untilState} from '../../tools/cluster/wait.ts'
import {shellAddress} from '../../tools/text/shell-quote.ts'
import {RDB_PROGRAM} from '../../tools/transfer/rdb-program.ts'
import {LocalCluster, type Fate, type LocalHooks, type LocalProcess} from '../start/local-cluster.ts'
import {freeOf, seatsOf, type Blueprint} from '../start/seats.ts'
import {addDemoIndex} from './demo-index.ts'
import type {ClusterState} from '../../tools/cluster/cluster-state.ts'

const HOST = '127.0.0.1'
const LOG_BYTES = 1024 ** 3
/** How long restarted nodes may take to serve all buckets. */
const REVIVAL_MS = 30_000

export interface DemoOptions {
  /** The first node's port, which must be free. If undefined, the default port is used if it is free. */
  readonly port: number | undefined
  /** The first node's standalone port; the others count up from it. If one is 0 or taken, a free port is used. */
  readonly standalonePort: number
  /** The same for the sentinel ports. */
  readonly sentinelPort: number
  readonly nodes: number
  readonly replicas: number
  readonly hasLogNode: boolean
  /** Aborts the start, and stops the processes that are already running. */
  readonly signal: AbortSignal
  onProgress(text: string): void
  /** Gets a sentence about a port or a node. */
  tell(line: string): void
}

export interface DemoNode {
  readonly name: string
  readonly address: string
  /** A data-log node has none. */
  readonly standalonePort?: number | undefined
  readonly sentinelPort?: number | undefined
  readonly nodeId: string
  readonly pid: number
  /** Buckets of which it is the master. */
  readonly bucketCount: number
}

export interface DemoFacts {
  readonly nodes: readonly DemoNode[]
  /** The first node's standalone port. */
  readonly url: string
  readonly proxyUrl: string
  readonly readyMs: number
  readonly logDir?: string
}

export class Demo {
  readonly #options: DemoOptions
  #cluster!: LocalCluster
  /** The killed nodes wait for this. */
  #lights = Promise.withResolvers<void>()
  /** When the last node was killed. Null while one is running. */
  #darkSinceMs: number | null = null

  constructor(options: DemoOptions) {
    this.#options = options
  }

  /** Resolves when all processes have ended, and the data is deleted. */
  get ended(): Promise<unknown> {
    return this.#cluster.stopped
  }

  stop(): void {
    this.#cluster.stop('the end of the demo')
  }

  /** Resolves when every bucket has all its copies. Errors: those of `LocalCluster.start`. */
  async start(): Promise<DemoFacts> {
    const options = this.#options
    const beganMs = performance.now()
    if (options.port !== undefined) await tryPort(HOST, options.port)
    const scratchDir = await makeScratchDir('kv-demo-')
    const hooks: LocalHooks = {
      onProgress: (text) => options.onProgress(text),
      onEnded: (process, fate, reason) => this.#onEnded(process, fate, reason),
      onRestarted: () => void this.#onRestarted(),
      beforeRestart: () => this.#lights.promise,
    }
    try {
      const blueprint = await blueprintOf(options, scratchDir)
      const surroundings = {logLevel: 'error', isJson: false, scratchDir} as const
      this.#cluster = new LocalCluster(blueprint, await seatsOf(blueprint, SILENT_LOG), surroundings, hooks, SILENT_LOG)
      await this.#cluster.start(options.signal)
      this.#tellOfPorts(blueprint)
      await addDemoIndex(this.#cluster.address)
      return {...this.#factsOf(await this.#whenServed()), readyMs: Math.round(performance.now() - beganMs)}
    } catch (error) {
      this.#cluster?.stop('a failed start')
      await this.#cluster?.stopped
      await rm(scratchDir, {recursive: true, force: true})
      throw error
    }
  }

  get #nodes(): LocalProcess[] {
    return this.#cluster.processes.filter(({kind}) => kind === 'node')
  }

  #factsOf({members}: ClusterState): Omit<DemoFacts, 'readyMs'> {
    const processes = this.#cluster.processes.filter(({kind}) => kind !== 'proxy')
    const nodes = processes.map(({kind, address, standalonePort, sentinelPort, nodeId, pid}, i) => ({
      ...{name: kind === 'log' ? 'log' : `n${i + 1}`, address: formatAddress(address), standalonePort, sentinelPort},
      ...{nodeId: nodeId!, pid, bucketCount: members.find(({id}) => id === nodeId)?.masters ?? 0},
    }))
    const urlOf = (port: number): string => `redis://${HOST}:${port}/0`
    const logDir = processes.find(({kind}) => kind === 'log')?.folder
    const urls = {url: urlOf(nodes[0]!.standalonePort!), proxyUrl: urlOf(this.#cluster.address.port)}
    return {nodes, ...urls, ...(logDir !== undefined && {logDir})}
  }

  #tellOfPorts(blueprint: Blueprint): void {
    const taken = this.#nodes.flatMap(({address, standalonePort, sentinelPort}, i) => {
      const wanted = Object.values(blueprint.portsOf(i)) as number[]
      return wanted.filter((port) => ![0, address.port, standalonePort, sentinelPort].includes(port))
    })
    for (const port of taken.sort((a, b) => a - b))
      this.#options.tell(`Another program uses port ${port}, so the demo takes a free one instead.`)
  }

  #onEnded({kind, name, nodeId, address}: LocalProcess, fate: Fate, reason: string): void {
    const signal = /SIG\w+/.exec(reason)?.[0]
    const death = signal === undefined ? `has ended: ${reason}` : `was killed (${signal})`
    const what = {died: death, left: 'has left the cluster', restarts: 'is restarting'}[fate]
    this.#options.tell(`${nodeId === undefined ? name : shortId(nodeId)} (${formatAddress(address)}) ${what}.`)
    if (kind !== 'node' || fate === 'restarts' || this.#nodes.some(({isRunning}) => isRunning)) return
    if (fate === 'left' || this.#darkSinceMs !== null) return this.stop()
    this.#darkSinceMs = performance.now()
    this.#options.tell('Lights out: no node is left. Starting them again, with what is on their disks...')
    this.#lights.resolve()
  }

  async #onRestarted(): Promise<void> {
    const sinceMs = this.#darkSinceMs
    if (sinceMs === null) return
    this.#darkSinceMs = null
    this.#lights = Promise.withResolvers()
    if ((await this.#whenServed().catch(() => null)) === null) return
    const time = ((performance.now() - sinceMs) / 1000).toFixed(1)
    const line = killLine(this.#nodes.filter(({isRunning}) => isRunning))
    this.#options.tell(`The lights are on again after ${time} s, and nothing is missing. Encore: ${line}`)
  }

  /** Errors: E_TIMEOUT, and those of a connection. */
  async #whenServed(): Promise<ClusterState> {
    const link = new ClusterLink(
      this.#nodes.map(({address}) => address),
      {},
    )
    const standing = () => ({
      text: 'some buckets are not served.',
      hint: 'The machine may be too busy. Try fewer --nodes.',
    })
    const isUp = ({members}: ClusterState, {nodeId, isRunning}: LocalProcess): boolean =>
      members.every(({id, isDown}) => id !== nodeId || (isRunning && !isDown))
    return untilState(link, {timeoutMs: REVIVAL_MS, signal: this.#options.signal, standing}, async (state) => {
      const isServed = state.isAdmitted && state.hasLease && state.lost + state.down === ''
      return isServed && this.#nodes.every((node) => isUp(state, node)) ? state : undefined
    }).finally(() => link.close())
  }
}

async function blueprintOf(options: DemoOptions, dataDir: string): Promise<Blueprint> {
  const {port = DEFAULT_PORT, standalonePort, sentinelPort, nodes: count, replicas} = options
  const nth = (first: number, index: number): number => first && first + index
  // The proxy takes the port after those of the nodes, if they have the usual ones.
  const proxy = await freeOf(HOST, {port: standalonePort === REDIS_PORT ? REDIS_PORT + count : 0})
  return {
    server: {
      ...DEFAULTS,
      host: HOST,
      port: 0,
      standalonePort: proxy.port,
      replicaPort: 0,
      dataDir,
      rdbProgram: RDB_PROGRAM,
    },
    ...{count, replicas, hasProxy: true, logBytes: options.hasLogNode ? LOG_BYTES : null},
    portsOf: (i) => ({
      port: i === 0 ? port : 0,
      standalonePort: nth(standalonePort, i),
      sentinelPort: nth(sentinelPort, i),
    }),
  }
}

/** The command that kills these processes at once. */
export function killLine(processes: readonly {readonly pid: number}[]): string {
  return `kill -9 ${processes.map(({pid}) => pid).join(' ')}`
}

/** The line that shows every change as the data-log node writes it. */
export function logLine(address: string, self: string): string {
  return `${self} log tail ${address} -f`
}

/** Three lines that show three ways in. `self` is how this reader starts kv. */
export function demoLines(address: Address, self: string): readonly string[] {
  const {port} = address
  return [
    `${self} exec -n ${shellAddress(address)} SET greeting "hello, world"`,
    `redis-cli -c -p ${port} GET greeting`,
    hasIoredis()
      ? `node -e 'r = new (require("ioredis").Cluster)([${port}])
         r.incr("visits").then(n => { console.log(n); r.quit() })'`
      : `${self} repl -n ${shellAddress(address)}`,
  ]
}

/** True if a program in the reader's folder can load it. */
function hasIoredis(): boolean {
  try {
    return createRequire(join(process.cwd(), 'program.js')).resolve('ioredis') !== ''
  } catch {
    return false
  }
}
