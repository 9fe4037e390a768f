/**
 * Generated from the server's specs by `npm run docs`; do not edit. Each row says how its commands differ from a write
 * whose only key is its first argument. key-positions.ts explains the fields.
 */
export const KEY_TABLE = [
  {names: 'bf.card bf.exists bf.info bf.mexists bf.scandump bitcount bitfield_ro bitpos digest dump', isRead: true},
  {names: 'bitop', first: 2, last: -1},
  {names: 'bless pfdebug xgroup', first: 2, last: 2},
  {names: 'blmove brpoplpush', last: 2, secondsAt: -1},
  {names: 'blmovem', last: 2, secondsAt: 5},
  {names: 'blmpop bzmpop', first: 0, last: 0, countAt: 2, secondsAt: 1},
  {names: 'blpop brpop bzpopmax bzpopmin', last: -2, secondsAt: -1},
  {names: 'bzmove', last: 2, secondsAt: 4},
  {names: 'copy geosearchstore kvundorename lmove lmovem rename renamenx rpoplpush smove zmove zmovemember', last: 2},
  {names: 'del pfmerge sdiffstore sinterstore ssubscribe sunionstore sunsubscribe unlink watch', last: -1},
  {names: 'eval evalsha fcall', first: 0, last: 0, countAt: 2},
  {names: 'eval_ro evalsha_ro fcall_ro', first: 0, last: 0, countAt: 2, isRead: true},
  {names: 'exists mget pfcount sdiff sinter sunion touch', last: -1, isRead: true},
  {names: 'expiretime ft.sugget ft.suglen geodist geohash geopos georadius_ro georadiusbymember_ro', isRead: true},
  {names: 'geosearch get getbit getrange hexists hexpiretime hget hgetall hkeys hlen hmget hpexpiretime', isRead: true},
  {names: 'hpttl hrandfield hscan hstrlen httl hvals json.arrindex json.arrlen json.get json.objkeys', isRead: true},
  {names: 'json.debug memory object xinfo', first: 2, last: 2, isRead: true},
  {names: 'json.mget', last: -2, isRead: true},
  {names: 'json.mset', last: -1, step: 3},
  {names: 'json.objlen json.resp json.strlen json.type lindex llen lpos lrange pexpiretime pttl scard', isRead: true},
  {names: 'lcs', last: 2, isRead: true},
  {names: 'lmpop zmpop', first: 0, last: 0, countAt: 1},
  {names: 'migrate', first: 3, last: 3},
  {names: 'mset msetnx', last: -1, step: 2},
  {names: 'msetex', first: 0, last: 0, step: 2, countAt: 1},
  {names: 'sdiffcard sintercard sunioncard zdiff zinter zintercard', first: 0, last: 0, countAt: 1, isRead: true},
  {names: 'sexpiretime sismember smembers smismember sort_ro spexpiretime spttl srandmember sscan', isRead: true},
  {names: 'strlen sttl substr ttl type xlen xpending xrange xrevrange zcard zcount zlexcount zmscore', isRead: true},
  {names: 'xread', first: 0, last: 0, hasStreams: true, isRead: true},
  {names: 'xreadgroup', first: 0, last: 0, hasStreams: true},
  {names: 'zdiffstore zinterstore zunionstore', countAt: 2},
  {names: 'zrandmember zrange zrangebylex zrangebyscore zrank zrevrange zrevrangebylex zrevrangebyscore', isRead: true},
  {names: 'zrangestore', last: 2},
  {names: 'zrevrank zscan zscore', isRead: true},
  {names: 'zunion', first: 0, last: 0, countAt: 1, isRead: true},
]

/** The commands that have no keys. */
export const WITHOUT_KEYS = [
  'acl asking auth bgrewriteaof bgsave bucketmoved client cluster clusterscan command commandlog config datalog',
  'dbclear dbcount dbflush dbscan dbsearch dbsize dbsizes debug discard dumpbucket echo exec flushall flushdb ft._list',
  'ft.aggregate ft.aliasadd ft.aliasdel ft.aliasupdate ft.alter ft.create ft.cursor ft.drop ft.dropindex ft.explain',
  'ft.explaincli ft.hybrid ft.info ft.profile ft.search ft.syndump ft.synupdate ft.tagvals function goodbye hello info',
  'keys kvbackup kvbatch kvfollow kvindexes kvlayout kvrestore kvspread kvundo lastsave latency listbuckets lolwut',
  'module monitor multi pfselftest ping psubscribe psync publish pubsub punsubscribe quit randomkey readonly readwrite',
  'replconf requestmove reset role save scan script select shutdown slowlog subscribe swapdb sync time unsubscribe',
  'unwatch wait waitaof',
]
