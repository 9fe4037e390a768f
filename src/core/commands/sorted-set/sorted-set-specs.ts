/**
 * The specs of the commands on one sorted set; those on several are in combine-specs.ts. The handlers are in
 * sorted-set-commands.ts.
 */
import {COMBINE_SPECS} from './combine-specs.ts'
import {POP_SPECS} from './pop-specs.ts'
import {keyed, WITHSCORES} from './spec.ts'
import {
  block,
  COUNT,
  double,
  GROW,
  GROW_FAST,
  integer,
  key,
  KEY,
  LIMIT,
  many,
  MATCH,
  MEMBER,
  oneKey,
  oneOf,
  optional,
  RANDOM,
  READ,
  READ_FAST,
  READS_KEY,
  twoKeys,
  UPDATES_KEY,
  word,
  WRITE,
  WRITE_FAST,
} from '../shared/spec-builders.ts'
import type {ArgumentSpec} from '../../execution/command/command.ts'

const SCORE = double('score')
const MEMBERS = many(MEMBER)
const BARE_COUNT = optional(integer('count'))
const WITHSCORE = optional('WITHSCORE')
const SORT_BY = optional(oneOf('sortby', 'BYSCORE', 'BYLEX'))
const REV = optional('REV')
const RANGE_COST = 'O(log(N)+M) for M members given back of N.'

/** Two limits of a range, in the order in which the command takes them. */
function limits(type: 'integer' | 'double' | 'string', names = ['min', 'max']): ArgumentSpec[] {
  return names.map((name) => ({name, type}))
}

const ADD_SPECS = [
  keyed('zadd', -4, GROW_FAST, UPDATES_KEY, '1.2.0', {
    summary: 'Sets the scores of members, new ones or not.',
    args: [
      KEY,
      optional(oneOf('condition', 'NX', 'XX')),
      optional(oneOf('comparison', 'GT', 'LT')),
      optional(word('CH', 'change')),
      optional(word('INCR', 'increment')),
      many(block('data', SCORE, MEMBER)),
    ],
  }),
  keyed('zincrby', 4, GROW_FAST, oneKey('RW', 'access', 'update'), '1.2.0', {
    summary: 'Adds to the score of a member.',
    args: [KEY, double('increment'), MEMBER],
  }),
]

const READ_SPECS = [
  keyed('zscore', 3, READ_FAST, READS_KEY, '1.2.0', {
    summary: 'Returns the score of a member.',
    complexity: 'O(1)',
    args: [KEY, MEMBER],
  }),
  keyed('zmscore', -3, READ_FAST, READS_KEY, '6.2.0', {
    summary: 'Returns the scores of several members.',
    complexity: 'O(N) where N is the number of members asked for.',
    args: [KEY, MEMBERS],
  }),
  keyed('zcard', 2, READ_FAST, oneKey('RO'), '1.2.0', {
    summary: 'Counts the members of a sorted set.',
    complexity: 'O(1)',
    args: [KEY],
  }),
  keyed('zcount', 4, READ_FAST, READS_KEY, '2.0.0', {
    summary: 'Counts the members with scores in a range.',
    args: [KEY, ...limits('double')],
  }),
  keyed('zlexcount', 4, READ_FAST, READS_KEY, '2.8.9', {
    summary: 'Counts the members in a range of names.',
    args: [KEY, ...limits('string')],
  }),
  keyed('zrank', -3, READ_FAST, READS_KEY, '2.0.0', {
    summary: 'Returns the rank of a member, the lowest score first.',
    args: [KEY, MEMBER, WITHSCORE],
  }),
  keyed('zrevrank', -3, READ_FAST, READS_KEY, '2.0.0', {
    summary: 'Returns the rank of a member, the highest score first.',
    args: [KEY, MEMBER, WITHSCORE],
  }),
  keyed('zrandmember', -2, READ, READS_KEY, '6.2.0', {
    summary: 'Returns random members.',
    complexity: 'O(N log(M)) for N members given back of M.',
    tips: RANDOM,
    args: [KEY, optional(block('options', integer('count'), WITHSCORES))],
  }),
  keyed('zscan', -3, READ, READS_KEY, '2.8.0', {
    summary: 'Returns some members with their scores and a cursor for the next call.',
    complexity: 'O(1) for every call; O(N) for a whole iteration over N members.',
    tips: RANDOM,
    args: [KEY, integer('cursor'), MATCH, COUNT, optional('NOSCORES')],
  }),
]

function rangeSpec(name: string, since: string, summary: string, args: readonly ArgumentSpec[]) {
  return keyed(name, -4, READ, READS_KEY, since, {summary, complexity: RANGE_COST, args: [KEY, ...args]})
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
  keyed('zrangestore', -5, GROW, {...twoKeys(['OW', 'update'], ['RO', 'access']), flags: []}, '6.2.0', {
    summary: 'Stores a range of members in another key.',
    complexity: RANGE_COST,
    args: [key('dst'), key('src'), ...limits('string'), SORT_BY, REV, LIMIT],
  }),
]

function removeSpec(name: string, since: string, summary: string, args: readonly ArgumentSpec[]) {
  const complexity = 'O(log(N)+M) for M members deleted of N.'
  return keyed(name, 4, WRITE, oneKey('RW', 'delete'), since, {summary, complexity, args: [KEY, ...args]})
}

const REMOVE_SPECS = [
  keyed('zrem', -3, WRITE_FAST, oneKey('RW', 'delete'), '1.2.0', {
    summary: 'Deletes members; the sorted set goes with its last one.',
    args: [KEY, MEMBERS],
  }),
  removeSpec('zremrangebyrank', '2.0.0', 'Deletes the members in a range of ranks.', [
    ...limits('integer', ['start', 'stop']),
  ]),
  removeSpec('zremrangebyscore', '1.2.0', 'Deletes the members with scores in a range.', limits('double')),
  removeSpec('zremrangebylex', '2.8.9', 'Deletes the members in a range of names.', limits('string')),
  keyed('zpopmin', -2, WRITE_FAST, oneKey('RW', 'access', 'delete'), '5.0.0', {
    summary: 'Pops the members with the lowest scores.',
    args: [KEY, BARE_COUNT],
  }),
  keyed('zpopmax', -2, WRITE_FAST, oneKey('RW', 'access', 'delete'), '5.0.0', {
    summary: 'Pops the members with the highest scores.',
    args: [KEY, BARE_COUNT],
  }),
]

export const SORTED_SET_SPECS = [
  ...ADD_SPECS,
  ...READ_SPECS,
  ...RANGE_SPECS,
  ...REMOVE_SPECS,
  ...COMBINE_SPECS,
  ...POP_SPECS,
]
