/**
 * One large bucket through all that can happen to it: a move whose target stops half-way, new snapshots in the node's
 * journal and in a data log, a restart, a savefile, compaction, `--load` and replay. A client writes wherever the
 * bucket is served, and all of it is read back wherever it has arrived.
 *
 *   npm run bench -- cluster large-bucket [--size 256mb]     many keys under one hash tag
 *   npm run bench -- cluster large-list [--size 256mb]       one list
 *
 * It needs memory for twice the size, and five times the size on the disk.
 */
import {readFileSync} from 'node:fs'
import {rm} from 'node:fs/promises'
import {join} from 'node:path'
import {setTimeout as sleep} from 'node:timers/promises'
import {formatBytes} from '../../../src/tools/text/units.ts'
import {LOG_SEGMENT_BYTES} from '../../../src/constants.ts'
import {nodeLogFileSystem} from '../../../src/datalog/log-fs.ts'
import {listSegments} from '../../../src/datalog/segment/segment-files.ts'
import {NodeProcess} from '../../e2e/support/processes.ts'
import {startChild, type Child} from '../../support/child.ts'
import {REPO_ROOT} from '../../support/kv.ts'
import {freePort} from '../../support/ports.ts'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'
import {rssBytes} from '../../support/process-memory.ts'
import {BUCKET, BULK_BYTES, LargeContent, LOAD_BYTES, type Shape} from './large-content.ts'
import {stateOf} from './our-cluster.ts'
import {figure, printTable, type Cell} from '../report.ts'
import type {PartOptions} from '../options.ts'
import type {NodeOptions} from '../../../src/node/options.ts'

const MB = 1024 * 1024
const BYTES = 256 * MB
const QUICK_BYTES = 128 * MB
const PATIENCE = {timeoutMs: 1_800_000, intervalMs: 200}
const LOAD_PAUSE_MS = 3
/** Long enough to be declared down. */
const BREAK_MS = 2_000
/** A second: the data log wants a new snapshot as soon as it has one. */
const KEEP_DAYS = 1 / 86_400

class Journey {
  readonly rows: Cell[][] = []
  readonly content: LargeContent
  readonly #bytes: number
  readonly #folder = tempDir('large')
  readonly #nodes: NodeProcess[] = []
  readonly #commands: Child[] = []

  constructor(shape: Shape, bytes: number) {
    this.content = new LargeContent(shape, bytes)
    this.#bytes = bytes
  }

  async run(): Promise<void> {
    try {
      const node = await this.#move()
      await this.#renewOwnLog()
      await node.kill()
      await this.#step('restart after a kill', () => node.start([], PATIENCE.timeoutMs))
      await this.#check(node)
      await this.#renewDataLog(node)
      await node.kill()
      await this.#remove('target')
      await this.#rebuild()
    } finally {
      this.content.close()
      for (const child of this.#children()) child.process.kill('SIGKILL')
      await Promise.all(this.#children().map(({exited}) => exited))
      this.#folder.remove()
    }
  }

  /** Returns the node that has the bucket then, and is alone. */
  async #move(): Promise<NodeProcess> {
    const source = await this.#start({dataDir: this.#path('source'), replicas: 0})
    await this.content.connect(source.port)
    await this.#step('fill', () => this.content.fill())
    await waitFor('the bucket is heavy', async () => (await stateOf(source.port)).heavy, PATIENCE)
    const target = await this.#start({dataDir: this.#path('target')}, source)
    await waitFor('balance', async () => !(await stateOf(source.port)).isBalancing, PATIENCE)
    const half = rssBytes(target.child!.pid) + this.#bytes / 2
    const interrupt = async (): Promise<void> => {
      await waitFor('half is there', () => rssBytes(target.child!.pid) > half, PATIENCE)
      target.signal('SIGSTOP')
      await sleep(BREAK_MS)
      target.signal('SIGCONT')
    }
    const words = ['buckets', 'move', `${BUCKET}`, '--to', addressOf(target), '--node', addressOf(source)]
    await this.#loaded('move, with a break of 2 s', () =>
      Promise.all([this.#kv(...words, '--timeout', '30m'), interrupt()]),
    )
    await source.stop()
    await this.#remove('source')
    await this.#check(target)
    return target
  }

  /** A node makes a new snapshot when its journal has twice the size of its data. */
  async #renewOwnLog(): Promise<void> {
    await this.#step('write it all over', async () => {
      for (let left = this.#bytes; left > 0; left -= BULK_BYTES) await this.content.turn(BULK_BYTES)
    })
    await this.#loaded("new image in the node's log", () => untilRenewed(this.#path('target/log')))
  }

  async #renewDataLog(node: NodeProcess): Promise<void> {
    const dir = this.#path('log')
    const files = {segmentBytes: LOG_SEGMENT_BYTES, isDaily: false, isCompressed: false, keepDays: KEEP_DAYS}
    const log = await this.#start({dataDir: dir, isVoterOnly: true, dataLog: {dir, ack: 'async', ...files}}, node)
    const untilNo = (what: 'buckets' | 'records'): Promise<unknown> =>
      waitFor('the log follows', async () => (await stateOf(node.port)).logLags?.[0]?.[what] === 0, PATIENCE)
    await this.#loaded('first image in a data log', () => untilNo('buckets'))
    await this.#loaded('new image in the data log', () => untilRenewed(dir))
    await untilNo('records')
    await log.kill()
  }

  /** Data log -> node -> savefile -> node; data log -> replay. */
  async #rebuild(): Promise<void> {
    const [log, saveFile] = [this.#path('log'), this.#path('savefile')]
    await this.#step('kv log compact', () => this.#kv('log', 'compact', log))
    const loaded = await this.#step('--load of the data log', () => this.#start({load: [log], saveFile}))
    await this.#step('stop with a savefile', () => loaded.stop())
    const restored = await this.#step('start from the savefile', () => this.#start({saveFile}))
    await this.#check(restored)
    await restored.kill()
    const empty = await this.#start({})
    await this.#step('kv log replay', () => this.#kv('log', 'replay', log, '--to', addressOf(empty)))
    await this.#check(empty)
  }

  /** A step during which a client writes. */
  async #loaded(name: string, work: () => Promise<unknown>): Promise<void> {
    const load = {isOver: false, pauseMs: 0}
    const write = async (): Promise<void> => {
      while (!load.isOver) {
        const startedMs = performance.now()
        await this.content.turn(LOAD_BYTES)
        load.pauseMs = Math.max(load.pauseMs, performance.now() - startedMs)
        await sleep(LOAD_PAUSE_MS)
      }
    }
    await this.#step(name, () => Promise.all([write(), work().finally(() => (load.isOver = true))]), load)
  }

  async #step<T>(name: string, work: () => Promise<T>, load = {pauseMs: NaN}): Promise<T> {
    let peak = 0
    const look = (): void => {
      peak = Math.max(peak, ...this.#children().map(({pid}) => residentOrNone(pid)))
    }
    const timer = setInterval(look, PATIENCE.intervalMs)
    const startedMs = performance.now()
    const result = await work().finally(() => clearInterval(timer))
    look()
    const figures = [(performance.now() - startedMs) / 1_000, load.pauseMs, peak / MB]
    console.error(`  ${name}: ${figures.map(figure).join(' | ')}`)
    this.rows.push([name, ...figures])
    return result
  }

  async #check({port}: NodeProcess): Promise<void> {
    await this.content.connect(port)
    await this.content.check()
  }

  async #start(options: Partial<NodeOptions>, member?: NodeProcess): Promise<NodeProcess> {
    const node = new NodeProcess(await freePort(), options)
    this.#nodes.push(node)
    await node.start(member ? [member.port] : [], PATIENCE.timeoutMs)
    return node
  }

  async #kv(...words: readonly string[]): Promise<void> {
    const child = startChild(`${REPO_ROOT}bin/kv`, words)
    this.#commands.push(child)
    const exit = await child.exited
    if (exit !== 0) throw new Error(`kv ${words.join(' ')} ended with ${exit}: ${child.stdout()}${child.stderr()}`)
  }

  /** Those that run. */
  #children(): Child[] {
    const all = [...this.#nodes.flatMap(({child}) => child ?? []), ...this.#commands]
    return all.filter(({process}) => process.exitCode === null && process.signalCode === null)
  }

  #path(name: string): string {
    return join(this.#folder.path, name)
  }

  #remove(name: string): Promise<void> {
    return rm(this.#path(name), {recursive: true, force: true})
  }
}

function addressOf({port}: NodeProcess): string {
  return `127.0.0.1:${port}`
}

/** The bucket's first snapshot begins in the first segment, which can go only when there is another. */
async function untilRenewed(dir: string): Promise<void> {
  await waitFor('a new image', async () => (await listSegments(dir, nodeLogFileSystem))[0]!.number > 1, PATIENCE)
}

/** As `rssBytes`, but 0 for a process that has just ended. */
function residentOrNone(pid: number): number {
  return 1024 * Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0)
}

async function runShape(shape: Shape, {isQuick, bytes = isQuick ? QUICK_BYTES : BYTES}: PartOptions): Promise<void> {
  if (bytes < QUICK_BYTES) throw new Error(`a large bucket has at least ${formatBytes(QUICK_BYTES)}`)
  const journey = new Journey(shape, bytes)
  await journey.run()
  const {count, valueBytes} = journey.content
  const what = `${figure(count)} ${shape === 'list' ? 'elements of one list' : 'keys'}, ${figure(valueBytes)} bytes each`
  printTable(
    `One bucket of ${formatBytes(bytes)}: ${what}; all were read back as written`,
    ['', 'seconds', 'longest pause ms', 'peak RSS of a process, MB'],
    journey.rows,
  )
}

export const runLargeBucket = (options: PartOptions): Promise<void> => runShape('keys', options)
export const runLargeList = (options: PartOptions): Promise<void> => runShape('list', options)
