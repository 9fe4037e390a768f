/**
 * The command history. Its file is private (mode 600), and has one entry on each line, newest first. As in node:repl,
 * the lines of one entry are joined with CR, from the last to the first.
 *
 * node:repl would save each line as soon as Enter is pressed, when it is not yet known whether the statement has a
 * password. So the console writes the file itself, and only complete statements.
 */
import {chmodSync, closeSync, mkdirSync, openSync, readFileSync, statSync, writeFileSync} from 'node:fs'
import {dirname, join} from 'node:path'
import {parseLine} from '../cli/input/command-line.ts'
import {mayHavePassword} from '../cli/input/secret-words.ts'
import {xdgFolder} from '../disk/xdg.ts'
import {describeErrno} from '../disk/durable-file.ts'

const ENTRIES_MAX = 1_000

/** `KV_HISTORY` overrides the default path. If it is empty, no history is kept. */
export function historyPath(env: NodeJS.ProcessEnv = process.env): string | undefined {
  const named = env['KV_HISTORY']
  if (named !== undefined) return named === '' ? undefined : named
  return join(xdgFolder('XDG_STATE_HOME', env), 'kv', 'history')
}

export class History {
  /** Newest first, in node:repl's form. */
  entries: readonly string[] = []
  #path: string | undefined
  readonly #isCommand: (text: string) => boolean
  readonly #note: (text: string) => void

  /** A line for which `isCommand` is false can be recalled and corrected in this session, but is not saved. */
  constructor(path: string | undefined, isCommand: (text: string) => boolean, note: (text: string) => void) {
    this.#path = path
    this.#isCommand = isCommand
    this.#note = note
    this.entries = this.#save([])
  }

  add(statements: readonly string[]): void {
    const kept = statements.filter((text) => text.trim() !== '' && !isSecret(text)).reverse()
    this.entries = joined(kept.map(entryOf), this.entries)
    const commands = kept.filter((text) => this.#isCommand(text))
    if (commands.length > 0) this.#save(commands.map(entryOf))
  }

  /** Reads the file each time, because another console may share it. Passwords that are already in it are removed. */
  #save(added: readonly string[]): readonly string[] {
    const path = this.#path
    if (path === undefined) return []
    try {
      mkdirSync(dirname(path), {recursive: true, mode: 0o700})
      closeSync(openSync(path, 'a', 0o600))
      // KV_HISTORY may be /dev/null.
      if (!statSync(path).isFile()) return []
      chmodSync(path, 0o600)
      const old = readFileSync(path, 'utf8').split('\n')
      const entries = joined(
        added,
        old.filter((entry) => entry !== '' && !isSecret(textOf(entry))),
      )
      writeFileSync(path, entries.join('\n'))
      return entries
    } catch (error) {
      this.#path = undefined
      this.#note(`The history ${path} cannot be used: ${describeErrno(error)}. This session is not kept.`)
      return []
    }
  }
}

function entryOf(text: string): string {
  return text.split('\n').reverse().join('\r')
}

function textOf(entry: string): string {
  return entry.split('\r').reverse().join('\n')
}

function joined(newer: readonly string[], older: readonly string[]): string[] {
  return [...newer, ...older].filter((entry, i, all) => entry !== all[i - 1]).slice(0, ENTRIES_MAX)
}

/** True if the statement has, or may have, a password in it. Escapes such as "\x61uth" do not hide one. */
export function isSecret(text: string): boolean {
  if (mayHavePassword(text)) return true
  const parsed = text.includes('\\') ? parseLine(text) : undefined
  return parsed?.kind === 'statement' && mayHavePassword(parsed.statement.words.map((word) => word.text).join(' '))
}
