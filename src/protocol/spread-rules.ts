/** What a spread database (base/spread.ts) does with requests for several buckets. Nodes enforce it, and `kv database check` and `kv migrate` foretell it. */

/** They are split by bucket, and so are not atomic. */
export const SPLIT_COMMANDS: ReadonlySet<string> = new Set(['mget', 'mset', 'del', 'unlink', 'exists', 'touch'])
/** They go over all buckets, which a transaction or script cannot. */
export const WHOLE_DATABASE_COMMANDS: ReadonlySet<string> = new Set([
  'dbsize',
  'keys',
  'scan',
  'randomkey',
  'flushdb',
  'flushall',
  'swapdb',
])
/** A node splits a request in one step, during which it serves nobody else. */
export const SPLIT_KEYS_MAX = 100_000

const CROSSSLOT = "CROSSSLOT Keys in request don't hash to the same slot"
const USE_TAGS = 'give them one hash tag, as in {user:1}:a and {user:1}:b'
export const ERR_CROSSES = `${CROSSSLOT}. This database is spread: ${USE_TAGS}`
export const ERR_TRANSACTION_CROSSES = `${ERR_CROSSES}, or let kv split transactions without WATCH: kv config set spread-transactions split`
export const ERR_SCRIPT_CROSSES = `ERR Script attempted to access keys that do not hash to the same slot. This database is spread: declare a key, and ${USE_TAGS}`
export const ERR_TOO_MANY_KEYS = `ERR a request to a spread database may name ${SPLIT_KEYS_MAX} keys: send them in several`
export const ERR_SPREADING = 'TRYAGAIN This database is being spread over all nodes: see kv database list'
export const ERR_SWAPPED = 'TRYAGAIN The database was spread or swapped while this request waited'

export function needsAllBuckets(name: string): string {
  return `CROSSSLOT This database is spread, so ${name.toUpperCase()} cannot be part of a transaction or script: send it by itself`
}

/** `tag`: with which the name begins. */
export function reservedName(tag: number): string {
  return `ERR in a spread database no key may begin with {${tag}}, because kv stores another database under that prefix: rename the key`
}
