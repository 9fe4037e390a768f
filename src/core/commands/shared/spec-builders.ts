/**
 * The builders that all specs share: for a command, for the positions of its keys, and for its arguments as COMMAND
 * DOCS describes them.
 */
import type {
  ArgumentSpec,
  CommandFlag,
  CommandGroup,
  CommandSpec,
  KeyFlag,
  KeySpec,
} from '../../execution/command/command.ts'

type Flags = readonly CommandFlag[]
type Details = Pick<CommandSpec, 'summary'> & Partial<Omit<CommandSpec, 'name' | 'arity' | 'flags' | 'since'>>

export interface Family {
  /** A command without keys. */
  readonly spec: (name: string, arity: number, flags: Flags, since: string, details: Details) => CommandSpec
  readonly keyed: (
    name: string,
    arity: number,
    flags: Flags,
    keys: KeySpec,
    since: string,
    details: Details,
  ) => CommandSpec
}

/** The builders for the commands of one group. `complexity` is the default. */
export function specsOf(group: CommandGroup, {complexity}: Pick<CommandSpec, 'complexity'> = {}): Family {
  const spec: Family['spec'] = (name, arity, flags, since, details) => ({
    ...{name, arity, flags, group, since},
    ...(complexity !== undefined && {complexity}),
    ...details,
  })
  return {
    spec,
    keyed: (name, arity, flags, keys, since, details) => spec(name, arity, flags, since, {keys, ...details}),
  }
}

export const READ: Flags = ['readonly']
export const READ_FAST: Flags = ['readonly', 'fast']
export const WRITE: Flags = ['write']
export const WRITE_FAST: Flags = ['write', 'fast']
/** A write that may need more memory. */
export const GROW: Flags = ['write', 'denyoom']
export const GROW_FAST: Flags = ['write', 'denyoom', 'fast']
/** Answered in every state of the server. */
export const ANY_STATE: Flags = ['loading', 'stale']
export const NO_SCRIPT: Flags = ['noscript', ...ANY_STATE]
export const ADMIN: Flags = ['admin', ...NO_SCRIPT]

/** Tips for clients. */
export const RANDOM = ['nondeterministic_output']
export const UNORDERED = ['nondeterministic_output_order']

/** Every argument from `first` to `last` is a key; a negative `last` counts from the end. */
export const keyRange = (first: number, last: number, ...flags: KeyFlag[]): KeySpec => ({first, last, step: 1, flags})
export const oneKey = (...flags: KeyFlag[]): KeySpec => keyRange(1, 1, ...flags)
export const allKeys = (...flags: KeyFlag[]): KeySpec => keyRange(1, -1, ...flags)
/** The flags of the first key and of the second. */
export function twoKeys(first: readonly KeyFlag[], second: readonly KeyFlag[]): KeySpec {
  return {...keyRange(1, 2, ...first), flagsOfEach: [first, second]}
}
/** Argument `countAt` says how many keys follow it. */
export function countedKeys(countAt: number, ...flags: KeyFlag[]): KeySpec {
  return {...keyRange(countAt + 1, countAt + 1, ...flags), countAt}
}
export const READS_KEY = oneKey('RO', 'access')
export const UPDATES_KEY = oneKey('RW', 'update')

/** An argument with a value, which follows `token` if there is one. */
function valueOf(type: ArgumentSpec['type']): (name: string, token?: string) => ArgumentSpec {
  return (name, token) => ({name, type, ...(token !== undefined && {token})})
}
export const key = valueOf('key')
export const text = valueOf('string')
export const integer = valueOf('integer')
export const double = valueOf('double')
export const pattern = valueOf('pattern')
export const unixTime = valueOf('unix-time')

/** A string stands for `word(string)`. */
type Part = ArgumentSpec | string
const argumentOf = (part: Part): ArgumentSpec => (typeof part === 'string' ? word(part) : part)

/** A word without a value, such as NX. */
export const word = (token: string, name = token.toLowerCase()): ArgumentSpec => ({name, type: 'pure-token', token})
export const oneOf = (name: string, ...parts: Part[]): ArgumentSpec => ({
  name,
  type: 'oneof',
  args: parts.map(argumentOf),
})
export const block = (name: string, ...parts: Part[]): ArgumentSpec => ({
  name,
  type: 'block',
  args: parts.map(argumentOf),
})
export const after = (token: string, arg: ArgumentSpec): ArgumentSpec => ({...arg, token})
export const optional = (part: Part): ArgumentSpec => ({...argumentOf(part), optional: true})
export const many = (arg: ArgumentSpec): ArgumentSpec => ({...arg, multiple: true})
/** As `many`, with the token before each value. */
export const repeated = (arg: ArgumentSpec): ArgumentSpec => ({...many(arg), multipleToken: true})

export const KEY = key('key')
export const KEYS = many(KEY)
export const NUMKEYS = integer('numkeys')
export const VALUE = text('value')
export const MEMBER = text('member')
export const TIMEOUT = double('timeout')
export const COUNT = optional(integer('count', 'COUNT'))
export const MATCH = optional(pattern('pattern', 'MATCH'))
export const LIMIT = optional(after('LIMIT', block('limit', integer('offset'), integer('count'))))
export const FLUSH_TYPE = optional(oneOf('flush-type', 'ASYNC', 'SYNC'))
export const EXPIRE_CONDITION = optional(oneOf('condition', 'NX', 'XX', 'GT', 'LT'))
const TIMES = [
  integer('seconds', 'EX'),
  integer('milliseconds', 'PX'),
  unixTime('unix-time-seconds', 'EXAT'),
  unixTime('unix-time-milliseconds', 'PXAT'),
]
export const EXPIRATION_KEEP = optional(oneOf('expiration', ...TIMES, 'KEEPTTL'))
export const EXPIRATION_PERSIST = optional(oneOf('expiration', ...TIMES, 'PERSIST'))
