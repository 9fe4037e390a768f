/**
 * The console on a terminal. It uses node:repl for editing, Up, Ctrl-R and Tab, and draws hints after the cursor.
 * It only displays and reads, and a callback executes the lines.
 *
 * While a command runs, the terminal is back in normal mode. So Ctrl-C is a signal for both this process and a child,
 * and a child may prompt the user.
 */
import {start, Recoverable, type REPLServer} from 'node:repl'
import {emitKeypressEvents, type Key} from 'node:readline'
import type {ChalkInstance} from 'chalk'
import {History} from './history.ts'
import {Paste} from './paste.ts'
import {statementsOf} from '../cli/input/command-line.ts'
import type {Completion} from './completion.ts'

export interface TerminalOptions {
  readonly style: ChalkInstance
  /** True if the terminal can move its cursor, so that keys are read one by one. */
  readonly isRich: boolean
  readonly historyPath: string | undefined
  readonly prompt: () => string
  /** Only commands are saved in the history file. */
  readonly isCommand: (text: string) => boolean
  readonly hint: (line: string) => string
  readonly complete: (line: string) => Promise<Completion>
  /** Executes a statement. Resolves to false if the console should exit. Never rejects. */
  readonly run: (text: string, signal: AbortSignal) => Promise<boolean>
  readonly note: (text: string) => void
  /** Called with a function that prints a line at any time, without disturbing what is being typed. */
  readonly onOpen?: (tell: (line: string) => void) => void
}

const SAVE_CURSOR = '\x1b7'
const RESTORE_CURSOR = '\x1b8'
const CLEAR_TO_END = '\x1b[K'
const CONTINUATION = '... '

/** Resolves when the person has left. */
export async function runTerminal(options: TerminalOptions): Promise<void> {
  await new Terminal(options).over
}

class Terminal {
  readonly #o: TerminalOptions
  readonly #server: REPLServer
  readonly #history: History
  readonly #paste: Paste | undefined
  readonly #over = Promise.withResolvers<void>()
  /** Commands are carried out one after the other, however fast they are pasted. */
  #queue: Promise<void> = Promise.resolve()
  #isLeaving = false
  #isSearching = false
  #isHintShown = false
  #isRunning = false

  constructor(options: TerminalOptions) {
    this.#o = options
    const {historyPath, note, isRich} = options
    this.#history = new History(isRich ? historyPath : undefined, options.isCommand, note)
    this.#server = start({
      prompt: options.prompt(),
      terminal: options.isRich,
      preview: false,
      ignoreUndefined: true,
      eval: (text, _context, _file, done) => this.#take(text, done),
      completer: (line: string, done: (error: Error | null, found: Completion) => void) => this.#complete(line, done),
      writer: String,
    })
    this.#takeOver()
    if (options.isRich) {
      this.#paste = new Paste(this.#server, (block) => this.#takeBlock(block))
      this.#paste.listen(true)
      this.#drawHints()
    }
    this.#showHistory()
    options.onOpen?.((line) => this.#tell(line))
  }

  get over(): Promise<void> {
    return this.#over.promise
  }

  /** node:repl is made for JavaScript, so replace its dot commands and its handling of Ctrl-C. */
  #takeOver(): void {
    const server = this.#server
    // node:repl takes a leading dot for one of its own commands, but here it may be ./bin/kv.
    const take = (text: string): void => this.#take(text, () => this.#server.displayPrompt())
    const commands = new Proxy({}, {get: (_, word) => ({action: (rest: string) => take(`.${String(word)} ${rest}`)})})
    Object.defineProperty(server, 'commands', {value: commands})
    server.removeAllListeners('SIGINT')
    server.on('SIGINT', () => {
      this.#isSearching = false
      server.clearBufferedCommand()
      process.stdout.write('\n')
      // Discard the typed line, as in a shell.
      const line = server as unknown as {line: string; cursor: number}
      line.line = ''
      line.cursor = 0
      this.#showHistory()
      this.#prompt()
    })
    server.on('exit', () => {
      this.#isLeaving = true
      this.#paste?.listen(false)
      void this.#queue.then(() => this.#over.resolve())
    })
  }

  #tell(line: string): void {
    const isPrompting = this.#o.isRich && !this.#isRunning && !this.#isLeaving
    if (isPrompting) process.stdout.write(`\r${CLEAR_TO_END}`)
    this.#o.note(line)
    if (isPrompting) this.#server.displayPrompt(true)
  }

  #prompt(): void {
    this.#server.setPrompt(this.#o.prompt())
    this.#server.displayPrompt()
  }

  #take(text: string, done: (error: Error | null, value: undefined) => void): void {
    // The last line end is node:repl's own; between lines it writes others than were typed.
    const typed = text.replace(/\r\n?/g, '\n').replace(/\n$/, '')
    if (statementsOf(typed).isOpen) {
      this.#server.setPrompt(CONTINUATION)
      done(new Recoverable(new SyntaxError('unfinished')), undefined)
      return
    }
    // Each statement of a pasted block enters the history as if it was typed alone.
    this.#history.add(statementsOf(typed).statements)
    this.#queue = this.#queue.then(async () => {
      if (this.#isLeaving) return
      const goesOn = await this.#run(typed)
      this.#server.setPrompt(this.#o.prompt())
      if (goesOn) done(null, undefined)
      else this.#server.close()
      this.#showHistory()
    })
  }

  /** Runs a pasted block. Returns false if it is unfinished. */
  #takeBlock(block: string): boolean {
    if (statementsOf(block).isOpen) return false
    this.#take(block, () => this.#server.displayPrompt())
    return true
  }

  async #run(typed: string): Promise<boolean> {
    const abort = new AbortController()
    const interrupt = (): void => abort.abort()
    const {stdin} = process
    process.on('SIGINT', interrupt)
    this.#isRunning = true
    this.#server.pause()
    this.#paste?.listen(false)
    if (stdin.isTTY) stdin.setRawMode(false)
    try {
      let goesOn = true
      for (const statement of statementsOf(typed).statements)
        if (goesOn && !abort.signal.aborted) goesOn = await this.#o.run(statement, abort.signal)
      return goesOn
    } finally {
      this.#paste?.listen(!this.#isLeaving)
      if (stdin.isTTY && this.#o.isRich) stdin.setRawMode(true)
      this.#server.resume()
      this.#isRunning = false
      process.off('SIGINT', interrupt)
    }
  }

  #complete(line: string, done: (error: Error | null, found: Completion) => void): void {
    const offer = (found: Completion): void => {
      done(null, found)
      // The completion inserted text without a key press, so redraw the hint.
      if (this.#o.isRich) setImmediate(() => this.#showHint())
    }
    this.#o.complete(line).then(offer, () => offer([[], line]))
  }

  /** Replaces node:repl's own entries, which include each line of a continued statement, with ours. */
  #showHistory(): void {
    const {history} = this.#server as unknown as {history: string[]}
    history.splice(0, Infinity, ...this.#history.entries)
  }

  #drawHints(): void {
    const {stdin} = process
    emitKeypressEvents(stdin)
    stdin.prependListener('keypress', (_text: string, key: Key | undefined) => this.#clearHint(key))
    stdin.on('keypress', () => this.#showHint())
  }

  /** Erases the hint before the key is handled, because the hint is not part of the line. */
  #clearHint(key: Key | undefined): void {
    const name = key?.name ?? ''
    if (key?.ctrl === true && (name === 'r' || name === 's')) this.#isSearching = true
    else if (name === 'return' || name === 'escape' || name === 'up' || name === 'down') this.#isSearching = false
    if (!this.#isHintShown) return
    this.#isHintShown = false
    process.stdout.write(CLEAR_TO_END)
  }

  #showHint(): void {
    const {line, cursor} = this.#server
    const isSingle = line !== '' && !/[\r\n]/.test(line)
    if (this.#paste?.isOpen || this.#isSearching || this.#isLeaving || !isSingle || cursor !== line.length) return
    const hint = this.#o.hint(line)
    // The hint must not reach the edge, or the terminal would wrap and the cursor would not come back.
    const room = (process.stdout.columns ?? 80) - this.#server.getCursorPos().cols - 1
    if (hint === '' || room <= 1) return
    this.#isHintShown = true
    process.stdout.write(`${SAVE_CURSOR}${this.#o.style.dim(hint.slice(0, room))}${RESTORE_CURSOR}`)
  }
}
