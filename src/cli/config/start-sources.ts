/**
 * Joins the three sources of `kv node start`: flags win over KV_* variables, and variables win over the configuration
 * file.
 *
 * Variables and directives become command-line arguments, so one parser checks every value. An error about a flag then
 * says where that flag's value came from.
 */
import {KvError} from '../../errors.ts'
import {nameOfFlag} from '../../settings/names.ts'
import {toFailure} from '../framework/error-report.ts'
import {readConfigFile} from './config-file.ts'
import {valuesOf} from './directives.ts'
import {guardPeerPort, noteDifferences, protectionOf, refuseWeaker} from './protection.ts'
import {inspectFolder, withUsualFolder} from './redis-storage.ts'
import {misspelledVariables, readVariables} from './variables.ts'
import type {NodeLog} from '../../node/log.ts'
import type {NodeOptions} from '../../node/options.ts'
import type {FileValues, FlagShapes, Given} from './file-values.ts'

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
    return new StartSources(shapes, typed, new Map([...ofFile, ...variables]), file, env)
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
    return [...misspelledVariables(this.#shapes, this.#env), ...(this.file?.notes ?? [])]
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

  /** Adds the file's values that no flag can express to the options from the flags. Errors: E_CONFIG. */
  async complete(ofFlags: NodeOptions): Promise<NodeOptions> {
    const {file} = this
    const configuration = {hasFile: false, settings: [], users: [], origins: this.#settingOrigins()}
    if (!file) return {...ofFlags, configuration}
    const options = withUsualFolder(file, ofFlags)
    refuseWeaker(file, options)
    inspectFolder(file, options.dataDir, options.load !== undefined)
    noteDifferences(file, options)
    const password = options.password ?? file.password?.text
    const secret = await guardPeerPort(file, options)
    const {settings, users} = file
    const isOwnerOnly = file.last('unixsocket') !== undefined && options.unixSocketMode === undefined
    return {
      ...options,
      ...(password !== undefined && {password}),
      ...(secret !== undefined && {secret}),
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
