/** The specs of the commands on several sorted sets. */
import {KEY, WITHSCORES, spec} from './spec.ts'
import type {ArgumentSpec, CommandSpec, KeyFlag, KeySpec} from '../../execution/command/command.ts'

const KEYS: readonly ArgumentSpec[] = [
  {name: 'numkeys', type: 'integer'},
  {...KEY, multiple: true},
]
const WEIGHTS: ArgumentSpec = {name: 'weight', type: 'integer', token: 'WEIGHTS', optional: true, multiple: true}
const AGGREGATE: ArgumentSpec = {
  name: 'aggregate',
  type: 'oneof',
  token: 'AGGREGATE',
  optional: true,
  args: [
    {name: 'sum', type: 'pure-token', token: 'SUM'},
    {name: 'min', type: 'pure-token', token: 'MIN'},
    {name: 'max', type: 'pure-token', token: 'MAX'},
    {name: 'count', type: 'pure-token', token: 'COUNT'},
  ],
}
const COST = 'O(N+M log(M)) for N members looked at and M in the result.'

function counted(flags: readonly KeyFlag[]): KeySpec {
  return {first: 2, last: 2, step: 1, countAt: 1, flags}
}

function readSpec(name: string, since: string, summary: string, args: readonly ArgumentSpec[]): CommandSpec {
  return {
    ...spec(name, -3, ['readonly', 'movablekeys'], [], since, summary, [], {complexity: COST}),
    keys: counted(['RO', 'access']),
    args: [...KEYS, ...args],
  }
}

function storeSpec(name: string, since: string, summary: string, args: readonly ArgumentSpec[]): CommandSpec {
  return {
    ...spec(name, -4, ['write', 'denyoom', 'movablekeys'], [], since, summary, [], {complexity: COST}),
    keys: {first: 1, last: 1, step: 1, countAt: 2, flags: ['RO', 'access'], flagsOfEach: [['OW', 'update']]},
    args: [{...KEY, name: 'destination'}, ...KEYS, ...args],
  }
}

export const COMBINE_SPECS: readonly CommandSpec[] = [
  readSpec('zunion', '6.2.0', 'Returns the members of several sorted sets together.', [WEIGHTS, AGGREGATE, WITHSCORES]),
  readSpec('zinter', '6.2.0', 'Returns the members that several sorted sets share.', [WEIGHTS, AGGREGATE, WITHSCORES]),
  readSpec('zdiff', '6.2.0', 'Returns the members of a sorted set that others do not have.', [WITHSCORES]),
  readSpec('zintercard', '7.0.0', 'Counts the members that several sorted sets share.', [
    {name: 'limit', type: 'integer', token: 'LIMIT', optional: true},
  ]),
  storeSpec('zunionstore', '2.0.0', 'Stores the union of sorted sets.', [WEIGHTS, AGGREGATE]),
  storeSpec('zinterstore', '2.0.0', 'Stores the members that several sorted sets share.', [WEIGHTS, AGGREGATE]),
  storeSpec('zdiffstore', '6.2.0', 'Stores the members of a sorted set that others do not have.', []),
]
