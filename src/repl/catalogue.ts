/**
 * Everything that can be typed into the console: its own words, the commands of `kv` (from the same registry as the
 * shell's), and the data commands of the cluster. Where a name is both (`cluster`), the longer one wins: `cluster
 * status` is kv's, `cluster info` the data command. Pure.
 *
 * `watch` has two meanings: `watch 1 node list` repeats a command, and `watch balance` is Redis' WATCH. It is the first
 * if seconds and a known command follow.
 */
import {parseDurationMs} from '../tools/text/units.ts'
import type {CommandDocs, Docs} from './command-docs.ts'

export interface AdminFlag {
  readonly name: string
  readonly char: string | undefined
  readonly summary: string
  /** The flag takes a value. */
  readonly hasValue: boolean
  readonly isRequired: boolean
  /** The values that it can have; empty: any. */
  readonly options: readonly string[]
  readonly valueName: string
}

export interface AdminCommand {
  /** As it is typed: `buckets move`. */
  readonly name: string
  readonly summary: string
  readonly args: readonly {readonly name: string; readonly isRequired: boolean}[]
  readonly flags: readonly AdminFlag[]
}

/** Words of the console itself. */
export interface OwnWord {
  readonly name: string
  readonly syntax: string
  readonly summary: string
}

export const OWN_WORDS: readonly OwnWord[] = [
  {name: 'help', syntax: '[command]', summary: 'Lists the commands, or explains one.'},
  {name: 'watch', syntax: 'seconds command', summary: 'Repeats a command until Ctrl-C.'},
  {name: 'use', syntax: 'node', summary: 'Connects to another node.'},
  {name: 'on', syntax: 'node|all command', summary: 'Sends a data command to one node, or to every master.'},
  {name: 'exact', syntax: 'command', summary: 'Prints a value without a trailing newline: exact get photo > photo.jpg'},
  {name: 'clear', syntax: '', summary: 'Clears the screen.'},
  {name: 'exit', syntax: '', summary: 'Exits the console, as do quit and Ctrl-D.'},
]

/**
 * Commands of kv that make no sense in here, or that would hide a data command. `kv exec`, `kv config` and `kv keys`
 * work with `kv` before them.
 */
const NOT_HERE: ReadonlySet<string> = new Set(['exec', 'keys', 'repl', 'config get', 'config set'])

/** Only nodes and tools send these. They can be typed, but help and completion do not offer them. */
const INTERNAL = /^(kv[a-z]+|db(count|flush|scan|sizes|take)|cluster (state|peers|change|report|settings))\b/

export type Found =
  | {readonly kind: 'own'; readonly word: OwnWord; readonly length: 1}
  | {readonly kind: 'admin'; readonly command: AdminCommand; readonly length: number}
  | {readonly kind: 'data'; readonly docs: CommandDocs; readonly length: number}

export class Catalogue {
  readonly admin: ReadonlyMap<string, AdminCommand>
  /** Also those that need `kv` before them. */
  readonly #allAdmin: readonly AdminCommand[]
  readonly data: Docs
  readonly offered: readonly CommandDocs[]

  constructor(admin: readonly AdminCommand[], data: Docs) {
    this.admin = new Map(admin.filter(({name}) => !NOT_HERE.has(name)).map((command) => [command.name, command]))
    this.#allAdmin = admin
    this.data = data
    this.offered = [...data.values()].filter(({name}) => !INTERNAL.test(name))
  }

  /** Finds the command that these words begin with, and how many words its name has. */
  find(words: readonly string[]): Found | undefined {
    const [first = '', second = ''] = words.map((word) => word.toLowerCase())
    const own = OWN_WORDS.find(({name}) => name === first)
    if (own && (first !== 'watch' || this.isRepetition(words))) return {kind: 'own', word: own, length: 1}
    const pair = `${first} ${second}`
    for (const [name, length] of [
      [pair, 2],
      [first, 1],
    ] as const) {
      const command = this.admin.get(name)
      if (command) return {kind: 'admin', command, length}
      const docs = this.data.get(name)
      if (docs) return {kind: 'data', docs, length}
    }
    return undefined
  }

  /** The command of kv that the shell would run for these words. */
  shellCommand(words: readonly string[]): AdminCommand | undefined {
    const names = [words.slice(0, 2).join(' '), words[0]].map((name) => name?.toLowerCase())
    return this.#allAdmin.find(({name}) => names.includes(name))
  }

  /** Tells the console's `watch` from Redis' WATCH: the first is followed by seconds and a command. */
  isRepetition(words: readonly string[]): boolean {
    return words.length > 2 && parseDurationMs(words[1]!) !== undefined && this.find(words.slice(2)) !== undefined
  }

  /** The names that may follow these complete words: commands at the start of a line, then subcommands. */
  namesAfter(words: readonly string[]): readonly string[] {
    const typed = words.map((word) => word.toLowerCase())
    const names = [...OWN_WORDS.map(({name}) => name), ...this.admin.keys(), ...this.offered.map(({name}) => name)]
    const parts = names.map((name) => name.split(' '))
    const fitting = parts.filter((all) => all.length > typed.length && typed.every((word, i) => all[i] === word))
    return [...new Set(fitting.map((all) => all[typed.length]!))].sort()
  }
}

interface LoadedCommand {
  readonly id: string
  readonly summary?: string | undefined
  readonly hidden?: boolean | undefined
  readonly args: Readonly<Record<string, {readonly name?: string; readonly required?: boolean | undefined}>>
  readonly flags: Readonly<Record<string, LoadedFlag>>
}

interface LoadedFlag {
  readonly type: 'boolean' | 'option'
  readonly char?: string | undefined
  readonly summary?: string | undefined
  readonly description?: string | undefined
  readonly required?: boolean | undefined
  readonly helpValue?: string | readonly string[] | undefined
  readonly options?: readonly string[] | undefined
}

/** The shell's registry, as oclif has it. */
export function adminCommands(loaded: Iterable<LoadedCommand>): AdminCommand[] {
  return [...loaded]
    .filter(({hidden}) => hidden !== true)
    .map(({id, summary, args, flags}) => ({
      name: id.replaceAll(':', ' '),
      summary: summary ?? '',
      args: Object.entries(args).map(([name, arg]) => ({name, isRequired: arg.required === true})),
      flags: Object.entries(flags).map(([name, flag]) => readFlag(name, flag)),
    }))
}

function readFlag(name: string, flag: LoadedFlag): AdminFlag {
  const {helpValue} = flag
  return {
    name,
    char: flag.char,
    summary: flag.summary ?? flag.description ?? '',
    hasValue: flag.type === 'option',
    isRequired: flag.required === true,
    options: flag.options ?? [],
    valueName:
      (typeof helpValue === 'string' ? helpValue : undefined) ?? (flag.options ? flag.options.join('|') : 'value'),
  }
}
