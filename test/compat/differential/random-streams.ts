/**
 * Random commands on streams, for random-commands.ts. Ids are few and small, so that they meet; nothing depends on the
 * time.
 */
import type {Random} from '../../support/random.ts'

const GROUPS = ['g', 'h', '']
const CONSUMERS = ['c', 'd', 'e']
const BAD_IDS = ['x', '-1', '1-', '1-x', '18446744073709551616', '1-2-3', '', '01']
const TOP = '18446744073709551615-18446744073709551615'

type Draw = (random: Random) => string

const number: Draw = (random) => String(random.below(8))
const id: Draw = (random) =>
  random.chance(0.03) ? random.pick([...BAD_IDS, '0-0', TOP]) : `${number(random)}-${number(random)}`
const some = (random: Random, make: () => string[]): string[] => Array.from({length: 1 + random.below(3)}, make).flat()
const maybe = (random: Random, ...words: string[]): string[] => (random.chance(0.3) ? words : [])
const group: Draw = (random) => (random.chance(0.7) ? 'g' : random.pick(GROUPS))
const consumer: Draw = (random) => random.pick(CONSUMERS)
const value: Draw = (random) => random.pick(['a', '', 'b\xff', 'v'.repeat(300)])
const fields = (random: Random): string[] => some(random, () => [value(random), value(random)])
const end: Draw = (random) => random.pick([() => '-', () => '+', id, number, (r: Random) => `(${id(r)}`])(random)
const count = (random: Random): string[] => maybe(random, 'COUNT', random.pick(['0', '1', '2', '100', '-1', 'x']))
/** An id that is new more often than not: 8 and more milliseconds are seldom drawn otherwise. */
const newId: Draw = (random) =>
  random.pick([() => `${random.below(60)}-*`, () => `${random.below(60)}`, () => `${random.below(60)}-1`, id])(random)

function trim(random: Random): string[] {
  const [by, threshold] = random.pick([
    ['MAXLEN', random.pick(['0', '1', '3', '5', '-1', 'x'])],
    ['MINID', random.pick([id, number])(random)],
  ] as const)
  const how = random.pick([[], ['='], ['~']])
  return [by, ...how, threshold, ...(random.chance(0.1) ? ['LIMIT', random.pick(['0', '10', '-1'])] : [])]
}

export function streamMakers(key: Draw): readonly ((random: Random) => string[])[] {
  const groupOf = (r: Random): string[] => [key(r), group(r)]
  return [
    (r) => ['XADD', key(r), ...maybe(r, ...trim(r)), newId(r), ...fields(r)],
    (r) => ['XADD', key(r), ...(r.chance(0.1) ? ['NOMKSTREAM'] : []), newId(r), ...fields(r)],
    (r) => ['XADD', key(r), newId(r), ...fields(r)],
    (r) => ['XADD', key(r), `${r.below(60)}-*`, value(r), value(r), ...(r.chance(0.05) ? ['odd'] : [])],
    (r) => ['XLEN', key(r)],
    (r) => [r.pick(['XRANGE', 'XREVRANGE']), key(r), end(r), end(r), ...count(r)],
    (r) => ['XRANGE', key(r), '-', '+', ...count(r)],
    (r) => ['XDEL', key(r), ...some(r, () => [id(r)])],
    (r) => ['XTRIM', key(r), ...trim(r)],
    // Below the highest deleted id only newer versions refuse it.
    (r) => ['XSETID', key(r), r.pick([`${r.below(90) + 8}-1`, 'x']), ...maybe(r, 'ENTRIESADDED', number(r))],
    (r) => ['XREAD', ...count(r), 'STREAMS', key(r), key(r), r.pick([id, () => '$', number])(r), id(r)],
    (r) => ['XREAD', ...count(r), 'STREAMS', key(r), r.pick([id, () => '0', () => '>'])(r)],
    (r) => ['XGROUP', 'CREATE', ...groupOf(r), r.pick([id, () => '$', () => '0'])(r), ...maybe(r, 'MKSTREAM')],
    (r) => ['XGROUP', 'CREATE', ...groupOf(r), '0', 'MKSTREAM'],
    (r) => ['XGROUP', 'SETID', ...groupOf(r), r.pick([id, () => '$', () => '0'])(r)],
    (r) => ['XGROUP', r.pick(['DESTROY', 'CREATE', 'DELCONSUMER']), ...groupOf(r)],
    (r) => ['XGROUP', 'DELCONSUMER', ...groupOf(r), consumer(r)],
    (r) => ['XREADGROUP', 'GROUP', group(r), consumer(r), ...count(r), 'STREAMS', key(r), r.pick(['>', '>', '0', '3'])],
    (r) => ['XREADGROUP', 'GROUP', 'g', consumer(r), ...maybe(r, 'NOACK'), 'STREAMS', key(r), key(r), '>', '>'],
    (r) => ['XACK', ...groupOf(r), ...some(r, () => [id(r)])],
    (r) => ['XPENDING', ...groupOf(r)],
    (r) => [
      'XCLAIM',
      ...groupOf(r),
      consumer(r),
      r.pick(['0', '0', '9999999', 'x']),
      ...some(r, () => [id(r)]),
      ...maybe(r, 'IDLE', '5'),
      ...maybe(r, 'RETRYCOUNT', number(r)),
      ...maybe(r, 'FORCE'),
      ...maybe(r, 'JUSTID'),
      ...maybe(r, 'LASTID', id(r)),
    ],
    (r) => ['XAUTOCLAIM', ...groupOf(r), consumer(r), '0', end(r), ...count(r), ...maybe(r, 'JUSTID')],
  ]
}
