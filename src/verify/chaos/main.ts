/**
 * The body of `kv chaos` after its flags are parsed. It runs a session with processes or seeds of the simulator, and
 * prints the result.
 */
import type {ChalkInstance} from 'chalk'
import {operationCount} from '../checker/totals.ts'
import {Progress} from '../../cli/output/progress.ts'
import {selfCommand} from '../../tools/text/shell-quote.ts'
import {formatCount} from '../../tools/text/units.ts'
import {untilInterrupted} from '../../tools/cluster/wait.ts'
import {EXIT} from '../../errors.ts'
import {conclusionLines, leftOutLines, sizeLines} from './report/conclusion.ts'
import {createDriver} from './drivers/create.ts'
import type {ChaosPlan} from './plan.ts'
import {Screen} from './report/screen.ts'
import {exitCodeOf, machine, makeFolder, runSession, writeRecord, type SessionOutcome} from './run/session.ts'
import {runSeeds, type SimTotals} from './simulated/sim-run.ts'
import {simRecord} from './simulated/sim-record.ts'
import type {WrittenReport} from './report/write-report.ts'
import type {RunRecord} from './run-record.ts'

export {measureCores} from './machine.ts'
export {planChaos, planResumed} from './plan.ts'

export interface ChaosOutcome {
  /** The summary for the terminal. */
  readonly lines: readonly string[]
  /** For --json: the verdict, and where the whole record is. */
  readonly json: unknown
  readonly exitCode: number
}

/** Errors: E_USAGE for an unknown injected bug; those of `runSession`. */
export async function runChaos(plan: ChaosPlan, style: ChalkInstance): Promise<ChaosOutcome> {
  const {record, report, exitCode} = plan.target.kind === 'sim' ? await runSim(plan) : await runProcesses(plan, style)
  return {
    lines: conclusionLines(record, report, style),
    json: brief(record, report),
    exitCode: exitCode === EXIT.ok && report.trouble !== undefined ? EXIT.failed : exitCode,
  }
}

async function runProcesses(plan: ChaosPlan, style: ChalkInstance): Promise<SessionOutcome> {
  const {target, ...session} = plan
  if (target.kind === 'sim') throw new Error('not processes')
  const size = plan.cores === undefined ? [] : sizeLines(plan.cores, plan.settings)
  for (const line of [...size, ...leftOutLines(plan.settings)]) process.stderr.write(`${line}\n`)
  let screen: Screen | undefined
  return runSession(
    {...session, makeDriver: (options, hotBuckets) => createDriver(target.kind, {...options, hotBuckets, ...target})},
    {
      begun(status) {
        screen = new Screen(status, style)
        screen.start()
      },
      over() {
        screen?.stop()
        screen = undefined
      },
      isWatched: process.stderr.isTTY && process.stdin.isTTY,
      note: (text) => void process.stderr.write(`${text}\n`),
    },
  )
}

async function runSim(plan: ChaosPlan): Promise<SessionOutcome> {
  const {settings, target, folder, kvVersion} = plan
  if (target.kind !== 'sim') throw new Error('not a simulation')
  await makeFolder(folder)
  const startedAt = new Date().toISOString()
  const beganMs = performance.now()
  const progress = new Progress()
  let isInterrupted = false
  // The handler is never removed: a closed terminal sends SIGHUP more than once, and the report must still be written.
  const hangUp = new AbortController()
  process.on('SIGHUP', () => hangUp.abort())
  const totals = await untilInterrupted((interrupt) => {
    const signal = AbortSignal.any([interrupt, hangUp.signal])
    signal.addEventListener('abort', () => (isInterrupted = true))
    const {seed: firstSeed, durationMs, plants, fsync, work} = settings
    const shape = {firstSeed, seeds: target.seeds, durationMs, seconds: target.seedSeconds, plants, fsync, work, signal}
    return runSeeds(shape, (so) => progress.update(() => simLine(so, target.seeds)))
  })
  progress.done()
  const about = {kvVersion, machine: machine(), startedAt, durationMs: Math.round(performance.now() - beganMs)}
  const record = simRecord(totals, plan, about, againCommand(plan, totals), isInterrupted)
  const {failure} = totals
  const traces = failure ? {[`seed-${failure.seed}.trace`]: `${failure.trace.join('\n')}\n`} : {}
  const report = await writeRecord(folder, record, traces)
  return {record, report, exitCode: exitCodeOf(record, isInterrupted)}
}

/** Returns the command that runs only the failed seed. */
function againCommand({settings, target}: ChaosPlan, {failure}: SimTotals): string {
  const seconds = target.kind === 'sim' ? target.seedSeconds : 0
  const plants = settings.plants.map((name) => ` --plant ${name}`).join('')
  const disks = settings.fsync === undefined ? '' : ` --fsync ${settings.fsync}`
  const work = settings.work === undefined ? '' : ` --work ${settings.work.join(',')}`
  return `${selfCommand()} chaos --driver sim --seeds 1 --seed ${failure?.seed ?? settings.seed} --seed-seconds ${seconds}${work}${disks}${plants}`
}

function simLine({seeds, checked, faults}: SimTotals, wanted: number): string {
  const count = Object.values(faults).reduce((sum, one) => sum + one, 0)
  const of = wanted === Infinity ? '' : ` of ${formatCount(wanted)}`
  return `${formatCount(seeds)}${of} seeds, ${formatCount(operationCount(checked))} operations, ${formatCount(count)} faults, no violation`
}

function brief(record: RunRecord, {files, trouble}: WrittenReport): unknown {
  const {verdict, reasons, seed, command, system, systemVersion, durationMs, totals, checks, faults, outages, leftOut} =
    record
  const fired: Record<string, number> = {}
  for (const {kind, error} of faults) if (error === '') fired[kind] = (fired[kind] ?? 0) + 1
  const worstOutageMs = outages.reduce((worst, {beganMs, endedMs}) => Math.max(worst, endedMs - beganMs), 0)
  return {
    verdict,
    reasons,
    seed,
    command,
    system,
    systemVersion,
    durationMs,
    totals,
    checks,
    faults: fired,
    leftOut,
    worstOutageMs,
    files,
    reportTrouble: trouble,
    resume: record.resume,
  }
}
