/** The queries and reports of `kv keys`, for a node or a file. Names and prefixes have one character for each byte. */

export const TOP_MAX = 1_000
export const DEPTH_MAX = 16
export const SAMPLE_MS_MAX = 60_000

export interface KeyQuery {
  /** Only keys whose name begins with this. Their reported prefixes are counted from its end. */
  readonly prefix: string
  /** Only keys of this database; null: all keys. */
  readonly db: number | null
  /** Each of these characters ends a part of a name. */
  readonly separators: string
  /** How many parts make a prefix. */
  readonly depth: number
  /** How many of the largest and the hottest keys are listed. */
  readonly top: number
}

export interface KeySum {
  keys: number
  /** The memory of the names and values, and a share of the bucket's index. */
  bytes: number
  keysWithoutTtl: number
  bytesWithoutTtl: number
  /** The bytes that compression saves. Nodes of 0.9 do not report them. */
  savedBytes?: number
}

export interface NamedKey {
  /** Null: the key is in no database. It was written through the cluster port. */
  readonly db: number | null
  readonly key: string
}

export interface LargeKey extends NamedKey {
  readonly type: string
  readonly bytes: number
  /** Fields, elements, members or items; null for a string or a JSON document. */
  readonly elements: number | null
  readonly hasTtl: boolean
}

export interface PrefixSum extends KeySum {
  readonly db: number | null
  /** Such as `user:*`. NO_PREFIX: names without a separator. Null: the keys of prefixes beyond the limit. */
  readonly prefix: string | null
}

export const NO_PREFIX = '*'

/** The report for a set of buckets. */
export interface KeyReport {
  readonly prefixes: readonly PrefixSum[]
  readonly types: readonly (KeySum & {readonly type: string})[]
  /** The largest first. */
  readonly largest: readonly LargeKey[]
}

export interface HotKeyReport {
  /** How long the node counted. */
  readonly ms: number
  /** All requests for keys that fit the query. */
  readonly requests: number
  /** The hottest first. Counts of a busy node are estimates. */
  readonly keys: readonly (NamedKey & {readonly requests: number})[]
}

export function emptySum(): KeySum {
  return {keys: 0, bytes: 0, keysWithoutTtl: 0, bytesWithoutTtl: 0, savedBytes: 0}
}

export function isKeyQuery(value: unknown): value is KeyQuery {
  const {prefix, db, separators, depth, top} = (value ?? {}) as Partial<KeyQuery>
  const isWithin = (count: unknown, max: number): boolean =>
    Number.isInteger(count) && Number(count) >= 1 && Number(count) <= max
  const hasTexts = typeof prefix === 'string' && typeof separators === 'string'
  return hasTexts && (db === null || Number.isInteger(db)) && isWithin(depth, DEPTH_MAX) && isWithin(top, TOP_MAX)
}
