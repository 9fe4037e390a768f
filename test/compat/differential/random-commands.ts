/**
 * Random commands whose replies are the same on every right server: few keys, so that types and values meet in every
 * way; no random picks; times only absolute, and far away or long ago. Keys whose time is over are nobody's to read,
 * but DBSIZE counts them until a server has cleaned up: it is asked only in the end, when all keys were looked at.
 */
import {sortedSetMakers} from './random-sorted-sets.ts'
import {streamMakers} from './random-streams.ts'
import type {Random} from '../../support/random.ts'

const KEYS = ['{r}1', '{r}2', '{r}3', '{r}4', '{r}', '{r}\xff\x00']
const FIELDS = ['a', 'b', 'c', '', 'n', '\xff']
const FAR_S = 33_177_117_420

const INTEGERS = (
  '0 1 -1 2 -5 10 100 -0 +1 01 1.5 abc 9223372036854775807 -9223372036854775808 9223372036854775808 4611686018427387904 ' +
  '2147483648 9007199254740993'
).split(' ')
const FLOATS = '0 1 -1 0.1 0.5 -2.25 1e3 1e-5 3.0 5e-1 100000.000001 1e17 0x10 inf nan abc 1.000000000000000005'.split(
  ' ',
)
const VALUES = [
  '',
  'v',
  'hello world',
  '10',
  '-7',
  '3.5',
  '9223372036854775807',
  '\x00\xff\r\n',
  'x'.repeat(60),
  'y'.repeat(200),
]
const PATTERNS = ['*', '{r}?', '*[1-3]', 'none', '{r}[^1]', '\\{r}1', '**1', '{r}[1']

type Make = (random: Random) => string[]

const key = (random: Random): string => random.pick(KEYS)
const field = (random: Random): string => random.pick(FIELDS)
const value = (random: Random): string => random.pick(VALUES)
const integer = (random: Random): string => random.pick(INTEGERS)
const float = (random: Random): string => random.pick(FLOATS)
const offset = (random: Random): string => String(random.below(40) - 20)
const bit = (random: Random): string => String(random.below(700) - 100)
const maybe = (random: Random, ...words: string[]): string[] => (random.chance(0.3) ? words : [])
const some = <T>(random: Random, make: () => T[]): T[] => Array.from({length: 1 + random.below(3)}, make).flat()
const side = (random: Random): string => random.pick(['LEFT', 'RIGHT'])
const farS = (random: Random): string => String(FAR_S + random.below(1_000))
const farMs = (random: Random): string => String(FAR_S * 1_000 + random.below(1_000_000))

/** A part of BITFIELD. */
function numberInBits(random: Random): string[] {
  const type = `${random.pick(['i', 'u'])}${random.below(65)}`
  const overflow = maybe(random, 'OVERFLOW', random.pick(['WRAP', 'SAT', 'FAIL']))
  const place = `${random.pick(['', '#'])}${random.below(50)}`
  const name = random.pick(['GET', 'SET', 'INCRBY'])
  if (name === 'GET') return [...overflow, name, type, place]
  const number = integer(random)
  // redis-server's own check overflows on this one, and it saturates to the wrong end (docs/wire.md).
  const isMisjudged = name === 'SET' && type.startsWith('i') && number === '-9223372036854775808'
  return [...overflow, name, type, place, isMisjudged ? '-4611686018427387904' : number]
}

/** Absolute expiry, in seconds or milliseconds, and now and then in the past. */
function expiry(random: Random): string[] {
  return random.pick([
    ['EXAT', farS(random)],
    ['PXAT', farMs(random)],
    ['EXAT', '1'],
    ['EXAT', '0'],
    ['KEEPTTL'],
    ['PERSIST'],
  ])
}

/** An entry stands as often as it should be drawn. */
const MAKERS: readonly Make[] = [
  (r) => ['SET', key(r), value(r), ...maybe(r, r.pick(['NX', 'XX', 'GET', 'BAD'])), ...maybe(r, ...expiry(r))],
  (r) => ['SET', key(r), value(r), ...maybe(r, 'GET'), ...maybe(r, r.pick(['NX', 'XX']))],
  (r) => ['SET', key(r), value(r)],
  (r) => ['GET', key(r)],
  (r) => ['GETEX', key(r), ...maybe(r, ...expiry(r))],
  (r) => ['GETDEL', key(r)],
  (r) => ['GETSET', key(r), value(r)],
  (r) => ['SETNX', key(r), value(r)],
  (r) => ['MSET', ...some(r, () => [key(r), value(r)])],
  (r) => ['MSETNX', ...some(r, () => [key(r), value(r)])],
  (r) => ['MGET', ...some(r, () => [key(r)])],
  (r) => ['APPEND', key(r), value(r)],
  (r) => ['STRLEN', key(r)],
  (r) => ['GETRANGE', key(r), offset(r), offset(r)],
  (r) => ['SETRANGE', key(r), offset(r), value(r)],
  (r) => ['INCR', key(r)],
  (r) => ['DECR', key(r)],
  (r) => ['INCRBY', key(r), integer(r)],
  (r) => ['DECRBY', key(r), integer(r)],
  (r) => ['INCRBYFLOAT', key(r), float(r)],
  (r) => [
    'LCS',
    key(r),
    key(r),
    ...maybe(r, 'IDX', ...maybe(r, 'WITHMATCHLEN'), ...maybe(r, 'MINMATCHLEN', integer(r))),
  ],
  (r) => ['LCS', key(r), key(r), 'LEN'],
  (r) => ['SETBIT', key(r), bit(r), r.pick(['0', '1', '1', '2'])],
  (r) => ['GETBIT', key(r), bit(r)],
  (r) => ['BITCOUNT', key(r)],
  (r) => ['BITCOUNT', key(r), bit(r), bit(r), ...maybe(r, r.pick(['BIT', 'BYTE']))],
  (r) => ['BITPOS', key(r), r.pick(['0', '1']), ...maybe(r, bit(r), ...maybe(r, bit(r), ...maybe(r, 'BIT')))],
  (r) => ['BITOP', r.pick(['AND', 'OR', 'XOR', 'NOT']), key(r), ...some(r, () => [key(r)])],
  (r) => ['BITFIELD', key(r), ...some(r, () => numberInBits(r))],
  (r) => ['HSET', key(r), ...some(r, () => [field(r), value(r)])],
  (r) => ['HSET', key(r), field(r), integer(r)],
  (r) => ['HSETNX', key(r), field(r), value(r)],
  (r) => ['HGET', key(r), field(r)],
  (r) => ['HMGET', key(r), ...some(r, () => [field(r)])],
  (r) => ['HGETALL', key(r)],
  (r) => ['HKEYS', key(r)],
  (r) => ['HVALS', key(r)],
  (r) => ['HDEL', key(r), ...some(r, () => [field(r)])],
  (r) => ['HLEN', key(r)],
  (r) => ['HSTRLEN', key(r), field(r)],
  (r) => ['HEXISTS', key(r), field(r)],
  (r) => ['HINCRBY', key(r), field(r), integer(r)],
  (r) => ['HINCRBYFLOAT', key(r), field(r), float(r)],
  (r) => [r.pick(['LPUSH', 'RPUSH']), key(r), ...some(r, () => [value(r)])],
  (r) => [r.pick(['LPUSH', 'RPUSH', 'LPUSHX', 'RPUSHX']), key(r), value(r)],
  (r) => [r.pick(['LPOP', 'RPOP']), key(r), ...maybe(r, integer(r))],
  (r) => ['LRANGE', key(r), offset(r), offset(r)],
  (r) => ['LINDEX', key(r), offset(r)],
  (r) => ['LSET', key(r), offset(r), value(r)],
  (r) => ['LTRIM', key(r), r.pick(['0', '1', '-5']), r.pick(['-1', '-2', '9'])],
  (r) => ['LREM', key(r), r.pick(['0', '1', '-1', '2', '-2']), value(r)],
  (r) => ['LINSERT', key(r), r.pick(['BEFORE', 'AFTER']), value(r), value(r)],
  (r) => [
    'LPOS',
    key(r),
    value(r),
    ...maybe(r, 'RANK', r.pick(['1', '-1', '2', '-2', '0', 'x'])),
    ...maybe(r, 'COUNT', r.pick(['0', '1', '2'])),
  ],
  (r) => ['LMOVE', key(r), key(r), side(r), side(r)],
  (r) => ['LMPOP', '2', key(r), key(r), side(r), ...maybe(r, 'COUNT', integer(r))],
  (r) => ['LLEN', key(r)],
  ...sortedSetMakers(key),
  ...streamMakers(key),
  (r) => ['SADD', key(r), ...some(r, () => [r.pick([value, integer])(r)])],
  (r) => ['SADD', key(r), ...some(r, () => [integer(r)])],
  (r) => ['SREM', key(r), ...some(r, () => [integer(r)])],
  (r) => ['SISMEMBER', key(r), integer(r)],
  (r) => ['SMISMEMBER', key(r), ...some(r, () => [value(r)])],
  (r) => ['SCARD', key(r)],
  (r) => ['SMEMBERS', key(r)],
  (r) => ['SPOP', key(r), '100'],
  (r) => ['SMOVE', key(r), key(r), integer(r)],
  (r) => [r.pick(['SUNION', 'SINTER', 'SDIFF']), ...some(r, () => [key(r)])],
  (r) => [r.pick(['SUNIONSTORE', 'SINTERSTORE', 'SDIFFSTORE']), key(r), ...some(r, () => [key(r)])],
  (r) => ['SINTERCARD', r.pick(['0', '1', '2']), key(r), key(r), ...maybe(r, 'LIMIT', integer(r))],
  (r) => ['DEL', ...some(r, () => [key(r)])],
  (r) => ['UNLINK', ...some(r, () => [key(r)])],
  (r) => ['EXISTS', ...some(r, () => [key(r)])],
  (r) => ['TYPE', key(r)],
  (r) => ['RENAME', key(r), key(r)],
  (r) => ['RENAMENX', key(r), key(r)],
  (r) => ['COPY', key(r), key(r), ...maybe(r, 'REPLACE')],
  (r) => ['KEYS', r.pick(PATTERNS)],
  (r) => ['EXPIREAT', key(r), farS(r), ...maybe(r, r.pick(['NX', 'XX', 'GT', 'LT', 'BAD']))],
  (r) => ['PEXPIREAT', key(r), farMs(r), ...maybe(r, r.pick(['NX', 'XX', 'GT', 'LT']))],
  (r) => ['EXPIREAT', key(r), r.pick(['1', '0', '-1', 'abc', '9223372036854775807'])],
  (r) => ['EXPIRETIME', key(r)],
  (r) => ['PEXPIRETIME', key(r)],
  (r) => ['PERSIST', key(r)],
  (r) => [r.pick(['MULTI', 'EXEC', 'EXEC', 'DISCARD'])],
  (r) => ['WATCH', key(r)],
  (r) => [r.pick(['GET', 'SET', 'HSET', 'HGET', 'EXPIREAT', 'INCRBY']), key(r)],
]

export const RANDOM_KEYS: readonly string[] = KEYS

/** Name and arguments, as latin1 text. */
export function randomCommand(random: Random): string[] {
  return random.pick(MAKERS)(random)
}

const UNORDERED = new Set(['KEYS', 'HKEYS', 'HVALS', 'SMEMBERS', 'SPOP', 'SUNION', 'SINTER', 'SDIFF'])

/** How the replies of a command are made comparable, if their order is free. */
export function normaliserOf(name: string): string | undefined {
  if (name === 'HGETALL') return 'pairs'
  if (name === 'EXEC') return 'sorted-inside'
  return UNORDERED.has(name) ? 'sorted' : undefined
}
