/**
 * Bracketed paste. The terminal marks the start and end of a paste, so that its newlines do not count as Enter. The
 * pasted text stays in the line as one block until Enter, as in a shell. This runs before node:repl, which would
 * execute each line and treat each tab as a completion request.
 */
import type {REPLServer} from 'node:repl'
import type {Key} from 'node:readline'

const ON = '\x1b[?2004h'
const OFF = '\x1b[?2004l'
/** Control characters, which would move the cursor or act as keys. */
const CONTROLS = /[\0-\x08\x0b-\x1f\x7f]/g

/** Members of node:repl that its type declarations leave out. */
interface Editor {
  line: string
  _ttyWrite(text: string | undefined, key: Key | undefined): void
  _insertString(text: string): void
  clearLine(): void
}

export class Paste {
  readonly #editor: Editor
  /** The text of the current paste so far. */
  #pasted: string | undefined
  /** True if the line holds a paste of several lines. */
  #isBlock = false

  /** `take` gets a block when Enter is pressed, and returns false if the block is unfinished. */
  constructor(server: REPLServer, take: (block: string) => boolean) {
    const editor = server as unknown as Editor
    this.#editor = editor
    const write = editor._ttyWrite.bind(editor)
    editor._ttyWrite = (text, key) => {
      if (this.#collect(key)) return
      const isEnter = key?.name === 'return' || key?.name === 'enter'
      const block = isEnter && this.#isBlock && editor.line.includes('\n') ? editor.line : undefined
      if (block === undefined) write(text, key)
      else if (take(block)) editor.clearLine()
      else editor._insertString('\n')
      if (isEnter && editor.line === '') this.#isBlock = false
    }
  }

  /** A paste is under way. */
  get isOpen(): boolean {
    return this.#pasted !== undefined
  }

  /** Turns bracketed paste on or off. It must be off while another program reads from the terminal. */
  listen(isOn: boolean): void {
    process.stdout.write(isOn ? ON : OFF)
  }

  /** True if the key belongs to a paste. */
  #collect(key: Key | undefined): boolean {
    if (key?.name === 'paste-start') this.#pasted = ''
    else if (this.#pasted === undefined) return false
    else if (key?.name === 'paste-end') this.#insert(this.#pasted)
    else this.#pasted += key?.sequence ?? ''
    return true
  }

  #insert(pasted: string): void {
    this.#pasted = undefined
    const text = pasted.replace(/\r\n?/g, '\n').replace(CONTROLS, '').replace(/\n+$/, '')
    if (text.includes('\n')) this.#isBlock = true
    if (text !== '') this.#editor._insertString(text)
  }
}
