/** The values that a configuration file sets, in kv's terms. directives.ts fills them in. */
import type {Configuration} from '../../node/options.ts'
import type {ConfigFile, Directive} from './config-file.ts'

/** The part of an oclif flag that matters here. */
export interface FlagShape {
  readonly type: 'boolean' | 'option'
  readonly multiple?: boolean
  readonly hidden?: boolean
  readonly helpValue?: string | readonly string[]
}

export type FlagShapes = Readonly<Record<string, FlagShape>>

/** A flag's value from a variable or a directive. */
export interface Given {
  /** `yes` or `no` for a switch. Several only for a flag that may be repeated. */
  readonly values: readonly string[]
  readonly origin: string
}

export class FileValues {
  readonly file: ConfigFile
  readonly flags = new Map<string, Given>()
  readonly settings: Configuration['settings'][number][] = []
  readonly users: Configuration['users'][number][] = []
  /** From requirepass. */
  password: {readonly text: string; readonly origin: string} | undefined
  /** True if the file turns on Redis' append-only file or its save points. */
  wantsDisk = false
  /** The names of the directives that have no effect in kv. */
  readonly unused = new Set<string>()
  /** Differences from Redis that the operator should know, as sentences. */
  readonly notes: string[] = []

  constructor(file: ConfigFile) {
    this.file = file
  }

  all(name: string): Directive[] {
    return this.file.directives.filter((one) => one.name === name)
  }

  /** As in Redis, the last line counts. */
  last(...names: readonly string[]): Directive | undefined {
    return this.file.directives.findLast(({name}) => names.includes(name))
  }

  /** For a flag that follows from Redis' directives. A directive with the flag's own name wins. */
  imply(flag: string, value: string, {origin}: Pick<Directive, 'origin'>): void {
    if (!this.flags.has(flag)) this.flags.set(flag, {values: [value], origin})
  }

  note({origin}: Pick<Directive, 'origin'>, text: string): void {
    this.notes.push(`${origin}: ${text}`)
  }
}
