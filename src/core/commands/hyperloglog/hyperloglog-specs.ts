/** The specs of the commands on HyperLogLogs. */
import type {ArgumentSpec, CommandSpec} from '../../execution/command/command.ts'

const KEY: ArgumentSpec = {name: 'key', type: 'key'}
const FAMILY = {group: 'hyperloglog', since: '2.8.9'} as const

export const HYPERLOGLOG_SPECS: readonly CommandSpec[] = [
  {
    ...FAMILY,
    name: 'pfadd',
    arity: -2,
    flags: ['write', 'denyoom', 'fast'],
    keys: {first: 1, last: 1, step: 1, flags: ['RW', 'insert']},
    summary: 'Counts elements in a HyperLogLog, which is made if it is missing.',
    complexity: 'O(1) for each element.',
    args: [KEY, {name: 'element', type: 'string', optional: true, multiple: true}],
  },
  {
    ...FAMILY,
    name: 'pfcount',
    arity: -2,
    flags: ['readonly'],
    keys: {first: 1, last: -1, step: 1, flags: ['RW', 'access']},
    summary: 'Estimates how many different elements some HyperLogLogs have seen together.',
    complexity: 'O(1) for each key.',
    args: [{...KEY, multiple: true}],
  },
  {
    ...FAMILY,
    name: 'pfmerge',
    arity: -2,
    flags: ['write', 'denyoom'],
    keys: {first: 1, last: -1, step: 1, flags: ['RO', 'access'], flagsOfEach: [['RW', 'access', 'insert']]},
    summary: 'Adds to a HyperLogLog all that others have seen.',
    complexity: 'O(1) for each key.',
    args: [
      {name: 'destkey', type: 'key'},
      {name: 'sourcekey', type: 'key', optional: true, multiple: true},
    ],
  },
  {
    ...FAMILY,
    name: 'pfdebug',
    arity: 3,
    flags: ['write', 'denyoom', 'admin'],
    keys: {first: 2, last: 2, step: 1, flags: ['RW', 'access']},
    summary: 'Shows or changes how a HyperLogLog is kept: ENCODING, DECODE, GETREG or TODENSE.',
    complexity: 'O(1)',
    args: [{name: 'subcommand', type: 'string'}, KEY],
  },
  {
    ...FAMILY,
    name: 'pfselftest',
    arity: 1,
    flags: ['admin'],
    summary: 'Checks the encodings and estimates of HyperLogLogs.',
    complexity: 'O(1)',
  },
]
