/**
 * A throwaway cluster for trying kv. It starts nodes as child processes of this program, waits until clients can use
 * them, and removes them afterwards.
 *
 * Each child leads its own process group, because Ctrl-C in a terminal reaches every process of the group. The child
 * would get one signal from the terminal and one from us, and a second signal forces the stop. An IPC channel ties the
 * child to us instead, so that it also stops if we are killed. A detached demo has no such channel, and logs to a file.
 */
import {spawn, type ChildProcess} from 'node:child_process'
import {openSync, rmSync} from 'node:fs'
import {createRequire} from 'node:module'
import {tmpdir} from 'node:os'
import {join} from 'node:path'
import {createInterface} from 'node:readline'
import {formatAddress, type Address} from '../../base/address.ts'
import {BUCKET_COUNT} from '../../constants.ts'
import {ERROR_KINDS, KvError, type ErrorCode} from '../../errors.ts'
import {isRunning, watchNodes, type Ending} from './demo-nodes.ts'
import {followed, served, sharedOut} from './demo-waits.ts'
import {isPortFree} from './free-port.ts'
import {shellAddress} from '../../tools/text/shell-quote.ts'
import {counted, formatCount} from '../../tools/text/units.ts'
import {withoutNodeVariables} from '../config/variables.ts'
import {launcher} from '../framework/launcher.ts'
import type {NodeEvent} from '../node/run.ts'
import {addDemoIndex} from './demo-index.ts'

export interface DemoOptions {
  /** The first node's port. The others take free ones. */
  readonly port: number
  /** The first node's standalone port; the others count up from it. If it is 0 or taken, a free port is used. */
  readonly standalonePort: number
  /** The same for the sentinel ports. */
  readonly sentinelPort: number
  readonly nodes: number
  readonly replicas: number
  readonly isDetached: boolean
  /** If set, a data-log node is started too, and writes to this folder. */
  readonly logDir?: string
  /** The parent folder of the nodes' data dirs. Without it they keep nothing on disk. */
  readonly dataDir?: string
  /** Aborts the start, and stops the nodes that are already running. */
  readonly signal: AbortSignal
  /** Gets a description of each step of the start. */
  readonly onProgress?: (text: string) => void
  /**
   * Called when a node has ended without being stopped by the demo. `how`: its exit code, or the signal that killed it.
   */
  readonly onLost?: (node: DemoNode, how: Ending) => void
  /** A node has taken a free port instead of this one. */
  readonly onPortTaken?: (port: number) => void
  /** Called when all nodes were killed, and are being restarted. */
  readonly onDark?: () => void
  /** Called when the restarted nodes serve their data again. `nodes` has their new pids. */
  readonly onLight?: (nodes: readonly DemoNode[], tookMs: number) => void
}

export interface DemoNode {
  readonly name: string
  readonly address: Address
  /** A data-log node has none. */
  readonly standalonePort: number | undefined
  readonly sentinelPort: number | undefined
  readonly nodeId: string
  readonly pid: number
  /** Buckets of which it is the master. */
  readonly bucketCount: number
}

export interface Demo {
  readonly nodes: readonly DemoNode[]
  readonly readyMs: number
  /** Where a detached demo logs. */
  readonly logFile: string | undefined
  /**
   * Settles when the last node with data has ended, and all others; resolves to the worst exit code of those that were
   * stopped from here.
   */
  readonly ended: Promise<number>
  /** Asks the nodes to stop; a second call skips the handover. */
  stop(): void
}

/**
 * A throwaway cluster needs no handover, and a second signal skips it. But a node ignores an immediate second signal as
 * an echo, and a busy node sees several as one. So the signal is repeated at this interval, and after KILL_MS the node
 * is killed.
 */
const SIGNAL_INTERVAL_MS = 300
const KILL_MS = 10_000

interface Started {
  readonly child: ChildProcess
  readonly event: StartedEvent
}

/**
 * Resolves when every bucket is served, by as many nodes as were asked for, and its changes go to the data log, if
 * there is one. Errors: what a node printed (E_PORT_IN_USE...), or E_INTERNAL.
 */
export async function startDemo(options: DemoOptions): Promise<Demo> {
  const startedMs = performance.now()
  const {onProgress = () => undefined} = options
  const logFile = options.isDetached ? join(tmpdir(), `kv-demo-${options.port}.log`) : undefined
  const started: Started[] = []
  let isStopping = false
  const stop = (): void => {
    isStopping = true
    for (const {child} of started) end(child)
  }
  try {
    onProgress('Starting the first node...')
    started.push(await startOne(options, 0, options.port, undefined, logFile))
    const {host, port} = started[0]!.event
    if (options.nodes > 1) onProgress(`It is up. ${counted(options.nodes - 1, 'more node')} on the way...`)
    const others = Array.from({length: options.nodes - 1}, (_, i) => startOne(options, i + 1, 0, {host, port}, logFile))
    // Wait for every start, so that no child is left running if one fails.
    const outcomes = await Promise.allSettled(others)
    for (const outcome of outcomes) if (outcome.status === 'fulfilled') started.push(outcome.value)
    for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason
    if (options.logDir !== undefined) {
      const args = ['log', 'start', '--dir', options.logDir, '--port', '0', '--join', formatAddress({host, port})]
      started.push(await startChild(args, options, logFile))
    }
    onProgress(`They share ${formatCount(BUCKET_COUNT)} buckets...`)
    const counts = await sharedOut({host, port}, options.nodes, options.signal)
    if (options.logDir !== undefined) {
      const log = started.at(-1)!.event.nodeId
      await Promise.all(started.slice(0, options.nodes).map(({event}) => followed(event, log)))
    }
    options.signal.throwIfAborted()
    const readyMs = Math.round(performance.now() - startedMs)
    const nodes = started.map(({event}, i) => describe(event, i < options.nodes ? nodeName(i) : 'log', counts))
    await addDemoIndex({host, port: nodes[0]!.standalonePort!})
    const children = started.map(({child}) => child)
    const ended = watchNodes({
      ...{children, count: options.nodes, stop, isStopping: () => isStopping},
      onLost: (i, how) => options.onLost?.(nodes[i]!, how),
      revive: async () => {
        const again = await startAgain(options, nodes)
        again?.forEach((one, i) => {
          started[i] = one
          children[i] = one.child
        })
        // Ctrl-C came while they started.
        if (again && isStopping) stop()
        return again !== null
      },
    })
    if (options.isDetached) for (const {child} of started) letGo(child)
    return {nodes, readyMs, logFile, ended, stop}
  } catch (error) {
    stop()
    if (!options.signal.aborted) throw error
    if (logFile !== undefined) rmSync(logFile, {force: true})
    throw new KvError('E_INTERRUPTED', 'Nothing is left behind.')
  }
}

function end(child: ChildProcess): void {
  const sinceMs = performance.now()
  child.kill('SIGTERM')
  const timer = setInterval(
    () => child.kill(performance.now() - sinceMs < KILL_MS ? 'SIGTERM' : 'SIGKILL'),
    SIGNAL_INTERVAL_MS,
  )
  if (isRunning(child)) child.once('exit', () => clearInterval(timer))
  else clearInterval(timer)
}

function nodeName(index: number): string {
  return `n${index + 1}`
}

function describe(event: StartedEvent, name: string, counts: ReadonlyMap<string, number>): DemoNode {
  const address = {host: event.host, port: event.port}
  const bucketCount = counts.get(formatAddress(address)) ?? 0
  return {
    name,
    address,
    standalonePort: event.standalonePort ?? undefined,
    sentinelPort: event.sentinelPort,
    nodeId: event.nodeId,
    pid: event.pid,
    bucketCount,
  }
}

/**
 * Restarts the nodes with their old ports and folders. Returns null if they have no data dirs, or one fails to start.
 */
async function startAgain(options: DemoOptions, nodes: readonly DemoNode[]): Promise<readonly Started[] | null> {
  const {dataDir, onDark, onLight} = options
  if (dataDir === undefined) return null
  const sinceMs = performance.now()
  onDark?.()
  const wanted = nodes.slice(0, options.nodes)
  const starts = wanted.map(({name, address, standalonePort = 0, sentinelPort = 0}) =>
    startWithPorts(
      [standalonePort, sentinelPort],
      ['node', 'start', '--port', String(address.port), '--data-dir', join(dataDir, name)],
      {isDetached: false, signal: new AbortController().signal},
      undefined,
    ),
  )
  const outcomes = await Promise.allSettled(starts)
  const started = outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []))
  if (started.length < wanted.length) {
    for (const {child} of started) end(child)
    return null
  }
  await served(wanted[0]!.address)
  const now = nodes.map((node, i) => ({...node, pid: started[i]?.event.pid ?? node.pid}))
  onLight?.(now, performance.now() - sinceMs)
  return started
}

function startOne(
  options: DemoOptions,
  index: number,
  port: number,
  others: Address | undefined,
  logFile: string | undefined,
): Promise<Started> {
  const args = ['node', 'start', '--port', String(port)]
  if (options.dataDir !== undefined) args.push('--data-dir', join(options.dataDir, nodeName(index)))
  if (others) args.push('--join', formatAddress(others))
  else args.push('--replicas', String(options.replicas), '--spread', '0')
  const nth = (first: number): number => first && first + index
  const wanted = [nth(options.standalonePort), nth(options.sentinelPort)] as const
  return startWithPorts(wanted, args, options, logFile).then((started) => {
    const got = [started.event.standalonePort, started.event.sentinelPort]
    for (const one of wanted) if (one !== 0 && !got.includes(one)) options.onPortTaken?.(one)
    return started
  })
}

/**
 * Falls back to a free port if a wanted one is taken, as 6379 often is by a Redis. Only the ports that the node reports
 * are shown.
 */
async function startWithPorts(
  wanted: readonly [standalone: number, sentinel: number],
  ...[command, ...rest]: Parameters<typeof startChild>
): Promise<Started> {
  const start = ([standalone, sentinel]: readonly number[]): Promise<Started> =>
    startChild([...command, '--standalone-port', String(standalone), '--sentinel-port', String(sentinel)], ...rest)
  const ports = await Promise.all(wanted.map(async (port) => (port !== 0 && (await isPortFree(port)) ? port : 0)))
  if (ports.every((port) => port === 0)) return start(ports)
  return start(ports).catch((error: unknown) => {
    // Another process took the port after our check.
    if (error instanceof KvError && error.code === 'E_PORT_IN_USE') return start([0, 0])
    throw error
  })
}

async function startChild(
  command: readonly string[],
  {isDetached, signal}: Pick<DemoOptions, 'isDetached' | 'signal'>,
  logFile: string | undefined,
): Promise<Started> {
  const args = [launcher(), ...command, '--log-level', 'error', '--json']
  if (!isDetached) args.push('--stop-with-parent')
  const log = logFile === undefined ? 'inherit' : openSync(logFile, 'a')
  const stdio = isDetached ? (['ignore', 'pipe', log] as const) : (['ignore', 'pipe', log, 'ipc'] as const)
  const env = withoutNodeVariables(process.env)
  const child = spawn(process.execPath, args, {detached: true, stdio: [...stdio], env})
  const giveUp = (): void => end(child)
  signal.addEventListener('abort', giveUp)
  try {
    return {child, event: await firstEvent(child)}
  } catch (error) {
    end(child)
    throw error
  } finally {
    signal.removeEventListener('abort', giveUp)
  }
}

/** Lets this process end while the child goes on. */
function letGo(child: ChildProcess): void {
  child.stdout?.destroy()
  child.unref()
}

type StartedEvent = NodeEvent & {readonly event: 'started'}

/** The child's first line on stdout says where it listens, or why it cannot. */
async function firstEvent(child: ChildProcess): Promise<StartedEvent> {
  const line = await new Promise<string | undefined>((resolve) => {
    // Later lines are read and dropped, so that the pipe never fills.
    createInterface({input: child.stdout!})
      .on('line', (text) => resolve(text))
      .on('close', () => resolve(undefined))
  })
  if (line === undefined)
    throw new KvError('E_INTERNAL', 'The node ended before it was ready.', 'Try `kv node start` to see why.')
  const message = JSON.parse(line) as StartedEvent | {readonly error: {readonly code: string; readonly message: string}}
  if ('error' in message) throw childError(message.error)
  return message
}

function childError(error: {readonly code: string; readonly message: string; readonly hint?: string}): KvError {
  const code = Object.hasOwn(ERROR_KINDS, error.code) ? (error.code as ErrorCode) : 'E_INTERNAL'
  return new KvError(code, error.message, error.hint)
}

/** The URL for clients without cluster support. */
export function demoUrl({address, standalonePort: port}: DemoNode): string | undefined {
  return port === undefined ? undefined : `redis://${formatAddress({...address, port})}/0`
}

/** The line that shows every change as the data-log node writes it. */
export function logLine(address: Address, self: string): string {
  return `${self} log tail ${shellAddress(address)} -f`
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
