/** Starts the servers when they are needed, holds conversations one after the other, and reports the differences. */
import {REPO_ROOT} from '../../support/paths.ts'
import {converse, type Options, type Outcome} from './conversation.ts'
import {Deployment} from './deployment.ts'
import {startValkey, type Valkey} from './reference.ts'
import type {Situation, Work} from './routes.ts'

export interface TesterOptions extends Options {
  /** The built checkout to test. The default is this one. */
  readonly checkout?: string
}

export interface Result extends Outcome {
  /** The difference with its transcript and the command that repeats it, or ''. */
  readonly report: string
}

const WARNINGS_SHOWN = 6

export class Tester {
  readonly #options: TesterOptions
  #reference: Valkey | undefined
  #control: Valkey | undefined
  #deployment: Deployment | undefined
  #lastWork: Work = 'none'

  constructor(options: TesterOptions = {}) {
    this.#options = options
  }

  async run(situation: Situation, seed: number): Promise<Result> {
    // Conversations with restarts give `default` passwords of its own, after which kv refuses `requirepass`.
    if (this.#lastWork === 'restarts' && situation.work !== 'restarts') await this.stop()
    this.#lastWork = situation.work
    const reference = (this.#reference ??= await startValkey())
    const deployment =
      situation.route.through === 'valkey'
        ? undefined
        : (this.#deployment ??= await Deployment.start(this.#options.checkout ?? REPO_ROOT))
    const subject = deployment ? await deployment.subject(situation) : (this.#control ??= await startValkey())
    const beganMs = Date.now()
    const outcome = await converse(reference, subject, situation, seed, this.#options)
    const {difference, transcript, scenes} = outcome
    const lines = difference
      ? [...transcript.short(difference.client), `in ${scenes.at(-1)}: ${difference.message}`]
      : []
    try {
      deployment?.assertRunning()
      for (const target of [reference, subject]) await target.operators()[0]!.cleanUp(situation.work)
    } catch (error) {
      lines.push(`after the conversation: ${String(error)}`)
      // The next conversation gets new servers.
      await this.stop()
    }
    if (lines.length === 0) return {...outcome, report: ''}
    const warnings = [...new Set(deployment?.warningsSince(beganMs))].slice(0, WARNINGS_SHOWN)
    const title = `Seed ${seed}, route ${situation.route.name}, planned work: ${situation.work}`
    return {...outcome, report: [title, ...lines, ...warnings, `Repeat: ${this.#command(situation, seed)}`].join('\n')}
  }

  async stop(): Promise<void> {
    await Promise.all([this.#reference?.stop(), this.#control?.stop(), this.#deployment?.stop()])
    this.#reference = this.#control = this.#deployment = undefined
  }

  #command({route, work}: Situation, seed: number): string {
    const {checkout, skipped, forbidden} = this.#options
    const flags = {
      seeds: `${seed}`,
      routes: route.name,
      work,
      checkout,
      skip: skipped?.join(),
      forbid: forbidden?.join(),
    }
    const given = Object.entries(flags).filter(([, value]) => value)
    return `npm run conversations -- ${given.map(([flag, value]) => `--${flag} ${value}`).join(' ')}`
  }
}
