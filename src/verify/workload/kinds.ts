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

/** In the order in which the simulator's seeds draw them; new ones stand behind. */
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
  /** What reads all of it, where the kind does not say that. */
  readonly read?: readonly string[]
  /** What shows the rest of its state, as that of a stream's groups. */
  readonly alsoRead?: readonly (readonly string[])[]
}

/** Servers of earlier versions lack what these need, and refuse it. */
export const LATER_KINDS: ReadonlySet<Kind> = new Set(['queue', 'score', 'stream', 'cas', 'transfer', 'json', 'search'])

/** Of these most operations put in or take out, and few only read. */
export const HANDED_ON: ReadonlySet<Kind> = new Set(['queue', 'stream'])

export const FIELDS = ['a', 'b', 'c']

/**
 * Of `keys` in all, those of each kind: most are in the ledger, since it is what looks for loss; the others are few
 * enough to meet on.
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

/** How many keys each of these kinds gets of so many; at least one. */
export function shareKeys(keys: number, kinds: readonly Kind[] = ALL_KINDS): Readonly<Partial<Record<Kind, number>>> {
  return Object.fromEntries(kinds.map((kind) => [kind, Math.max(1, Math.round(keys * SHARES[kind]))]))
}
