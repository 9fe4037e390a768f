/**
 * The CPU time of every command at 100,000 and 1,000,000 elements or arguments, beside Valkey. It counts all threads of
 * the server, and the background work that a command leaves behind. Neither server writes to disk. `--only` selects
 * cases by "suite: line".
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {rawConnection, withConnection, type RawConnection} from '../../support/raw-connection.ts'
import {waitFor} from '../../support/wait.ts'
import {printTable, type Cell} from '../report.ts'
import type {PartOptions} from '../options.ts'
import {casesOf, dataOf, type Case} from './cases.ts'
import {encodeAll, exchange} from './exchange.ts'
import {LINEAR_BY_DESIGN, SUITES} from './suites.ts'
import {cpuUs, BOTH_CORES, threadFiles} from '../processes.ts'
import {kvProgram, requirePeer} from '../programs.ts'
import {Server} from '../server.ts'
import type {Suite} from './lines.ts'

const SMALL = 100_000
const QUICK_SMALL = 10_000
const FACTOR = 10
const TIMEOUT_MS = 60_000
/**
 * kv's cost may grow by so much more than Valkey's: caches and garbage collection alone make up to twice the
 * difference.
 */
const TOLERANCE = 3
/** Below this, one garbage collection decides the result. */
const NOISE_MS = 50
/** A case that seems to grow faster is measured again so often. The lowest cost counts. */
const RETRIES = 2
const STEEP = 'grows faster'
const IDLE_POLL_MS = 10
const IDLE_POLLS_MAX = 500

/** CPU ms, or why there is no figure. */
type Cost = number | string

function startKv(): Promise<Server> {
  return Server.start(kvProgram(), {cores: BOTH_CORES})
}

function startValkey(): Promise<Server> {
  return Server.start(requirePeer('Valkey'), {flags: ['--enable-debug-command', 'local']})
}

function cpuMs(pid: number): number {
  return cpuUs(pid) / 1000
}

/** The server's CPU time when it has become idle. */
async function idleCpuMs(pid: number): Promise<number> {
  for (let polls = 0; ; polls++) {
    const before = cpuMs(pid)
    await sleep(IDLE_POLL_MS)
    const isRunnable = threadFiles(pid, 'stat').some((text) => text.includes(') R '))
    if (polls === IDLE_POLLS_MAX || (!isRunnable && cpuMs(pid) - before < IDLE_POLL_MS / 10)) return before
  }
}

function untilFreed(port: number): Promise<unknown> {
  return withConnection(port, (connection) => {
    const isFreed = async (): Promise<boolean> =>
      (await connection.call('INFO', 'memory')).includes('lazyfree_pending_objects:0')
    return waitFor('deleted values are freed', isFreed, {timeoutMs: TIMEOUT_MS, intervalMs: 50})
  })
}

/** One server, and the connection that built its data: subscriptions and tracking belong to that. */
class Side {
  readonly #start: () => Promise<Server>
  readonly #portName: 'port' | 'clusterPort'
  #server: Server | null = null
  #connection: RawConnection | null = null

  constructor(start: () => Promise<Server>, {isClusterPort}: Suite) {
    this.#portName = isClusterPort ? 'clusterPort' : 'port'
    this.#start = start
  }

  async measure(one: Case, data: readonly Buffer[], n: number, times: number): Promise<Cost> {
    try {
      const {pid, [this.#portName]: port} = (this.#server ??= await this.#start())
      const connection = this.#connection ?? (await this.#build(data))
      const dump = one.line.includes('DUMP') ? await this.#dump(connection) : Buffer.alloc(0)
      const pieces = encodeAll(one.requests(n, times, dump))
      const before = await idleCpuMs(pid)
      const {error} = await exchange(connection, pieces, TIMEOUT_MS)
      if (!one.isRepeated) await untilFreed(port)
      return error ?? (await idleCpuMs(pid)) - before
    } catch (error) {
      await this.stop()
      return (error as Error).message
    }
  }

  async #build(data: readonly Buffer[]): Promise<RawConnection> {
    const connection = (this.#connection = await rawConnection(this.#server![this.#portName]))
    await exchange(connection, encodeAll([['FLUSHALL']]), TIMEOUT_MS)
    const {error} = await exchange(connection, data, TIMEOUT_MS)
    if (error !== null) throw new Error(`building the data: ${error}`)
    return connection
  }

  async #dump(connection: RawConnection): Promise<Buffer> {
    const {last} = await exchange(connection, encodeAll([['DUMP', 'k']]), TIMEOUT_MS)
    return last.subarray(last.indexOf('\n') + 1, -2)
  }

  dropData(): void {
    this.#connection?.close()
    this.#connection = null
  }

  async stop(): Promise<void> {
    this.dropData()
    await this.#server?.stop()
    this.#server = null
  }
}

/** The cost of each selected case at size `n`, on each side. */
async function measureAll(
  sides: readonly Side[],
  suite: Suite,
  only: RegExp,
  n: number,
  times: number,
): Promise<Cost[][]> {
  const data = encodeAll(dataOf(suite, n))
  const rows: Cost[][] = []
  for (const one of casesOf(suite)) {
    if (one.needsFreshData) for (const side of sides) side.dropData()
    if (!isSelected(suite, one, only)) continue
    const row: Cost[] = []
    for (const side of sides) row.push(await side.measure(one, data, n, times))
    rows.push(row)
  }
  return rows
}

function isSelected({name}: Suite, {line}: Case, only: RegExp): boolean {
  return only.test(`${name}: ${line}`)
}

interface Result {
  readonly figures: readonly number[]
  readonly problem: string | null
}

/** `small`, `large`: kv's cost and Valkey's at that size. */
function judge(one: Case, small: readonly Cost[], large: readonly Cost[]): Result {
  const costs = [small[0]!, large[0]!, small[1]!, large[1]!]
  const [kvSmall, kvLarge, valkeySmall, valkeyLarge] = costs.map(Number) as [number, number, number, number]
  const [ours, theirs] = [kvLarge / kvSmall, valkeyLarge / valkeySmall]
  // Without a figure to compare with, a small request should not grow at all, and a large one in proportion.
  const isAlone = Number.isNaN(theirs) || one.line in LINEAR_BY_DESIGN
  const proportional = one.isRepeated ? 1 : FACTOR
  // The fixed cost of a measurement makes a cheap linear command look flatter than it is.
  const expected = isAlone ? proportional : Math.max(theirs, theirs < 2 ? 1 : proportional)
  const isSteep = kvLarge > NOISE_MS && ours > TOLERANCE * expected && !(kvLarge <= valkeyLarge)
  return {
    figures: [kvSmall, kvLarge, ours, valkeySmall, valkeyLarge, theirs, kvLarge / valkeyLarge],
    problem: costs.slice(0, 2).find((cost) => typeof cost === 'string') ?? (isSteep ? STEEP : null),
  }
}

/** Prints the suite's table; returns its problems. */
async function runSuite(suite: Suite, cases: readonly Case[], only: RegExp, n: number): Promise<string[]> {
  const times = Math.max(Math.ceil(n / 100), Math.min(100, Math.ceil(n / 10)))
  const kv = new Side(startKv, suite)
  const sides = [kv, new Side(startValkey, suite)]
  const rows: Cell[][] = []
  const problems: string[] = []
  try {
    // The first pass lets V8 compile the commands. That cost would hide their growth.
    await measureAll([kv], suite, only, Math.ceil(n / 2), Math.ceil(times / 2))
    const small = await measureAll(sides, suite, only, n, times)
    const large = await measureAll(sides, suite, only, n * FACTOR, times)
    for (const [i, one] of cases.entries()) {
      const costs = large[i]!
      for (let tries = 0; tries < RETRIES && judge(one, small[i]!, costs).problem === STEEP; tries++) {
        kv.dropData()
        const again = await kv.measure(one, encodeAll(dataOf(suite, n * FACTOR)), n * FACTOR, times)
        if (Number(again) < Number(costs[0])) costs[0] = again
      }
      const {figures, problem} = judge(one, small[i]!, costs)
      const label = one.isRepeated ? `${times} x ${one.line}` : one.line
      rows.push([label.slice(0, 56), ...figures, problem?.slice(0, 40) ?? LINEAR_BY_DESIGN[one.line] ?? ''])
      if (problem !== null) problems.push(`${suite.name}: ${one.line}: ${problem}`)
    }
  } finally {
    await Promise.all(sides.map((side) => side.stop()))
  }
  const sizes = (name: string): string[] => [`${name} ${n}`, `${n * FACTOR}`, 'growth']
  printTable(suite.name, ['CPU ms', ...sizes('kv'), ...sizes('Valkey'), 'kv / Valkey', ''], rows)
  return problems
}

export async function runGrowth({isQuick, only}: PartOptions): Promise<void> {
  const problems: string[] = []
  let count = 0
  for (const suite of SUITES) {
    const cases = casesOf(suite).filter((one) => isSelected(suite, one, only))
    const n = Math.ceil((isQuick ? QUICK_SMALL : SMALL) / (suite.divisor ?? 1))
    if (cases.length > 0) problems.push(...(await runSuite(suite, cases, only, n)))
    count += cases.length
  }
  console.log(`\n${count} cases; ${problems.length} failed or grew more than ${TOLERANCE} times as fast as in Valkey`)
  for (const problem of problems) console.log(`  ${problem}`)
  if (problems.length > 0) process.exitCode = 1
}
