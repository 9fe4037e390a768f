/** The specs of the Bloom filter commands. `since` is the version of RedisBloom. */
import {
  GROW,
  GROW_FAST,
  KEY,
  READ,
  READS_KEY,
  READ_FAST,
  UPDATES_KEY,
  double,
  integer,
  many,
  oneKey,
  oneOf,
  optional,
  specsOf,
  text,
  word,
} from '../shared/spec-builders.ts'
import type {CommandSpec} from '../../execution/command/command.ts'

const {keyed} = specsOf('bloom', {
  complexity: 'O(K) for each item, where K is the number of hashes of all layers',
})
const ITEM = text('item')
const ADDS = oneKey('RW', 'access', 'insert')
const EXPANSION = optional(integer('expansion', 'EXPANSION'))

export const BLOOM_SPECS: readonly CommandSpec[] = [
  keyed('bf.reserve', -4, GROW_FAST, oneKey('RW', 'insert'), '1.0.0', {
    summary: 'Creates an empty filter for a number of items and a rate of false positives.',
    args: [KEY, double('error-rate'), integer('capacity'), EXPANSION, optional('NONSCALING')],
  }),
  keyed('bf.add', 3, GROW_FAST, ADDS, '1.0.0', {
    summary: 'Adds an item. Creates the filter if it is missing.',
    args: [KEY, ITEM],
  }),
  keyed('bf.madd', -3, GROW, ADDS, '1.0.0', {
    summary: 'Adds several items. Creates the filter if it is missing.',
    args: [KEY, many(ITEM)],
  }),
  keyed('bf.insert', -4, GROW, ADDS, '1.0.0', {
    summary: 'Adds several items. Creates a missing filter with the given options.',
    args: [
      KEY,
      optional(integer('capacity', 'CAPACITY')),
      optional(double('error-rate', 'ERROR')),
      EXPANSION,
      optional('NOCREATE'),
      optional('NONSCALING'),
      word('ITEMS'),
      many(ITEM),
    ],
  }),
  keyed('bf.exists', 3, READ_FAST, READS_KEY, '1.0.0', {
    summary: 'Tells whether an item may have been added.',
    args: [KEY, ITEM],
  }),
  keyed('bf.mexists', -3, READ, READS_KEY, '1.0.0', {
    summary: 'Tells for several items whether each may have been added.',
    args: [KEY, many(ITEM)],
  }),
  keyed('bf.card', 2, READ_FAST, READS_KEY, '2.4.4', {
    summary: 'Counts the items that were added.',
    args: [KEY],
  }),
  keyed('bf.info', -2, READ_FAST, READS_KEY, '1.0.0', {
    summary: 'Returns the capacity, size and other facts of a filter.',
    args: [KEY, optional(oneOf('fact', 'CAPACITY', 'SIZE', 'FILTERS', 'ITEMS', 'EXPANSION'))],
  }),
  keyed('bf.scandump', 3, READ, READS_KEY, '1.0.0', {
    summary: 'Returns the next chunk of a filter, for BF.LOADCHUNK.',
    args: [KEY, integer('cursor')],
  }),
  keyed('bf.loadchunk', 4, GROW, UPDATES_KEY, '1.0.0', {
    summary: 'Loads a chunk that BF.SCANDUMP has given.',
    args: [KEY, integer('cursor'), text('chunk')],
  }),
]
