/**
 * One place in a cluster of processes: a fixed address at which a process is started, stopped, killed and paused.
 * Subclasses know how to start their kind of process, and when it is ready.
 */
import {rmSync} from 'node:fs'
import {join} from 'node:path'
import {KvError} from '../../../errors.ts'
import {endsWithin, pause} from '../deadline.ts'
import {CHAOS_STEP_TIMEOUT_MS} from '../limits.ts'
import type {Address} from '../../../base/address.ts'
import type {Place} from '../driver.ts'
import type {Processes, Running} from './processes.ts'

const RETRY_MS = 200
/** A start that keeps failing with a transient problem is retried for this long. */
const START_TIMEOUT_MS = 90_000

export interface PlaceOptions {
  readonly name: string
  /** 'log': the data-log node. */
  readonly role: 'data' | 'log' | 'proxy'
  /** A spare is not started at the beginning of the run. */
  readonly isSpare: boolean
  /** The port to which clients connect. The process itself may listen on another one. */
  readonly port: number
  /** The run's folder. The place's data dir is a subfolder of it. */
  readonly folder: string
  /** The timeout for a process to start serving, or to exit. Only tests set it. */
  readonly patienceMs?: number
  /** Monotonic ms. */
  now(): number
  /** The process ended by itself, or could not start during the run. */
  crashed(text: string): void
}

/** Why a start failed. `isPassing` marks a transient problem, after which the start is retried. */
export interface StartProblem {
  readonly message: string
  readonly isPassing: boolean
}

export abstract class ProcessPlace implements Place {
  readonly name: string
  readonly role: PlaceOptions['role']
  readonly isSpare: boolean
  readonly address: Address
  readonly dataDir: string
  state: Place['state'] = 'off'
  /** The id of the node that runs at this place, or ran here last. */
  nodeId = ''
  /** True while a fault has claimed the process. */
  isBusy = false
  /** The tester has killed its process, and the next one does not serve yet. */
  isKilled = false
  /** When the process last came up or was resumed, in monotonic ms. */
  disturbedMs = 0
  readonly #options: PlaceOptions
  readonly processes: Processes
  #running: Running | null = null
  #isEndAsked = false
  #hasServed = false

  constructor(options: PlaceOptions, processes: Processes) {
    this.#options = options
    this.processes = processes
    this.name = options.name
    this.role = options.role
    this.isSpare = options.isSpare
    this.address = {host: '127.0.0.1', port: options.port}
    this.dataDir = join(options.folder, options.name)
  }

  get pid(): number | null {
    return this.#running && this.#running.exit === null ? this.#running.pid : null
  }

  /** Starts a process. `others` has the current addresses of other nodes of its cluster. */
  protected abstract launch(others: readonly Address[]): Running
  /** Resolves to null when the process serves, or else to the problem. The caller then kills the process. */
  protected abstract ready(running: Running): Promise<StartProblem | null>

  /**
   * Starts a process, and resolves when it serves or is at least admitted to the cluster. Transient failures are
   * retried. `findOthers` returns the current addresses of other nodes. With none, the node creates a cluster or
   * restarts alone. Errors: E_INTERNAL with the node's message, E_INTERRUPTED if the run ends.
   */
  async start(findOthers: () => readonly Address[]): Promise<void> {
    const until = this.#options.now() + START_TIMEOUT_MS
    this.state = 'starting'
    for (;;) {
      const problem = await this.#startOnce(findOthers())
      if (problem === null) return
      if (!problem.isPassing || this.#options.now() > until) {
        this.state = 'down'
        // A cluster that does not come up at all makes the run inconclusive instead.
        const isDuringRun = this.#hasServed || this.isSpare
        if (isDuringRun && !problem.isPassing) this.#crashed(`could not start: ${problem.message}`)
        throw new KvError('E_INTERNAL', `${this.name}: ${problem.message}`)
      }
      await pause(RETRY_MS)
    }
  }

  async #startOnce(others: readonly Address[]): Promise<StartProblem | null> {
    const running = this.launch(others)
    this.#running = running
    this.#isEndAsked = false
    void running.exited.then(() => this.#ended(running))
    const ready = this.ready(running)
    const isInTime = await endsWithin(this.#patienceMs, ready)
    const problem = isInTime ? await ready : this.#late('was not ready')
    if (problem) {
      running.signal('SIGKILL')
      await running.exited
      return problem
    }
    this.disturbedMs = this.#options.now()
    this.state = 'up'
    this.isKilled = false
    this.#hasServed = true
    return null
  }

  /** Describes a process that exited before it was ready. */
  protected endedEarly(running: Running): StartProblem {
    const code = running.exit?.code ?? 'none'
    const message = `ended before it was ready (exit code ${code}); see ${this.processes.logFile(this.name)}`
    return {message, isPassing: false}
  }

  get #patienceMs(): number {
    return this.#options.patienceMs ?? CHAOS_STEP_TIMEOUT_MS
  }

  #late(what: string): StartProblem {
    const message = `${what} after ${this.#patienceMs / 1000} s; see ${this.processes.logFile(this.name)}`
    return {message, isPassing: false}
  }

  /**
   * Sends SIGTERM, and resolves to the exit code, or to null if the process was killed meanwhile. Do not call this
   * during a fault, because the node may have to wait for the fault to end. Errors: E_INTERNAL if the process does not
   * exit.
   */
  async stop(): Promise<number | null> {
    this.beginStop()
    if (await endsWithin(this.#patienceMs, this.exited())) return this.exited()
    throw new KvError('E_INTERNAL', `${this.name}: ${this.#late('had not stopped').message}`)
  }

  /** Sends SIGTERM, but only once: a second signal would force the stop, and lose the node's data. */
  beginStop(): void {
    if (this.state === 'stopping') return
    this.expectEnd(true)
    this.signalStop()
  }

  /** Call with true before a command asks the process to stop, and with false if the process has refused. */
  expectEnd(isExpected: boolean): void {
    this.#isEndAsked = isExpected
    if (this.pid !== null) this.state = isExpected ? 'stopping' : 'up'
  }

  signalStop(): void {
    this.#running?.signal('SIGTERM')
  }

  /** Waits for the end of its process; resolves to the exit code, null if it was killed. */
  async exited(): Promise<number | null> {
    const exit = await this.#running?.exited
    return exit?.code ?? null
  }

  /** Sends SIGKILL, and resolves when the process has exited. */
  async kill(): Promise<void> {
    this.#isEndAsked = true
    if (this.pid !== null) this.isKilled = true
    this.#running?.signal('SIGKILL')
    await this.#running?.exited
    this.state = 'down'
  }

  pause(): void {
    this.state = 'paused'
    this.#running?.signal('SIGSTOP')
  }

  resume(): void {
    this.#running?.signal('SIGCONT')
    if (this.state === 'paused') this.state = 'up'
    this.disturbedMs = this.#options.now()
  }

  /**
   * Deletes the data dir, so the next process here is a new node. The process must not be running. Errors: those of the
   * disk.
   */
  wipe(): void {
    rmSync(this.dataDir, {recursive: true, force: true})
  }

  #ended(running: Running): void {
    if (this.#running !== running || this.state === 'starting') return
    if (this.state !== 'off') this.state = 'down'
    const {code, signal} = running.exit!
    const how = signal === null ? `with exit code ${code ?? 'none'}` : `by ${signal}`
    this.#crashed(`ended ${how} unexpectedly; see ${this.processes.logFile(this.name)}`)
  }

  #crashed(what: string): void {
    if (!this.#isEndAsked && !this.processes.isOver) this.#options.crashed(`${this.name} ${what}`)
  }
}
