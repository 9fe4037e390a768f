/** The specs of the string commands. The handlers are in string-commands.ts and its neighbours. */
import {
  allKeys,
  block,
  double,
  EXPIRATION_KEEP,
  EXPIRATION_PERSIST,
  GROW,
  GROW_FAST,
  integer,
  key,
  KEY,
  keyRange,
  KEYS,
  many,
  oneKey,
  oneOf,
  optional,
  READ,
  READ_FAST,
  READS_KEY,
  specsOf,
  text,
  UPDATES_KEY,
  VALUE,
  WRITE_FAST,
} from '../shared/spec-builders.ts'
import type {CommandSpec, KeySpec} from '../../execution/command/command.ts'

const {keyed} = specsOf('string', {complexity: 'O(1)'})

export const PAIRS = many(block('data', KEY, VALUE))
const SET_KEY: KeySpec = {
  ...oneKey('RW', 'access', 'update', 'variable_flags'),
  flagsFor: (words) => (words.includes('GET', 2) ? ['RW', 'access', 'update'] : ['OW', 'update']),
}

export const STRING_SPECS: readonly CommandSpec[] = [
  keyed('get', 2, READ_FAST, READS_KEY, '1.0.0', {summary: 'Returns the string of a key.', args: [KEY]}),
  keyed('set', -3, GROW, SET_KEY, '1.0.0', {
    summary: 'Sets a key to a string, replacing any value; can be conditional and set an expiry.',
    args: [
      KEY,
      VALUE,
      optional(
        oneOf(
          'condition',
          'NX',
          'XX',
          text('comparison-value', 'IFEQ'),
          text('ifne-value', 'IFNE'),
          text('ifdeq-digest', 'IFDEQ'),
          text('ifdne-digest', 'IFDNE'),
        ),
      ),
      optional('GET'),
      EXPIRATION_KEEP,
    ],
  }),
  keyed('setnx', 3, GROW_FAST, oneKey('OW', 'insert'), '1.0.0', {
    summary: 'Sets a key to a string if it does not exist.',
    args: [KEY, VALUE],
  }),
  keyed('setex', 4, GROW, oneKey('OW', 'update'), '2.0.0', {
    summary: 'Sets a key to a string that expires in seconds.',
    args: [KEY, integer('seconds'), VALUE],
  }),
  keyed('psetex', 4, GROW, oneKey('OW', 'update'), '2.6.0', {
    summary: 'Sets a key to a string that expires in milliseconds.',
    args: [KEY, integer('milliseconds'), VALUE],
  }),
  keyed('getset', 3, GROW_FAST, oneKey('RW', 'access', 'update'), '1.0.0', {
    summary: 'Returns the old string of a key and sets a new one.',
    args: [KEY, VALUE],
  }),
  keyed('getdel', 2, WRITE_FAST, oneKey('RW', 'access', 'delete'), '6.2.0', {
    summary: 'Returns the string of a key and deletes the key.',
    args: [KEY],
  }),
  keyed('getex', -2, WRITE_FAST, oneKey('RW', 'access', 'update'), '6.2.0', {
    summary: 'Returns the string of a key and sets or removes its expiry.',
    args: [KEY, EXPIRATION_PERSIST],
  }),
  keyed('mget', -2, READ_FAST, allKeys('RO', 'access'), '1.0.0', {
    summary: 'Returns the strings of several keys.',
    complexity: 'O(N) where N is the number of keys to retrieve.',
    args: [KEYS],
  }),
  keyed('mset', -3, GROW, {...allKeys('OW', 'update'), step: 2}, '1.0.1', {
    summary: 'Sets several keys, all or none.',
    complexity: 'O(N) where N is the number of keys to set.',
    args: [PAIRS],
  }),
  keyed('msetnx', -3, GROW, {...allKeys('OW', 'insert'), step: 2}, '1.0.1', {
    summary: 'Sets several keys if none of them exists.',
    complexity: 'O(N) where N is the number of keys to set.',
    args: [PAIRS],
  }),
  keyed('append', 3, GROW_FAST, oneKey('RW', 'insert'), '2.0.0', {
    summary: 'Appends to the string of a key.',
    complexity: 'O(1) amortized',
    args: [KEY, VALUE],
  }),
  keyed('strlen', 2, READ_FAST, oneKey('RO'), '2.2.0', {
    summary: 'Returns the length of a string, in bytes.',
    args: [KEY],
  }),
  keyed('getrange', 4, READ, READS_KEY, '2.4.0', {
    summary: 'Returns a part of a string.',
    complexity: 'O(N) where N is the length of the part',
    args: [KEY, integer('start'), integer('end')],
  }),
  keyed('substr', 4, READ, READS_KEY, '1.0.0', {
    summary: 'Returns a part of a string; the old name of GETRANGE.',
    complexity: 'O(N) where N is the length of the part',
    args: [KEY, integer('start'), integer('end')],
  }),
  keyed('setrange', 4, GROW, UPDATES_KEY, '2.2.0', {
    summary: 'Overwrites a part of a string, padding with zero bytes.',
    complexity: 'O(M) where M is the length of the value',
    args: [KEY, integer('offset'), VALUE],
  }),
  keyed('incr', 2, GROW_FAST, oneKey('RW', 'access', 'update'), '1.0.0', {
    summary: 'Adds one to the integer of a key.',
    args: [KEY],
  }),
  keyed('decr', 2, GROW_FAST, oneKey('RW', 'access', 'update'), '1.0.0', {
    summary: 'Subtracts one from the integer of a key.',
    args: [KEY],
  }),
  keyed('incrby', 3, GROW_FAST, oneKey('RW', 'access', 'update'), '1.0.0', {
    summary: 'Adds to the integer of a key.',
    args: [KEY, integer('increment')],
  }),
  keyed('decrby', 3, GROW_FAST, oneKey('RW', 'access', 'update'), '1.0.0', {
    summary: 'Subtracts from the integer of a key.',
    args: [KEY, integer('decrement')],
  }),
  keyed('incrbyfloat', 3, GROW_FAST, oneKey('RW', 'access', 'update'), '2.6.0', {
    summary: 'Adds to the decimal number of a key.',
    args: [KEY, double('increment')],
  }),
  keyed('lcs', -3, READ, keyRange(1, 2, 'RO', 'access'), '7.0.0', {
    summary: 'Finds the longest common subsequence of two strings.',
    complexity: 'O(N*M) where N and M are the lengths of the strings',
    args: [
      key('key1'),
      key('key2'),
      optional('LEN'),
      optional('IDX'),
      optional(integer('min-match-len', 'MINMATCHLEN')),
      optional('WITHMATCHLEN'),
    ],
  }),
]
