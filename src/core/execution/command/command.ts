/**
 * Commands are data. A `CommandSpec` defines how a command is called, which arguments are keys, what it does to them,
 * how it is documented, and which function executes it. `COMMAND`, `COMMAND DOCS`, `COMMAND GETKEYS`, routing, arity
 * checks and the REPL's hints all read the same table.
 */
import {parseSafeInteger} from '../../../base/numbers.ts'
import type {LatencyHistogram} from './latency-histogram.ts'
import type {Request} from '../../../resp/request.ts'

/** Flags as Redis names them in `COMMAND`. */
export type CommandFlag =
  | 'write'
  | 'readonly'
  | 'denyoom'
  | 'admin'
  | 'pubsub'
  | 'noscript'
  | 'blocking'
  | 'loading'
  | 'stale'
  | 'skip_monitor'
  | 'skip_slowlog'
  | 'fast'
  | 'no_auth'
  | 'may_replicate'
  | 'no_async_loading'
  | 'no_multi'
  | 'no_mandatory_keys'
  | 'movablekeys'
  | 'allow_busy'

/** How a key is used, as in Redis' key specifications: access class, then what is done. */
export type KeyFlag =
  'RO' | 'RW' | 'OW' | 'RM' | 'access' | 'update' | 'insert' | 'delete' | 'not_key' | 'incomplete' | 'variable_flags'

export type CommandGroup =
  | 'string'
  | 'hash'
  | 'list'
  | 'set'
  | 'sorted-set'
  | 'stream'
  | 'bitmap'
  | 'hyperloglog'
  | 'geo'
  | 'json'
  | 'bloom'
  | 'search'
  | 'suggestion'
  | 'generic'
  | 'transactions'
  | 'scripting'
  | 'connection'
  | 'server'
  | 'cluster'
  | 'pubsub'

/** An argument as `COMMAND DOCS` describes it. */
export interface ArgumentSpec {
  readonly name: string
  readonly type: 'key' | 'string' | 'integer' | 'double' | 'pattern' | 'unix-time' | 'pure-token' | 'oneof' | 'block'
  readonly token?: string
  readonly optional?: boolean
  readonly multiple?: boolean
  readonly multipleToken?: boolean
  readonly args?: readonly ArgumentSpec[]
}

/**
 * A second key that an option names, as in `SORT key STORE destination`. Of several such options the last one counts.
 */
export interface DestinationSpec {
  /** Argument at which the options begin. */
  readonly from: number
  /** The options that are followed by the destination key. */
  readonly words: readonly string[]
  /** The number of operands of each other option. They are skipped, because an operand may look like one of `words`. */
  readonly operands?: ReadonlyMap<string, number>
}

export interface KeySpec {
  /** Index of the first key, of the last (negative counts from the end), and the distance between keys. */
  readonly first: number
  readonly last: number
  readonly step: number
  /**
   * The index of the argument that holds the number of keys. The keys begin at `first`, and `last` equals `first`. If
   * `first` comes before the count, it is one extra key, and the counted keys follow the count.
   */
  readonly countAt?: number
  /**
   * A keyword that precedes the keys, such as STREAMS in XREAD. The keys are the first half of the arguments after it.
   */
  readonly after?: string
  /**
   * If set, `after` is an optional keyword from this argument on, and all arguments after it are keys. Without the
   * keyword, the only key is at `first`.
   */
  readonly listFrom?: number
  /**
   * The number of operands of each option before `after`. They are skipped, because an operand may look like that
   * keyword.
   */
  readonly operands?: ReadonlyMap<string, number>
  readonly destination?: DestinationSpec
  readonly flags: readonly KeyFlag[]
  /** Flags for each key by position, if the keys differ. Keys beyond the end of this list use `flags`. */
  readonly flagsOfEach?: readonly (readonly KeyFlag[])[]
  /** For `variable_flags`: computes the flags from the upper-cased arguments after the command's name. */
  readonly flagsFor?: (words: readonly string[]) => readonly KeyFlag[]
}

/**
 * Executes a command. The type `Context` is not named here, to avoid an import cycle: it imports the session, which
 * imports commands for its queue.
 */
export type Run = (context: never) => void

export interface CommandSpec {
  /** Lower case. */
  readonly name: string
  /** The number of arguments, including the name. A negative arity -n means at least n. */
  readonly arity: number
  readonly flags: readonly CommandFlag[]
  readonly keys?: KeySpec
  /** An argument that clients route by as by a key. Only COMMAND INFO uses it: the handler redirects by itself. */
  readonly routedBy?: KeySpec
  /** The command may use keys of its bucket that it does not name, so it waits for every job in that bucket. */
  readonly formsKeys?: boolean
  readonly group: CommandGroup
  readonly since: string
  readonly summary: string
  readonly complexity?: string
  readonly tips?: readonly string[]
  readonly args?: readonly ArgumentSpec[]
  readonly subcommands?: readonly CommandSpec[]
  /** A `Handler`. Missing only for a command that requires a subcommand. */
  readonly run?: Run
}

export const IS_WRITE = 1
export const IS_DENY_OOM = 2
export const IS_NO_AUTH = 4
export const IS_NO_MULTI = 8
/** Executed at once inside MULTI: EXEC, DISCARD, MULTI, WATCH, QUIT, RESET, GOODBYE. */
export const IS_TRANSACTION_CONTROL = 16
export const IS_SKIP_MONITOR = 32
export const IS_READ_ONLY = 64
export const IS_ADMIN = 128
/** Allowed in a subscribed RESP2 session, because its replies cannot be mistaken for messages. */
export const IS_FOR_SUBSCRIBERS = 256
export const IS_NO_SCRIPT = 512
/** EVAL and related commands. */
export const RUNS_SCRIPT = 1024
/** The command changes no key, but sends a message to other nodes: PUBLISH and SPUBLISH. */
export const MAY_REPLICATE = 2048
/** On the standalone port the command runs on the master of the selected database. */
export const USES_DATABASE = 4096
export const IS_BLOCKING = 8192
/** The command may change databases other than the selected one. */
export const CROSSES_DATABASES = 16_384
export const IS_SEARCH = 32_768
/** The proxy and the client library send the command on their own, so statistics leave it out. */
export const IS_UNCOUNTED = 65_536
/** SORT and SORT_RO, whose patterns may name keys of any bucket. */
export const FORMS_KEYS = 131_072

/** No option has a longer name. */
const OPTION_BYTES_MAX = 16

const FOR_SUBSCRIBERS = new Set([
  ...['subscribe', 'psubscribe', 'ssubscribe', 'unsubscribe', 'punsubscribe', 'sunsubscribe'],
  ...['ping', 'quit', 'reset', 'goodbye', 'kvbatch|replay'],
])
/** Commands that use a database but declare no keys. */
const OF_WHOLE_DATABASE = new Set([
  'keys',
  'scan',
  'bless|scan',
  'randomkey',
  'dbsize',
  'flushdb',
  'dbsizes',
  'dbcount',
  'dbscan',
  'dbflush',
  'dbclear',
  'wait',
  'waitaof',
  'debug|object',
  'debug|digest-value',
])
const ACROSS_DATABASES = new Set(['move', 'copy', 'swapdb', 'flushall'])
const CONTROL = new Set(['exec', 'discard', 'multi', 'watch', 'quit', 'reset', 'goodbye'])

/**
 * A spec compiled for execution. All commands have the same object shape, and their flags are bits instead of strings.
 */
export class Command {
  readonly spec: CommandSpec
  /** The name including the parent command's, such as `config|set` for a subcommand. */
  readonly fullName: string
  readonly arity: number
  readonly bits: number
  readonly firstKey: number
  /** The index of the last key. Negative if it depends on the request. */
  readonly lastKey: number
  readonly keyStep: number
  /** The index of the argument that holds the number of keys, or 0 if there is none. */
  readonly countAt: number
  /** The keyword that precedes the keys. Empty if the keys have fixed positions. */
  readonly after: string
  readonly destination: DestinationSpec | null
  readonly run: Run | null
  readonly subcommands: ReadonlyMap<string, Command> | null
  /** The command's index among all commands and subcommands of its table. */
  id = -1
  /** True if no client may use the command (acl/restrictions.ts). */
  isDisabled = false
  /** For INFO commandstats. */
  calls = 0
  rejectedCalls = 0
  failedCalls = 0
  /**
   * `usec` is the total time of the input chunks that ended with this command, in microseconds. `latency` has samples
   * of single calls, and is null before the first.
   */
  usec = 0
  latency: LatencyHistogram | null = null

  constructor(spec: CommandSpec, parent?: CommandSpec) {
    this.spec = spec
    this.fullName = parent ? `${parent.name}|${spec.name}` : spec.name
    this.arity = spec.arity
    this.bits = bitsOf(spec, parent, this.fullName)
    this.firstKey = spec.keys?.first ?? 0
    this.destination = spec.keys?.destination ?? null
    this.lastKey = this.destination === null ? (spec.keys?.last ?? 0) : -1
    this.keyStep = spec.keys?.step ?? 0
    this.countAt = spec.keys?.countAt ?? 0
    this.after = spec.keys?.after ?? ''
    this.run = spec.run ?? null
    this.subcommands = spec.subcommands
      ? new Map(spec.subcommands.map((sub) => [sub.name, new Command(sub, spec)]))
      : null
  }

  /** The argument index of the first key, or 0 if there is no key. */
  firstKeyOf(request: Request): number {
    if ((this.bits & RUNS_SCRIPT) !== 0 && this.lastKeyOf(request) === 0) return 0
    return this.after === '' ? this.firstKey : this.#behindWord(request)
  }

  #behindWord({argc, buf, off, len}: Request): number {
    const {operands, listFrom} = this.spec.keys!
    for (let i = listFrom ?? 1; i < argc; i++) {
      if (operands ? len[i]! > OPTION_BYTES_MAX : len[i] !== this.after.length) continue
      const word = buf.toString('latin1', off[i], off[i]! + len[i]!).toUpperCase()
      if (word === this.after) return i + 1
      i += operands?.get(word) ?? 0
    }
    return listFrom === undefined ? 0 : this.firstKey
  }

  /** The argument index of the last key. 0 if the request's key count is zero or invalid. */
  lastKeyOf(request: Request): number {
    const {argc, buf, off, len} = request
    if (this.destination !== null) return destinationOf(request, this.destination) || this.firstKey
    if (this.after !== '') {
      const first = this.#behindWord(request)
      if (this.spec.keys!.listFrom !== undefined) return first === this.firstKey ? first : argc - 1
      return first === 0 ? -1 : first + ((argc - first) >> 1) - 1
    }
    if (this.countAt === 0) return this.lastKey < 0 ? argc + this.lastKey : this.lastKey
    const count = parseSafeInteger(buf, off[this.countAt]!, len[this.countAt]!)
    const first = this.firstKey < this.countAt ? this.countAt + 1 : this.firstKey
    const last = first + (count - 1) * this.keyStep
    return count > 0 && last < argc ? last : 0
  }

  /** The argument index of the key after the one at `i`. `last` is the result of `lastKeyOf`. */
  nextKey(i: number, last: number): number {
    if (this.destination !== null && i < last) return last
    const next = i + this.keyStep
    return next === this.countAt ? next + 1 : next
  }

  /** The command and its subcommands, each of which has its own statistics. */
  get family(): readonly Command[] {
    return [this, ...(this.subcommands?.values() ?? [])]
  }

  acceptsArity(argc: number): boolean {
    return this.arity >= 0 ? argc === this.arity : argc >= -this.arity
  }
}

/** The argument index of the destination key, or 0 if there is none. */
function destinationOf({argc, buf, off, len}: Request, {from, words, operands}: DestinationSpec): number {
  let found = 0
  for (let i = from; i + 1 < argc; i++) {
    if (len[i]! > OPTION_BYTES_MAX) continue
    const word = buf.toString('latin1', off[i], off[i]! + len[i]!).toUpperCase()
    if (words.includes(word)) found = ++i
    else i += operands?.get(word) ?? 0
  }
  return found
}

export function mayWrite({bits}: Command): boolean {
  return (bits & (IS_WRITE | RUNS_SCRIPT)) !== 0 && (bits & IS_READ_ONLY) === 0
}

/**
 * True if the command is answered while the node loads. CLUSTER commands are not: the node does not know its cluster
 * yet, and must not present itself as a cluster of one.
 */
export function answersWhileLoading({spec, fullName}: Command): boolean {
  return spec.flags.includes('loading') && !fullName.startsWith('cluster')
}

function bitsOf(spec: CommandSpec, parent: CommandSpec | undefined, fullName: string): number {
  const has = (flag: CommandFlag): boolean => spec.flags.includes(flag)
  // Scripts may call blocking commands, which then do not block.
  // Scripts may not write to all buckets, because that could not be undone.
  const isNoScript =
    (has('noscript') && !has('blocking')) || has('admin') || has('no_multi') || (has('write') && !spec.keys)
  return (
    (isNoScript ? IS_NO_SCRIPT : 0) |
    (has('no_mandatory_keys') ? RUNS_SCRIPT : 0) |
    (spec.name === 'publish' || spec.name === 'spublish' ? MAY_REPLICATE : 0) |
    ((spec.keys ? spec.group !== 'pubsub' : OF_WHOLE_DATABASE.has(fullName)) ? USES_DATABASE : 0) |
    (spec.group !== 'search' ? 0 : fullName === 'ft.cursor' ? IS_SEARCH : IS_SEARCH | USES_DATABASE) |
    (has('blocking') && spec.keys ? IS_BLOCKING : 0) |
    (ACROSS_DATABASES.has(fullName) ? CROSSES_DATABASES : 0) |
    (spec.name === 'sort' || spec.name === 'sort_ro' ? FORMS_KEYS : 0) |
    (has('write') ? IS_WRITE : 0) |
    (has('readonly') ? IS_READ_ONLY : 0) |
    (has('denyoom') ? IS_DENY_OOM : 0) |
    (has('no_auth') ? IS_NO_AUTH : 0) |
    (has('no_multi') ? IS_NO_MULTI : 0) |
    (has('admin') ? IS_ADMIN : 0) |
    (fullName.startsWith('kvbatch') ? IS_UNCOUNTED : 0) |
    (has('skip_monitor') ? IS_SKIP_MONITOR : 0) |
    (!parent && CONTROL.has(spec.name) ? IS_TRANSACTION_CONTROL : 0) |
    (FOR_SUBSCRIBERS.has(fullName) ? IS_FOR_SUBSCRIBERS : 0)
  )
}
