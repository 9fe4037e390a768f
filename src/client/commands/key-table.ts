/**
 * Generated from the server's specs by `npm run docs`; do not edit. Each row says how its commands differ from a write whose only key is its first argument.
 * key-positions.ts explains the fields.
 */
export const KEY_TABLE = [
  {names: 'bitcount bitfield_ro bitpos digest dump expiretime geodist geohash geopos georadius_ro', isRead: true},
  {names: 'bitop', first: 2, last: -1},
  {names: 'blmove brpoplpush', last: 2, secondsAt: -1},
  {names: 'blmpop bzmpop', first: 0, last: 0, countAt: 2, secondsAt: 1},
  {names: 'blpop brpop bzpopmax bzpopmin', last: -2, secondsAt: -1},
  {names: 'copy geosearchstore lmove rename renamenx rpoplpush smove zrangestore', last: 2},
  {names: 'del pfmerge sdiffstore sinterstore ssubscribe sunionstore sunsubscribe unlink watch', last: -1},
  {names: 'eval evalsha fcall', first: 0, last: 0, countAt: 2},
  {names: 'eval_ro evalsha_ro fcall_ro', first: 0, last: 0, countAt: 2, isRead: true},
  {names: 'exists mget pfcount sdiff sinter sunion touch', last: -1, isRead: true},
  {names: 'georadiusbymember_ro geosearch get getbit getrange hexists hexpiretime hget hgetall hkeys', isRead: true},
  {names: 'hlen hmget hpexpiretime hpttl hrandfield hscan hstrlen httl hvals lindex llen lpos lrange', isRead: true},
  {names: 'lcs', last: 2, isRead: true},
  {names: 'lmpop zmpop', first: 0, last: 0, countAt: 1},
  {names: 'memory object xinfo', first: 2, last: 2, isRead: true},
  {names: 'migrate', first: 3, last: 3},
  {names: 'mset msetnx', last: -1, step: 2},
  {names: 'msetex', first: 0, last: 0, step: 2, countAt: 1},
  {names: 'pexpiretime pttl scard sismember smembers smismember sort_ro srandmember sscan strlen substr', isRead: true},
  {names: 'pfdebug xgroup', first: 2, last: 2},
  {names: 'sintercard zdiff zinter zintercard zunion', first: 0, last: 0, countAt: 1, isRead: true},
  {names: 'ttl type xlen xpending xrange xrevrange zcard zcount zlexcount zmscore zrandmember zrange', isRead: true},
  {names: 'xread', first: 0, last: 0, hasStreams: true, isRead: true},
  {names: 'xreadgroup', first: 0, last: 0, hasStreams: true},
  {names: 'zdiffstore zinterstore zunionstore', countAt: 2},
  {names: 'zrangebylex zrangebyscore zrank zrevrange zrevrangebylex zrevrangebyscore zrevrank zscan', isRead: true},
  {names: 'zscore', isRead: true},
]
