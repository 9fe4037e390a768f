/**
 * Random commands on sorted sets, for random-commands.ts. Scores are numbers that all versions of Redis write in the
 * same way.
 */
import type {Random} from '../../support/random.ts'

const MEMBERS = ['a', 'b', 'c', 'd', 'aa', '', '\xff\x00', 'm'.repeat(70)]
const SCORES = '0 1 -1 2 3 0.5 -2.25 1e3 100 70000 -40000 inf -inf +inf 0x10 5000000000 1e22 nan abc 1.5x'.split(' ')
const LIMITS = '-inf +inf 0 (0 1 (1 2 3 (100 1000 -1 (-2.25 inf nan x'.split(' ')
/** Ranges of names mean something only where all scores are the same. */
const EVEN = '{r}even'
const NAMES = ['-', '+', '[a', '(a', '[b', '(c', '[', '(aa', '[\xff', 'a', '']

type Draw = (random: Random) => string

const member: Draw = (random) => random.pick(MEMBERS)
const score: Draw = (random) => random.pick(SCORES)
const limit: Draw = (random) => random.pick(LIMITS)
const name: Draw = (random) => random.pick(NAMES)
const index: Draw = (random) => String(random.below(14) - 6)
const maybe = (random: Random, ...words: string[]): string[] => (random.chance(0.3) ? words : [])
const some = (random: Random, make: () => string[]): string[] => Array.from({length: 1 + random.below(4)}, make).flat()
const paging = (random: Random): string[] => maybe(random, 'LIMIT', index(random), index(random))
const scores = (random: Random): string[] => maybe(random, 'WITHSCORES')

/** Key, range, order and paging of ZRANGE and ZRANGESTORE. */
function range(random: Random, key: Draw): string[] {
  const [draw, ...by] = random.pick<readonly [Draw, ...string[]]>([[index], [limit, 'BYSCORE'], [name, 'BYLEX']])
  return [
    draw === name ? EVEN : key(random),
    draw(random),
    draw(random),
    ...by,
    ...maybe(random, 'REV'),
    ...paging(random),
  ]
}

function aggregation(random: Random, keys: number): string[] {
  const weights = Array.from({length: keys}, () => random.pick(['1', '2', '0.5', '-1', 'x']))
  return [
    ...maybe(random, 'WEIGHTS', ...weights),
    ...maybe(random, 'AGGREGATE', random.pick(['SUM', 'MIN', 'MAX', 'sum', 'BAD'])),
  ]
}

/** The number of keys and the keys; now and then the number is wrong. */
function counted(random: Random, key: Draw, count: number): string[] {
  const keys = Array.from({length: count}, () => key(random))
  return [random.chance(0.05) ? random.pick(['0', 'x', '9', '-1']) : String(count), ...keys]
}

export function sortedSetMakers(key: Draw): readonly ((random: Random) => string[])[] {
  return [
    (r) => ['ZADD', key(r), ...some(r, () => [score(r), member(r)])],
    (r) => ['ZADD', key(r), ...some(r, () => [String(r.below(20)), member(r)])],
    (r) => ['ZADD', key(r), ...some(r, () => [String(r.below(20)), member(r)])],
    (r) => ['ZADD', key(r), ...some(r, () => [r.pick(['NX', 'XX', 'GT', 'LT', 'CH', 'INCR'])]), score(r), member(r)],
    (r) => ['ZADD', EVEN, ...some(r, () => ['0', member(r)])],
    (r) => ['ZINCRBY', key(r), score(r), member(r)],
    (r) => ['ZREM', key(r), ...some(r, () => [member(r)])],
    (r) => ['ZSCORE', key(r), member(r)],
    (r) => ['ZMSCORE', key(r), ...some(r, () => [member(r)])],
    (r) => ['ZCARD', key(r)],
    (r) => [r.pick(['ZRANK', 'ZREVRANK']), key(r), member(r)],
    (r) => ['ZCOUNT', key(r), limit(r), limit(r)],
    (r) => ['ZLEXCOUNT', EVEN, name(r), name(r)],
    (r) => ['ZRANGE', ...range(r, key), ...scores(r)],
    (r) => ['ZRANGESTORE', key(r), ...range(r, key)],
    (r) => ['ZREVRANGE', key(r), index(r), index(r), ...scores(r)],
    (r) => [r.pick(['ZRANGEBYSCORE', 'ZREVRANGEBYSCORE']), key(r), limit(r), limit(r), ...scores(r), ...paging(r)],
    (r) => [r.pick(['ZRANGEBYLEX', 'ZREVRANGEBYLEX']), EVEN, name(r), name(r), ...paging(r)],
    (r) => ['ZREMRANGEBYRANK', key(r), index(r), index(r)],
    (r) => ['ZREMRANGEBYSCORE', key(r), limit(r), limit(r)],
    (r) => ['ZREMRANGEBYLEX', EVEN, name(r), name(r)],
    (r) => [r.pick(['ZPOPMIN', 'ZPOPMAX']), key(r), ...maybe(r, index(r))],
    (r) => ['ZMPOP', ...counted(r, key, 2), r.pick(['MIN', 'MAX']), ...maybe(r, 'COUNT', index(r))],
    (r) => [r.pick(['ZUNION', 'ZINTER']), ...counted(r, key, 2), ...aggregation(r, 2), ...scores(r)],
    (r) => ['ZDIFF', ...counted(r, key, 3), ...scores(r)],
    (r) => ['ZINTERCARD', ...counted(r, key, 2), ...maybe(r, 'LIMIT', index(r))],
    (r) => [r.pick(['ZUNIONSTORE', 'ZINTERSTORE']), key(r), ...counted(r, key, 3), ...aggregation(r, 3)],
    (r) => ['ZDIFFSTORE', key(r), ...counted(r, key, 2)],
  ]
}
