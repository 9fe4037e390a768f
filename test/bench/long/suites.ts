/** All cases of the growth benchmark, and the commands that need none. lines.ts explains the notation. */
import {TYPE_SUITES} from './type-suites.ts'
import type {Suite} from './lines.ts'

const LATER = 4_000_000_000
const EXPIRED = ['debug set-active-expire 0', 'set k# v px 1']
const LIBRARY =
  "#!lua·name=l\nredis.register_function{function_name='f',callback=function(k,a)·return·a·end,flags={'no-writes'}}"

const KEY_SUITES: readonly Suite[] = [
  {
    name: 'n keys',
    data: ['mset [k# #]'],
    each: [
      ...['get k#', 'set k# v', 'setex k# 9999 v', 'psetex k# 9999000 v', 'incr k#', 'decr k#', 'incrby k# 2'],
      ...['decrby k# 2', 'incrbyfloat k# 0.5', 'increx k#', 'pexpire k# 9999000 | pttl k#', 'rename k# new#'],
      ...[`expireat k# ${LATER} | expiretime k#`, `pexpireat k# ${LATER}000 | pexpiretime k#`, 'del k#', 'dbsize'],
      ...['randomkey', 'scan 0', 'info keyspace', 'memory stats', 'object idletime k#', 'object refcount k#'],
      'bless set k# no-evict | bless get k# | bless clear k# no-evict',
    ],
    once: [
      'bless scan 0 no-evict count N',
      ...['mget [k#]', 'exists [k#]', 'touch [k#]', 'keys *', 'scan 0 count N', 'debug digest-value [k#]'],
      ...['watch [k#] | unwatch', 'mset [k# v]', 'msetnx [new# v]', 'msetex K [k# v] ex 9999', 'del [k#]'],
      ...['unlink [k#]', 'bitop or new [k#]', 'multi | set k# v | exec', 'multi | set k# v | discard', 'swapdb 0 1'],
      ...['flushdb', 'flushall', 'client tracking on | mget [k#] | client tracking off'],
    ],
  },
  {
    name: 'n keys of one bucket, on the cluster port',
    data: ['mset [{t}# v]'],
    each: [
      'randomkey',
      'scan 0',
      'clusterscan 0-{t}-0',
      'dbsize',
      'cluster countkeysinslot 15891',
      'cluster getkeysinslot 15891 10',
    ],
    once: ['keys *', 'cluster getkeysinslot 15891 N', 'flushall'],
    isClusterPort: true,
  },
  {name: 'n expired keys', data: EXPIRED, once: ['randomkey | randomkey | dbsize | del k0', 'scan 0 count N | del k0']},
  {name: 'n expired keys, on the cluster port', data: EXPIRED, once: ['randomkey | del k0'], isClusterPort: true},
  {
    name: 'a full tracking table of n keys',
    data: ['hello 3', 'config set tracking-table-max-keys N', 'client tracking on', 'exists [k#]'],
    each: ['get new#', 'set k# v'],
    once: ['get other#', 'flushall', 'reset'],
  },
  {
    name: 'n sets',
    data: ['sadd k# all m#', 'sadd large [m# x#]'],
    once: [
      ...['sunion [k#]', 'sinter [k#]', 'sdiff large [k#]', 'sintercard K [k#]', 'zunion K [k#]', 'zinter K [k#]'],
      ...['zintercard K [k#]', 'zdiff K [k#]', 'sunionstore new [k#]', 'zunionstore new K [k#] weights [#]'],
    ],
  },
  {
    name: 'n streams',
    data: ['xadd k# 1-1 f v', 'xgroup create k# g 0'],
    once: ['xread streams [k#] [0]', 'xread block 1 streams [k#] [$]', 'xreadgroup group g c streams [k#] [>]'],
    divisor: 10,
  },
  {name: 'n HyperLogLogs', data: ['pfadd k# m#'], once: ['pfcount [k#]', 'pfmerge new [k#]'], divisor: 10},
  {
    name: 'n missing keys',
    data: [],
    once: [
      ...['blpop [k#] 0.001', 'brpop [k#] 0.001', 'bzpopmin [k#] 0.001', 'bzpopmax [k#] 0.001', 'lmpop K [k#] left'],
      ...['blmpop 0.001 K [k#] left', 'zmpop K [k#] min', 'bzmpop 0.001 K [k#] min'],
    ],
  },
]

const SERVER_SUITES: readonly Suite[] = [
  {
    name: 'n subscriptions',
    data: ['hello 3', 'subscribe [c#]', 'ssubscribe [s#]'],
    each: ['publish c# m', 'spublish s# m', 'pubsub numsub c#', 'pubsub numpat', 'client info', 'client list'],
    once: [
      ...['pubsub channels', 'pubsub shardchannels', 'pubsub numsub [c#]', 'pubsub shardnumsub [s#]'],
      ...['subscribe [new#]', 'ssubscribe [new#]', 'unsubscribe [c#]', 'unsubscribe', 'sunsubscribe [s#]'],
    ],
  },
  {
    name: 'n patterns',
    data: ['hello 3', 'psubscribe [p#*]'],
    each: ['pubsub numpat'],
    once: ['publish p1 m', 'psubscribe [new#*]', 'punsubscribe [p#*]', 'punsubscribe'],
  },
  {
    name: 'n / 200 prefixes',
    data: ['hello 3', 'client tracking on bcast [prefix p#:]'],
    once: ['client trackinginfo', 'set p1:k v', 'client tracking on bcast [prefix new#:]'],
    divisor: 200,
  },
  {
    name: 'n / 200 users',
    data: ['acl setuser u# on >p# ~t#:* +@all -@dangerous'],
    each: [
      'acl getuser u#',
      'acl dryrun u# get t#:k',
      'acl setuser u# >other',
      'acl deluser u#',
      'acl setrole r# +get | acl delrole r#',
    ],
    once: [
      'acl setrole r +get | acl getrole r | acl roles',
      'acl list',
      'acl users',
      'acl setuser new [~p#]',
      'acl deluser [u#]',
    ],
    divisor: 200,
  },
  {
    name: 'n arguments',
    data: ['script load return·ARGV', `function load replace ${LIBRARY}`],
    once: [
      ...['eval return·ARGV 0 [a#]', 'eval_ro return·KEYS K [k#]', 'evalsha SHA 0 [a#]', 'evalsha_ro SHA 0 [a#]'],
      ...['fcall f 0 [a#]', 'fcall_ro f 0 [a#]', 'script exists [s#]', 'command info [none#]', 'command docs [none#]'],
      ...['command getkeys del [k#]', 'command getkeysandflags del [k#]', 'acl dryrun default del [k#]'],
      ...['client list id [#]', 'client capa [c#]', 'latency reset [e#]', 'latency histogram [c#]', 'info [s#]'],
      'config get [none#]',
    ],
  },
]

export const SUITES: readonly Suite[] = [...TYPE_SUITES, ...KEY_SUITES, ...SERVER_SUITES]

/** Cases that take constant time in Valkey and cannot in kv, with the reason. */
export const LINEAR_BY_DESIGN: Readonly<Record<string, string>> = {
  'move k 1': 'copies to another bucket',
}

/** Commands without a case, by reason. A name without a bar stands for all subcommands that have no case. */
export const WITHOUT_CASE: Readonly<Record<string, string>> = {
  'The cost depends on neither the data nor the number of arguments':
    'ping echo quit goodbye auth hello select readonly readwrite asking time role wait waitaof lolwut lastsave monitor pfselftest pfdebug ' +
    'object|freq module memory|doctor memory|malloc-stats debug acl|whoami acl|cat acl|genpass command|count command|list ' +
    'config|set config|resetstat config|rewrite script|debug script|kill script|show function|kill function|stats',
  'The cost depends on the number of connections or nodes, which a limit bounds':
    'client cluster listbuckets bucketmoved dbsizes kvbatch kvlayout',
  'The cost depends on a log, a cache or a file that a limit bounds':
    'slowlog commandlog latency acl|log acl|load acl|save script|load script|flush function',
  'Other benchmarks measure it: table, backup, keys, log and cluster':
    'cluster|keystats save bgsave bgrewriteaof shutdown datalog kvbackup kvload kvfollow kvapply requestmove dumpbucket',
  'Only kv restore sends it, in requests of a bounded size; DIGEST is a job':
    'kvrestore kvfill kvundo kvundoload kvundorename',
  'Another process makes the RDB': 'sync psync replconf',
  'It is DUMP or RESTORE, which have cases': 'migrate restore-asking',
  'Only nodes send it, as a part of MOVE and COPY': 'dbtake',
  'They serve only a spread database, or its conversion':
    'dbcount dbscan dbflush dbclear kvspread kvspreadkeys kvspreadput',
  'They use only the definitions of search indexes':
    'ft.create ft.alter ft.aliasadd ft.aliasupdate ft.aliasdel ft.synupdate ft.syndump ft._list kvindexes',
  'They are parts or other spellings of search commands that have cases': 'dbsearch ft.cursor ft.drop ft.explaincli',
  'It only starts the background defragmentation': 'memory|purge',
}
