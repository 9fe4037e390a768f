/** The specs of the commands on bits. The handlers are in bit-commands.ts and bit-field.ts. */
import type {ArgumentSpec, CommandFlag, CommandSpec, KeyFlag, KeySpec} from '../../execution/command/command.ts'

const KEY: ArgumentSpec = {name: 'key', type: 'key'}
const OFFSET: ArgumentSpec = {name: 'offset', type: 'integer'}
const UNIT: ArgumentSpec = {
  name: 'unit',
  type: 'oneof',
  optional: true,
  args: [
    {name: 'byte', type: 'pure-token', token: 'BYTE'},
    {name: 'bit', type: 'pure-token', token: 'BIT'},
  ],
}
const ENCODING: ArgumentSpec = {name: 'encoding', type: 'string'}
const GET: ArgumentSpec = {name: 'get-block', type: 'block', token: 'GET', args: [ENCODING, OFFSET]}
const OVERFLOW: ArgumentSpec = {
  name: 'overflow-block',
  type: 'oneof',
  token: 'OVERFLOW',
  optional: true,
  args: [
    {name: 'wrap', type: 'pure-token', token: 'WRAP'},
    {name: 'sat', type: 'pure-token', token: 'SAT'},
    {name: 'fail', type: 'pure-token', token: 'FAIL'},
  ],
}
const WRITE: ArgumentSpec = {
  name: 'write-operation',
  type: 'oneof',
  args: [
    {name: 'set-block', type: 'block', token: 'SET', args: [ENCODING, OFFSET, {name: 'value', type: 'integer'}]},
    {
      name: 'incrby-block',
      type: 'block',
      token: 'INCRBY',
      args: [ENCODING, OFFSET, {name: 'increment', type: 'integer'}],
    },
  ],
}
const WHOLE = 'O(N) where N is the length of the string.'
const EACH = 'O(1) for each number.'

function spec(
  name: string,
  arity: number,
  flags: readonly CommandFlag[],
  keyFlags: readonly KeyFlag[],
  since: string,
  summary: string,
  args: readonly ArgumentSpec[],
  complexity = 'O(1)',
): CommandSpec {
  const flagsFor: KeySpec['flagsFor'] = (words) =>
    words.includes('SET', 1) || words.includes('INCRBY', 1) ? ['RW', 'access', 'update'] : ['RO', 'access']
  const keys: KeySpec = {
    first: 1,
    last: 1,
    step: 1,
    flags: keyFlags,
    ...(keyFlags.includes('variable_flags') && {flagsFor}),
  }
  return {name, arity, flags, keys, group: 'bitmap', since, summary, args: [KEY, ...args], complexity}
}

export const BIT_SPECS: readonly CommandSpec[] = [
  spec('setbit', 4, ['write', 'denyoom'], ['RW', 'access', 'update'], '2.2.0', 'Sets or clears a bit of a string.', [
    OFFSET,
    {name: 'value', type: 'integer'},
  ]),
  spec('getbit', 3, ['readonly', 'fast'], ['RO', 'access'], '2.2.0', 'Returns a bit of a string.', [OFFSET]),
  spec(
    'bitcount',
    -2,
    ['readonly'],
    ['RO', 'access'],
    '2.6.0',
    'Counts the bits that are set in a string, or in a range of it.',
    [
      {
        name: 'range',
        type: 'block',
        optional: true,
        args: [
          {name: 'start', type: 'integer'},
          {name: 'end-unit-block', type: 'block', optional: true, args: [{name: 'end', type: 'integer'}, UNIT]},
        ],
      },
    ],
    WHOLE,
  ),
  spec(
    'bitpos',
    -3,
    ['readonly'],
    ['RO', 'access'],
    '2.8.7',
    'Finds the first bit that is set, or that is clear, in a string.',
    [
      {name: 'bit', type: 'integer'},
      {
        name: 'range',
        type: 'block',
        optional: true,
        args: [
          {name: 'start', type: 'integer'},
          {
            name: 'end-unit-block',
            type: 'block',
            optional: true,
            args: [{name: 'end', type: 'integer'}, UNIT],
          },
        ],
      },
    ],
    WHOLE,
  ),
  {
    name: 'bitop',
    arity: -4,
    flags: ['write', 'denyoom'],
    keys: {first: 2, last: -1, step: 1, flags: ['RO', 'access'], flagsOfEach: [['OW', 'update']]},
    group: 'bitmap',
    since: '2.6.0',
    summary: 'Stores the result of a bitwise operation on strings.',
    complexity: 'O(N) where N is the length of all strings.',
    args: [
      {
        name: 'operation',
        type: 'oneof',
        args: ['and', 'or', 'xor', 'not', 'diff', 'diff1', 'andor', 'one'].map((name) => ({
          name,
          type: 'pure-token',
          token: name.toUpperCase(),
        })),
      },
      {name: 'destkey', type: 'key'},
      {name: 'key', type: 'key', multiple: true},
    ],
  },
  spec(
    'bitfield',
    -2,
    ['write', 'denyoom'],
    ['RW', 'access', 'update', 'variable_flags'],
    '3.2.0',
    'Reads, sets and counts up numbers of some bits in a string.',
    [
      {
        name: 'operation',
        type: 'oneof',
        optional: true,
        multiple: true,
        args: [GET, {name: 'write', type: 'block', args: [OVERFLOW, WRITE]}],
      },
    ],
    EACH,
  ),
  spec(
    'bitfield_ro',
    -2,
    ['readonly', 'fast'],
    ['RO', 'access'],
    '6.0.0',
    'Reads numbers of some bits in a string.',
    [{...GET, optional: true, multiple: true, multipleToken: true}],
    EACH,
  ),
]
