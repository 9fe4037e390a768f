/**
 * The base of the commands that show a cluster once, or repeatedly with `--watch`. A command only produces one `View`
 * at a time, and this class prints it: redrawn in place on a terminal, as blocks of lines elsewhere, or as one object
 * per line under `--json`.
 *
 * If a node fails during a watch, another is asked (ClusterLink). If none answers, that is shown and the watch
 * continues. Only an error on the first attempt ends it, because then the address is probably wrong. Ctrl-C is the
 * normal way to end it, so the exit code is 0.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {Flags} from '@oclif/core'
import {BaseCommand} from './base-command.ts'
import type {ClusterLink} from '../../tools/cluster/cluster-link.ts'
import {amountOf} from './flags.ts'
import {fitRows} from '../output/screen-rows.ts'
import {isRichTerminal} from '../output/style.ts'
import {Terminal} from '../top/terminal.ts'
import {clock} from '../top/view.ts'
import {untilInterrupted} from '../../tools/cluster/wait.ts'
import {KvError, type EXIT} from '../../errors.ts'
import {withCluster, linkTo, type ConnectFlags} from '../connection/connect.ts'
import {isUnreachable} from '../../client/routing/retry.ts'

/** The longest time for which a hung node can delay a refresh. */
const LOOK_TIMEOUT_MS = 2_000
const INTERVAL_MS_MIN = 50
const INTERVAL = '2s'

export const watchFlags = {
  watch: Flags.boolean({char: 'w', description: 'Refresh the output until Ctrl-C.'}),
  interval: Flags.string({
    helpValue: 'time',
    // No oclif default: it would count as typed, and so always require --watch.
    dependsOn: ['watch'],
    description: `Time between refreshes with --watch. Default: ${INTERVAL}.`,
  }),
}

/** The result of one refresh. */
export interface View {
  readonly text: string
  /** Notes for stderr about what the view lacks. */
  readonly notes?: readonly string[]
  readonly exit?: (typeof EXIT)[keyof typeof EXIT]
  readonly document: object
}

export interface WatchFlags extends ConnectFlags {
  readonly watch: boolean
  readonly interval?: string | undefined
}

type Look = (link: ClusterLink) => Promise<View>

/** The outcome of one refresh under --watch: a view, or the error that prevented it. */
interface Seen {
  /** Milliseconds since 1970, as in kv top. */
  readonly time: number
  readonly view: View | null
  readonly error: KvError | null
}

export abstract class WatchCommand extends BaseCommand {
  /** Shows the view from `look`, once or repeatedly. Errors: those of the first call of `look`. */
  protected async show(flags: WatchFlags, look: Look): Promise<unknown> {
    if (!flags.watch) return this.showOnce(await withCluster(flags, look))
    const intervalMs = Math.max(INTERVAL_MS_MIN, amountOf('milliseconds', 'interval', flags.interval ?? INTERVAL))
    using link = linkTo(flags, LOOK_TIMEOUT_MS)
    await untilInterrupted((signal) => this.#watch(link, look, intervalMs, signal))
    return undefined
  }

  protected showOnce(view: View): object {
    this.print(view.text)
    for (const note of view.notes ?? []) this.note(`${this.errorStyle.yellow('kv:')} ${note}`)
    if (view.exit !== undefined) this.setExit(view.exit)
    return view.document
  }

  async #watch(link: ClusterLink, look: Look, intervalMs: number, signal: AbortSignal): Promise<void> {
    const isLive = process.stdin.isTTY && isRichTerminal(process.stdout) && !this.jsonEnabled()
    if (isLive) return this.#showLive((over) => looks(link, look, intervalMs, AbortSignal.any([signal, over])))
    let isFirst = true
    for await (const seen of looks(link, look, intervalMs, signal)) {
      if (this.jsonEnabled()) this.emitJson(documentOf(seen))
      else this.print(`${isFirst ? '' : '\n'}${this.#blockOf(seen)}`)
      isFirst = false
    }
  }

  async #showLive(seenUntil: (over: AbortSignal) => AsyncGenerator<Seen>): Promise<void> {
    const over = new AbortController()
    let text = 'Looking at the cluster...'
    const draw = (): void => {
      const {width, height} = terminal.size
      terminal.drawRows(fitRows(text, width, height))
    }
    const terminal = new Terminal(process.stdin, process.stdout, this.style, {
      onKey: ({name, ctrl}) => {
        if (name === 'q' || (ctrl && (name === 'c' || name === 'd'))) over.abort()
      },
      onResize: draw,
      onEnd: () => over.abort(),
    })
    terminal.open()
    try {
      draw()
      for await (const seen of seenUntil(over.signal)) {
        text = this.#blockOf(seen)
        draw()
      }
    } finally {
      terminal.close()
    }
  }

  #blockOf({time, view, error}: Seen): string {
    const lines = [this.style.dim(clock(time))]
    if (error) lines.push(`${this.style.red('no node answers:')} ${error.message}`)
    if (view) lines.push(view.text, ...(view.notes ?? []))
    return lines.join('\n')
  }
}

async function* looks(link: ClusterLink, look: Look, intervalMs: number, signal: AbortSignal): AsyncGenerator<Seen> {
  for (let isFirst = true; !signal.aborted; isFirst = false) {
    const seen = await lookOnce(link, look, isFirst)
    if (signal.aborted) return
    yield seen
    await sleep(intervalMs, undefined, {signal}).catch(() => undefined)
  }
}

async function lookOnce(link: ClusterLink, look: Look, isFirst: boolean): Promise<Seen> {
  const time = Date.now()
  try {
    return {time, view: await look(link), error: null}
  } catch (error) {
    if (isFirst || !(error instanceof KvError) || !isUnreachable(error)) throw error
    return {time, view: null, error}
  }
}

/** The JSON for one refresh: `time`, `error`, and the command's usual fields, which are missing if no node answered. */
function documentOf({time, view, error}: Seen): object {
  return {time, error: error && {code: error.code, message: error.message}, ...view?.document}
}
