/**
 * `kv chaos --driver sim`: seeds of the simulator, with the same workload and checker as real clusters, on as many
 * threads as there are cores. A seed is its own reproduction; one that fails is run once more, for its trace.
 */
import {availableParallelism} from 'node:os'
import {Worker} from 'node:worker_threads'
import {NO_TOTALS, sumTotals} from '../../checker/totals.ts'
import {isVoid} from '../../sim/seed.ts'
import type {FsyncMode} from '../../../base/fsync-mode.ts'
import type {CheckerTotals} from '../../checker/history.ts'
import type {Kind} from '../../workload/kinds.ts'
import type {SeedResult, SeedTask} from './sim-worker.ts'
import type {InjectedBug} from '../../../base/injected-bugs.ts'

/** The worker's file is next to this one, both in the sources and in the build. */
const WORKER = new URL(`./sim-worker${import.meta.url.endsWith('.ts') ? '.ts' : '.js'}`, import.meta.url)

/**
 * A seed's timeout in real time is SEED_MS, plus SEED_MS_PER_SECOND for each virtual second. A usual seed takes a
 * hundredth of that.
 */
const SEED_MS = 120_000
const SEED_MS_PER_SECOND = 20_000

export interface SimPlan {
  readonly firstSeed: number
  /** The number of seeds to run. With Infinity, only `durationMs` ends the run. */
  readonly seeds: number
  /** The limit in real time. With Infinity, only `seeds` ends the run. */
  readonly durationMs: number
  /** The virtual duration of each seed. */
  readonly seconds: number
  readonly plants: readonly InjectedBug[]
  readonly fsync?: FsyncMode | undefined
  /** Undefined: all kinds. */
  readonly work?: readonly Kind[] | undefined
  readonly nodes?: number
  readonly replicas?: number
  readonly signal: AbortSignal
  /** Tests can replace the threads' file and a seed's timeout. */
  readonly worker?: URL
  readonly seedTimeoutMs?: number
}

export interface SimTotals {
  seeds: number
  events: number
  checked: CheckerTotals
  readonly faults: Record<string, number>
  /** The first seed that failed, with its trace. */
  failure: SeedResult | null
  /** The messages of seeds that were inconclusive. */
  readonly voids: string[]
  /** Why the run ended early, or ''. */
  cutShort: string
}

/** Runs seeds until one fails, all are done, the time is over or the user interrupts. Calls `onSeed` after each. */
export async function runSeeds(plan: SimPlan, onSeed: (totals: SimTotals) => void): Promise<SimTotals> {
  const totals: SimTotals = {
    seeds: 0,
    events: 0,
    checked: NO_TOTALS,
    faults: {},
    failure: null,
    voids: [],
    cutShort: '',
  }
  const untilMs = performance.now() + plan.durationMs
  let next = plan.firstSeed
  const isOver = (): boolean =>
    totals.failure !== null ||
    totals.cutShort !== '' ||
    plan.signal.aborted ||
    next >= plan.firstSeed + plan.seeds ||
    performance.now() >= untilMs
  const count = Math.min(availableParallelism(), plan.seeds)
  await Promise.all(
    Array.from({length: count}, async () => {
      const worker = new SeedWorker(plan)
      try {
        while (!isOver()) {
          const result = await worker.run(taskOf(plan, next++, false))
          if (!result) break
          add(totals, result)
          onSeed(totals)
        }
      } catch (error) {
        totals.cutShort ||= (error as Error).message
      } finally {
        await worker.end()
      }
    }),
  )
  if (totals.failure) totals.failure = await traced(plan, totals.failure)
  return totals
}

/** Runs a failed seed again, with its trace. If that does not reproduce the failure, the original result is kept. */
async function traced(plan: SimPlan, failure: SeedResult): Promise<SeedResult> {
  const worker = new SeedWorker(plan)
  try {
    const result = await worker.run(taskOf(plan, failure.seed, true)).catch(() => undefined)
    return result && wrongs(result).length > 0 ? result : failure
  } finally {
    await worker.end()
  }
}

function taskOf({seconds, plants, fsync, work, nodes, replicas}: SimPlan, seed: number, isTraced: boolean): SeedTask {
  return {
    seed,
    seconds,
    plants,
    isTraced,
    ...(fsync !== undefined && {fsync}),
    ...(work !== undefined && {work}),
    ...(nodes !== undefined && {nodes}),
    ...(replicas !== undefined && {replicas}),
  }
}

/** A thread that runs one seed at a time. */
class SeedWorker {
  readonly #plan: SimPlan
  readonly #worker: Worker
  #answer = Promise.withResolvers<SeedResult>()

  constructor(plan: SimPlan) {
    this.#plan = plan
    this.#worker = new Worker(plan.worker ?? WORKER, {execArgv: []})
    this.#worker.on('message', (result: SeedResult) => this.#answer.resolve(result))
    this.#worker.on('error', (error) => this.#answer.reject(error))
    this.#worker.on('exit', (code) => this.#answer.reject(new Error(`exit code ${code}`)))
    // The thread may exit before it gets a seed. Avoid an unhandled rejection.
    this.#answer.promise.catch(() => undefined)
  }

  /** Resolves to undefined if the user interrupts. Errors: the thread ended, or the seed takes too long. */
  async run(task: SeedTask): Promise<SeedResult | undefined> {
    const {signal, seedTimeoutMs = SEED_MS + SEED_MS_PER_SECOND * task.seconds} = this.#plan
    this.#answer = Promise.withResolvers()
    // After an interrupt or a timeout, no caller awaits the answer. Avoid an unhandled rejection.
    this.#answer.promise.catch(() => undefined)
    const enough = Promise.withResolvers<undefined>()
    const abort = (): void => enough.resolve(undefined)
    signal.addEventListener('abort', abort, {once: true})
    const timer = setTimeout(
      () => enough.reject(new Error(`seed ${task.seed} had not finished after ${seedTimeoutMs / 1000} s`)),
      seedTimeoutMs,
    )
    try {
      if (signal.aborted) return undefined
      this.#worker.postMessage(task)
      const answer = this.#answer.promise.catch((error: unknown) => {
        throw new Error(`the thread that ran seed ${task.seed} ended: ${(error as Error).message}`)
      })
      return await Promise.race([answer, enough.promise])
    } finally {
      clearTimeout(timer)
      signal.removeEventListener('abort', abort)
    }
  }

  async end(): Promise<void> {
    await this.#worker.terminate()
  }
}

function add(totals: SimTotals, result: SeedResult): void {
  const {seed, violations, checked, faults, events} = result
  totals.seeds++
  totals.events += events
  totals.checked = sumTotals(totals.checked, checked)
  for (const [kind, count] of Object.entries(faults)) totals.faults[kind] = (totals.faults[kind] ?? 0) + count
  totals.voids.push(...violations.filter(isVoid).map((text) => `seed ${seed}, ${text}`))
  if (wrongs(result).length > 0) totals.failure ??= result
}

/** A seed's violations, without the messages that only mark it as inconclusive. */
export function wrongs({violations}: SeedResult): readonly string[] {
  return violations.filter((text) => !isVoid(text))
}
