/** The specs of the string commands that newer servers have. */
import {EXPIRATION_KEEP, EXPIRATION_PERSIST, KEY, NX, PAIRS, XX} from './string-specs.ts'
import type {ArgumentSpec, CommandSpec} from '../../execution/command/command.ts'

const ONE_KEY = {first: 1, last: 1, step: 1}

function bound(name: string, token: string): ArgumentSpec {
  return {name, type: 'double', token, optional: true}
}

export const CONDITIONAL_SPECS: readonly CommandSpec[] = [
  {
    name: 'delifeq',
    arity: 3,
    flags: ['write', 'fast'],
    keys: {...ONE_KEY, flags: ['RM', 'delete']},
    group: 'string',
    since: '9.0.0',
    complexity: 'O(1)',
    summary: 'Deletes a key if it is this string: releases a lock that is still ours.',
    args: [KEY, {name: 'value', type: 'string'}],
  },
  {
    name: 'delex',
    arity: -2,
    flags: ['write', 'fast'],
    keys: {...ONE_KEY, flags: ['RW', 'delete', 'variable_flags'], flagsFor: () => ['RM', 'delete']},
    group: 'string',
    since: '8.4.0',
    complexity: 'O(1); O(N) with a digest, where N is the length of the string.',
    summary: 'Deletes a key, depending on its value or its digest.',
    args: [
      KEY,
      {
        name: 'condition',
        type: 'oneof',
        optional: true,
        args: [
          {name: 'ifeq-value', type: 'string', token: 'IFEQ'},
          {name: 'ifne-value', type: 'string', token: 'IFNE'},
          {name: 'ifdeq-digest', type: 'string', token: 'IFDEQ'},
          {name: 'ifdne-digest', type: 'string', token: 'IFDNE'},
        ],
      },
    ],
  },
  {
    name: 'digest',
    arity: 2,
    flags: ['readonly', 'fast'],
    keys: {...ONE_KEY, flags: ['RO', 'access']},
    group: 'string',
    since: '8.4.0',
    complexity: 'O(N) where N is the length of the string.',
    summary: 'Returns the XXH3 hash of a string, for IFDEQ and IFDNE.',
    args: [KEY],
  },
  {
    name: 'msetex',
    arity: -4,
    flags: ['write', 'denyoom', 'movablekeys'],
    keys: {first: 2, last: 2, step: 2, countAt: 1, flags: ['OW', 'update']},
    group: 'string',
    since: '8.4.0',
    complexity: 'O(N) where N is the number of keys to set.',
    summary: 'Sets several keys with one expiry, all of them or none.',
    args: [
      {name: 'numkeys', type: 'integer'},
      PAIRS,
      {name: 'condition', type: 'oneof', optional: true, args: [NX, XX]},
      EXPIRATION_KEEP,
    ],
  },
  {
    name: 'increx',
    arity: -2,
    flags: ['write', 'denyoom', 'fast'],
    keys: {...ONE_KEY, flags: ['RW', 'access', 'update']},
    group: 'string',
    since: '8.8.0',
    complexity: 'O(1)',
    summary: 'Adds to a number within bounds, and sets when it expires.',
    args: [
      KEY,
      {
        name: 'increment',
        type: 'oneof',
        optional: true,
        args: [
          {name: 'float', type: 'double', token: 'BYFLOAT'},
          {name: 'integer', type: 'integer', token: 'BYINT'},
        ],
      },
      bound('lowerbound', 'LBOUND'),
      bound('upperbound', 'UBOUND'),
      {name: 'saturate', type: 'pure-token', token: 'SATURATE', optional: true},
      EXPIRATION_PERSIST,
      {name: 'enx', type: 'pure-token', token: 'ENX', optional: true},
    ],
  },
]
