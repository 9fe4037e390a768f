/**
 * One run of the tester, from the first process to the record of what was seen.
 *
 *   starting -> loading -> running --time is over------------------> healing -> checking -> over
 *                            |  |--a wrong answer: faults stop, evidence is taken, processes are frozen --^
 *                            |--a pause: heal, read all, stop the nodes (sittings/) -------------------^
 *                            |--Ctrl-C, or the checker died: heal -----------------------------------------^
 *
 * The driver owns the cluster and the judge owns the history, so this file only sequences the steps. The caller must
 * close the driver, whatever the result.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {Prng} from '../../../base/prng.ts'
import {KvError} from '../../../errors.ts'
import {shareKeys} from '../../workload/kinds.ts'
import {Workload} from '../../workload/workload.ts'
import {ChaosClient} from '../clients/client.ts'
import {endsWithin} from '../deadline.ts'
import {DATABASE_BUCKETS} from '../../workload/databases.ts'
import {growthChecks} from './growth.ts'
import {Sampler} from './sampler.ts'
import {residentMb} from './usage-log.ts'
import {joinRecords, workedMsOf} from '../sittings/join-records.ts'
import {duration} from '../report/figures.ts'
import {compareCopies, countCrashes, decided, healAll, readBack, seconds, type Ending} from './ending.ts'
import {gatherEvidence, type ViolationEvidence} from './evidence.ts'
import {Meter} from '../clients/meter.ts'
import {Nemesis} from './nemesis.ts'
import {Pace} from './pace.ts'
import {checkIdle} from './idle-check.ts'
import {untilOver} from './overtime.ts'
import {judgeRun} from './verdict.ts'
import type {CheckerTotals, Finding} from '../../checker/history.ts'
import type {Address} from '../../../base/address.ts'
import type {Judge} from '../clients/judge.ts'
import type {Check, RunRecord} from '../run-record.ts'
import type {RunOptions} from './run-options.ts'
import type {Phase, Status} from './status.ts'
import {shown} from '../settings.ts'
import {Service} from './service.ts'
import {BACKUP_NODE, CHAOS_HEAL_TIMEOUT_MS, CHAOS_STEP_TIMEOUT_MS} from '../limits.ts'

/** Just enough to outlast the first run of a script and the first slice of a transaction, and to be copied in steps. */
const LONG_WORK = {oneIn: 100, loops: 10_000_000, reads: 3_000, large: {oneIn: 400, bytes: 5_000_000}}

/** The checks at the end of a run may take this long together. */
const CHAOS_END_TIMEOUT_MS = 1_800_000
/** While more operations than this wait to be checked, no client starts another. That bounds memory on any machine. */
export const CHECKER_BEHIND_MAX = 100_000
/**
 * Even on one machine, clocks differ: a node uses whole ms of the wall clock, and the tester uses the monotonic clock.
 */
const TTL_SLACK_MS = 20
/** The timeout for ending the faults when a run ends early. After Ctrl-C, the user does not want to wait long. */
const HASTY_HEAL_MS = 10_000
const IDLE_MS = 10_000
const CLOSE_MS = 50
/** One in this many clients has `isStubborn`. */
const STUBBORN_ONE_IN = 4
const PAUSED = 'paused'
const INTERRUPTED = 'the run was interrupted before all checks were done'

export class ChaosRun {
  readonly #o: RunOptions
  readonly #judge: Judge
  readonly #meter: Meter
  readonly #service: Service
  readonly #sampler: Sampler
  readonly #pace: Pace
  readonly #workload: Workload
  readonly #clients = new Set<ChaosClient>()
  readonly #random: Prng
  readonly #checks: Check[] = []
  readonly #findings: Finding[] = []
  /** Resolves to the reason when clients must stop, or to '' after a wrong reply. */
  readonly #halt = Promise.withResolvers<string>()
  /** Resolves when the user interrupts the run, which also abandons the final checks. */
  readonly #interrupted = Promise.withResolvers<string>()
  #evidence: ViolationEvidence | undefined
  #phase: Phase = 'starting'
  #phaseBeganMs = 0
  #nemesis: Nemesis | undefined
  #cutShort = ''
  #workBeganMs = 0
  #workedMs = 0
  #isPausing = false
  #wasBehind = false
  #areClientsClosed = false

  constructor(options: RunOptions) {
    const {settings, driver, clock, signal, makeJudge, sitting} = options
    const earlierCount = sitting?.earlier?.sittings?.length ?? 0
    this.#o = options
    this.#phaseBeganMs = clock.now()
    this.#judge = makeJudge({
      onFinding: (finding) => this.#found(finding),
      onFailure: (error) => this.#halt.resolve(`the checker died: ${error.message}`),
    })
    this.#random = new Prng(settings.seed + earlierCount)
    this.#meter = new Meter(driver)
    this.#service = new Service(options)
    this.#pace = new Pace(driver, settings, () => clock.now())
    const sampled = (): void => {
      if (this.#phase === 'running') this.#pace.count()
      this.#workload.advance()
      this.#service.advance()
    }
    this.#sampler = new Sampler({...options, meter: this.#meter, sampled, halt: this.#halt.resolve})
    const shape = {
      keys: shareKeys(settings.keys, settings.work),
      prefix: settings.prefix + (earlierCount === 0 ? '' : `${earlierCount + 1}:`),
      pace: (1000 * settings.clients) / settings.rate,
      valueBytes: settings.valueBytes,
      long: settings.isLong ? LONG_WORK : undefined,
      ttlSlackMs: () => TTL_SLACK_MS + (driver.clocksApartMs ?? 0),
      choice: 'skewed',
      isSteady: true,
      mustWait: () => this.#pace.skipsTurn() || this.#isCheckerBehind(),
    } as const
    const makeClient = (): ChaosClient => this.#makeClient(undefined)
    this.#workload = new Workload(clock, this.#random.fork(), makeClient, this.#judge, shape, (ended) => {
      if (ended.span.node === BACKUP_NODE) return
      this.#meter.ended(ended)
      this.#service.ended(ended)
    })
    void this.#interrupted.promise.then(this.#halt.resolve)
    signal.addEventListener('abort', () => this.#interrupt(), {once: true})
  }

  #interrupt(): void {
    const isWorking = this.#phase === 'running' && this.#workedMs === 0
    if (this.#o.sitting && (isWorking || this.#isPausing)) this.#halt.resolve(PAUSED)
    else this.#interrupted.resolve(INTERRUPTED)
  }

  /** Clients have begun to work. */
  get hasWorked(): boolean {
    return this.#workBeganMs > 0
  }

  /** The buckets of the most used keys. */
  get hotBuckets(): readonly number[] {
    const {hotBuckets} = this.#workload
    const {isStandalone, isSpread} = this.#o.settings
    return isStandalone ? [...DATABASE_BUCKETS, ...(isSpread ? hotBuckets : [])] : hotBuckets
  }

  get status(): Status {
    const {clock, driver, settings, sitting} = this.#o
    const judge = this.#judge
    const workedMs = this.hasWorked ? this.#workedMs || clock.now() - this.#workBeganMs : 0
    return {
      phase: this.#phase,
      nowMs: clock.now(),
      phaseBeganMs: this.#phaseBeganMs,
      missingFaults: this.#nemesis?.missing ?? [],
      workedMs: workedMsOf(sitting?.earlier) + workedMs,
      durationMs: settings.durationMs,
      places: driver.places,
      faults: driver.faults,
      last: this.#meter.samples.at(-1),
      totals: {...judge.totals, findings: judge.totals.findings + this.#service.violationCount},
      backlog: judge.behind,
      memoryMb: residentMb(),
    }
  }

  /** Performs the whole run. Errors: those of the driver's start that the user must fix. */
  async run(): Promise<RunRecord> {
    const {driver, events} = this.#o
    this.#cutShort = await Promise.race([driver.start().then(() => '', whyNotUp), this.#halt.promise])
    if (this.#cutShort === '') {
      events.add('the cluster is up')
      this.#note(...((await this.#o.sitting?.checkEarlierKeys('beginning')) ?? []))
      if (this.#checks.every(({result}) => result === 'ok')) await this.#sampler.during(() => this.#work())
    }
    return this.#conclude()
  }

  async #work(): Promise<void> {
    const {clock, settings, driver, events, sitting} = this.#o
    this.#enter('loading')
    await Promise.race([this.#load(), this.#halt.promise])
    this.#workBeganMs = clock.now()
    this.#enter('running')
    this.#workload.start(settings.clients)
    this.#service.subscribers?.start()
    const {faults: kinds, everyMs} = settings
    const durationMs = settings.durationMs - workedMsOf(sitting?.earlier)
    if (sitting && sitting.pauseAfterMs < durationMs)
      clock.after(sitting.pauseAfterMs, () => this.#halt.resolve(PAUSED))
    const untilMs = clock.now() + durationMs
    const nemesis = new Nemesis({
      driver,
      kinds,
      clock,
      random: this.#random.fork(),
      everyMs,
      untilMs,
      event: events.add,
    })
    this.#nemesis = nemesis
    nemesis.start()
    const overtime = {clock, durationMs, maxMs: this.#patienceMs, halt: this.#halt.promise, event: events.add}
    const why = await untilOver(nemesis, overtime)
    this.#workedMs = clock.now() - this.#workBeganMs
    this.#isPausing = why === PAUSED
    this.#service.endFaults()
    await endsWithin(this.#patienceMs, nemesis.stop())
    if (this.#mustPreserve()) return this.#preserve()
    if (why !== 'over' && !this.#isPausing) return this.#leaveEarly(why)
    const ending = endsWithin(CHAOS_END_TIMEOUT_MS, this.#end()).then(
      (isOver) => (isOver ? '' : `the run was still ${this.#phase} after ${seconds(CHAOS_END_TIMEOUT_MS)}`),
      (error: unknown) => `the final checks could not finish: ${(error as Error).message}`,
    )
    this.#cutShort = await Promise.race([ending, this.#interrupted.promise])
  }

  /**
   * Writes all registers, fields and search keys, and half of the ledger, before the first fault. The rest of the
   * ledger is written during the run.
   */
  async #load(): Promise<void> {
    const {keys} = this.#workload
    const first = keys.filter(
      ({kind}, i) => kind === 'register' || kind === 'field' || kind === 'search' || (kind === 'ledger' && i % 2 === 0),
    )
    await new Promise<void>((resolve) => this.#workload.load(first, resolve))
    await this.#o.memory
      ?.fill()
      .catch((error: Error) => this.#halt.resolve(`the tester could not fill the nodes' memory: ${error.message}`))
  }

  async #end(): Promise<void> {
    const {driver, settings, clock, checks, sitting} = this.#o
    const {prefix, replicas} = settings
    const makeClient = (first: Address | undefined): ChaosClient => this.#makeClient(first)
    const ending: Ending = {driver, workload: this.#workload, prefix, copies: replicas + 1, makeClient}
    this.#enter('healing')
    this.#note(...(await healAll(ending, Math.min(CHAOS_HEAL_TIMEOUT_MS, this.#patienceMs))))
    const checkBackup = this.#isBroken() || this.#isPausing ? undefined : await this.#o.backUp?.(this.#workload)
    await Promise.all([this.#idle(), this.#service.subscribers?.finish()])
    if (checkBackup) this.#note(await checkBackup())
    if (this.#mustPreserve()) return this.#preserve()
    this.#enter('checking')
    if (this.#o.memory) this.#note(await this.#o.memory.finish())
    this.#note(...(await readBack(ending)))
    this.#service.close()
    // A value may expire before its writer gets the reply, so its expiry is recorded a whole TTL after the reply.
    const expired = new Promise<void>((resolve) => clock.after(this.#workload.expiryNotedMs, resolve))
    this.#note(await checkIdle(driver))
    await expired
    this.#workload.advance()
    if (this.#isBroken()) return
    this.#note(await compareCopies(ending), ...((await sitting?.checkEarlierKeys('end')) ?? []))
    if (this.#isBroken()) return
    if (this.#isPausing) this.#note(await sitting!.pause(this.#workload.stored))
    else if (checks) this.#note(...(await checks(this.#workload)))
  }

  /** Ignores checks that finish after the run was cut short. They prove nothing, because the clients are closed. */
  #note(...checks: readonly Check[]): void {
    if (this.#cutShort === '') this.#checks.push(...checks)
  }

  /** True while the clients must wait for the checker. */
  #isCheckerBehind(): boolean {
    const isBehind = this.#judge.behind > CHECKER_BEHIND_MAX
    if (isBehind && !this.#wasBehind) this.#o.events.add('the checker is behind: the clients wait for it')
    this.#wasBehind = isBehind
    return isBehind
  }

  /** True if a reply was wrong, and the cluster's state must be kept as evidence. */
  #mustPreserve(): boolean {
    return this.#findings.length > 0 && !this.#o.settings.keepsGoing
  }

  #isBroken(): boolean {
    return this.#mustPreserve() || this.#checks.some(({result}) => result === 'wrong')
  }

  /** After a wrong reply, collects the evidence and suspends the processes. */
  async #preserve(): Promise<void> {
    const {driver, events} = this.#o
    events.add('a reply was wrong: the tester injects no more faults, and suspends the processes that it started')
    this.#workload.stop()
    this.#service.close()
    this.#evidence = await gatherEvidence(driver, this.#findings, this.#o.settings)
    driver.freeze?.()
  }

  async #leaveEarly(why: string): Promise<void> {
    this.#cutShort = why
    this.#enter('healing')
    this.#workload.stop()
    await endsWithin(HASTY_HEAL_MS, this.#o.driver.heal())
  }

  /** Stops the workload, and waits for the operations in flight. */
  async #idle(): Promise<void> {
    await endsWithin(IDLE_MS, new Promise<void>((resolve) => this.#workload.stop(resolve)))
  }

  async #conclude(): Promise<RunRecord> {
    const {settings, driver, clock, events, about, sitting} = this.#o
    // Closing the clients ends the operations in flight. Those that were sent end as unknown.
    this.#areClientsClosed = true
    this.#service.close()
    for (const client of this.#clients) client.close()
    await sleep(CLOSE_MS)
    this.#workload.close()
    const {totals, findings} = await this.#judged()
    this.#checks.push(...this.#service.checks(), countCrashes(driver), decided(totals))
    this.#enter('over')
    const {usage} = this.#sampler
    const seen = joinRecords(sitting?.earlier, {
      ...{totals, samples: this.#meter.samples, faults: driver.faults, outages: this.#meter.outages},
      ...{checks: this.#checks, memory: usage.ownMemory, usage: usage.rows, events: events.list},
      sittings: [{beganMs: Math.round(this.#workBeganMs || clock.now()), workedMs: Math.round(this.#workedMs)}],
    })
    // Each sitting must prove enough by itself. Only the kinds of fault are counted over all.
    const proof = {
      findings,
      checks: this.#checks,
      totals,
      faults: seen.faults,
      askedCount: this.#pace.askedCount,
      cutShort: this.#cutShort,
    }
    const judged = judgeRun({...proof, kinds: this.#isPausing ? [] : settings.faults})
    const isPaused = this.#isPausing && judged.verdict === 'pass'
    const paused = `the run is paused after ${duration(workedMsOf(seen))} of ${duration(settings.durationMs)}`
    return {
      ...judged,
      ...about,
      system: driver.name,
      systemVersion: driver.version,
      seed: settings.seed,
      durationMs: Math.round(clock.now()),
      settings: shown(settings),
      leftOut: settings.leftOut,
      ...seen,
      checks: [...seen.checks, ...growthChecks(seen)],
      findings,
      incidents: this.#service.incidents,
      ...(isPaused && {verdict: 'void', reasons: [paused], resume: sitting!.resumeCommand}),
      ...(this.#evidence && {evidence: this.#evidence}),
    }
  }

  /** Returns the checker's final result, or its result so far if it has died or does not finish in time. */
  async #judged(): Promise<{readonly totals: CheckerTotals; readonly findings: readonly Finding[]}> {
    const judge = this.#judge
    try {
      const judged = judge.finish()
      if (await endsWithin(this.#patienceMs, judged)) return await judged
      this.#cutShort ||= `the checker had not finished ${seconds(this.#patienceMs)} after the end`
    } catch (error) {
      this.#cutShort ||= `the checker died: ${(error as Error).message}`
    }
    return {totals: judge.totals, findings: this.#findings}
  }

  get #patienceMs(): number {
    return this.#o.patienceMs ?? CHAOS_STEP_TIMEOUT_MS
  }

  #found(finding: Finding): void {
    this.#findings.push(finding)
    this.#o.events.add(`${finding.key}: ${finding.reason}`)
    if (!this.#o.settings.keepsGoing) this.#halt.resolve('')
  }

  #enter(phase: Phase): void {
    this.#phase = phase
    this.#phaseBeganMs = this.#o.clock.now()
    this.#o.events.add(phase)
  }

  #makeClient(first: Address | undefined): ChaosClient {
    const {events} = this.#o
    const client = new ChaosClient({
      ...this.#service.clientOptions,
      random: this.#random.fork(),
      isStubborn: this.#clients.size % STUBBORN_ONE_IN === 0,
      onOddReply: (text) => events.add(`a node answered: ${text}`),
      ...(first && {first}),
    })
    this.#clients.add(client)
    // After an interrupt, the abandoned final checks may still create clients.
    if (this.#areClientsClosed) client.close()
    return client
  }
}

/** A cluster that does not come up makes the run inconclusive. Other errors are rethrown, for the user to fix. */
function whyNotUp(error: unknown): string {
  if (!(error instanceof KvError) || (error.code !== 'E_INTERNAL' && error.code !== 'E_TIMEOUT')) throw error
  return `the cluster did not come up: ${error.message}`
}
