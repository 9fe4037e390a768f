/** The specs of the commands on sets. The handlers are in set-commands.ts and its neighbours. */
import type {ArgumentSpec, CommandFlag, CommandSpec, KeyFlag, KeySpec} from '../../execution/command/command.ts'

const KEY: ArgumentSpec = {name: 'key', type: 'key'}
const KEYS: ArgumentSpec = {name: 'key', type: 'key', multiple: true}
const MEMBER: ArgumentSpec = {name: 'member', type: 'string'}
const MEMBERS: ArgumentSpec = {name: 'member', type: 'string', multiple: true}
const COUNT: ArgumentSpec = {name: 'count', type: 'integer', optional: true}
const DESTINATION: ArgumentSpec = {name: 'destination', type: 'key'}

const READ: readonly CommandFlag[] = ['readonly', 'fast']
const READ_SLOW: readonly CommandFlag[] = ['readonly']
const WRITE: readonly CommandFlag[] = ['write', 'fast']
const WRITE_GROWS: readonly CommandFlag[] = ['write', 'denyoom', 'fast']
const STORE: readonly CommandFlag[] = ['write', 'denyoom']

const EACH_MEMBER = 'O(N) where N is the number of members given.'
const WHOLE_SET = 'O(N) where N is the number of members of the set.'
const ALL_SETS = 'O(N) where N is the number of members of all sets.'
const SMALLEST = 'O(N*M) where N is the number of members of the smallest set and M the number of sets.'
const UNORDERED = ['nondeterministic_output_order']
const RANDOM = ['nondeterministic_output']
/** Nodes of lower levels know no records of sets. */
const LEVEL_OF_SETS = 5

const ONE_KEY = (flags: readonly KeyFlag[]): KeySpec => ({first: 1, last: 1, step: 1, flags})
const ALL_KEYS: KeySpec = {first: 1, last: -1, step: 1, flags: ['RO', 'access']}
const STORED_KEYS: KeySpec = {...ALL_KEYS, flagsOfEach: [['OW', 'update']]}

interface More {
  readonly tips?: readonly string[]
  readonly complexity?: string
}

function spec(
  name: string,
  arity: number,
  flags: readonly CommandFlag[],
  keys: KeySpec,
  since: string,
  summary: string,
  args: readonly ArgumentSpec[],
  more: More = {},
): CommandSpec {
  const level = flags.includes('write') ? {level: LEVEL_OF_SETS} : {}
  return {name, arity, flags, keys, group: 'set', since, summary, args, complexity: 'O(1)', ...level, ...more}
}

const SINGLE_SPECS: readonly CommandSpec[] = [
  spec('sadd', -3, WRITE_GROWS, ONE_KEY(['RW', 'insert']), '1.0.0', 'Adds members to a set.', [KEY, MEMBERS], {
    complexity: EACH_MEMBER,
  }),
  spec(
    'srem',
    -3,
    WRITE,
    ONE_KEY(['RW', 'delete']),
    '1.0.0',
    'Removes members; the set goes with its last one.',
    [KEY, MEMBERS],
    {complexity: EACH_MEMBER},
  ),
  spec('sismember', 3, READ, ONE_KEY(['RO']), '1.0.0', 'Says whether a set has a member.', [KEY, MEMBER]),
  spec(
    'smismember',
    -3,
    READ,
    ONE_KEY(['RO', 'access']),
    '6.2.0',
    'Says which of these members a set has.',
    [KEY, MEMBERS],
    {
      complexity: EACH_MEMBER,
    },
  ),
  spec('scard', 2, READ, ONE_KEY(['RO']), '1.0.0', 'Counts the members of a set.', [KEY]),
  spec('smembers', 2, READ_SLOW, ONE_KEY(['RO', 'access']), '1.0.0', 'Returns all members of a set.', [KEY], {
    complexity: WHOLE_SET,
    tips: UNORDERED,
  }),
  spec(
    'spop',
    -2,
    WRITE,
    ONE_KEY(['RW', 'access', 'delete']),
    '1.0.0',
    'Returns random members of a set and removes them.',
    [KEY, COUNT],
    {complexity: 'O(N) where N is the count; of more than 1,000, the number of members.', tips: RANDOM},
  ),
  spec(
    'srandmember',
    -2,
    READ_SLOW,
    ONE_KEY(['RO', 'access']),
    '1.0.0',
    'Returns random members of a set; with a negative count some may come more than once.',
    [KEY, COUNT],
    {complexity: 'O(N) where N is the count.', tips: RANDOM},
  ),
  spec(
    'smove',
    4,
    WRITE,
    {
      first: 1,
      last: 2,
      step: 1,
      flags: ['RW', 'access', 'delete'],
      flagsOfEach: [
        ['RW', 'access', 'delete'],
        ['RW', 'insert'],
      ],
    },
    '1.0.0',
    'Moves a member from one set to another.',
    [{name: 'source', type: 'key'}, DESTINATION, MEMBER],
  ),
  spec(
    'sscan',
    -3,
    READ_SLOW,
    ONE_KEY(['RO', 'access']),
    '2.8.0',
    'Iterates over the members of a set, some with each call.',
    [
      KEY,
      {name: 'cursor', type: 'integer'},
      {name: 'pattern', type: 'pattern', token: 'MATCH', optional: true},
      {name: 'count', type: 'integer', token: 'COUNT', optional: true},
    ],
    {complexity: 'O(1) for each call, O(N) for all N members.', tips: RANDOM},
  ),
]

const SEVERAL_SPECS: readonly CommandSpec[] = [
  spec('sunion', -2, READ_SLOW, ALL_KEYS, '1.0.0', 'Returns what is in any of the sets.', [KEYS], {
    complexity: ALL_SETS,
    tips: UNORDERED,
  }),
  spec('sinter', -2, READ_SLOW, ALL_KEYS, '1.0.0', 'Returns what is in all of the sets.', [KEYS], {
    complexity: SMALLEST,
    tips: UNORDERED,
  }),
  spec('sdiff', -2, READ_SLOW, ALL_KEYS, '1.0.0', 'Returns what is in the first set and in no other.', [KEYS], {
    complexity: ALL_SETS,
    tips: UNORDERED,
  }),
  spec('sunionstore', -3, STORE, STORED_KEYS, '1.0.0', 'Stores the union of sets.', [DESTINATION, KEYS], {
    complexity: ALL_SETS,
  }),
  spec('sinterstore', -3, STORE, STORED_KEYS, '1.0.0', 'Stores the intersection of sets.', [DESTINATION, KEYS], {
    complexity: SMALLEST,
  }),
  spec(
    'sdiffstore',
    -3,
    STORE,
    STORED_KEYS,
    '1.0.0',
    'Stores the difference between the first set and the others.',
    [DESTINATION, KEYS],
    {complexity: ALL_SETS},
  ),
  spec(
    'sintercard',
    -3,
    ['readonly', 'movablekeys'],
    {first: 2, last: 2, step: 1, countAt: 1, flags: ['RO', 'access']},
    '7.0.0',
    'Counts what is in all of the sets, up to a limit.',
    [{name: 'numkeys', type: 'integer'}, KEYS, {name: 'limit', type: 'integer', token: 'LIMIT', optional: true}],
    {complexity: SMALLEST},
  ),
]

export const SET_SPECS: readonly CommandSpec[] = [...SINGLE_SPECS, ...SEVERAL_SPECS]
