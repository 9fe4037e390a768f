/**
 * Describes the commands that a caller passes to `send`: where their keys are, whether they only read, and which argument is their timeout. An unknown command
 * is treated as a write whose first argument is its key. Mistaking a read for a write costs a retry, but the opposite could cost data.
 */
import {streamPlaces} from './stream-request.ts'

export interface KeyPlaces {
  /** Every `step`th from `first` to `last` (negative: from the end). */
  readonly first: number
  readonly last: number
  readonly step: number
  /** The argument that says how many more keys follow it; 0: none does. */
  readonly countAt: number
  /** The keys follow the word STREAMS, and BLOCK says how long it waits. */
  readonly hasStreams?: boolean
  readonly isRead: boolean
  /** The argument that says for how many seconds it waits (negative: from the end); 0: it never does. */
  readonly secondsAt: number
}

type Where = Omit<KeyPlaces, 'isRead' | 'secondsAt'>

const ONE: Where = {first: 1, last: 1, step: 1, countAt: 0}
const TWO: Where = {...ONE, last: 2}
const ALL: Where = {...ONE, last: -1}
const NONE: Where = {...ONE, first: 0, last: 0}
const COUNTED: Where = {...NONE, countAt: 1}
const WRITE: KeyPlaces = {...ONE, isRead: false, secondsAt: 0}

const PLACES = new Map<string, KeyPlaces>()
function put(names: string, where: Where, isRead: boolean, secondsAt = 0): void {
  for (const name of names.split(' ')) PLACES.set(name, {...where, isRead, secondsAt})
}
put('get strlen digest getrange substr type ttl pttl expiretime pexpiretime dump', ONE, true)
put('getbit bitcount bitpos bitfield_ro', ONE, true)
put('hget hmget hgetall hexists hlen hkeys hvals hstrlen hscan hrandfield', ONE, true)
put('httl hpttl hexpiretime hpexpiretime', ONE, true)
put('llen lindex lrange lpos', ONE, true)
put('scard sismember smismember smembers srandmember sscan', ONE, true)
put('zcard zcount zlexcount zscore zmscore zrank zrevrank zrandmember zscan', ONE, true)
put('zrange zrevrange zrangebyscore zrevrangebyscore zrangebylex zrevrangebylex', ONE, true)
put('mget exists touch sunion sinter sdiff pfcount', ALL, true)
put('sintercard zunion zinter zdiff zintercard', COUNTED, true)
put('geopos geodist geohash geosearch georadius_ro georadiusbymember_ro sort_ro', ONE, true)
put('msetex', {...COUNTED, step: 2}, false)
put('lcs', TWO, true)
put('xlen xrange xrevrange xpending', ONE, true)
put('xread', {...NONE, hasStreams: true}, true)
put('xreadgroup', {...NONE, hasStreams: true}, false)
put('xgroup pfdebug', {...ONE, first: 2, last: 2}, false)
put('object memory xinfo', {...ONE, first: 2, last: 2}, true)
put('del unlink sunionstore sinterstore sdiffstore pfmerge', ALL, false)
put('mset msetnx', {...ALL, step: 2}, false)
put('rename renamenx copy lmove rpoplpush smove zrangestore geosearchstore', TWO, false)
put('bitop', {...ALL, first: 2}, false)
put('lmpop zmpop', COUNTED, false)
put('zunionstore zinterstore zdiffstore', {...ONE, countAt: 2}, false)
put('blpop brpop bzpopmin bzpopmax', {...ALL, last: -2}, false, -1)
put('blmove brpoplpush', TWO, false, -1)
put('blmpop bzmpop', {...NONE, countAt: 2}, false, 1)
put('eval evalsha fcall', {...NONE, countAt: 2}, false)
put('eval_ro evalsha_ro fcall_ro', {...NONE, countAt: 2}, true)
put('ping echo info dbsize time cluster command randomkey keys scan role lastsave pubsub listbuckets', NONE, true)
put('commandlog', NONE, false)
put('config latency slowlog client debug wait save bgsave bgrewriteaof flushall flushdb shutdown publish', NONE, false)
put('requestmove dumpbucket bucketmoved script function', NONE, false)

/** Of a command in lower case. */
export function keyPlaces(name: string): KeyPlaces {
  return PLACES.get(name) ?? WRITE
}

/** The places of the keys among so many arguments, the name counted; `at`: what stands at a place. */
export function keysAt(places: KeyPlaces, argc: number, at: (place: number) => string): readonly number[] {
  if (places.hasStreams) return streamPlaces(argc, at).keys
  const {first, last, step, countAt} = places
  const found: number[] = []
  const end = last < 0 ? argc + last : Math.min(last, argc - 1)
  for (let i = first; i > 0 && i <= end; i += step) found.push(i)
  // What is no number is for the node to refuse.
  const count = countAt > 0 && countAt < argc ? Number(at(countAt)) : 0
  for (let i = countAt + 1; i <= countAt + count * step && i < argc; i += step) found.push(i)
  return found
}
