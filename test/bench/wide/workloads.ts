/** Ordinary work of applications. template.ts explains the holes in the words. */
import {sha1} from '../../../src/base/native/sha1.ts'
import {Prng} from '../../../src/base/prng.ts'
import {waitFor} from '../../support/wait.ts'
import {calling, connecting, consuming, handingOver, publishing, scanning, sending, watching} from './loads.ts'
import {FIRST, type Words} from './template.ts'
import type {Data, Workload} from './side.ts'

const random = new Prng(1)
const times = <T>(count: number, make: (i: number) => T | readonly T[]): T[] =>
  Array.from({length: count}, (_, i) => make(i)).flat() as T[]
const WORDS = times(2000, () => String.fromCharCode(...times(3 + random.below(7), () => 97 + random.below(26))))
const text = (length: number): string =>
  times(Math.ceil(length / 4), () => WORDS[random.below(WORDS.length)]!)
    .join(' ')
    .slice(0, length)
const fields = (count: number): string[] => times(count, (i) => [`field${i}`, text(16)])
const fraction = (): number => random.below(1e6) / 1e6

const STRINGS: Data = [10_000, ['SET', 's:<I>', text(64)]]
const HASHES: Data = [1000, ['HSET', 'h:<I>', ...fields(10)]]
const LARGE_HASHES: Data = [8, ['HSET', 'H:<I>', ...fields(1000)]]
const LISTS: Data = [50, ['RPUSH', 'l:<I>', ...times(1000, () => text(32))]]
const NUMBERS: Data = [8, ['RPUSH', 'n:<I>', ...times(1000, () => random.below(1e6))]]
const BOARD: Data = [50_000, ['ZADD', 'board', '<R1000000>', 'player:<I>']]
const TIMES: Data = [
  100,
  ['ZADD', 't:<I>', ...times(100, (i) => [`${1.7e9 + fraction() * 1e6 + fraction()}`, `event:${i}`])],
]
const DUE: Data = [100, ['ZADD', 'due:<I>', ...times(50, () => ['<R1000000>', 'old:<R1000000>'])]]
const SETS: Data = [8, ...[1, 7].map((step) => ['SADD', `{set<I>}:${step}`, ...times(1000, (i) => `user:${i * step}`)])]
const TAGS: Data = [500, ['SADD', 'tags:<I>', ...times(20, (i) => `tag${i}`)]]
const COUNTERS: Data = [4000, ['PFADD', '{hll}:<K2>', ...times(20, () => '<R9000000>')]]
const PLACES: Data = [
  1,
  ['GEOADD', 'places', ...times(10_000, (i) => [`${13 + fraction()}`, `${52 + fraction()}`, `p${i}`])],
]
const BITS: Data = [8, ['SET', 'bits:<I>', text(128 * 1024)]]
const GROUPS: Data = [1, ...times(8, (i) => [['XGROUP', 'CREATE', `events:${i}`, 'g', '$', 'MKSTREAM']])]

const ITEMS = times(15, (i) => ({sku: text(8), price: i + 0.99, tags: [text(5), text(5)]}))
const DOCUMENT = JSON.stringify({id: 7, name: text(20), n: 0, items: ITEMS})
const DOCUMENTS: Data = [1000, ['JSON.SET', 'json:<I>', '$', DOCUMENT]]
const AS_TEXT: Data = [1000, ['SET', 'json:<I>', DOCUMENT]]
const PRODUCTS: Data = [1000, ['HSET', 'product:<I>', 'shop', '<R100>', 'title', text(40)]]
const INDEX: Data = [1, ['FT.CREATE', 'products', 'PREFIX', 1, 'product:', 'SCHEMA', 'shop', 'TAG', 'title', 'TEXT']]

const LIMITER = `
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local state = redis.call('HMGET', KEYS[1], 'tokens', 'at')
local earned = (now - (tonumber(state[2]) or now)) * tonumber(ARGV[2]) / 1000
local tokens = math.min(tonumber(ARGV[1]), (tonumber(state[1]) or tonumber(ARGV[1])) + earned)
local allowed = tokens >= 1 and 1 or 0
redis.call('HSET', KEYS[1], 'tokens', tokens - allowed, 'at', now)
redis.call('PEXPIRE', KEYS[1], 60000)
return allowed`
const UNLOCK = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0"
const CJSON =
  "local d = cjson.decode(ARGV[1]) d.n = d.n + 1 redis.call('SET', KEYS[1], cjson.encode(d)) return #d.items"
const MSGPACK = `
local d = cmsgpack.unpack(redis.call('GET', KEYS[1]))
d.n = d.n + 1
redis.call('SET', KEYS[1], cmsgpack.pack(d))
return #d.items`
const PACK = "redis.call('SET', KEYS[1], cmsgpack.pack(cjson.decode(ARGV[1])))"
const SCRIPTS: Data = [1, ...[LIMITER, CJSON, MSGPACK].map((source) => ['SCRIPT', 'LOAD', source])]
const PACKED: Data = [100, ['EVAL', PACK, 1, 'pack:<I>', DOCUMENT]]

type More = Partial<Workload>

function row(name: string, steps: Workload['steps'], data: readonly Data[] = [], more: More = {}): Workload {
  return {name, steps, data, clients: 8, depth: 1, ...more}
}

/** Eight clients with one request in flight each. */
const single = (name: string, words: Words, ...data: Data[]): Workload => row(name, sending(words), data)
/** Eight clients with eight operations in flight each. */
const piped = (name: string, commands: Words[], ...data: Data[]): Workload =>
  row(name, sending(...commands), data, {depth: 8})
const transaction = (...commands: Words[]): Workload['steps'] => sending(['MULTI'], ...commands, ['EXEC'])
const instead = (workload: Workload, commands: Words[], ...data: Data[]): Workload => ({
  ...workload,
  instead: {steps: sending(...commands), data},
})

function values(bytes: number, size: string, keys: number, depth: number): Workload[] {
  const value = text(bytes)
  const data: Data[] = [[keys, ['SET', `v${bytes}:<I>`, value]]]
  return [['GET'], ['SET', value]].map(([name, ...rest]) =>
    row(`${name} ${size}`, sending([name!, `v${bytes}:<K${keys}>`, ...rest]), data, {clients: 4, depth}),
  )
}

/** These use the code that all requests share. */
export const PLAIN: readonly Workload[] = [['SET', text(64)], ['GET']].flatMap(([name, ...rest]) =>
  [{clients: 50, depth: 16}, {clients: 50}, {clients: 1}].map((more) =>
    row(`${name} 64 B`, sending([name!, 's:<K10000>', ...rest]), [STRINGS], more),
  ),
)

const SEVERAL_KEYS = [
  single('MGET 10', ['MGET', ...times(10, () => 's:<R10000>')], STRINGS),
  single('MGET 100', ['MGET', ...times(100, () => 's:<R10000>')], STRINGS),
  single('MSET 100', ['MSET', ...times(100, () => ['s:<R10000>', text(64)])], STRINGS),
  single('DEL 100 absent keys', ['DEL', ...times(100, () => 'none:<R10000>')]),
  row('SCAN COUNT 100', scanning('SCAN'), [STRINGS], {clients: 2}),
  row('MULTI of one key', transaction(['INCR', 'rate:<K1000>'], ['EXPIRE', 'rate:<K1000>', 60])),
  row('MULTI of two keys', transaction(['DECR', 'from:<R10000>'], ['INCR', 'to:<R10000>'])),
  row('WATCH, GET, MULTI', watching),
  row('SET + RENAME', sending(['SET', 'draft:<I>', text(64)], ['RENAME', 'draft:<I>', 'final:<R1000>'])),
]

const TYPES = [
  piped('EXPIRE', [['EXPIRE', 's:<K10000>', '<R100000>']], STRINGS),
  piped('HGETALL 10', [['HGETALL', 'h:<K1000>']], HASHES),
  single('HGETALL 1000', ['HGETALL', 'H:<K8>'], LARGE_HASHES),
  piped('HMGET 5 of 10', [['HMGET', 'h:<K1000>', ...times(5, (i) => `field${2 * i + 1}`)]], HASHES),
  row('HSCAN COUNT 100', scanning('HSCAN', `H:${FIRST}`), [LARGE_HASHES], {clients: 2}),
  row('HSET 1000 + UNLINK', sending(['HSET', 'gone:<K100>', ...fields(1000)], ['UNLINK', 'gone:<K100>'])),
  piped('LRANGE 10', [['LRANGE', 'l:<K50>', 0, 9]], LISTS),
  single('LRANGE 1000', ['LRANGE', 'l:<K50>', 0, -1], LISTS),
  piped(
    'LPUSH + LTRIM',
    [
      ['LPUSH', 'l:<K50>', text(32)],
      ['LTRIM', 'l:<K50>', 0, 999],
    ],
    LISTS,
  ),
  single('SORT 1000 LIMIT 20', ['SORT', 'n:<K8>', 'LIMIT', 0, 20], NUMBERS),
  single('ZRANGE 100 WITHSCORES, integers', ['ZRANGE', 'board', 0, 99, 'REV', 'WITHSCORES'], BOARD),
  single('ZRANGE 100 WITHSCORES, fractions', ['ZRANGE', 't:<K100>', 0, -1, 'WITHSCORES'], TIMES),
  piped('ZRANGEBYSCORE LIMIT 10', [['ZRANGEBYSCORE', 'board', '<R900000>', '+inf', 'LIMIT', 0, 10]], BOARD),
  piped('ZINCRBY', [['ZINCRBY', 'board', 5, 'player:<K50000>']], BOARD),
  piped(
    'ZADD + ZPOPMIN',
    [
      ['ZADD', 'due:<K100>', '<R1000000>', 'job:<I>'],
      ['ZPOPMIN', 'due:<K100>'],
    ],
    DUE,
  ),
  row(
    'ZADD 1000 + DEL',
    sending(['ZADD', 'z:<K100>', ...times(1000, (i) => [`${random.below(1e6)}`, `m${i}`])], ['DEL', 'z:<K100>']),
  ),
  piped('SMEMBERS 20', [['SMEMBERS', 'tags:<K500>']], TAGS),
  single('SMEMBERS 1000', ['SMEMBERS', '{set<K8>}:1'], SETS),
  single('SINTER 2 x 1000', ['SINTER', '{set<K8>}:1', '{set<K8>}:7'], SETS),
  single('SUNIONSTORE 2 x 1000', ['SUNIONSTORE', '{set<K8>}:all', '{set<K8>}:1', '{set<K8>}:7'], SETS),
  piped('PFADD', [['PFADD', '{hll}:<K2>', '<R9000000>']], COUNTERS),
  single('PFCOUNT of 2', ['PFCOUNT', `{hll}:${FIRST}`, `{hll}:${Number(FIRST) + 1}`], COUNTERS),
  single(
    'GEOSEARCH 40 hits',
    'GEOSEARCH places FROMLONLAT 13.5 52.5 BYRADIUS 3 km ASC WITHDIST WITHCOORD'.split(' '),
    PLACES,
  ),
  single('BITCOUNT 128 KB', ['BITCOUNT', 'bits:<K8>'], BITS),
]

const APPLICATIONS = [
  single('EVALSHA rate limiter', ['EVALSHA', sha1(LIMITER), 1, 'bucket:<K1000>', 100, 10], SCRIPTS),
  row(
    'SET NX + EVAL unlock',
    sending(['SET', 'lock:<K9000>', 'mine', 'NX', 'PX', 30_000], ['EVAL', UNLOCK, 1, 'lock:<K9000>', 'mine']),
  ),
  single('EVALSHA cjson 1 KB', ['EVALSHA', sha1(CJSON), 1, 'doc:<K100>', DOCUMENT], SCRIPTS),
  single('EVALSHA cmsgpack 1 KB', ['EVALSHA', sha1(MSGPACK), 1, 'pack:<K100>'], SCRIPTS, PACKED),
  row('XADD, XREADGROUP, XACK', consuming, [GROUPS], {database: 1, depth: 10}),
  row('BLPOP hand-over', handingOver, [], {database: 1}),
  ...[1, 100].map((count) => row(`PUBLISH to ${count}`, publishing(count), [], {clients: 1})),
  ...(['set', 'get'] as const).map((name) => row(`client library: ${name}`, calling(name), [], {clients: 16})),
]

const greeting = connecting(['CLIENT', 'SETNAME', 'app'], ['GET', `s:${FIRST}`])
const CONNECTIONS = [
  row('connect, GET, close', greeting, [STRINGS], {clients: 4, operationsMax: 1000}),
  row('TLS: GET 64 B', sending(['GET', 's:<K10000>']), [STRINGS], {hasTls: true}),
  row('TLS: GET 16 KB', sending(['GET', 'tls:<K200>']), [[200, ['SET', 'tls:<I>', text(16_384)]]], {hasTls: true}),
  row('TLS: connect, GET, close', greeting, [STRINGS], {clients: 4, operationsMax: 150, hasTls: true}),
]

const MODULES = [
  instead(piped('JSON.SET 1 KB', [['JSON.SET', 'json:<K1000>', '$', DOCUMENT]]), [['SET', 'json:<K1000>', DOCUMENT]]),
  instead(piped('JSON.GET 1 KB', [['JSON.GET', 'json:<K1000>']], DOCUMENTS), [['GET', 'json:<K1000>']], AS_TEXT),
  instead(piped('JSON.NUMINCRBY', [['JSON.NUMINCRBY', 'json:<K1000>', '$.n', 1]], DOCUMENTS), [
    ['HINCRBY', 'count:<K1000>', 'n', 1],
  ]),
  instead(
    single('FT.SEARCH 10 hits', ['FT.SEARCH', 'products', '@shop:{<R100>}'], INDEX, PRODUCTS),
    times(10, () => [['HGETALL', 'product:<R1000>']]),
    PRODUCTS,
  ),
]

/** These delete the data of the others, and the last one limits the memory for good. */
const CACHES = [
  row('SET PX, and its expiry', sending(['SET', 'e:<I>', text(64), 'PX', 200]), [], {
    depth: 16,
    flushes: true,
    finish: (side) => waitFor('expiry', async () => (await side.ask('DBSIZE')) === ':0\r\n', {intervalMs: 210}),
  }),
  row(
    'SET 1 KB with eviction',
    sending(['SET', 'cached:<I>', text(1024)]),
    [
      [1, ['CONFIG', 'SET', 'maxmemory-policy', 'allkeys-lru', 'maxmemory', '24mb']],
      [40_000, ['SET', 'cached:<I>', text(1024)]],
    ],
    {depth: 8, flushes: true},
  ),
]

export const WORKLOADS: readonly Workload[] = [
  ...[...PLAIN, ...SEVERAL_KEYS, ...TYPES, ...APPLICATIONS, ...CONNECTIONS],
  ...[...values(1024, '1 KB', 1000, 8), ...values(16_384, '16 KB', 200, 1), ...values(1 << 20, '1 MB', 8, 1)],
  ...[...MODULES, ...CACHES],
]
