/**
 * `npm run sim -- --seeds N --start S --seconds T`: many seeds one after the other, on as many processes as asked for.
 * A seed decides the number of nodes (3 to 7), of replicas, and the faults. A failing seed is printed with the command
 * that runs it again with its trace.
 */
import {fork} from 'node:child_process'
import {fileURLToPath} from 'node:url'
import {parseArgs} from 'node:util'
import {FAULTS} from './faults/faults.ts'
import {FENCES} from './fences/fences.ts'
import {runSeed} from './seed.ts'
import {isInjectedBug} from '../../base/injected-bugs.ts'
import type {FsyncMode} from '../../base/fsync-mode.ts'
import type {SimulationResult} from './simulation.ts'

const {values} = parseArgs({
  options: {
    seeds: {type: 'string', default: '100'},
    start: {type: 'string', default: '1'},
    seconds: {type: 'string', default: '60'},
    hours: {type: 'string'},
    plant: {type: 'string'},
    faults: {type: 'string'},
    nodes: {type: 'string'},
    clients: {type: 'string'},
    fsync: {type: 'string'},
    'turn-ms': {type: 'string'},
    workers: {type: 'string', default: '1'},
    // Long scripts, long transactions and large values are part of the work.
    long: {type: 'boolean', default: false},
    // Every seed has standalone clients and a spread database.
    spread: {type: 'boolean', default: false},
    // Every seed has standalone clients, and restores, a conversion and migrations beside them.
    fences: {type: 'boolean', default: false},
    trace: {type: 'boolean', default: false},
    'until-found': {type: 'boolean', default: false},
    json: {type: 'boolean', default: false},
    // Fail if some kind of fault never happened, because the run then proves nothing about it.
    'all-faults': {type: 'boolean', default: false},
  },
})

interface Totals {
  runs: number
  operations: number
  events: number
  lost: number
  found: number
  faults: Record<string, number>
}

const totals: Totals = {runs: 0, operations: 0, events: 0, lost: 0, found: 0, faults: {}}
const began = performance.now()

function runOne(seed: number, trace?: (line: string) => void): SimulationResult {
  const nodes = values.nodes === undefined ? {} : {nodes: Number(values.nodes)}
  const clients = values.clients === undefined ? {} : {clients: Number(values.clients)}
  const {plant} = values
  if (plant !== undefined && !isInjectedBug(plant)) throw new Error(`There is no injected bug "${plant}".`)
  const injectedBugs = plant === undefined ? {} : {injectedBugs: new Set([plant])}
  const faults = values.faults === undefined ? {} : {faults: values.faults.split(',')}
  const disks = values.fsync === undefined ? {} : {fsync: values.fsync as FsyncMode}
  const turns = values['turn-ms'] === undefined ? {} : {turnMs: Number(values['turn-ms'])}
  const tracing = trace ? {trace} : {}
  return runSeed(seed, {
    seconds: Number(values.seconds),
    isLong: values.long,
    ...(values.spread && {isMixed: false, isStandalone: true, isSpread: true}),
    ...(values.fences && {isMixed: false, isStandalone: true, hasFences: true}),
    ...nodes,
    ...clients,
    ...injectedBugs,
    ...faults,
    ...disks,
    ...turns,
    ...tracing,
  })
}

function add(result: SimulationResult): void {
  totals.runs++
  totals.operations += result.operations.ok
  totals.events += result.events
  if (result.lostBuckets > 0) totals.lost++
  for (const [kind, count] of Object.entries(result.faults)) totals.faults[kind] = (totals.faults[kind] ?? 0) + count
  if (result.violations.length === 0) return
  totals.found++
  console.log(`seed ${result.seed}: ${result.violations.join('\n  ')}`)
  const same = (['seconds', 'plant', 'faults', 'nodes', 'clients', 'fsync', 'turn-ms'] as const).flatMap((name) =>
    values[name] === undefined ? [] : [`--${name} ${values[name]}`],
  )
  const switches = (['long', 'spread', 'fences'] as const).filter((name) => values[name]).map((name) => `--${name}`)
  console.log(`  again: npm run sim -- --seeds 1 --start ${result.seed} ${[...same, ...switches].join(' ')} --trace`)
}

function finish(): void {
  const seconds = (performance.now() - began) / 1000
  if (values.json) console.log(JSON.stringify({...totals, seconds}))
  else {
    const faults = Object.entries(totals.faults).map(([kind, count]) => `${kind} ${count}`)
    console.log(
      `${totals.found} violations in ${totals.runs} runs of ${values.seconds} s, ${totals.operations} operations, ${totals.events} events`,
    )
    console.log(`faults: ${faults.join(', ')}; runs with lost buckets: ${totals.lost}; ${seconds.toFixed(0)} s`)
  }
  const missing = values['all-faults']
    ? [...FAULTS, ...FENCES, 'clock-step'].filter((kind) => !totals.faults[kind])
    : []
  if (missing.length > 0) console.log(`these faults never happened: ${missing.join(', ')}`)
  process.exitCode = totals.found > 0 ? 8 : missing.length > 0 ? 3 : 0
}

function isOver(): boolean {
  if (values['until-found'] && totals.found > 0) return true
  return values.hours !== undefined && performance.now() - began > Number(values.hours) * 3_600_000
}

const first = Number(values.start)
const last = values.hours === undefined ? first + Number(values.seeds) - 1 : Infinity
const workers = Number(values.workers)

if (process.send) {
  process.on('message', (seed: number) => process.send!(runOne(seed)))
} else if (workers > 1) {
  let next = first
  let running = workers
  for (let i = 0; i < workers; i++) {
    const child = fork(fileURLToPath(import.meta.url), process.argv.slice(2))
    const feed = (): void => {
      if (next <= last && !isOver()) child.send(next++)
      else {
        child.disconnect()
        if (--running === 0) finish()
      }
    }
    child.on('message', (result: SimulationResult) => {
      add(result)
      feed()
    })
    feed()
  }
} else {
  for (let seed = first; seed <= last && !isOver(); seed++)
    add(runOne(seed, values.trace ? (line) => console.log(line) : undefined))
  finish()
}
