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
/** A node that cannot come up for so long is given up. */
const START_TIMEOUT_MS = 90_000

export interface PlaceOptions {
  readonly name: string
  /** 'log': the data-log node. */
  readonly role: 'data' | 'log' | 'proxy'
  /** Not started at the beginning. */
  readonly isSpare: boolean
  /** Where clients find it, and where its process listens, if that is not the same. */
  readonly port: number
  /** Of the run; the place has its own beneath. */
  readonly folder: string
  /** How long a process may take until it serves, or to end; for tests. */
  readonly patienceMs?: number
  /** Monotonic ms. */
  now(): number
  /** The process ended by itself, or could not start during the run. */
  crashed(text: string): void
}

/** Why a start did not succeed; one that is passing is tried again. */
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
  /** Of the node that is, or was, there last. */
  nodeId = ''
  /** A fault is being done to its process. */
  isBusy = false
  /** The tester has killed its process, and the next one does not serve yet. */
  isKilled = false
  /** When it came up, or was disturbed last; monotonic ms. */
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

  /** Starts a process. `others`: where nodes of its cluster are now. */
  protected abstract launch(others: readonly Address[]): Running
  /** Resolves when it serves, to null, or to what went wrong; it has ended then, or is ended. */
  protected abstract ready(running: Running): Promise<StartProblem | null>

  /**
   * Starts a process and resolves when it serves, or is at least let in. `findOthers`: where nodes of its cluster are
   * now; none: it founds one, or returns alone. Where it may help it is started again. Errors: E_INTERNAL with what the
   * node said, E_INTERRUPTED if the run ends.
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

  /** What is said of one that ended, or did not get ready. */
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
   * SIGTERM, and waits for the end; resolves to the exit code, null if it was killed meanwhile. Not while a fault is
   * on, which it may have to wait for. Errors: E_INTERNAL if it does not end.
   */
  async stop(): Promise<number | null> {
    this.beginStop()
    if (await endsWithin(this.#patienceMs, this.exited())) return this.exited()
    throw new KvError('E_INTERNAL', `${this.name}: ${this.#late('had not stopped').message}`)
  }

  /** SIGTERM, once: a second one would force the stop, and lose what the node has. */
  beginStop(): void {
    if (this.state === 'stopping') return
    this.expectEnd(true)
    this.signalStop()
  }

  /** A command asks its process to stop; false: the process has refused. */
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

  /** SIGKILL; when it resolves nothing of the process is left. */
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

  /** Empties its data dir: what starts there next is another node. Not while it runs. Errors: those of the disk. */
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
