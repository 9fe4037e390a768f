/**
 * An ACL selector, compiled to check requests. It checks the command first, then the database, keys and channels.
 *
 * Hot path: `check`, measured by `npm run bench -- users`.
 */
import {matchesGlobAt} from '../../../base/glob.ts'
import {categoriesOf} from '../command/categories.ts'
import {CROSSES_DATABASES, IS_NO_AUTH, USES_DATABASE} from '../command/command.ts'
import {flagsOfKey, possibleFlags} from '../command/key-flags.ts'
import {USERS_BYTES_MAX} from '../../../constants.ts'
import {commandNamed, READ, WRITE, type SelectorRules} from './selector-rules.ts'
import {indexAt, reachOf, NO_DATABASE} from '../command/database-indexes.ts'
import type {Command, KeyFlag} from '../command/command.ts'
import type {CommandTable} from '../command/command-table.ts'
import type {Request} from '../../../resp/request.ts'

/**
 * A verdict is one of these constants plus the index of the denied argument. Among several denials the greatest is
 * reported, as in Redis.
 */
export const ALLOWED = 0
const NO_DATABASE_ACCESS = 1 << 26
export const NO_COMMAND = 2 << 26
export const NO_KEY = 3 << 26
export const NO_CHANNEL = 4 << 26
export const ARGUMENT_MASK = NO_DATABASE_ACCESS - 1

/**
 * Bits for the checks that a command needs. They combine with READ and WRITE, the most access that any of its keys can
 * need.
 */
const KEYS = 4
const CHANNELS = 8
const DATABASES = 16
const FORBIDDEN = 32

const NAMES_CHANNELS = /^([ps]?subscribe|s?publish)$/
/** These commands reveal the keys of whole buckets. */
const READS_BUCKETS = /^(listbuckets|dumpbucket|datalog|kvbackup|cluster\|(getkeysinslot|countkeysinslot))$/

/** A glob pattern, with a fast path for the common form `prefix*`. */
class Pattern {
  readonly access: number
  readonly #bytes: Buffer
  /** The length of the prefix if the pattern is `prefix*`, or else -1. */
  readonly #prefixLength: number

  constructor(text: string, access = 0) {
    this.access = access
    this.#bytes = Buffer.from(text, 'latin1')
    this.#prefixLength = /^[^*?[\\]*\*$/.test(text) ? text.length - 1 : -1
  }

  /** True if the pattern matches all names with this prefix: it matches the prefix itself, and ends with a star. */
  covers(prefix: string): boolean {
    const endsOpen = /^(?:[^\\[]|\\[^]|\[[^\]\\]+\])*\*$/.test(this.#bytes.toString('latin1'))
    return endsOpen && this.matches(Buffer.from(prefix, 'latin1'), 0, prefix.length)
  }

  matches(buf: Buffer, from: number, length: number): boolean {
    const bytes = this.#bytes
    const count = this.#prefixLength
    if (count < 0) return matchesGlobAt(bytes, 0, bytes.length, buf, from, from + length, false)
    if (length < count) return false
    for (let i = 0; i < count; i++) if (buf[from + i] !== bytes[i]) return false
    return true
  }
}

/** Facts about a command table that all selectors share. */
interface Traits {
  /** The checks that each command needs, as bits, indexed by command id. */
  readonly looks: Uint8Array
  readonly byCategory: ReadonlyMap<string, readonly Command[]>
}

const traits = new WeakMap<CommandTable, Traits>()

function traitsOf(table: CommandTable): Traits {
  const known = traits.get(table)
  if (known) return known
  const {all} = table
  const byCategory = new Map<string, Command[]>([['@all', [...all]]])
  for (const command of all) {
    for (const name of categoriesOf(command).map((category) => `@${category}`))
      byCategory.getOrInsert(name, []).push(command)
  }
  const made = {looks: Uint8Array.from(all, looksOf), byCategory}
  traits.set(table, made)
  return made
}

function looksOf({spec: {keys}, bits, fullName}: Command): number {
  if (NAMES_CHANNELS.test(fullName)) return CHANNELS
  const usesDatabase = (bits & (USES_DATABASE | CROSSES_DATABASES)) !== 0 && !fullName.startsWith('wait')
  const databases = usesDatabase || fullName === 'select' || READS_BUCKETS.test(fullName) ? DATABASES : 0
  return databases | (keys && !keys.flags.includes('not_key') ? KEYS | accessOf(possibleFlags(keys)) : 0)
}

function accessOf(flags: readonly KeyFlag[]): number {
  const writes = flags.includes('update') || flags.includes('insert') || flags.includes('delete')
  return (flags.includes('access') ? READ : 0) | (writes ? WRITE : 0)
}

/**
 * Whether the rules allow a command that needs authentication. Much cheaper than a Selector, which decides that for
 * every command.
 */
export function allowsCommand({commands}: SelectorRules, command: Command, table: CommandTable): boolean {
  const {byCategory} = traitsOf(table)
  const last = commands.findLast((rule) => {
    const name = rule.slice(1)
    const named = byCategory.get(name)
    return name === '@all' || (named ?? commandNamed(table, name)?.family)?.some(({family}) => family.includes(command))
  })
  return last?.startsWith('+') ?? false
}

export class Selector {
  readonly rules: SelectorRules
  /** The checks that this selector makes for each command, indexed by command id. With 0, every request is allowed. */
  readonly #looks: Uint8Array
  /** For each forbidden command, the first arguments with which it is still allowed, in lower case. */
  readonly #firstArguments = new Map<Command, Set<string>>()
  readonly #keys: readonly Pattern[]
  readonly #channels: readonly Pattern[]

  constructor(rules: SelectorRules, table: CommandTable) {
    const {keys, channels, databases} = rules
    const {looks, byCategory} = traitsOf(table)
    this.rules = rules
    this.#keys = [...(keys ?? [])].map(([text, access]) => new Pattern(text, access))
    this.#channels = [...(channels ?? [])].map((text) => new Pattern(text))
    const limits = (keys ? KEYS | READ | WRITE : 0) | (channels ? CHANNELS : 0) | (databases ? DATABASES : 0)
    this.#looks = looks.map((one) => one & limits)
    for (const rule of rules.commands) {
      const name = rule.slice(1)
      const named = byCategory.get(name) ?? commandNamed(table, name)
      if (named) for (const {family} of [named].flat()) this.#allow(family, rule.startsWith('+'))
      else this.#allowWith(table.byName.get(name.split('|')[0]!), name.slice(name.indexOf('|') + 1))
    }
  }

  #allow(commands: readonly Command[], isAllowed: boolean): void {
    for (const command of commands) {
      const rest = this.#looks[command.id]! & ~FORBIDDEN
      this.#looks[command.id] = isAllowed || (command.bits & IS_NO_AUTH) !== 0 ? rest : rest | FORBIDDEN
      this.#firstArguments.delete(command)
    }
  }

  #allowWith(command: Command | undefined, first: string): void {
    if (command && !command.subcommands) this.#firstArguments.getOrInsert(command, new Set()).add(first)
  }

  allowsCommand({id}: Command): boolean {
    return (this.#looks[id]! & FORBIDDEN) === 0
  }

  /**
   * True if this use is allowed for all keys with the prefix. NO_DATABASE stands for the cluster port, which reaches
   * all databases.
   */
  hasAllKeysOf(database: number, use: 'read' | 'write', prefix = ''): boolean {
    const {keys, databases} = this.rules
    const covers = (pattern: Pattern): boolean =>
      (pattern.access & (use === 'read' ? READ : WRITE)) !== 0 && pattern.covers(prefix)
    const isAllowed = keys === null || this.#keys.some(covers)
    return isAllowed && (databases === null || databases.includes(database))
  }

  /**
   * Returns a verdict. The request's keys must have no tag. `database` is the selected database, and `count` the number
   * of databases.
   */
  check(command: Command, request: Request, database: number, count: number): number {
    // SENTINEL is in no command table, so its id is negative. Every user may run it.
    const looks = command.id < 0 ? 0 : this.#looks[command.id]!
    if ((looks & FORBIDDEN) !== 0 && !this.#hasFirstArgument(command, request)) return NO_COMMAND
    if ((looks & DATABASES) !== 0 && !this.#hasDatabases(command, request, database, count)) return NO_DATABASE_ACCESS
    if ((looks & KEYS) !== 0) return this.#checkKeys(command, request, looks & (READ | WRITE))
    return (looks & CHANNELS) === 0 ? ALLOWED : this.#checkChannels(command, request)
  }

  #hasFirstArgument(command: Command, {argc, buf, off, len}: Request): boolean {
    const allowed = argc > 1 && len[1]! <= USERS_BYTES_MAX ? this.#firstArguments.get(command) : undefined
    return allowed?.has(buf.toString('latin1', off[1], off[1]! + len[1]!).toLowerCase()) ?? false
  }

  /**
   * Checks access to databases. The cluster port reaches every database's keys by their tags, so it requires access to
   * all databases.
   */
  #hasDatabases(command: Command, request: Request, selected: number, count: number): boolean {
    const allowed = this.rules.databases!
    if (command.fullName === 'select') {
      const index = indexAt(request, 1, count)
      return index < 0 || allowed.includes(index)
    }
    if (selected === NO_DATABASE || READS_BUCKETS.test(command.fullName)) return false
    if ((command.bits & USES_DATABASE) !== 0 && !allowed.includes(selected)) return false
    return reachOf(command, request, count).every((index) => allowed.includes(index))
  }

  #checkKeys(command: Command, request: Request, most: number): number {
    const first = command.firstKeyOf(request)
    if (first === 0) return ALLOWED
    const last = Math.min(command.lastKeyOf(request), request.argc - 1)
    for (let i = first, n = 0; i <= last; i = command.nextKey(i, last), n++) {
      if (
        !this.#hasKey(request, i, most) &&
        !this.#hasKey(request, i, accessOf(flagsOfKey(command.spec.keys!, request, n)))
      )
        return NO_KEY + i
    }
    return ALLOWED
  }

  #hasKey({buf, off, len}: Request, i: number, access: number): boolean {
    const patterns = this.#keys
    for (let p = 0; p < patterns.length; p++) {
      const pattern = patterns[p]!
      if ((pattern.access & access) === access && pattern.matches(buf, off[i]!, len[i]!)) return true
    }
    return false
  }

  #checkChannels({fullName}: Command, {argc, buf, off, len}: Request): number {
    const last = fullName.endsWith('publish') ? 1 : argc - 1
    for (let i = 1; i <= last; i++)
      if (!this.hasChannel(buf.subarray(off[i], off[i]! + len[i]!), fullName === 'psubscribe')) return NO_CHANNEL + i
    return ALLOWED
  }

  /** True if the channel is allowed. A pattern is allowed only if the rules contain exactly that pattern. */
  hasChannel(name: Buffer, isPattern: boolean): boolean {
    const {channels} = this.rules
    if (channels === null) return true
    if (isPattern) return channels.has(name.toString('latin1'))
    return this.#channels.some((pattern) => pattern.matches(name, 0, name.length))
  }
}
