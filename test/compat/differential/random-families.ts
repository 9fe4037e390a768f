/**
 * Random commands of families that need data of their own to do anything: HyperLogLogs, positions, things to sort, long
 * strings.
 */
import {RANDOM_KEYS} from './random-commands.ts'
import type {Random} from '../../support/random.ts'

type Make = (random: Random) => string[]

const key = (r: Random): string => RANDOM_KEYS[r.below(3)]!
const maybe = (r: Random, ...words: string[]): string[] => (r.chance(0.3) ? words : [])
const some = (r: Random, most: number, make: () => string[]): string[] =>
  Array.from({length: r.below(most + 1)}, make).flat()
const text = (r: Random, most: number): string => r.bytes(r.below(most + 1)).toString('latin1')
/** Now and then something that is wrong. */
const mostly = (r: Random, good: string | number, ...bad: string[]): string =>
  r.chance(0.02) ? r.pick(bad) : String(good)

const ofKeys: Make = (r) =>
  r.pick([
    ['DEL', key(r)],
    ['DEL', key(r)],
    ['EXPIREAT', key(r), '33177117420'],
    r.pick([
      ['SET', key(r), 'text'],
      ['HSET', key(r), 'f', 'v'],
    ]),
  ])

const HYPERLOGLOGS: readonly Make[] = [
  ofKeys,
  (r) => ['PFADD', key(r), ...some(r, 3, () => [text(r, 1)])],
  (r) => ['PFADD', key(r), ...some(r, 900, () => [text(r, 20)])],
  (r) => ['PFCOUNT', key(r), ...some(r, 2, () => [key(r)])],
  (r) => ['PFMERGE', key(r), ...some(r, 2, () => [key(r)])],
  (r) => ['PFDEBUG', mostly(r, r.pick(['ENCODING', 'decode']), 'TODENSE', 'GETREG', 'other'), key(r)],
  (r) => ['GET', key(r)],
]

/** Places around which members crowd: cells meet there, the map ends, or nothing is special. */
const PLACES = [
  [0, 0],
  [179.99, -30],
  [-179.99, -30],
  [13, 52],
  [-100, 70],
  [40, -84],
] as const

function position(r: Random): string[] {
  const spread = r.pick([0.01, 1, 60])
  return r.pick(PLACES).map((degrees, i) => {
    const shift = (r.next() - 0.5) * spread
    const isBeyond = Math.abs(degrees + shift) > (i === 0 ? 180 : 85)
    return r.chance(0.003) ? r.pick(['181', 'x', '-inf', 'nan']) : String(isBeyond ? degrees - shift : degrees + shift)
  })
}

const member = (r: Random): string => `m${r.below(r.pick([10, 300]))}`
const length = (r: Random): string => mostly(r, (10 ** (r.next() * 4.5)).toFixed(2), '0', '-1', 'x', 'inf')
const unit = (r: Random): string => mostly(r, r.pick(['m', 'KM', 'km', 'ft', 'mi']), 'yd')
const extras: Make = (r) => ['WITHDIST', 'WITHCOORD', 'WITHHASH'].flatMap((word) => maybe(r, word))
const choice: Make = (r) => [
  ...maybe(r, mostly(r, r.pick(['ASC', 'DESC']), 'ANY', 'WITHDIST', 'other')),
  ...maybe(r, 'COUNT', mostly(r, 1 + r.below(9), '0', 'x'), ...maybe(r, 'ANY')),
]
const centre: Make = (r) => (r.chance(0.3) ? ['FROMMEMBER', member(r)] : ['FROMLONLAT', ...position(r)])
const shape: Make = (r) => [...(r.chance(0.5) ? ['BYRADIUS'] : ['BYBOX', length(r)]), length(r), unit(r)]
const area: Make = (r) => (r.chance(0.1) ? some(r, 3, () => r.pick([centre, shape])(r)) : [...centre(r), ...shape(r)])
const radius = (r: Random, suffix: string): string[] => [
  ...(r.chance(0.3)
    ? [`GEORADIUSBYMEMBER${suffix}`, key(r), member(r)]
    : [`GEORADIUS${suffix}`, key(r), ...position(r)]),
  ...[length(r), unit(r), ...choice(r)],
]
/** Only the order of stored distances is compared: their last digits depend on the library that computes sines. */
const DISTANCES = '{r}distances'

const POSITIONS: readonly Make[] = [
  ofKeys,
  (r) => ['GEOADD', key(r), ...some(r, 120, () => [...position(r), member(r)])],
  (r) => ['GEOADD', key(r), ...some(r, 40, () => [...position(r), member(r)])],
  (r) => ['GEOADD', key(r), ...some(r, 2, () => [r.pick(['NX', 'XX', 'CH'])]), ...position(r), member(r)],
  (r) => [r.pick(['GEOPOS', 'GEOHASH']), key(r), ...some(r, 4, () => [member(r)])],
  (r) => ['GEODIST', key(r), member(r), member(r), ...maybe(r, unit(r))],
  (r) => ['GEOSEARCH', key(r), ...area(r), ...choice(r), ...extras(r)],
  (r) => ['GEOSEARCH', key(r), ...area(r)],
  (r) => [...radius(r, r.pick(['', '_RO'])), ...extras(r)],
  (r) => [...radius(r, mostly(r, '', '_RO')), ...(r.chance(0.5) ? ['STORE', key(r)] : ['STOREDIST', DISTANCES])],
  (r) => [
    'GEOSEARCHSTORE',
    ...(r.chance(0.5) ? [key(r), key(r)] : [DISTANCES, key(r), 'STOREDIST']),
    ...area(r),
    ...choice(r),
  ],
  () => ['ZRANGE', DISTANCES, '0', '-1'],
]

const ODD_NUMBERS = ['', ' 1', '1 ', '1.0', '0x10', 'inf', '-inf', 'nan', '-0', 'word']
const number = (r: Random): string => mostly(r, (r.below(200) - 50) / r.pick([1, 4]), ...ODD_NUMBERS)
const sorting: Make = (r) => [
  ...maybe(r, mostly(r, r.pick(['ASC', 'DESC']), 'other')),
  ...maybe(r, 'ALPHA'),
  ...maybe(r, 'LIMIT', String(r.below(14) - 3), mostly(r, r.below(14) - 3, 'x')),
]

const SORTING: readonly Make[] = [
  ofKeys,
  (r) => [r.pick(['RPUSH', 'SADD']), key(r), ...some(r, 30, () => [number(r)])],
  (r) => ['ZADD', key(r), ...some(r, 30, () => [String(r.below(9)), number(r)])],
  (r) => [r.pick(['SORT', 'SORT_RO']), key(r), ...sorting(r)],
  (r) => [mostly(r, 'SORT', 'SORT_RO'), key(r), ...sorting(r), ...maybe(r, 'BY', 'nothing'), 'STORE', key(r)],
]

const field: Make = (r) => [
  r.pick(['SET', 'INCRBY']),
  r.pick(['u3', 'i17', 'i64']),
  String(r.below(r.pick([60, 40_000]))),
  String(r.below(99)),
]

const LONG_STRINGS: readonly Make[] = [
  ofKeys,
  (r) => ['APPEND', key(r), text(r, 400)],
  (r) => ['SETRANGE', key(r), String(r.below(4000)), text(r, 40)],
  (r) => ['SETBIT', key(r), String(r.below(40_000)), String(r.below(2))],
  (r) => ['BITFIELD', key(r), ...maybe(r, 'OVERFLOW', 'FAIL'), ...some(r, 4, () => field(r))],
  (r) => ['GET', key(r)],
]

const anyOf =
  (makers: readonly Make[]): Make =>
  (r) =>
    r.pick(makers)(r)

/** Each gives the name and arguments of a command, as latin1 text. */
export const RANDOM_FAMILIES = {
  HyperLogLogs: anyOf(HYPERLOGLOGS),
  positions: anyOf(POSITIONS),
  sorting: anyOf(SORTING),
  'long strings': anyOf(LONG_STRINGS),
}
