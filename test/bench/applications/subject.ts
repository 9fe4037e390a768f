/**
 * One application under the kills: a producer that makes one call after the other, and perhaps a worker. They report
 * through the files of a journal (e2e/applications/journal.py). Without a worker, the producer increments a counter.
 */
import {existsSync, readFileSync, writeFileSync} from 'node:fs'
import {join} from 'node:path'
import {startChild, type Child} from '../../support/child.ts'
import {REPO_ROOT} from '../../support/paths.ts'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'
import {damageOfBroadcasts, damageOfCounts, damageOfJobs, type Damage} from './counters.ts'
import {HOST, MASTER_NAME, type Entrance} from './deployment.ts'

/** Between two calls of a producer. */
const PAUSE_MS = 10
/** BullMQ takes up to a minute to find a stalled job. */
const QUIET_MS = 70_000
const BROADCAST_QUIET_MS = 2_000
const PATIENCE = {timeoutMs: 180_000, intervalMs: 200}

type CommandLine = readonly [string, ...string[]]

export interface Site {
  readonly entrance: Entrance
  readonly database: number
  /** The journal. The application may keep its own files there too. */
  readonly folder: string
}

export interface Programs {
  readonly producer: CommandLine
  readonly worker?: CommandLine
  /** The worker gets messages that no server stores. It must survive, and receive again after each kill. */
  readonly isBroadcast?: boolean
  readonly env?: Readonly<Record<string, string>>
  close?(): void
}

export interface Recipe {
  readonly name: string
  /** As `hasProgram` takes them. */
  readonly needs: readonly string[]
  readonly lacksSentinel?: boolean
  prepare(site: Site): Programs | Promise<Programs>
}

export interface Result extends Damage {
  readonly name: string
  readonly calls: number
  /** One line for each call that raised an error, and for each job that its library marked as failed. */
  readonly errors: readonly string[]
  readonly longestMs: number
  /** Jobs that ran only after the worker was restarted at the end. They do not count as lost. */
  readonly stuck: number
}

export class Subject {
  readonly name: string
  readonly database: number
  readonly #site: Site
  readonly #programs: Programs
  readonly #producer: Child
  #worker: Child | undefined

  static async start(recipe: Recipe, entrance: Entrance, database: number): Promise<Subject> {
    const site = {entrance, database, folder: tempDir('journal').path}
    return new Subject(recipe.name, site, await recipe.prepare(site))
  }

  private constructor(name: string, site: Site, programs: Programs) {
    this.name = name
    this.database = site.database
    this.#site = site
    this.#programs = programs
    this.#worker = programs.worker && this.#launch(programs.worker)
    this.#producer = this.#launch(programs.producer)
  }

  /** Resolves when the worker has run a job, if there is one. */
  async begins(): Promise<void> {
    await this.goesOn()
    if (this.#worker) await this.#until('a job is done', () => this.#lines('done').length > 0)
  }

  /** Resolves when some more calls have succeeded. */
  async goesOn(): Promise<void> {
    const wanted = this.#lines('acknowledged').length + 5
    await this.#until('calls succeed', () => this.#lines('acknowledged').length >= wanted)
    if (this.#programs.isBroadcast)
      await this.#until('messages arrive', () => Number(this.#lines('done').at(-1)) >= wanted)
  }

  /** Stops the producer, and lets the worker finish. */
  async finish(): Promise<Result> {
    writeFileSync(join(this.#site.folder, 'stop'), '')
    await this.#until('the producer ends', () => this.#producer.process.exitCode === 0)
    const missing = await this.#drain()
    if (missing > 0 && this.#programs.worker && !this.#programs.isBroadcast) {
      await this.#worker?.stop(30_000)
      this.#worker = this.#launch(this.#programs.worker)
      await this.#drain()
    }
    await this.stop()
    const damage = this.#damage()
    const errors = this.#lines('errors')
    const calls = Number(this.#lines('acknowledged').at(-1)) + 1
    const longestMs = Number(this.#lines('longest').at(-1))
    return {name: this.name, calls, errors, longestMs, ...damage, stuck: this.#worker ? missing - damage.lost : 0}
  }

  async stop(): Promise<void> {
    await Promise.all([this.#producer.stop(), this.#worker?.stop(30_000)])
    this.#programs.close?.()
  }

  /** Resolves to the number of missing jobs, when there is none or none has run for long. */
  async #drain(): Promise<number> {
    if (!this.#worker) return 0
    const quietMs = this.#programs.isBroadcast ? BROADCAST_QUIET_MS : QUIET_MS
    let [missing, sinceMs] = [Infinity, 0]
    const isOver = (): boolean => {
      const {lost} = this.#damage()
      if (lost < missing) [missing, sinceMs] = [lost, performance.now()]
      return missing === 0 || performance.now() - sinceMs > quietMs
    }
    await waitFor(`${this.name} runs its jobs`, isOver, {...PATIENCE, timeoutMs: 1_800_000})
    return missing
  }

  #damage(): Damage {
    if (!this.#worker) return damageOfCounts(this.#lines('counts'))
    const damageOf = this.#programs.isBroadcast ? damageOfBroadcasts : damageOfJobs
    return damageOf(this.#lines('acknowledged'), this.#lines('done'))
  }

  #launch([program, ...args]: CommandLine): Child {
    const {entrance, database, folder} = this.#site
    const env = {
      REDIS_URL: `redis://${'port' in entrance ? `${HOST}:${entrance.port}` : MASTER_NAME}/${database}`,
      SENTINEL_PORTS: 'port' in entrance ? '' : entrance.sentinels.join(' '),
      JOURNAL: folder,
      PAUSE_MS: `${PAUSE_MS}`,
      PYTHONPATH: join(REPO_ROOT, 'test/e2e/applications'),
      PYTHONDONTWRITEBYTECODE: '1',
      ...this.#programs.env,
    }
    return startChild(program, args, {cwd: join(import.meta.dirname, 'programs'), env})
  }

  #lines(name: 'acknowledged' | 'done' | 'errors' | 'counts' | 'longest'): string[] {
    const path = join(this.#site.folder, name)
    return existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(0, -1) : []
  }

  async #until(what: string, isSo: () => boolean): Promise<void> {
    const needed = this.#programs.isBroadcast ? [this.#producer, this.#worker] : [this.#producer]
    const hasFailed = (): boolean => needed.some((child) => child?.process.exitCode)
    await waitFor(what, () => isSo() || hasFailed(), PATIENCE).catch(() => undefined)
    if (isSo()) return
    const output = [this.#producer, this.#worker].flatMap((child) => (child ? [child.stdout(), child.stderr()] : []))
    const facts = [this.#lines('errors').join('\n'), ...output].map((text) => text.slice(-2_000))
    throw new Error(`${this.name}: not so: ${what}\n${facts.join('\n')}`)
  }
}
