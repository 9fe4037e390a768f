/**
 * The rules of a spread database (base/spread.ts) for requests that cover several buckets. Nodes enforce them, and `kv
 * database check` and `kv migrate` predict their effect.
 */
import {shortHash} from '../base/native/sha1.ts'

/** These commands are the same command for each bucket's keys. With `spread-transactions split` they are not atomic. */
export const SPLIT_COMMANDS: ReadonlySet<string> = new Set([
  ...['mget', 'mset', 'del', 'unlink', 'exists', 'touch'],
  ...['json.mget', 'json.mset'],
])
export const INDEX_READS = ['ft.search', 'ft.aggregate', 'ft.hybrid', 'ft.profile', 'ft.info', 'ft.tagvals']
/** In a transaction or script, these commands hold all buckets. */
export const HOLDS_ALL_BUCKETS: ReadonlySet<string> = new Set([
  ...['dbsize', 'keys', 'scan', 'randomkey', 'flushdb', 'flushall'],
  ...INDEX_READS,
])
/** These commands cover all buckets. */
export const WHOLE_DATABASE_COMMANDS: ReadonlySet<string> = new Set([...HOLDS_ALL_BUCKETS, 'swapdb', 'bless|scan'])
/**
 * These can wake a blocked client, because they add to a list, sorted set or stream, or can send a message. Each takes
 * effect after its connection's earlier requests, whatever their buckets.
 */
export const WAKING_COMMANDS: ReadonlySet<string> = new Set([
  ...['lpush', 'rpush', 'lpushx', 'rpushx', 'linsert', 'lmove', 'blmove', 'rpoplpush', 'brpoplpush', 'sort'],
  ...['zadd', 'zincrby', 'zunionstore', 'zinterstore', 'zdiffstore', 'zrangestore', 'geoadd', 'geosearchstore'],
  ...['lmovem', 'blmovem', 'zmove', 'bzmove', 'zmovemember', 'xnack'],
  ...['georadius', 'georadiusbymember', 'xadd', 'xgroup|setid', 'rename', 'renamenx', 'copy', 'restore'],
  ...['eval', 'evalsha', 'fcall', 'publish', 'spublish'],
])
/** A node splits a transaction in one step, during which it serves no other client. */
export const SPLIT_ARGUMENTS_MAX = 400_000

const CROSSSLOT = "CROSSSLOT Keys in request don't hash to the same slot"
const USE_TAGS = 'give them one hash tag, as in {user:1}:a and {user:1}:b'
export const ERR_CROSSES = `${CROSSSLOT}. This database is spread: ${USE_TAGS}`
export const ERR_CROSSING_REFUSED = `${ERR_CROSSES}, or allow any keys: kv config set spread-transactions atomic`
export const ERR_CROSSING_TOO_NEW = `${ERR_CROSSES}, or allow any keys: kv cluster upgrade`
export const ERR_SCRIPT_CROSSES = `ERR Script attempted to access keys that do not hash to the same slot. This database is spread: declare a key, and ${USE_TAGS}`
export const ERR_SPREADING = 'TRYAGAIN This database is being spread over all nodes: see kv database list'
export const ERR_CONVERTING = 'ERR a database is being spread: see kv database list'
export const ERR_SWAPPED = 'TRYAGAIN The database was spread or swapped while this request waited'

/** ERR_SWAPPED for one request of a batch. A script cannot imitate it, because it does not know the retry session. */
export function swappedInBatch(session: string): string {
  return `${ERR_SWAPPED} (batch ${shortHash(session, 12)})`
}

export function needsAllBuckets(name: string): string {
  return `CROSSSLOT This database is spread, so ${name.toUpperCase()} cannot be part of a transaction or script: send it by itself`
}

/** The error for a key name that begins with `tag`, the tag of another database. */
export function reservedName(tag: number): string {
  return `ERR in a spread database no key may begin with {${tag}}, because kv stores another database under that prefix: rename the key`
}
