/**
 * The CPU time of all server processes for an operation, beside Valkey, over a wide range of work. A row shows the
 * medians of its rounds, in which the servers take turns. What a server uses while it is idle is subtracted.
 */
import {sleep} from '../../support/wait.ts'
import {median, sum} from '../processes.ts'
import {kvProgram} from '../programs.ts'
import {figure, loadLine} from '../report.ts'
import {withServers} from '../server.ts'
import {behindHaproxy, oneNode, route, valkey, type Product, type Starter} from './setups.ts'
import {PLAIN, WORKLOADS} from './workloads.ts'
import type {PartOptions} from '../options.ts'
import type {Side, Workload} from './side.ts'

/** The CPU time of one kv process in a round. */
const ROUND_US = 150_000
/** A warm-up ends when V8's compilers have calmed down to this share of the CPU time, or after the most rounds. */
const CALM_SHARE = 0.1
const WARM_ROUNDS = {min: 4, max: 12}
const IDLE_MS = 2000
const NAME_WIDTH = 54

const SETUPS = {
  'one node': {startKv: oneNode, hasReplica: false},
  proxy: {startKv: route, hasReplica: true},
}
type Setup = keyof typeof SETUPS

interface Pace {
  readonly rounds: number
  readonly roundUs: number
}

type Measure = Awaited<ReturnType<Side['prepare']>>

/** Returns the number of operations that fill a round. */
async function warmUp(measure: Measure, {clients, depth, operationsMax}: Workload, roundUs: number): Promise<number> {
  const least = clients * depth
  let [operations, spentUs] = [2 * least, 0]
  for (;;) {
    const round = await measure(operations, roundUs / 125)
    const cost = round.cpuUs / round.operations
    // A round that is cut short counts as a part of one, so that every warm-up ends.
    spentUs += Math.max(round.cpuUs, roundUs / 4)
    operations = Math.max(least, Math.min(6 * operations, Math.floor(roundUs / cost), operationsMax ?? Infinity))
    if (spentUs > roundUs * (round.sideShare < CALM_SHARE ? WARM_ROUNDS.min : WARM_ROUNDS.max)) return operations
  }
}

/** The cost of an operation on each side, in microseconds. */
async function costsOf(workload: Workload, sides: readonly Side[], {rounds, roundUs}: Pace): Promise<number[]> {
  const measures = await Promise.all(sides.map((side) => side.prepare(workload)))
  const limitUs = roundUs * Math.sqrt(sides[0]!.options.pids.length)
  let operations = 0
  for (const [i, measure] of measures.entries()) {
    if (sides[i]!.options.clusterPort === null) await measure(operations, limitUs / 250)
    else operations = Math.max(operations, await warmUp(measure, workload, limitUs))
  }
  const samples = sides.map((): number[] => [])
  for (let round = 0; round < rounds; round++) {
    // The order changes, so that no side always follows the same one.
    for (const i of sides.keys().map((place) => (place + round) % sides.length)) {
      const done = await measures[i]!(operations, limitUs / 125)
      samples[i]!.push(done.cpuUs / done.operations)
    }
  }
  await Promise.all(sides.map((side) => side.closeClients()))
  return samples.map(median)
}

async function measureIdle(sides: readonly Side[]): Promise<void> {
  await sleep(IDLE_MS / 2)
  const [beganAt, began] = [performance.now(), sides.map(({cpuUs}) => cpuUs)]
  await sleep(IDLE_MS)
  for (const [i, side] of sides.entries())
    side.idleShare = (side.cpuUs - began[i]!) / (performance.now() - beganAt) / 1000
}

function labelOf(setup: Setup, {name, clients, depth, instead}: Workload): string {
  return `${setup}: ${name} (${clients}x${depth})${instead ? ' *' : ''}`
}

function printLine(label: string, cells: readonly (string | number)[]): void {
  const texts = cells.map((cell) => (typeof cell === 'number' ? figure(cell) : cell).padStart(13))
  console.log(label.padEnd(NAME_WIDTH) + texts.join(''))
}

/** The last side is Valkey's. Returns the ratios of the others to it. */
async function printRow(label: string, workload: Workload, sides: readonly Side[], pace: Pace): Promise<number[]> {
  const costs = await costsOf(workload, sides, pace).catch((cause: unknown) => {
    throw new Error(`${label} failed`, {cause})
  })
  const ratios = costs.slice(0, -1).map((cost) => cost / costs.at(-1)!)
  printLine(label, [...costs, ...ratios])
  return ratios
}

function printSummary(name: string, ratios: readonly (readonly [label: string, ratio: number])[]): void {
  const mean = Math.exp(sum(ratios.map(([, ratio]) => Math.log(ratio))) / ratios.length)
  const [label, worst] = ratios.toSorted((a, b) => b[1] - a[1])[0]!
  console.log(`${name}: geometric mean ${figure(mean)} of ${ratios.length} rows; worst ${figure(worst)}, ${label}`)
}

async function printSetup(setup: Setup, starter: Starter, options: PartOptions): Promise<void> {
  const {isQuick, rounds = isQuick ? 1 : 3, only, kv, before} = options
  const chosen = WORKLOADS.filter((workload) => only.test(labelOf(setup, workload)))
  if (chosen.length === 0) return
  const pace = {rounds, roundUs: isQuick ? ROUND_US / 30 : ROUND_US}
  const programs = [kvProgram(kv), ...(before ? [kvProgram(before, 'before')] : [])]
  const products: Product[] = []
  for (const program of programs) products.push(await SETUPS[setup].startKv(starter, program))
  const ours = products.map(({plain}) => plain)
  for (const workload of PLAIN) await costsOf(workload, ours, {...pace, rounds: 0})
  products.push(await valkey(starter, SETUPS[setup].hasReplica))
  const peer = products.at(-1)!.plain
  const waiting = SETUPS[setup].hasReplica ? await behindHaproxy(starter, peer) : undefined
  await measureIdle([...products.flatMap(({plain, tls}) => [plain, tls]), ...(waiting ? [waiting] : [])])

  const names = programs.map(({name}) => name)
  printLine('', [...[...names, 'Valkey'].map((name) => `${name}, µs`), ...names.map((name) => `${name} ratio`)])
  printLine(
    `${setup}: idle, % of a core`,
    [...ours, peer].map(({idleShare}) => 100 * idleShare),
  )
  const rows: (readonly [string, number[]])[] = []
  for (const workload of chosen) {
    const label = labelOf(setup, workload)
    const sides = products.map(({plain, tls}) => (workload.hasTls ? tls : plain))
    const ratios = await printRow(label, workload, sides, pace)
    if (!workload.instead) rows.push([label, ratios])
    if (waiting && PLAIN.includes(workload))
      await printRow('  beside HAProxy and WAIT 1', workload, [...ours, waiting], pace)
  }
  if (waiting === null) console.log('To compare with Valkey behind a proxy, install the package haproxy.')
  if (rows.length === 0) return
  for (const [i, name] of names.entries())
    printSummary(
      name,
      rows.map(([label, ratios]) => [label, ratios[i]!]),
    )
}

export async function runWide(options: PartOptions): Promise<void> {
  console.log('"8x4" is 8 clients with 4 operations in flight each.')
  console.log('* Valkey lacks the command, and uses strings or hashes instead. The row is not in the mean.\n')
  for (const setup of Object.keys(SETUPS) as Setup[]) {
    await withServers(async (start) => {
      const starter: Starter = {start, children: []}
      try {
        await printSetup(setup, starter, options)
      } finally {
        await Promise.all(starter.children.map((child) => child.stop()))
      }
    })
  }
  console.log(loadLine())
}
