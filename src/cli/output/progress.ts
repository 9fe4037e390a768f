/**
 * Shows a long command's progress on stderr. On a terminal it is one line that is overwritten; elsewhere a plain line
 * every few seconds, so that a log shows progress without being flooded. stdout is never touched.
 */
import {isRichTerminal} from './style.ts'

const TERMINAL_INTERVAL_MS = 100
const PLAIN_INTERVAL_MS = 5_000
const PLAIN_REPEAT_MS = 30_000
const PLAIN_FIRST_MS = 2_000
const CLEAR_LINE = '\r\x1b[2K'

/** The part of stderr that is used; tests hand in their own. */
export interface ProgressOutput {
  readonly isTTY?: boolean
  readonly columns?: number
  write(text: string): unknown
}

export class Progress {
  readonly #output: ProgressOutput
  readonly #isRich: boolean
  readonly #now: () => number
  #lastMs: number
  #isShown = false
  #lastLine = {text: '', atMs: 0}

  constructor(output: ProgressOutput = process.stderr, now: () => number = () => performance.now()) {
    this.#output = output
    this.#isRich = isRichTerminal(output)
    this.#now = now
    // A quick command prints no plain line.
    this.#lastMs = this.#isRich ? -Infinity : now() + PLAIN_FIRST_MS - PLAIN_INTERVAL_MS
  }

  /** Shows a line; call it as often as you like. The text is only made when it is shown. */
  update(text: () => string): void {
    const nowMs = this.#now()
    if (nowMs - this.#lastMs < (this.#isRich ? TERMINAL_INTERVAL_MS : PLAIN_INTERVAL_MS)) return
    this.#lastMs = nowMs
    if (!this.#isRich) {
      this.#writeLine(text(), nowMs)
      return
    }
    this.#isShown = true
    this.#output.write(CLEAR_LINE + text().slice(0, (this.#output.columns || 80) - 1))
  }

  /** An unchanged line is repeated less often, because it only shows that the command still runs. */
  #writeLine(text: string, nowMs: number): void {
    if (text === this.#lastLine.text && nowMs - this.#lastLine.atMs < PLAIN_REPEAT_MS) return
    this.#lastLine = {text, atMs: nowMs}
    this.#output.write(`${text}\n`)
  }

  /** Takes the line away, so that the next output starts on an empty one. */
  done(): void {
    if (this.#isShown) this.#output.write(CLEAR_LINE)
    this.#isShown = false
  }

  [Symbol.dispose](): void {
    this.done()
  }
}

const BAR_CHARS = 20

/** `[#####...............] 25 %` */
export function progressBar(done: number, total: number): string {
  const share = total > 0 ? Math.min(1, done / total) : 1
  return `[${'#'.repeat(Math.floor(share * BAR_CHARS)).padEnd(BAR_CHARS, '.')}] ${Math.floor(share * 100)} %`
}
