/** Reads a stored key as `kv keys` shows it: its database, its name without the database's tag, and its prefix. */
import {NO_TAG, prefixLength, tagOf} from '../../../base/database-tag.ts'
import {isReceiptKey} from '../../../base/receipt-key.ts'
import {ownerOfKeys, type KeyOwners} from '../../../base/keys/key-owner.ts'
import {SPREAD_TAG, databaseOfTag} from '../../../base/spread.ts'
import type {KeyQuery} from '../../../base/monitoring/key-report.ts'

/** A name of more bytes than this is truncated and ends with `...`. */
const NAME_BYTES_MAX = 256
/** Only this many bytes of a name are searched for separators. */
const PREFIX_BYTES_MAX = 128
/**
 * A segment of a name counts as an id, such as a UUID, if it has a digit and at least this length. A segment of only
 * digits always does.
 */
const ID_BYTES_MIN = 8
const ZERO = 48

/** Maps a stored key's tag, or NO_TAG, to the key's database. Returns null for a key of the cluster port. */
export type DatabaseOfTag = (tag: number) => {readonly db: number; readonly hasPrefix: boolean} | null

export function databasesIn(owners: KeyOwners): DatabaseOfTag {
  const known = new Map<number, ReturnType<DatabaseOfTag>>()
  return (tag) => {
    if (!known.has(tag)) {
      const owner = ownerOfKeys(owners, tag)
      known.set(tag, owner === NO_TAG ? null : {db: databaseOfTag(owners, owner), hasPrefix: owner !== SPREAD_TAG})
    }
    return known.get(tag)!
  }
}

export class KeyNames {
  /** The database of the key that `select` accepted last, or null for a key of the cluster port. */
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

  /** Makes this stored key the current one. Returns false if the query excludes it or it is hidden from clients. */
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
   * The key's prefix pattern: the name's first segments, never including its last, followed by `*`. Ids become `*` too,
   * so `user:42:cart:7` gives `user:*:cart:*` at depth 3.
   */
  get prefix(): string {
    const bytes = this.#bytes
    let start = this.#from + this.#wanted.length
    const end = Math.min(this.#end, start + PREFIX_BYTES_MAX)
    let prefix = this.#query.prefix
    // Ids are held here until another segment follows, so that ids at the end of a prefix are left out.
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
