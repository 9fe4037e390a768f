/** The findings from reading Redis' data, and the error for data that kv cannot hold. */
import {NO_TAG_USERS, withTagUsers, type TagUsers} from '../base/keys/key-owner.ts'
import {KvError} from '../errors.ts'
import {quoteBytes} from '../resp/quote.ts'

/** Limits on the example keys for each kind of unsupported data, and on the number of kinds. */
const EXAMPLES_MAX = 5
const KINDS_MAX = 50
const SHOWN_KEY_BYTES = 100

export interface Unsupported {
  count: number
  /** Some of the keys, formatted by `keyInWords`. */
  readonly examples: string[]
}

/** `"name" in database 3` */
export function keyInWords(name: Buffer, db: number): string {
  const more = name.length > SHOWN_KEY_BYTES ? '...' : ''
  return `${quoteBytes(name.subarray(0, SHOWN_KEY_BYTES))}${more}${db === 0 ? '' : ` in database ${db}`}`
}

export class Findings {
  keys = 0
  /** The number of keys that were left out because they had expired. */
  expired = 0
  /** Keys by their type, and by their database. */
  readonly types: Record<string, number> = {}
  readonly databases: number[] = []
  /** Sources of libraries of functions, and of cached scripts. */
  libraries: Buffer[] = []
  scripts: Buffer[] = []
  /** The RDB's aux fields, such as `redis-ver` and `repl-offset`. */
  readonly aux = new Map<string, string>()
  /** The unsupported data, by a description of its kind. */
  readonly unsupported = new Map<string, Unsupported>()
  /** Sentences about what was changed or left out. */
  readonly notes = new Set<string>()
  /** The tags with which the stored names begin: those of databases, or with `--cluster-keys` those of clients. */
  readonly tags = {databases: new Set<number>(), cluster: new Set<number>()}

  get tagUsers(): TagUsers {
    return withTagUsers(NO_TAG_USERS, {databases: [...this.tags.databases], cluster: [...this.tags.cluster]})
  }

  noteUnsupported(what: string, key: {readonly name: Buffer; readonly db: number} | null): void {
    const kind = this.unsupported.has(what) || this.unsupported.size < KINDS_MAX ? what : 'others'
    const found = this.unsupported.get(kind) ?? {count: 0, examples: []}
    this.unsupported.set(kind, found)
    found.count++
    if (key && found.examples.length < EXAMPLES_MAX) found.examples.push(keyInWords(key.name, key.db))
  }

  /** A library of functions that kv refuses. */
  noteLibrary(source: Buffer, error: string): void {
    const firstLine = source.subarray(0, SHOWN_KEY_BYTES).toString().split('\n')[0]!
    this.noteUnsupported(`the library ${quoteBytes(Buffer.from(firstLine))} (${error.replace(/[^ -~]/g, '?')})`, null)
  }

  /** The notes, and what clients must know to find the keys. `hasDatabases`: some node has a standalone port. */
  remarks(isOfCluster: boolean, hasDatabases: boolean): string[] {
    const remarks = [...this.notes]
    if (isOfCluster || this.keys === 0) return remarks
    if (this.aux.has('slot-info'))
      remarks.push(
        'The file is from a cluster, and its keys are now in database 0. For cluster clients use --cluster-keys.',
      )
    else if (!hasDatabases)
      remarks.push(
        'The keys are in databases, which clients reach by --standalone-port. For cluster clients use --cluster-keys.',
      )
    return remarks
  }

  /** One line for each kind: `array: "a", "b" and 7 more`. */
  unsupportedLines(): string[] {
    return [...this.unsupported].map(([what, {count, examples}]) => {
      const more = count > examples.length ? ` and ${count - examples.length} more` : ''
      return examples.length === 0 ? what : `${what}: ${examples.join(', ')}${more}`
    })
  }

  /** Errors: E_UNSUPPORTED. */
  refuseUnsupported(name: string): void {
    if (this.unsupported.size === 0) return
    throw new KvError(
      'E_UNSUPPORTED',
      `${name} has what kv cannot hold, so no key was written. It has ${this.unsupportedLines().join('; ')}.`,
      'To take the rest without these, add --skip-unsupported.',
    )
  }
}
