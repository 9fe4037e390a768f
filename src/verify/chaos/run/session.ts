/**
 * `kv chaos` against real processes, from checking for an earlier run's leftovers to writing the report. No process
 * that it starts outlives it. One Ctrl-C heals, stops and still reports, or pauses a long run. A second one exits at
 * once.
 *
 *   folder/report.json, report.html     the results
 *   folder/cluster/                     data dirs and logs of the nodes; kept if something was wrong
 *   folder/saved/                       a paused run (sittings/saved-run.ts)
 */
import {mkdir, rm} from 'node:fs/promises'
import {availableParallelism, cpus, release, totalmem, type} from 'node:os'
import {join} from 'node:path'
import {formatBytes} from '../../../tools/text/units.ts'
import {describeErrno, errnoCode} from '../../../disk/durable-file.ts'
import {EXIT, KvError} from '../../../errors.ts'
import {checkAftermath} from './aftermath.ts'
import {backUpUnderLoad} from './backup-check.ts'
import {CheckerClient} from '../clients/checker-client.ts'
import {startClock} from '../clock.ts'
import {endLeftovers, findLeftovers} from '../drivers/leftovers.ts'
import {KvDriver} from '../drivers/kv/kv-driver.ts'
import {Events} from '../events.ts'
import {writeReport, type WrittenReport} from '../report/write-report.ts'
import {freeBytes} from './free-bytes.ts'
import {ChaosRun} from './run.ts'
import {copySavedCluster, forgetSavedRun, hasSavedRun} from '../sittings/saved-run.ts'
import {Sitting, resumeCommand, type SittingPlan} from '../sittings/sitting.ts'
import type {Status} from './status.ts'
import {CHAOS_DISK_FREE_BYTES_MIN} from '../limits.ts'
import type {Driver, DriverOptions} from '../driver.ts'
import type {RunRecord} from '../run-record.ts'
import type {Settings} from '../settings.ts'
import type {Clock} from '../../workload/types.ts'

/** Creates the driver once its options are known. `hotBuckets` returns the buckets that the workload uses most. */
export type MakeDriver = (options: DriverOptions, hotBuckets: () => readonly number[]) => Driver

export interface SessionPlan {
  readonly settings: Settings
  readonly makeDriver: MakeDriver
  /** The report's folder. It is created if necessary. */
  readonly folder: string
  /** Processes that an earlier run left are ended, and a paused run is deleted. */
  readonly endsLeftovers: boolean
  /** The command line that repeats the run, including the seed. */
  readonly command: string
  readonly kvVersion: string
  readonly sitting?: SittingPlan | undefined
}

export interface SessionUi {
  /** Called when the run begins. `status` may be called at any time afterwards. */
  begun(status: () => Status): void
  /** Called when the run is over, to stop showing its status. */
  over(): void
  /** True if a user is at the terminal. After a wrong reply, the processes then stay suspended until Ctrl-C. */
  readonly isWatched: boolean
  /** Prints a message for the user. */
  note(text: string): void
}

export interface SessionOutcome {
  readonly record: RunRecord
  readonly exitCode: number
  readonly report: WrittenReport
}

const PAUSING =
  'Stopping. The tester checks the data first, so that the run can continue. A second Ctrl-C discards this sitting.'

/** Errors: E_REFUSED (leftovers, a paused run), E_REPORT, those of the driver's start. */
export async function runSession(plan: SessionPlan, ui: SessionUi): Promise<SessionOutcome> {
  const clusterFolder = join(plan.folder, 'cluster')
  await prepareFolder(plan, clusterFolder)
  const saved = plan.sitting?.saved
  const clock = startClock(saved?.record.durationMs)
  const events = new Events(clock)
  const {settings} = plan
  const options = {...driverOptions(settings, clusterFolder, clock, events), earlierPorts: saved?.ports}
  const timed = {...options, durationMs: settings.durationMs}
  let run: ChaosRun | undefined
  const driver = plan.makeDriver(options, () => run?.hotBuckets ?? [])
  const signals = new Signals(driver)
  const sitting =
    plan.sitting && driver instanceof KvDriver ? new Sitting(plan.sitting, driver, settings, plan.folder) : undefined
  if (sitting) signals.signal.addEventListener('abort', () => ui.note(PAUSING), {once: true})
  let checker: CheckerClient | undefined
  try {
    run = new ChaosRun({
      driver,
      settings,
      clock,
      events,
      signal: signals.signal,
      folder: clusterFolder,
      sitting,
      makeJudge: (told) => (checker = new CheckerClient(told)),
      ...(driver instanceof KvDriver && {
        backUp: (workload) => backUpUnderLoad(driver, options, workload, signals.signal),
        memory: driver.fullMemory(settings),
        checks: ({stored}) =>
          checkAftermath(driver, timed, [...(sitting?.earlierKeys ?? []), ...stored], signals.signal),
      }),
      about: aboutRun(plan),
    })
    const running = run
    ui.begun(() => running.status)
    const record = await running.run().catch(asOurs)
    ui.over()
    await endSitting(plan, sitting, record, ui)
    let report = await writeRecord(plan.folder, record)
    // The logs say why a cluster did not come up.
    const isKept = record.verdict === 'violation' || (!running.hasWorked && !signals.signal.aborted)
    const isSuspended = record.findings.length > 0 && driver.freeze !== undefined
    if (ui.isWatched && isSuspended && !signals.signal.aborted) {
      ui.note('The processes are suspended, so that you can inspect them. Ctrl-C ends them.')
      await signals.next()
    }
    await driver.end()
    if (!isKept) {
      await rm(clusterFolder, {recursive: true, force: true})
      // The nodes may have filled the disk.
      if (report.trouble !== undefined) report = await writeRecord(plan.folder, record)
    }
    return {record, exitCode: exitCodeOf(record, signals.signal.aborted), report}
  } finally {
    ui.over()
    await driver.end()
    await checker?.end()
    signals.close()
  }
}

function aboutRun({
  kvVersion,
  command,
  sitting,
}: SessionPlan): Pick<RunRecord, 'kvVersion' | 'machine' | 'command' | 'startedAt'> {
  const startedAt = sitting?.saved?.record.startedAt ?? new Date().toISOString()
  return {kvVersion, machine: machine(), command, startedAt}
}

/** Saves a run that is paused, and forgets one that has its verdict. Errors: E_REPORT. */
async function endSitting(
  plan: SessionPlan,
  sitting: Sitting | undefined,
  record: RunRecord,
  ui: SessionUi,
): Promise<void> {
  // No later sitting may overrule a verdict.
  if (record.verdict !== 'void') await forgetSavedRun(plan.folder)
  if (record.resume !== undefined)
    await sitting!.save(record, join(plan.folder, 'cluster')).catch((error: unknown) => {
      throw folderError(plan.folder, error)
    })
  else if (plan.sitting?.saved && record.verdict === 'void')
    ui.note(`This sitting does not count. Repeat it with: ${sitting!.resumeCommand}`)
}

function driverOptions(settings: Settings, folder: string, clock: Clock, events: Events): DriverOptions {
  const {
    nodes,
    replicas,
    hasLogNode,
    fsync,
    faults,
    plants,
    isStandalone = false,
    isSpread = false,
    hasProxies = false,
  } = settings
  return {
    nodes,
    replicas,
    hasLogNode,
    isStandalone,
    isSpread,
    hasProxies,
    fsync,
    faults,
    plants,
    folder,
    now: () => clock.now(),
    event: events.add,
  }
}

export function exitCodeOf({verdict}: Pick<RunRecord, 'verdict'>, isInterrupted: boolean): number {
  if (verdict === 'violation') return EXIT.violation
  if (isInterrupted) return EXIT.interrupted
  return verdict === 'pass' ? EXIT.ok : EXIT.unhealthy
}

/** Describes this machine for the report. */
export function machine(): string {
  const model = cpus()[0]?.model ?? 'unknown processor'
  return `${availableParallelism()} x ${model}, ${formatBytes(totalmem())}, ${type()} ${release()}, Node.js ${process.versions.node}`
}

async function prepareFolder(
  {folder, endsLeftovers: isYes, sitting}: SessionPlan,
  clusterFolder: string,
): Promise<void> {
  const leftovers = findLeftovers(clusterFolder)
  if (leftovers.length > 0 && !isYes) {
    const names = leftovers.map(({name, pid}) => `${name} (${pid})`).join(', ')
    throw new KvError(
      'E_REFUSED',
      `An earlier run left processes that still run: ${names}.`,
      'Add --yes to kill them first.',
    )
  }
  const saved = sitting?.saved
  if (!saved && !isYes && hasSavedRun(folder)) {
    const hint = `Continue it with ${resumeCommand(folder)}, or add --yes to delete it, or name another folder with --report.`
    throw new KvError('E_REFUSED', `${folder} has a paused run.`, hint)
  }
  endLeftovers(clusterFolder)
  try {
    await rm(clusterFolder, {recursive: true, force: true})
    await mkdir(clusterFolder, {recursive: true})
    await (saved ? copySavedCluster(folder, saved, clusterFolder) : forgetSavedRun(folder))
  } catch (error) {
    throw folderError(folder, error)
  }
  const free = await freeBytes(clusterFolder)
  if (free >= CHAOS_DISK_FREE_BYTES_MIN) return
  const needed = formatBytes(CHAOS_DISK_FREE_BYTES_MIN)
  throw new KvError(
    'E_REPORT',
    `The disk of ${folder} has ${formatBytes(free)} left; the nodes need at least ${needed}.`,
    'Name another folder with --report.',
  )
}

/** Errors: E_REPORT. */
export async function makeFolder(folder: string): Promise<void> {
  try {
    await mkdir(folder, {recursive: true})
  } catch (error) {
    throw folderError(folder, error)
  }
}

/** Returns a disk error instead of throwing it. A run may have taken hours, so its result must still be printed. */
export async function writeRecord(...[folder, ...contents]: Parameters<typeof writeReport>): Promise<WrittenReport> {
  try {
    return {files: await writeReport(folder, ...contents), trouble: undefined}
  } catch (error) {
    if (errnoCode(error) === '') throw error
    return {files: [], trouble: `the folder ${folder} cannot be written: ${describeErrno(error)}`}
  }
}

function folderError(folder: string, error: unknown): unknown {
  if (error instanceof KvError || errnoCode(error) === '') return error
  const why = describeErrno(error)
  return new KvError('E_REPORT', `The folder ${folder} cannot be written: ${why}.`, 'Name another one with --report.')
}

/** Converts ENOSPC to E_REPORT, because a full disk can fail any step of the run. */
function asOurs(error: unknown): never {
  if (errnoCode(error) === 'ENOSPC')
    throw new KvError('E_REPORT', 'The disk is full.', 'Name another folder with --report.')
  throw error
}

/** Handles SIGINT, SIGTERM and SIGHUP. The first signal asks the run to end, and the second forces it. */
class Signals {
  readonly #abort = new AbortController()
  readonly #driver: Driver
  #waiting: (() => void) | undefined
  readonly #listen = (name: NodeJS.Signals): void => this.#take(name)

  constructor(driver: Driver) {
    this.#driver = driver
    for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(name, this.#listen)
  }

  get signal(): AbortSignal {
    return this.#abort.signal
  }

  /** Resolves at the next signal, which then has no other effect. */
  next(): Promise<void> {
    return new Promise((resolve) => (this.#waiting = resolve))
  }

  close(): void {
    for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.off(name, this.#listen)
  }

  #take(name: NodeJS.Signals): void {
    if (this.#waiting) return this.#waiting()
    if (!this.#abort.signal.aborted) return this.#abort.abort()
    // A closed terminal causes several SIGHUPs, directly and through its shell. They do not ask for a forced exit.
    if (name === 'SIGHUP') return
    void this.#driver.end().finally(() => process.exit(EXIT.interrupted))
  }
}
