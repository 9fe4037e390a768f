/** The specs of the commands on one sorted set; those on several are in combine-specs.ts. The handlers are in sorted-set-commands.ts. */
import {COMBINE_SPECS} from './combine-specs.ts'
import {POP_SPECS} from './pop-specs.ts'
import {BY_MEMBER, KEY, MEMBER, RANGE_COST, READ, READ_SLOW, WITHSCORES, WRITE, WRITE_GROWS, spec} from './spec.ts'
import type {ArgumentSpec} from '../../execution/command/command.ts'

const SCORE: ArgumentSpec = {name: 'score', type: 'double'}
const MEMBERS: ArgumentSpec = {...MEMBER, multiple: true}
const COUNT: ArgumentSpec = {name: 'count', type: 'integer', optional: true}
const WITHSCORE: ArgumentSpec = {name: 'withscore', type: 'pure-token', token: 'WITHSCORE', optional: true}
const LIMIT: ArgumentSpec = {
  name: 'limit',
  type: 'block',
  token: 'LIMIT',
  optional: true,
  args: [
    {name: 'offset', type: 'integer'},
    {name: 'count', type: 'integer'},
  ],
}
const SORT_BY: ArgumentSpec = {
  name: 'sortby',
  type: 'oneof',
  optional: true,
  args: [
    {name: 'byscore', type: 'pure-token', token: 'BYSCORE'},
    {name: 'bylex', type: 'pure-token', token: 'BYLEX'},
  ],
}
const REV: ArgumentSpec = {name: 'rev', type: 'pure-token', token: 'REV', optional: true}
const RANDOM = ['nondeterministic_output']

/** Two limits of a range, in the order in which the command takes them. */
function limits(type: 'integer' | 'double' | 'string', names = ['min', 'max']): ArgumentSpec[] {
  return names.map((name) => ({name, type}))
}

const ADD_SPECS = [
  spec('zadd', -4, WRITE_GROWS, ['RW', 'update'], '1.2.0', 'Sets the scores of members, new ones or not.', [
    {
      name: 'condition',
      type: 'oneof',
      optional: true,
      args: [
        {name: 'nx', type: 'pure-token', token: 'NX'},
        {name: 'xx', type: 'pure-token', token: 'XX'},
      ],
    },
    {
      name: 'comparison',
      type: 'oneof',
      optional: true,
      args: [
        {name: 'gt', type: 'pure-token', token: 'GT'},
        {name: 'lt', type: 'pure-token', token: 'LT'},
      ],
    },
    {name: 'change', type: 'pure-token', token: 'CH', optional: true},
    {name: 'increment', type: 'pure-token', token: 'INCR', optional: true},
    {name: 'data', type: 'block', multiple: true, args: [SCORE, MEMBER]},
  ]),
  spec('zincrby', 4, WRITE_GROWS, ['RW', 'access', 'update'], '1.2.0', 'Adds to the score of a member.', [
    {name: 'increment', type: 'double'},
    MEMBER,
  ]),
]

const READ_SPECS = [
  spec('zscore', 3, READ, ['RO', 'access'], '1.2.0', 'Returns the score of a member.', [MEMBER], {complexity: 'O(1)'}),
  spec('zmscore', -3, READ, ['RO', 'access'], '6.2.0', 'Returns the scores of several members.', [MEMBERS], {
    complexity: 'O(N) where N is the number of members asked for.',
  }),
  spec('zcard', 2, READ, ['RO'], '1.2.0', 'Counts the members of a sorted set.', [], {complexity: 'O(1)'}),
  spec('zcount', 4, READ, ['RO', 'access'], '2.0.0', 'Counts the members with scores in a range.', limits('double')),
  spec('zlexcount', 4, READ, ['RO', 'access'], '2.8.9', 'Counts the members in a range of names.', limits('string')),
  spec('zrank', -3, READ, ['RO', 'access'], '2.0.0', 'Returns the rank of a member, the lowest score first.', [
    MEMBER,
    WITHSCORE,
  ]),
  spec('zrevrank', -3, READ, ['RO', 'access'], '2.0.0', 'Returns the rank of a member, the highest score first.', [
    MEMBER,
    WITHSCORE,
  ]),
  spec(
    'zrandmember',
    -2,
    READ_SLOW,
    ['RO', 'access'],
    '6.2.0',
    'Returns random members.',
    [{name: 'options', type: 'block', optional: true, args: [{name: 'count', type: 'integer'}, WITHSCORES]}],
    {complexity: 'O(N log(M)) for N members given back of M.', tips: RANDOM},
  ),
  spec(
    'zscan',
    -3,
    READ_SLOW,
    ['RO', 'access'],
    '2.8.0',
    'Returns some members with their scores and a cursor for the next call.',
    [
      {name: 'cursor', type: 'integer'},
      {name: 'pattern', type: 'pattern', token: 'MATCH', optional: true},
      {name: 'count', type: 'integer', token: 'COUNT', optional: true},
      {name: 'noscores', type: 'pure-token', token: 'NOSCORES', optional: true},
    ],
    {complexity: 'O(1) for every call; O(N) for a whole iteration over N members.', tips: RANDOM},
  ),
]

function rangeSpec(name: string, since: string, summary: string, args: readonly ArgumentSpec[]) {
  return spec(name, -4, READ_SLOW, ['RO', 'access'], since, summary, args, {complexity: RANGE_COST})
}

const RANGE_SPECS = [
  rangeSpec('zrange', '1.2.0', 'Returns the members in a range of ranks, scores or names.', [
    ...limits('string', ['start', 'stop']),
    SORT_BY,
    REV,
    LIMIT,
    WITHSCORES,
  ]),
  rangeSpec('zrevrange', '1.2.0', 'Returns the members in a range of ranks, the highest score first.', [
    ...limits('integer', ['start', 'stop']),
    WITHSCORES,
  ]),
  rangeSpec('zrangebyscore', '1.0.5', 'Returns the members with scores in a range.', [
    ...limits('double'),
    WITHSCORES,
    LIMIT,
  ]),
  rangeSpec('zrevrangebyscore', '2.2.0', 'Returns the members with scores in a range, the highest one first.', [
    ...limits('double', ['max', 'min']),
    WITHSCORES,
    LIMIT,
  ]),
  rangeSpec('zrangebylex', '2.8.9', 'Returns the members in a range of names.', [...limits('string'), LIMIT]),
  rangeSpec('zrevrangebylex', '2.8.9', 'Returns the members in a range of names, the last one first.', [
    ...limits('string', ['max', 'min']),
    LIMIT,
  ]),
  {
    ...spec('zrangestore', -5, ['write', 'denyoom'], [], '6.2.0', 'Stores a range of members in another key.', [], {
      complexity: RANGE_COST,
    }),
    keys: {first: 1, last: 2, step: 1, flags: [], flagsOfEach: [['OW', 'update'] as const, ['RO', 'access'] as const]},
    args: [{...KEY, name: 'dst'}, {...KEY, name: 'src'}, ...limits('string'), SORT_BY, REV, LIMIT],
  },
]

function removeSpec(name: string, since: string, summary: string, args: readonly ArgumentSpec[]) {
  const complexity = 'O(log(N)+M) for M members deleted of N.'
  return spec(name, 4, ['write'], ['RW', 'delete'], since, summary, args, {complexity})
}

const REMOVE_SPECS = [
  spec('zrem', -3, WRITE, ['RW', 'delete'], '1.2.0', 'Deletes members; the sorted set goes with its last one.', [
    MEMBERS,
  ]),
  removeSpec('zremrangebyrank', '2.0.0', 'Deletes the members in a range of ranks.', [
    ...limits('integer', ['start', 'stop']),
  ]),
  removeSpec('zremrangebyscore', '1.2.0', 'Deletes the members with scores in a range.', limits('double')),
  removeSpec('zremrangebylex', '2.8.9', 'Deletes the members in a range of names.', limits('string')),
  spec('zpopmin', -2, WRITE, ['RW', 'access', 'delete'], '5.0.0', 'Pops the members with the lowest scores.', [COUNT]),
  spec('zpopmax', -2, WRITE, ['RW', 'access', 'delete'], '5.0.0', 'Pops the members with the highest scores.', [COUNT]),
].map((one) => ({complexity: BY_MEMBER, ...one}))

export const SORTED_SET_SPECS = [
  ...ADD_SPECS,
  ...READ_SPECS,
  ...RANGE_SPECS,
  ...REMOVE_SPECS,
  ...COMBINE_SPECS,
  ...POP_SPECS,
]
