/** An application in processes of its own, and what it has written down (journal.py). */
import {existsSync, readFileSync, writeFileSync} from 'node:fs'
import {join} from 'node:path'
import {startChild, type Child} from '../../support/child.ts'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'

type CommandLine = readonly [string, ...string[]]

export interface Recipe {
  readonly name: string
  readonly needs: readonly string[]
  readonly producer: CommandLine
  /** Without one the producer reads back what it has stored, at its end. */
  readonly worker?: CommandLine
}

export class Application {
  readonly name: string
  readonly #journal = tempDir('journal').path
  readonly #producer: Child
  readonly #worker: Child | undefined

  constructor({name, producer, worker}: Recipe, url: string, pauseMs = 100) {
    const env = {
      REDIS_URL: url,
      RQ_REDIS_URL: url,
      JOURNAL: this.#journal,
      PAUSE_MS: `${pauseMs}`,
      PYTHONDONTWRITEBYTECODE: '1',
    }
    const start = ([program, ...args]: CommandLine): Child => startChild(program, args, {cwd: import.meta.dirname, env})
    this.name = name
    this.#producer = start(producer)
    this.#worker = worker && start(worker)
  }

  lines(name: 'acknowledged' | 'done' | 'errors'): string[] {
    const path = join(this.#journal, name)
    return existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(0, -1) : []
  }

  /** Resolves when some more were acknowledged, and done. */
  async goesOn(): Promise<void> {
    for (const name of this.#worker ? (['acknowledged', 'done'] as const) : (['acknowledged'] as const)) {
      const before = this.lines(name).length
      await this.#until(`more are ${name}`, () => this.lines(name).length > before + 2)
    }
  }

  /** Resolves when the producer has ended well, and all that was acknowledged is done. */
  async finish(): Promise<void> {
    writeFileSync(join(this.#journal, 'stop'), '')
    await this.#until('the producer ends', () => this.#producer.process.exitCode === 0)
    await this.#until('all are done', () => this.#missing().length === 0)
  }

  async stop(): Promise<void> {
    await Promise.all([this.#producer.stop(), this.#worker?.stop()])
  }

  #missing(): string[] {
    const done = new Set(this.lines('done'))
    return this.lines('acknowledged').filter((number) => !done.has(number))
  }

  async #until(what: string, isSo: () => boolean): Promise<void> {
    const hasFailed = (): boolean =>
      !!this.#producer.process.exitCode || typeof this.#worker?.process.exitCode === 'number'
    await waitFor(what, () => isSo() || hasFailed(), {timeoutMs: 90_000, intervalMs: 100}).catch(() => undefined)
    if (isSo()) return
    const output = [this.#producer, this.#worker].flatMap((child) => (child ? [child.stdout(), child.stderr()] : []))
    const facts = [`not done: ${this.#missing().join()}`, this.lines('errors').join('\n'), ...output]
    throw new Error(`${this.name}: not so: ${what}\n${facts.map((text) => text.slice(-2_000)).join('\n')}`)
  }
}
