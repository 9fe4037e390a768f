/** The specs of the string commands that newer servers have. */
import {PAIRS} from './string-specs.ts'
import {
  countedKeys,
  double,
  EXPIRATION_KEEP,
  EXPIRATION_PERSIST,
  GROW_FAST,
  integer,
  KEY,
  NUMKEYS,
  oneKey,
  oneOf,
  optional,
  READ_FAST,
  READS_KEY,
  specsOf,
  text,
  VALUE,
  WRITE_FAST,
} from '../shared/spec-builders.ts'
import type {ArgumentSpec, CommandSpec, KeySpec} from '../../execution/command/command.ts'

const {keyed} = specsOf('string')

const DELEX_KEY: KeySpec = {...oneKey('RW', 'delete', 'variable_flags'), flagsFor: () => ['RM', 'delete']}

function bound(name: string, token: string): ArgumentSpec {
  return optional(double(name, token))
}

export const CONDITIONAL_SPECS: readonly CommandSpec[] = [
  keyed('delifeq', 3, WRITE_FAST, oneKey('RM', 'delete'), '9.0.0', {
    summary: 'Deletes a key if it is this string: releases a lock that is still ours.',
    complexity: 'O(1)',
    args: [KEY, VALUE],
  }),
  keyed('delex', -2, WRITE_FAST, DELEX_KEY, '8.4.0', {
    summary: 'Deletes a key, depending on its value or its digest.',
    complexity: 'O(1); O(N) with a digest, where N is the length of the string.',
    args: [
      KEY,
      optional(
        oneOf(
          'condition',
          text('ifeq-value', 'IFEQ'),
          text('ifne-value', 'IFNE'),
          text('ifdeq-digest', 'IFDEQ'),
          text('ifdne-digest', 'IFDNE'),
        ),
      ),
    ],
  }),
  keyed('digest', 2, READ_FAST, READS_KEY, '8.4.0', {
    summary: 'Returns the XXH3 hash of a string, for IFDEQ and IFDNE.',
    complexity: 'O(N) where N is the length of the string.',
    args: [KEY],
  }),
  keyed('msetex', -4, ['write', 'denyoom', 'movablekeys'], {...countedKeys(1, 'OW', 'update'), step: 2}, '8.4.0', {
    summary: 'Sets several keys with one expiry, all of them or none.',
    complexity: 'O(N) where N is the number of keys to set.',
    args: [NUMKEYS, PAIRS, optional(oneOf('condition', 'NX', 'XX')), EXPIRATION_KEEP],
  }),
  keyed('increx', -2, GROW_FAST, oneKey('RW', 'access', 'update'), '8.8.0', {
    summary: 'Adds to a number within bounds, and sets when it expires.',
    complexity: 'O(1)',
    args: [
      KEY,
      optional(oneOf('increment', double('float', 'BYFLOAT'), integer('integer', 'BYINT'))),
      bound('lowerbound', 'LBOUND'),
      bound('upperbound', 'UBOUND'),
      optional('SATURATE'),
      EXPIRATION_PERSIST,
      optional('ENX'),
    ],
  }),
]
