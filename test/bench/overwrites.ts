/**
 * Overwrites strings of 500 B at full speed with the journal on, while a probe sends 1,000 requests a second. It exits
 * 1 if kv's memory or disk keeps growing. One peer follows, for a fifth of the time.
 */
import {writeFileSync} from 'node:fs'
import {Prng} from '../../src/base/prng.ts'
import {rssBytes} from '../support/process-memory.ts'
import {sleep} from '../support/wait.ts'
import {bulkLoad, keysUpTo} from './bulk-load.ts'
import {startProbe, type ProbeHandle} from './cluster/probe.ts'
import {onLoadCore, sum} from './processes.ts'
import {programsOf, type Program} from './programs.ts'
import {figure, machineLine, markdownTable} from './report.ts'
import {withServers, type Server} from './server.ts'
import {keyOf, Values} from './table/values.ts'
import type {PartOptions} from './options.ts'

const VALUE_BYTES = 500
/** A multiple of 3. */
const SLICES = 15
const SAMPLE_MS = 100
const PROBE_RATE = 1_000
const PROBE_KEYS = 100
const MB = 1e6

/**
 * Memory and disk are the peaks of the slice: a journal grows until it is rewritten, so a single sample says little.
 */
interface Slice {
  readonly writesPerSecond: number
  readonly rssMb: number
  readonly diskMb: number
  readonly p999Ms: number
  readonly longestMs: number
}

interface Result {
  readonly program: Program
  readonly minutes: number
  readonly slices: readonly Slice[]
  readonly p999Ms: number
}

function peaksOfThirds(values: readonly number[]): number[] {
  const third = values.length / 3
  return [0, 1, 2].map((i) => Math.max(...values.slice(i * third, (i + 1) * third)))
}

/** Growth that has ended by the middle third is a warm-up. */
export function keepsGrowing(values: readonly number[]): boolean {
  const [first, middle, last] = peaksOfThirds(values) as [number, number, number]
  return last > 1.1 * first && last > 1.05 * middle
}

async function watchSlice(server: Server, probe: ProbeHandle, ms: number, writes: () => number): Promise<Slice> {
  const [startedMs, writesBefore] = [performance.now(), writes()]
  let [rssMb, diskMb] = [0, 0]
  do {
    await sleep(SAMPLE_MS)
    rssMb = Math.max(rssMb, rssBytes(server.pid) / MB)
    diskMb = Math.max(diskMb, server.diskBytes() / MB)
  } while (performance.now() - startedMs < ms)
  const writesPerSecond = ((writes() - writesBefore) * 1000) / (performance.now() - startedMs)
  const {p999, max, firstFailure} = await probe.take()
  if (firstFailure !== null) throw new Error(`A request of the probe failed: ${firstFailure}`)
  return {writesPerSecond, rssMb, diskMb, p999Ms: p999, longestMs: max}
}

async function overwrite(server: Server, keys: number, minutes: number): Promise<Result> {
  const [values, random] = [new Values(), new Prng(2)]
  const request = () => ['SET', values.json(VALUE_BYTES)] as const
  await bulkLoad(server.port, request, keysUpTo(keys, keyOf))
  const probeKeys = Array.from({length: PROBE_KEYS}, (_, i) => keyOf(i))
  const value = values.json(VALUE_BYTES)
  const probe = await startProbe({ports: [server.port], keys: probeKeys, value, rate: PROBE_RATE})
  const slices: Slice[] = []
  let writes = 0
  const nextKey = (): string | null => {
    writes++
    return slices.length < SLICES ? keyOf(random.below(keys)) : null
  }
  const watch = async (): Promise<void> => {
    while (slices.length < SLICES) {
      const slice = await watchSlice(server, probe, (minutes * 60_000) / SLICES, () => writes)
      slices.push(slice)
      console.error(
        `${server.name} ${slices.length}/${SLICES}: ${figure(slice.writesPerSecond)} writes/s, RSS ${figure(slice.rssMb)} MB, ` +
          `disk ${figure(slice.diskMb)} MB, p99.9 ${figure(slice.p999Ms)} ms, longest pause ${figure(slice.longestMs)} ms`,
      )
    }
  }
  try {
    await Promise.all([bulkLoad(server.port, request, nextKey), watch()])
    return {program: server.program, minutes, slices, p999Ms: await probe.p999InAll()}
  } finally {
    await probe.stop()
  }
}

function summary(results: readonly Result[]): string {
  const row = (name: string, cell: (result: Result) => string): string[] => [name, ...results.map(cell)]
  const thirds = (name: string, pick: (slice: Slice) => number): string[] =>
    row(`peak ${name} in the first, middle and last third`, ({slices}) => {
      return `${peaksOfThirds(slices.map(pick)).map(figure).join(' / ')} MB`
    })
  return markdownTable(
    ['', ...results.map(({program}) => program.name)],
    [
      row('minutes', ({minutes}) => figure(minutes)),
      row('writes a second', ({slices}) => figure(sum(slices.map((slice) => slice.writesPerSecond)) / SLICES)),
      thirds('RSS', ({rssMb}) => rssMb),
      thirds('disk', ({diskMb}) => diskMb),
      row('p99.9 of another client', ({p999Ms}) => `${figure(p999Ms)} ms`),
      row('its longest pause', ({slices}) => `${figure(Math.max(...slices.map(({longestMs}) => longestMs)))} ms`),
    ],
  )
}

export async function runOverwrites(options: PartOptions): Promise<void> {
  const {isQuick, keys = isQuick ? 20_000 : 1_000_000, minutes = isQuick ? 0.2 : 5, peerMinutes = minutes / 5} = options
  const all = programsOf(options)
  const programs = all.filter((program) => program.isKv || program === all.find(({isKv}) => !isKv))
  const results: Result[] = []
  for (const program of programs) {
    await withServers(async (start) => {
      const server = await start(program, {hasLog: true})
      results.push(await onLoadCore(() => overwrite(server, keys, program.isKv ? minutes : peerMinutes)))
    })
  }
  const {slices} = results.find(({program}) => program.name === 'kv')!
  const growing = [
    ...(keepsGrowing(slices.map(({rssMb}) => rssMb)) ? ["kv's RSS keeps growing."] : []),
    ...(keepsGrowing(slices.map(({diskMb}) => diskMb)) ? ["kv's data dir keeps growing."] : []),
  ]
  const load = `${figure(keys)} strings of ${VALUE_BYTES} B (JSON) are overwritten at full speed, with the journal on.`
  const verdict = growing.join(' ') || "kv's RSS and data dir stay level."
  const text = `${machineLine(programs)}\n${load}\n\n${summary(results)}\n\n${verdict}\n`
  process.stdout.write(`\n${text}`)
  if (options.out !== undefined) writeFileSync(options.out, text)
  if (growing.length > 0) process.exitCode = 1
}
