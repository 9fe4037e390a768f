/**
 * Joins the three sources of `kv node start` and `kv start`: flags win over KV_* variables, and variables win over the
 * configuration file.
 *
 * Variables and directives become command-line arguments, so one parser checks every value. An error about a flag then
 * says where that flag's value came from.
 */
import {KvError} from '../../errors.ts'
import {isRedisPath} from '../../redis-files/locate.ts'
import {nameOfFlag} from '../../settings/names.ts'
import {DEFAULT_DATA_DIR} from '../connection/local-server.ts'
import {toFailure} from '../framework/error-report.ts'
import {configError, isYes, readConfigFile} from './config-file.ts'
import {valuesOf} from './directives.ts'
import {existingDumps, findDump, IGNORE_DUMP, type DumpPlaces} from './found-dump.ts'
import {withGuardedPorts} from './open-ports.ts'
import {noteDifferences, protectionOf, refuseWeaker} from './protection.ts'
import {hasNode, refuseForeignLog} from './redis-storage.ts'
import {misspelledVariables, readVariables} from './variables.ts'
import type {NodeLog} from '../../node/log.ts'
import type {NodeOptions} from '../../node/options.ts'
import type {FileValues, FlagShapes, Given} from './file-values.ts'

/** The flags that `complete` needs, besides those that are in the node's options. */
interface Choices {
  readonly 'allow-open-peers'?: boolean
  readonly 'ignore-dump': boolean
}

/** The flags without their rules about each other. The command line alone need not meet those. */
export function unrelated<Flags extends object>(flags: Flags): Flags {
  const entries = Object.entries(flags).map(([name, flag]) => [
    name,
    {...(flag as object), dependsOn: [], exclusive: []},
  ])
  return Object.fromEntries(entries) as Flags
}

export class StartSources {
  /** Null: there is no file. */
  readonly file: FileValues | null
  readonly #shapes: FlagShapes
  readonly #typed: ReadonlySet<string>
  /** The flags that were not typed, and that a variable or the file sets. */
  readonly #given: ReadonlyMap<string, Given>
  readonly #env: NodeJS.ProcessEnv
  readonly #notes: string[] = []
  /** The dump that the node loads although no flag names it. */
  #dump: string | undefined

  /** `typed`: the flags on the command line. `path`: the value of --config there. Errors: E_CONFIG, E_USAGE. */
  static async read(
    allFlags: FlagShapes,
    typed: ReadonlySet<string>,
    path: string | undefined,
    env: NodeJS.ProcessEnv,
  ): Promise<StartSources> {
    const shapes = Object.fromEntries(Object.entries(allFlags).filter(([, {hidden}]) => !hidden))
    const untyped = Object.fromEntries(Object.entries(shapes).filter(([name]) => !typed.has(name)))
    const variables = readVariables(untyped, env)
    const filePath = path ?? variables.get('config')?.values[0]
    let file: FileValues | null = null
    if (filePath !== undefined) {
      const {knownSettings} = await import('../../node/node.ts')
      file = valuesOf(readConfigFile(filePath), shapes, knownSettings())
    }
    const isOverridden = (flag: string): boolean =>
      typed.has(flag) || (flag === 'password-file' && !!env['KV_PASSWORD'])
    const ofFile = [...(file?.flags ?? [])].filter(([flag]) => !isOverridden(flag))
    const given = new Map([...ofFile, ...variables])
    if (typed.has('memory-only') || typed.has('temporary')) given.delete('data-dir')
    return new StartSources(shapes, typed, given, file, env)
  }

  /**
   * For `kv start`, which takes only these flags, and whose `--port` is the standalone port. It must not ignore the
   * others, because they may ask for a protection or name a cluster. Errors: E_CONFIG.
   */
  forServer(flags: FlagShapes): StartSources {
    const given = new Map<string, Given>()
    for (const [name, value] of this.#given) {
      const isClusterPort = name === 'port' && value === this.file?.flags.get(name)
      const flag = name === 'standalone-port' ? 'port' : name
      if (isClusterPort || !Object.hasOwn(flags, flag)) {
        if (value.values[0] === 'no') continue
        throw configError(
          value,
          `kv start has no ${isClusterPort ? 'cluster-enabled' : name}`,
          'Use kv node start for that.',
        )
      }
      if (!this.#typed.has(flag)) given.set(flag, value)
    }
    // An edit of the file must not lead to another folder.
    if (this.leavesFolderOpen) {
      if (hasNode('.') && !hasNode(DEFAULT_DATA_DIR)) given.set('data-dir', {values: ['.'], origin: 'the data in it'})
      else given.delete('data-dir')
    }
    return new StartSources(this.#shapes, this.#typed, given, this.file, this.#env)
  }

  private constructor(
    shapes: FlagShapes,
    typed: ReadonlySet<string>,
    given: ReadonlyMap<string, Given>,
    file: FileValues | null,
    env: NodeJS.ProcessEnv,
  ) {
    this.#shapes = shapes
    this.#typed = typed
    this.#given = given
    this.file = file
    this.#env = env
  }

  /** The arguments to put before the typed ones. */
  get argv(): string[] {
    return [...this.#given].flatMap(([flag, {values}]) => {
      if (this.#shapes[flag]!.type === 'boolean') return values[0] === 'yes' ? [`--${flag}`] : []
      return values.map((value) => `--${flag}=${value}`)
    })
  }

  /** Undefined: the flag has its default. */
  originOf(flag: string): string | undefined {
    return this.#typed.has(flag) ? `--${flag}` : this.#given.get(flag)?.origin
  }

  /** Undefined: the node has no password. */
  get passwordOrigin(): string | undefined {
    const variable = this.#env['KV_PASSWORD'] ? 'KV_PASSWORD' : undefined
    return this.originOf('password-file') ?? variable ?? this.file?.password?.origin
  }

  /** Messages for the operator. The list is final only after `complete`. */
  get notes(): string[] {
    return [...misspelledVariables(this.#shapes, this.#env), ...(this.file?.notes ?? []), ...this.#notes]
  }

  /** The names of the file's directives that have no effect. */
  get unused(): string[] {
    return [...(this.file?.unused ?? [])].sort()
  }

  logNotes(log: NodeLog): void {
    const {unused} = this
    if (unused.length > 0) log.info({directives: unused}, 'these directives have no effect in kv')
    for (const note of this.notes) log.warn({}, note)
  }

  /** Adds what no flag can express to the options from the flags. Errors: E_CONFIG, E_USAGE. */
  async complete(ofFlags: NodeOptions, flags: Choices): Promise<NodeOptions> {
    const {file} = this
    const options = await withGuardedPorts(this.#withFile(ofFlags), {
      hostOrigin: this.originOf('host') ?? '--host',
      allowsOpenPeers: flags['allow-open-peers'] ?? false,
      file,
      note: (text) => this.#notes.push(text),
    })
    const mode = file?.last('cluster-enabled')
    const naming = mode && isYes(mode) && options.standalonePort === undefined && {hasClusterKeys: true}
    this.#dump = flags['ignore-dump'] ? undefined : await findDump({...options, ...naming}, this.#placesOf(options))
    if (this.#dump === undefined) return options
    this.#notes.push(`This first start loads ${this.#dump}, and leaves that file unchanged.`)
    return {...options, ...(isRedisPath(this.#dump) && naming), load: [this.#dump]}
  }

  /** The dumps that a first start would choose from. */
  dumpsOf(options: NodeOptions): string[] {
    return existingDumps(options, this.#placesOf(options))
  }

  #placesOf({dataDir}: NodeOptions): DumpPlaces {
    return {file: this.file, isDefaultFolder: dataDir !== undefined && this.originOf('data-dir') === undefined}
  }

  /** True if there is a file, and neither it nor a flag or variable names a folder for the data. */
  get leavesFolderOpen(): boolean {
    const {file} = this
    if (file === null || ['data-dir', 'memory-only', 'temporary'].some((flag) => this.#typed.has(flag))) return false
    return this.#given.get('data-dir') === file.flags.get('data-dir') && !file.last('dir') && !file.last('data-dir')
  }

  #withFile(options: NodeOptions): NodeOptions {
    const {file} = this
    const configuration = {hasFile: false, settings: [], users: [], origins: this.#settingOrigins()}
    if (!file) return {...options, configuration}
    refuseWeaker(file, options)
    refuseForeignLog(file, options.dataDir)
    noteDifferences(file, options)
    const password = options.password ?? file.password?.text
    const {settings, users} = file
    const isOwnerOnly = file.last('unixsocket') !== undefined && options.unixSocketMode === undefined
    return {
      ...options,
      ...(password !== undefined && {password}),
      ...(file.wantsDisk && options.fsync === undefined && {fsyncMin: 'everysec'}),
      // Redis' socket allows the same access under the usual umask.
      ...(isOwnerOnly && {unixSocketMode: 0o700}),
      configuration: {...configuration, hasFile: true, settings, users, protection: protectionOf(file)},
    }
  }

  #settingOrigins(): Record<string, string> {
    const origins = Object.keys(this.#shapes).map((flag) => [nameOfFlag(flag), this.originOf(flag)])
    const all = [...origins, ['requirepass', this.passwordOrigin]]
    return Object.fromEntries(all.filter(([, origin]) => origin !== undefined)) as Record<string, string>
  }

  /** Adds the origins of the flags that an error names. Any other error stays as it is. */
  explain(error: unknown, commandId: string | undefined): unknown {
    const {code, message, hint = ''} = toFailure(error, {commandId})
    if (code === 'E_INTERNAL' || code === 'E_CONFIG') return error
    if (this.#dump !== undefined && message.includes(this.#dump))
      return new KvError(code, message, `${hint} ${IGNORE_DUMP}`.trim())
    const words = new Set(`${message} ${hint}`.match(/--[a-z-]+/g))
    const named = [...this.#given].filter(
      ([flag, {values}]) =>
        words.has(`--${flag}`) || values.some((value) => value.includes('/') && message.includes(value)),
    )
    if (named.length === 0) return error
    const origins = named.map(([flag, {origin}]) => `--${flag} comes from ${origin}`).join('; ')
    return new KvError(code, `${message.replace(/\.$/, '')} (${origins}).`, hint || undefined)
  }
}
