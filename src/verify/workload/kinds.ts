/**
 * The kinds of operations, what each does, and how many keys and how much of the work it gets. Every kind has its own
 * keys and its own rule of the checker (checker/history.ts):
 *
 *   kind       operations                                                                        rule
 *   register   SET, GET of unique values                                                         register
 *   field      HSET, HGET, HGETALL: each field is a register                                     register
 *   cell       SET, SET PX, DEL, GET                                                             cell
 *   counter    INCR, GET                                                                         counter
 *   pair       MULTI, DECRBY a, INCRBY b, EXEC: the sum of both is always 0                      pair
 *   ledger     SET once, GET for the whole run                                                   ledger
 *   swap       GET, and SET if that is still there (WATCH, MULTI, EXEC, or IFEQ)                 register
 *   queue      lists, sets, sorted sets: LPUSH, LPOP, LMOVE, BLPOP, BLMOVE, SADD, SPOP, ZADD,    queue
 *              BZPOPMIN and related commands
 *   score      ZADD, ZREM, ZSCORE, ZRANGE: each member is a cell; ZINCRBY of one                 cell, counter
 *   stream     XADD, XTRIM, XRANGE, XREAD; XREADGROUP, XACK, XPENDING, XCLAIM, XAUTOCLAIM        stream
 *   cas        as swap, by a script                                                              register
 *   transfer   as pair, by a script                                                              pair
 *   json       JSON.SET, MERGE, DEL, GET: each member is a cell; NUMINCRBY of one                cell, counter
 *   search     HSET, HDEL, DEL; FT.SEARCH reads a group of such keys                             cell
 */

/** The simulator's seeds draw the kinds in this order, so add new ones at the end. */
export const KINDS = ['register', 'field', 'cell', 'counter', 'pair'] as const
export const ALL_KINDS = [
  ...KINDS,
  'ledger',
  'swap',
  'queue',
  'score',
  'stream',
  'cas',
  'transfer',
  'json',
  'search',
] as const
export type Kind = (typeof ALL_KINDS)[number]

export interface WorkKey {
  readonly kind: Kind
  readonly key: string
  /** The request that reads the whole key, if its kind alone does not determine that. */
  readonly read?: readonly string[]
  /** Requests that read the rest of the key's state, such as a stream's groups. */
  readonly alsoRead?: readonly (readonly string[])[]
}

/** Servers of earlier versions lack what these need, and refuse it. */
export const LATER_KINDS: ReadonlySet<Kind> = new Set(['queue', 'score', 'stream', 'cas', 'transfer', 'json', 'search'])

/** The kinds whose operations mostly add or take items, and seldom only read. */
export const HANDED_ON: ReadonlySet<Kind> = new Set(['queue', 'stream'])

export const FIELDS = ['a', 'b', 'c']

/**
 * Each kind's share of all keys. The ledger has the most, because it detects lost data. The other kinds have few enough
 * keys that clients contend for them.
 */
const SHARES: Readonly<Record<Kind, number>> = {
  ledger: 0.34,
  register: 0.25,
  field: 0.1,
  cell: 0.05,
  counter: 0.03,
  pair: 0.03,
  swap: 0.04,
  queue: 0.03,
  score: 0.02,
  stream: 0.02,
  cas: 0.02,
  transfer: 0.02,
  json: 0.02,
  search: 0.03,
}

/** Divides `keys` among the kinds by their shares. Each kind gets at least one key. */
export function shareKeys(keys: number, kinds: readonly Kind[] = ALL_KINDS): Readonly<Partial<Record<Kind, number>>> {
  return Object.fromEntries(kinds.map((kind) => [kind, Math.max(1, Math.round(keys * SHARES[kind]))]))
}
