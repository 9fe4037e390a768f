/** Reads a stored key as `kv keys` shows it: its database, its name without the database's tag, and its prefix. */
import {NO_TAG, prefixLength, tagOf} from '../../../base/database-tag.ts'
import {isReceiptKey} from '../../../base/receipt-key.ts'
import {SPREAD_TAG, databaseOfTag, ownerOfTag, type DatabaseLayout} from '../../../base/spread.ts'
import type {KeyQuery} from '../../../base/monitoring/key-report.ts'

/** A longer name is cut, and ends with `...`. */
const NAME_BYTES_MAX = 256
/** A separator is looked for only this far. */
const PREFIX_BYTES_MAX = 128
/** A part of a name with a digit and at least this length is an id, such as a UUID. So is a number. */
const ID_BYTES_MIN = 8
const ZERO = 48

/** The database of a stored key that begins with this tag, or with NO_TAG. Null: no client can select it. */
export type DatabaseOfTag = (tag: number) => {readonly db: number; readonly hasPrefix: boolean} | null

/** `count`: of the databases that clients can select. */
export function databasesIn(layout: DatabaseLayout, count = Infinity): DatabaseOfTag {
  const known = new Map<number, ReturnType<DatabaseOfTag>>()
  return (tag) => {
    if (!known.has(tag)) {
      const owner = ownerOfTag(layout.spread, tag)
      const db = owner === NO_TAG ? count : databaseOfTag(layout, owner)
      known.set(tag, db < count ? {db, hasPrefix: owner !== SPREAD_TAG} : null)
    }
    return known.get(tag)!
  }
}

export class KeyNames {
  /** Of the key that `select` accepted last. */
  db: number | null = null
  readonly #query: KeyQuery
  readonly #databaseOf: DatabaseOfTag
  readonly #wanted: Buffer
  readonly #isSeparator = new Uint8Array(256)
  #bytes: Buffer = Buffer.alloc(0)
  #from = 0
  #end = 0

  constructor(query: KeyQuery, databaseOf: DatabaseOfTag) {
    this.#query = query
    this.#databaseOf = databaseOf
    this.#wanted = Buffer.from(query.prefix, 'latin1')
    for (const byte of Buffer.from(query.separators, 'latin1')) this.#isSeparator[byte] = 1
  }

  /** Looks at this stored key. False: the query excludes it, or no client sees it. */
  select(bytes: Buffer, from: number, length: number): boolean {
    const tag = tagOf(bytes, from, length)
    if (tag === NO_TAG && isReceiptKey(bytes, from, length)) return false
    const owner = this.#databaseOf(tag)
    this.db = owner?.db ?? null
    if (this.#query.db !== null && this.db !== this.#query.db) return false
    this.#bytes = bytes
    this.#from = owner?.hasPrefix ? from + prefixLength(bytes, from) : from
    this.#end = from + length
    const wanted = this.#wanted
    if (this.#end - this.#from < wanted.length) return false
    for (let i = 0; i < wanted.length; i++) if (bytes[this.#from + i] !== wanted[i]) return false
    return true
  }

  get name(): string {
    const end = Math.min(this.#end, this.#from + NAME_BYTES_MAX)
    return this.#bytes.toString('latin1', this.#from, end) + (end < this.#end ? '...' : '')
  }

  /**
   * The first parts of the name, but never its last one, and then `*`. Ids become `*` too: `user:42:cart:7` has
   * `user:*:cart:*` at depth 3.
   */
  get prefix(): string {
    const bytes = this.#bytes
    let start = this.#from + this.#wanted.length
    const end = Math.min(this.#end, start + PREFIX_BYTES_MAX)
    let prefix = this.#query.prefix
    // Ids at the end of a prefix are left out.
    let ids = ''
    for (let at = start, parts = 0, digits = 0; at < end && parts < this.#query.depth; at++) {
      const byte = bytes[at]!
      if ((byte - ZERO) >>> 0 <= 9) digits++
      if (this.#isSeparator[byte] === 0) continue
      if (digits > 0 && (digits === at - start || at - start >= ID_BYTES_MIN)) ids += `*${String.fromCharCode(byte)}`
      else {
        prefix += ids + bytes.toString('latin1', start, at + 1)
        ids = ''
      }
      start = at + 1
      digits = 0
      parts++
    }
    return `${prefix}*`
  }
}
