/** The growth benchmark's cases for the data types. lines.ts explains the notation. */
import type {Suite} from './lines.ts'

/** What works on a key `k` of any type. `restore` gets the reply of `dump k` in place of DUMP. */
const WHOLE_KEY = [
  ...['dump k', 'memory usage k samples 0', 'debug object k', 'debug digest-value k', 'restore new 0 DUMP'],
  ...['copy k new', 'rename k new', 'renamenx k new', 'move k 1', 'del k', 'unlink k', 'set k v'],
]
const ANY_KEY = ['type k', 'object encoding k', 'memory usage k', 'expire k 9999 | ttl k | persist k']
const LATER = 4_000_000_000

const STRING: Suite = {
  name: 'a string of n numbers',
  data: ['append k 0123456789#'],
  each: [
    ...['strlen k', 'getrange k # #', 'substr k # #', 'setrange k # x', 'append k x', 'getbit k #', 'setbit k # 1'],
    ...['bitfield k incrby u8 # 1', 'bitfield_ro k get u8 #', 'bitcount k # #', 'setnx k v', 'delifeq k v', ...ANY_KEY],
  ],
  once: [
    ...['get k', 'mget k', 'bitcount k', 'bitpos k 1 HALF', 'bitfield_ro k [get u8 #]', 'getex k ex 9999', 'getdel k'],
    ...['getset k v', 'bitop not new k', 'bitop xor new k k', 'bitfield k [set u8 # 1]', 'delex k', ...WHOLE_KEY],
    ...['digest k', 'set k v ifdne 0123456789abcdef', 'bitop one new k k', 'bitop diff1 new k k'],
  ],
}

const HASH: Suite = {
  name: 'a hash of n fields',
  data: ['hset k [f# #]'],
  each: [
    ...['hget k f#', 'hexists k f#', 'hstrlen k f#', 'hlen k', 'hrandfield k', 'hrandfield k 5', 'hscan k #'],
    ...['hset k f# v', 'hsetnx k new# v', 'hincrby k f# 1', 'hincrbyfloat k f# 0.5', 'hdel k f#', ...ANY_KEY],
  ],
  once: [
    ...['hgetall k', 'hkeys k', 'hvals k', 'hmget k [f#]', 'hrandfield k HALF', 'hscan k 0 count N'],
    ...['hset new [f# v]', 'hmset k [f# v]', 'hdel k [f#]', 'hgetdel k fields K [f#]', 'hexpire k 9999 fields K [f#]'],
    ...['hgetex k ex 9999 fields K [f#]', 'hsetex k ex 9999 fields K [f# v]', ...WHOLE_KEY],
  ],
}

const EXPIRING_HASH: Suite = {
  name: 'a hash of n fields with expiries',
  data: ['hsetex k ex 9999 fields K [f# #]'],
  each: ['hlen k', 'hrandfield k', 'hrandfield k 5', 'hexpire k 8888 fields 1 f#', 'hpersist k fields 1 f#'],
  once: [
    ...['httl', 'hpttl', 'hexpiretime', 'hpexpiretime', 'hpersist'].map((name) => `${name} k fields K [f#]`),
    ...['hpexpire k 8888000', `hexpireat k ${LATER}`, `hpexpireat k ${LATER}000`].map(
      (head) => `${head} fields K [f#]`,
    ),
  ],
}

const LIST: Suite = {
  name: 'a list of n elements',
  data: ['rpush k [@]'],
  each: [
    ...['llen k', 'lindex k #', 'lrange k # #', 'lset k HALF v', 'lpush k v | lpop k', 'rpush k v | rpop k'],
    ...['lmovem k k left right count 5 obo', 'blmovem k k left right 1 exactly 5 bulk'],
    ...['lmove k k left right', 'rpoplpush k k', 'blmove k k left right 1', 'brpoplpush k k 1', 'ltrim k 1 -1'],
    ...['lpush k v | lrem k 1 v', 'lpush k v | linsert k after v w', 'blpop k 1', 'brpop k 1', ...ANY_KEY],
  ],
  once: [
    ...['lrange k 0 -1', 'lpos k none', 'sort_ro k', 'sort_ro k alpha limit 0 10', 'sort k by w* get o* store new'],
    ...['lpush new [#]', 'rpush new [#]', 'lpushx k [#]', 'rpushx k [#]', 'lpop k N', 'rpop k HALF', 'ltrim k 0 9'],
    ...['lmpop 1 k left count N', 'blmpop 1 1 k right count N', 'linsert k before 1 v', 'lrem k 0 1', ...WHOLE_KEY],
  ],
}

const EQUAL_LIST: Suite = {
  name: 'a list in which every other element is equal',
  data: ['rpush k [same #]'],
  once: ['lpos k same count 0', 'lpos k same rank HALF', 'lrem k 0 same', 'lrem k -999999999 same'],
}

const SET: Suite = {
  name: 'two sets of n members',
  data: ['sadd k [m#]', 'sadd other [m@]', 'sadd small m1 m2 x'],
  each: [
    ...['sismember k m#', 'scard k', 'srandmember k', 'srandmember k 5', 'sscan k #', 'sinter k small'],
    ...['sdiff small k', 'sintercard 2 k other limit 5', 'sadd k new#', 'srem k m#', 'smove k other m#', 'spop k'],
    ...['spop k 5', 'sunioncard 2 k other limit 5', 'sdiffcard 2 small k', ...ANY_KEY],
    ...['saddex k ex 9999', 'sexpire k 9999', 'spexpire k 9999000', `sexpireat k ${LATER}`, `spexpireat k ${LATER}000`]
      .concat(['sttl k', 'spttl k', 'sexpiretime k', 'spexpiretime k', 'spersist k'])
      .map((head) => `${head} members 1 m#`),
  ],
  once: [
    ...['smembers k', 'smismember k [m#]', 'srandmember k HALF', 'sscan k 0 count N', 'sort_ro k alpha'],
    ...['sunion k other', 'sinter k other', 'sdiff k small', 'sintercard 2 k other', 'sunionstore new k other'],
    ...['sinterstore new k other', 'sdiffstore new k small', 'sadd new [@]', 'srem k [m#]', 'spop k HALF'],
    ...WHOLE_KEY,
  ],
}

const SORTED_SET: Suite = {
  name: 'two sorted sets of n members',
  data: ['zadd k [@ m#]', 'zadd lex [0 m#]', 'zadd small 1 m1 2 x'],
  each: [
    ...['zscore k m#', 'zcard k', 'zcount k 0 #', 'zlexcount lex - (m#', 'zrank k m#', 'zrevrank k m#', 'zscan k #'],
    ...['zrandmember k', 'zrandmember k 5', 'zrange k # #', 'zrangebyscore k -inf +inf limit # 1', 'zinter 2 k small'],
    ...['zdiff 2 small k', 'zadd k # new#', 'zincrby k 5 m#', 'zrem k m#', 'zremrangebyrank k HALF HALF'],
    ...['zmove k new min', 'bzmove k new max 1', 'zmovemember k new members 1 m#'],
    ...['zremrangebyscore k # #', 'zpopmin k', 'zpopmax k', 'bzpopmin k 1', 'bzpopmax k 1', ...ANY_KEY],
  ],
  once: [
    ...['zrange k 0 -1 withscores', 'zrevrange k 0 -1', 'zrangebyscore k -inf +inf', 'zrevrangebyscore k +inf -inf'],
    ...['zrangebylex lex - +', 'zrevrangebylex lex + -', 'zmscore k [m#]', 'zrandmember k HALF', 'zscan k 0 count N'],
    ...['zunion 2 k lex', 'zinter 2 k lex', 'zdiff 2 k small', 'zintercard 2 k lex', 'zunionstore new 2 k lex'],
    ...['zinterstore new 2 k lex', 'zdiffstore new 2 k small', 'zrangestore new k 0 -1', 'zadd new [@ m#]'],
    ...['zrem k [m#]', 'zremrangebyrank k 1 -2', 'zremrangebyscore k 2 HALF', 'zremrangebylex lex (m2 +'],
    ...['zpopmin k HALF', 'zpopmax k N', 'zmpop 1 k min count HALF', 'bzmpop 1 1 k max count HALF', ...WHOLE_KEY],
  ],
}

const GEO: Suite = {
  name: 'n positions',
  data: ['geoadd k [LON LAT m#]'],
  each: ['geodist k m1 m#', 'geosearch k frommember m# byradius 100 m'],
  once: [
    ...['geopos k [m#]', 'geohash k [m#]', 'geosearch k fromlonlat 5 5 bybox 9000 9000 km asc count 10'],
    ...['georadius_ro k 5 5 9000 km asc', 'georadiusbymember_ro k m1 9000 km withcoord', 'geoadd new [LON LAT m#]'],
    ...['georadius k 5 5 9000 km store new', 'georadiusbymember k m1 9000 km storedist new'],
    'geosearchstore new k frommember m1 byradius 9000 km',
  ],
}

const HYPERLOGLOG: Suite = {
  name: 'a HyperLogLog of n elements',
  data: ['pfadd k [m#]'],
  each: ['pfadd k new# | pfcount k'],
  once: ['pfadd new [m#]'],
}

const STREAM: Suite = {
  name: 'a stream of n pending entries',
  data: [...['xadd k #-1 f v', 'xgroup create k g 0', 'xgroup create k fresh 0'], 'xclaim k g c 0 [#-1] force justid'],
  each: [
    ...['xlen k', 'xrange k # + count 1', 'xrevrange k # - count 1', 'xread count 1 streams k #', 'xinfo stream k'],
    ...['xinfo groups k', 'xinfo consumers k g', 'xinfo stream k full', 'xpending k g', 'xpending k g # + 1 c'],
    ...['xreadgroup group fresh c count 1 streams k >', 'xreadgroup group g c count 1 streams k #', 'xack k g #-1'],
    'xnack k g fail ids 1 #-1',
    ...['xclaim k g d 0 #-1', 'xautoclaim k g d 0 # count 1', 'xdel k #-1', 'xdelex k acked ids 1 #-1'],
    ...['xackdel k g ids 1 #-1', 'xgroup setid k fresh #', 'xadd k maxlen N * f v', 'xtrim k maxlen N'],
    ...['xsetid k 9999999999999-1', ...ANY_KEY],
  ],
  once: [
    ...['xrange k - +', 'xrevrange k + -', 'xread streams k 0', 'xpending k g - + N', 'xinfo stream k full count 0'],
    ...['xreadgroup group fresh c streams k >', 'xautoclaim k g d 0 0 count N', 'xclaim k g d 0 [@-1]'],
    ...['xack k g [@-1]', 'xdel k [@-1]', 'xdelex k delref ids K [#-1]', 'xackdel k g ids K [#-1]', 'xadd k * [f# v]'],
    ...['xtrim k maxlen 9', 'xtrim k minid HALF', 'xgroup delconsumer k g c', 'xgroup destroy k g', ...WHOLE_KEY],
  ],
}

const GROUPS: Suite = {
  name: 'a stream with n groups',
  data: ['xadd k 1-1 f v', 'xgroup create k g# 0'],
  each: [
    ...['xinfo stream k', 'xpending k g#', 'xreadgroup group g# c streams k >', 'xadd k * f v', 'xdel k #-2'],
    ...['xdelex k ids 1 #-2', 'xackdel k g# ids 1 1-1', 'xgroup create k new# 0', 'xgroup destroy k g#'],
  ],
  once: ['xinfo groups k', 'xinfo stream k full', 'dump k', 'xdelex k delref ids 1 1-1', 'copy k new'],
}

const CONSUMERS: Suite = {
  name: 'a group with n consumers',
  data: ['xadd k 1-1 f v', 'xgroup create k g 0', 'xgroup createconsumer k g c#'],
  each: [
    ...['xinfo groups k', 'xreadgroup group g c# streams k >', 'xgroup createconsumer k g new#'],
    'xgroup delconsumer k g c#',
  ],
  once: [
    'xinfo consumers k g',
    'xinfo stream k full',
    'xclaim k g c1 0 1-1 force | xpending k g',
    'xgroup destroy k g',
  ],
}

/** Valkey has none of the next three, so their cases are judged by their own growth. */
const DOCUMENT: Suite = {
  name: 'a JSON array of n / 4 objects',
  divisor: 4,
  data: ['json.set k $ ‹0›', 'json.arrappend k $ [{"n":#,"s":"v","b":true}]'],
  each: [
    ...['json.get k $‹#›', 'json.type k $‹#›', 'json.objlen k $‹#›', 'json.objkeys k $‹#›', 'json.strlen k $‹#›.s'],
    ...['json.set k $‹#›.n 1', 'json.numincrby k $‹#›.n 1', 'json.toggle k $‹#›.b', 'json.strappend k $‹#›.s "v"'],
    ...['json.arrlen k $', 'json.arrappend k $ #', 'json.arrinsert k $ # 1', 'json.arrpop k $ #', 'json.forget k $‹#›'],
  ],
  once: [
    ...['json.get k', 'json.get k $..n', 'json.resp k', 'json.arrindex k $ 1', 'json.debug memory k', 'dump k'],
    ...['json.nummultby k $..n 2', 'json.merge k $.* {"s":null}', 'json.clear k $.*', 'json.del k $..s'],
    ...['json.arrtrim k $ 1 HALF', 'restore new 0 DUMP', 'json.mset [k# $ 1] | json.mget [k#] $'],
  ],
}

const FILTER: Suite = {
  name: 'a Bloom filter of n items',
  data: ['bf.reserve k 0.01 N', 'bf.madd k [m#]'],
  each: ['bf.exists k m#', 'bf.add k new#', 'bf.card k', 'bf.info k', 'bf.reserve k# 0.01 N', 'bf.loadchunk k 2 x'],
  once: ['bf.mexists k [m#]', 'bf.scandump k 1', 'dump k', 'bf.madd k [new#]', 'bf.insert new capacity N items [m#]'],
}

const SUGGESTIONS: Suite = {
  name: 'a dictionary of n suggestions',
  data: ['ft.sugadd k m# #'],
  each: ['ft.sugadd k new# 1', 'ft.suglen k', 'ft.sugdel k m#'],
  once: ['ft.sugget k m', 'ft.sugget k m1 fuzzy', 'dump k'],
}

const INDEX: Suite = {
  name: 'a search index of n / 4 hashes',
  divisor: 4,
  data: [
    'ft.create i schema t text g tag n numeric v vector flat 6 type int8 dim 1 distance_metric l2',
    'hset k# t w# g g# n # v a',
  ],
  each: ['ft.search i w#', 'ft.explain i w#', 'hset k# t new#'],
  once: [
    'ft.search i w* sortby n timeout 0',
    'ft.aggregate i * groupby 1 g timeout 0',
    'ft.hybrid i search w* vsim @v b timeout 0',
    'ft.profile i search query w* timeout 0',
    'ft.info i',
    'ft.tagvals i g',
    'ft.dropindex i dd',
  ],
}

export const TYPE_SUITES: readonly Suite[] = [
  ...[DOCUMENT, FILTER, SUGGESTIONS, INDEX],
  ...[STRING, HASH, EXPIRING_HASH, LIST, EQUAL_LIST, SET, SORTED_SET, GEO, HYPERLOGLOG, STREAM, GROUPS, CONSUMERS],
  {name: 'two strings of n / 2,000 numbers', data: ['append a #', 'append b @'], once: ['lcs a b'], divisor: 2000},
]
