/**
 * Tracks a node's long scripts and their timeouts. After one threshold the clients of their buckets get BUSY, and after
 * another the scripts are killed.
 */
import {durationText, nameText} from '../../cluster/events/wording.ts'
import type {Events} from '../../cluster/events/events.ts'
import type {Host} from '../host.ts'

const BUSY_MS_DEFAULT = 5_000
/** A script that takes this long is recorded as an event in the cluster's history. */
const EVENT_MS = 1_000
const OUTCOMES = {ended: 'ran for', killed: 'was killed after', busy: 'is still running after'} as const
const STOPPING = 'ERR the node is stopping. The script was killed'

/** A long script (long-script.ts). */
export interface RunningScript {
  readonly name: string
  readonly isFunction: boolean
  /** The request, shortened as in SLOWLOG. */
  readonly command: readonly string[]
  /** The client that runs the script. */
  readonly by: string
  /** Unix ms. */
  readonly startedAt: number
  /** True once clients of the script's buckets get BUSY. */
  readonly isOverdue: boolean
  readonly killedFor: string | null
  readonly isDone: boolean
  refuseWith(error: string): void
  /** Stops and undoes the script. Its error begins with `reason`. */
  kill(reason: string): void
}

interface ScriptsEngine {
  readonly host: Pick<Host, 'log'>
  readonly events: Pick<Events, 'report'>
  /** `time`: Unix ms. */
  readonly effects: {readonly time: number}
}

export function overTimeLimit(ms: number): string {
  return `BUSY Redis is busy running a script: it was killed at script-time-limit (${ms} ms)`
}

export function busyError(isFunction: boolean): string {
  return `BUSY Redis is busy running a script. You can only call ${isFunction ? 'FUNCTION' : 'SCRIPT'} KILL or SHUTDOWN NOSAVE.`
}

export class RunningScripts {
  /** `busy-reply-threshold`. With 0, clients never get BUSY and wait indefinitely. */
  busyMs = BUSY_MS_DEFAULT
  /** `script-time-limit`. 0 means no limit. */
  timeLimitMs = 0
  /** True while the node shuts down. Running scripts are then killed. */
  isStopping = false
  /** Scripts that were killed or went past a limit. */
  #killedCount = 0
  readonly #engine: ScriptsEngine
  #scripts: RunningScript[] = []

  constructor(engine: ScriptsEngine) {
    this.#engine = engine
  }

  /** The running scripts, oldest first. */
  get all(): readonly RunningScript[] {
    this.#forgetEnded()
    return this.#scripts
  }

  get killedCount(): number {
    this.#forgetEnded()
    return this.#killedCount
  }

  /** Counts a script that was killed in its first run. */
  countKilled(): void {
    this.#killedCount++
  }

  add(script: RunningScript): void {
    this.#forgetEnded()
    this.#scripts.push(script)
  }

  #forgetEnded(): void {
    if (!this.#scripts.some(({isDone}) => isDone)) return
    this.#killedCount += this.#scripts.filter(({isDone, killedFor}) => isDone && killedFor !== null).length
    for (const script of this.#scripts)
      if (script.isDone) this.#report(script, script.killedFor === null ? 'ended' : 'killed')
    this.#scripts = this.#scripts.filter(({isDone}) => !isDone)
  }

  #report({name, isFunction, startedAt, by}: RunningScript, cause: keyof typeof OUTCOMES): void {
    const durationMs = this.#engine.effects.time - startedAt
    if (durationMs < EVENT_MS) return
    const text = `${isFunction ? 'Function' : 'Script'} ${nameText(name)} ${OUTCOMES[cause]} ${durationText(durationMs)}`
    this.#engine.events.report({kind: 'long-script', text, cause, durationMs, by})
  }

  /** `now`: Unix ms. */
  tick(now: number): void {
    for (const script of this.all) {
      const takenMs = now - script.startedAt
      if (this.isStopping) script.kill(STOPPING)
      else if (this.timeLimitMs > 0 && takenMs > this.timeLimitMs) script.kill(overTimeLimit(this.timeLimitMs))
      else if (this.busyMs > 0 && takenMs >= this.busyMs && !script.isOverdue) this.#declareBusy(script, takenMs)
    }
  }

  #declareBusy(script: RunningScript, takenMs: number): void {
    const command = script.isFunction ? 'FUNCTION KILL' : 'SCRIPT KILL'
    script.refuseWith(busyError(script.isFunction))
    this.#report(script, 'busy')
    this.#engine.host.log(
      'warn',
      `${script.name} has run for ${takenMs} ms. Clients of its bucket get BUSY. ${command} ends it`,
    )
  }
}
