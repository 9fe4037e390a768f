/**
 * The terminal of `kv top`. It takes the terminal over, draws frames without flicker, and reports key presses. It
 * restores the terminal however the process ends: by a key, a signal or an uncaught error.
 */
import {emitKeypressEvents} from 'node:readline'
import type {ReadStream, WriteStream} from 'node:tty'
import type {ChalkInstance} from 'chalk'
import type {Key} from './ui.ts'
import type {Line, Look} from './view.ts'

/** Another screen, no cursor, no wrapping of lines. */
const ENTER = '\x1b[?1049h\x1b[?25l\x1b[?7l\x1b[2J'
const LEAVE = '\x1b[?7h\x1b[?25h\x1b[?1049l'
/** Synchronized output: terminals that support it draw the whole frame at once, and the others ignore it. */
const BEGIN_FRAME = '\x1b[?2026h\x1b[H'
const END_FRAME = '\x1b[?2026l'
const SIGNALS = ['SIGTERM', 'SIGHUP', 'SIGINT'] as const

export interface TerminalEvents {
  readonly onKey: (key: Key) => void
  readonly onResize: () => void
  /** Called on a signal, or when the input ends. */
  readonly onEnd: () => void
}

export class Terminal {
  readonly #input: ReadStream
  readonly #output: WriteStream
  readonly #events: TerminalEvents
  readonly #looks: Readonly<Record<Look, (text: string) => string>>
  #isOpen = false

  constructor(input: ReadStream, output: WriteStream, style: ChalkInstance, events: TerminalEvents) {
    this.#input = input
    this.#output = output
    this.#events = events
    const plain = (text: string): string => text
    this.#looks = {plain, bold: style.bold, dim: style.dim, bad: style.red, warn: style.yellow, cursor: style.inverse}
  }

  /** Columns and rows. 80 by 24 if the terminal does not report its size. */
  get size(): {readonly width: number; readonly height: number} {
    return {width: this.#output.columns || 80, height: this.#output.rows || 24}
  }

  open(): void {
    this.#isOpen = true
    emitKeypressEvents(this.#input)
    this.#input.setRawMode(true)
    this.#input.on('keypress', this.#onKey).on('end', this.#events.onEnd).resume()
    this.#output.on('resize', this.#events.onResize)
    for (const signal of SIGNALS) process.on(signal, this.#events.onEnd)
    process.on('exit', this.#restore)
    this.#output.write(ENTER)
  }

  draw(lines: readonly Line[]): void {
    if (!this.#isOpen) return
    const {width} = this.size
    // Pad with spaces. After a full line the cursor stays in the last column, so "clear the rest of the line" would
    // erase that column.
    this.drawRows(lines.map(({text: line, look}) => this.#looks[look](line.padEnd(width))))
  }

  /** Draws rows unchanged, each as wide as the screen. This is for callers that use several colours within a row. */
  drawRows(rows: readonly string[]): void {
    if (this.#isOpen) this.#output.write(BEGIN_FRAME + rows.join('\r\n') + END_FRAME)
  }

  close(): void {
    this.#restore()
    this.#input.off('keypress', this.#onKey).off('end', this.#events.onEnd).pause()
    this.#output.off('resize', this.#events.onResize)
    for (const signal of SIGNALS) process.off(signal, this.#events.onEnd)
    process.off('exit', this.#restore)
  }

  /** Also runs on `exit`, so the terminal is restored even after an uncaught error. */
  readonly #restore = (): void => {
    if (!this.#isOpen) return
    this.#isOpen = false
    this.#input.setRawMode(false)
    this.#output.write(LEAVE)
  }

  readonly #onKey = (text: string | undefined, key: {name?: string; ctrl?: boolean}): void => {
    this.#events.onKey({name: key.name ?? '', text: text ?? '', ctrl: key.ctrl === true})
  }
}
