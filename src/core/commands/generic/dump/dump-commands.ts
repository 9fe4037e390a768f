/** The commands that take values from one server to another. */
import {dump, restore} from './dump.ts'
import {kvload} from './load.ts'
import {migrate} from './migrate.ts'
import type {ArgumentSpec, CommandSpec} from '../../../execution/command/command.ts'

const KEY: ArgumentSpec = {name: 'key', type: 'key'}
const word = (token: string): ArgumentSpec => ({name: token.toLowerCase(), type: 'pure-token', token})
const option = (token: string): ArgumentSpec => ({...word(token), optional: true})
const text = (name: string): ArgumentSpec => ({name, type: 'string'})
const integer = (name: string): ArgumentSpec => ({name, type: 'integer'})

const RESTORE: CommandSpec = {
  name: 'restore',
  arity: -4,
  flags: ['write', 'denyoom'],
  keys: {first: 1, last: 1, step: 1, flags: ['OW', 'update']},
  group: 'generic',
  since: '2.6.0',
  complexity: 'O(N) where N is the size of the value.',
  summary: 'Creates a key from a DUMP payload of kv, Redis or Valkey.',
  args: [
    ...[KEY, integer('ttl'), text('serialized-value'), option('REPLACE'), option('ABSTTL')],
    {...integer('seconds'), token: 'IDLETIME', optional: true},
    {...integer('frequency'), token: 'FREQ', optional: true},
  ],
  run: restore,
}

export const DUMP_COMMANDS: readonly CommandSpec[] = [
  {
    name: 'dump',
    arity: 2,
    flags: ['readonly'],
    keys: {first: 1, last: 1, step: 1, flags: ['RO', 'access']},
    group: 'generic',
    since: '2.6.0',
    complexity: 'O(N) where N is the size of the value.',
    summary: 'Returns the value of a key in a form that RESTORE of kv, Redis or Valkey takes.',
    tips: ['nondeterministic_output'],
    args: [KEY],
    run: dump,
  },
  RESTORE,
  {
    ...RESTORE,
    name: 'restore-asking',
    group: 'server',
    since: '3.0.0',
    summary: 'RESTORE, as MIGRATE of a cluster sends it.',
  },
  {
    name: 'migrate',
    arity: -6,
    flags: ['write', 'noscript', 'no_multi', 'movablekeys'],
    keys: {
      ...{first: 3, last: 3, step: 1, after: 'KEYS', listFrom: 6, flags: ['RW', 'access', 'delete']},
      operands: new Map(Object.entries({AUTH: 1, AUTH2: 2})),
    },
    group: 'generic',
    since: '2.6.0',
    complexity: 'O(N) where N is the size of the values.',
    summary: 'Moves or copies keys to another server.',
    tips: ['nondeterministic_output'],
    args: [
      ...[text('host'), integer('port'), KEY, integer('destination-db'), integer('timeout')],
      ...[option('COPY'), option('REPLACE')],
      {
        name: 'authentication',
        type: 'oneof',
        optional: true,
        args: [
          {...text('password'), token: 'AUTH'},
          {name: 'auth2', type: 'block', token: 'AUTH2', args: [text('username'), text('password')]},
        ],
      },
      {...KEY, token: 'KEYS', optional: true, multiple: true},
    ],
    run: migrate,
  },
  {
    name: 'kvload',
    arity: 4,
    flags: ['write', 'denyoom', 'admin'],
    keys: {first: 1, last: 1, step: 1, flags: ['RW', 'access', 'update']},
    formsKeys: true,
    group: 'server',
    since: '7.2.4',
    complexity: 'O(N) where N is the size of the records.',
    summary: 'Writes keys of one bucket for kv import.',
    args: [
      KEY,
      {name: 'existing', type: 'oneof', args: [word('KEEP'), word('REPLACE'), word('USED-BY')]},
      text('records'),
    ],
    run: kvload,
  },
]
