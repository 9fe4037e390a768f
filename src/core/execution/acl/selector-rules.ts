/**
 * The rules of one ACL selector as they were written: commands, keys, channels, databases. Strings have one character
 * for each byte.
 */
import {DATABASES_MAX} from '../../../constants.ts'
import {CATEGORIES} from '../command/categories.ts'
import {isMissing} from '../../../protocol/missing-commands.ts'
import type {Command} from '../command/command.ts'
import type {CommandTable} from '../command/command-table.ts'

export const READ = 1
export const WRITE = 2

export const SYNTAX = 'Syntax error'
const UNKNOWN = 'Unknown command or category name in ACL'
/** Characters that would end a word in ACL LIST, or a line in a file. */
export const BLANK = /[ \t\n\v\f\r\0]/

const ALIASES: ReadonlyMap<string, string> = new Map(
  Object.entries({allkeys: '~*', allchannels: '&*', allcommands: '+@all', nocommands: '-@all'}),
)

function afterAll(what: 'keys' | 'channels'): string {
  const list = what === 'keys' ? 'patterns' : what
  return `Adding a pattern after the * pattern (or the 'all${what}' flag) is not valid and does not have any effect. Try 'reset${what}' to start with an empty list of ${list}`
}

/** Finds a command or subcommand by a name such as `get` or `config|get`. */
export function commandNamed({byName}: CommandTable, name: string): Command | undefined {
  const [first, second, ...more] = name.split('|')
  const command = more.length > 0 ? undefined : byName.get(first!)
  return second === undefined ? command : command?.subcommands?.get(second)
}

export class SelectorRules {
  /** The command rules in their order, keyed by the command or category that each names. */
  readonly #commands = new Map([['@all', '-@all']])
  /** For each command, the keys of `#commands` that name one of its subcommands or first arguments. */
  readonly #parts = new Map<string, string[]>()
  /** Key patterns with their READ and WRITE bits. For keys, channels and databases, null allows all. */
  keys: Map<string, number> | null = new Map()
  channels: Set<string> | null = new Set()
  databases: readonly number[] | null = null

  /**
   * Applies one rule. Returns Redis' error text if it is invalid, or else null. Without a table, any command name is
   * accepted.
   */
  apply(rule: string, table: CommandTable | null): string | null {
    if (BLANK.test(rule)) return SYNTAX
    const word = ALIASES.get(rule.toLowerCase()) ?? rule.toLowerCase()
    if (word === '~*') this.keys = null
    else if (word === 'resetkeys') this.keys = new Map()
    else if (word === '&*') this.channels = null
    else if (word === 'resetchannels') this.channels = new Set()
    else if (word === 'alldbs') this.databases = null
    else if (word === 'resetdbs') this.databases = []
    else if (word.startsWith('db=')) return this.#setDatabases(word.slice('db='.length))
    else if (/^[~%]/.test(word)) return this.#addKeys(rule)
    else if (/^[+-]/.test(word)) return this.#addCommand(word, table)
    else if (!word.startsWith('&')) return SYNTAX
    else if (this.channels === null) return afterAll('channels')
    else this.channels.add(rule.slice(1))
    return null
  }

  #setDatabases(list: string): string | null {
    if (!/^-?\d+(,-?\d+)*$/.test(list)) return SYNTAX
    const indexes = [...new Set(list.split(',').map(Number))]
    if (indexes.some((index) => index < 0 || index >= DATABASES_MAX)) return 'The provided database ID is out of range'
    this.databases = indexes.sort((a, b) => a - b)
    return null
  }

  #addKeys(rule: string): string | null {
    if (this.keys === null) return afterAll('keys')
    const match = /^(?:~|%([rw]+)(?:~|$))(.*)$/is.exec(rule)
    if (match === null) return SYNTAX
    const [, letters = 'rw', pattern = ''] = match
    const access = (/r/i.test(letters) ? READ : 0) | (/w/i.test(letters) ? WRITE : 0)
    this.keys.set(pattern, access | (this.keys.get(pattern) ?? 0))
    return null
  }

  #addCommand(rule: string, table: CommandTable | null): string | null {
    const name = rule.slice(1)
    const problem = table && problemOfCommand(rule, table)
    if (problem !== null) return problem
    if (name === '@all') this.#commands.clear()
    for (const replaced of [name, ...(this.#parts.get(name)?.splice(0) ?? [])]) this.#commands.delete(replaced)
    this.#commands.set(name, rule)
    const whole = name.split('|')[0]!
    if (whole !== name) (this.#parts.get(whole) ?? this.#parts.set(whole, []).get(whole)!).push(name)
    return null
  }

  /** The command rules, in lower case. A later rule overrides an earlier one. The first is `+@all` or `-@all`. */
  get commands(): readonly string[] {
    return [...this.#commands.values()]
  }

  get keyWords(): readonly string[] {
    if (this.keys === null) return ['~*']
    return [...this.keys].map(
      ([pattern, access]) => `${access === READ ? '%R' : access === WRITE ? '%W' : ''}~${pattern}`,
    )
  }

  get channelWords(): readonly string[] {
    return [...(this.channels ?? '*')].map((pattern) => `&${pattern}`)
  }

  /** Empty if all databases are allowed, so that any Redis accepts the resulting line. */
  get databaseWords(): readonly string[] {
    if (this.databases === null) return []
    return [this.databases.length === 0 ? 'resetdbs' : `db=${this.databases.join(',')}`]
  }

  /** The rules that recreate this selector. */
  get words(): readonly string[] {
    // Write `%RW~*`, which is one pattern among others. When read back, `~*` would replace all patterns.
    const keys = this.keys === null ? this.keyWords : this.keyWords.map((word) => (word === '~*' ? '%RW~*' : word))
    const channels = [...(this.channels === null ? [] : ['resetchannels']), ...this.channelWords]
    return [...keys, ...channels, ...this.databaseWords, ...this.commands]
  }
}

function problemOfCommand(rule: string, table: CommandTable): string | null {
  const name = rule.slice(1)
  if (isMissing(name)) return null
  if (name.startsWith('@')) return name === '@all' || CATEGORIES.includes(name.slice(1)) ? null : UNKNOWN
  if (commandNamed(table, name)) return null
  const bar = name.lastIndexOf('|')
  const command = bar < 0 || rule.startsWith('-') ? undefined : commandNamed(table, name.slice(0, bar))
  if (command === undefined) return UNKNOWN
  if (command.fullName.includes('|')) return 'Allowing first-arg of a subcommand is not supported'
  if (name.endsWith('|')) return SYNTAX
  return command.subcommands ? UNKNOWN : null
}
