/** The specs of the commands on several sorted sets. */
import {keyed, WITHSCORES} from './spec.ts'
import {
  after,
  countedKeys,
  GROW,
  integer,
  key,
  KEYS,
  many,
  NUMKEYS,
  oneOf,
  optional,
  READ,
  READS_KEY,
} from '../shared/spec-builders.ts'
import type {ArgumentSpec, CommandSpec, KeySpec} from '../../execution/command/command.ts'

const WEIGHTS = optional(many(integer('weight', 'WEIGHTS')))
const AGGREGATE = optional(after('AGGREGATE', oneOf('aggregate', 'SUM', 'MIN', 'MAX', 'COUNT')))
const COST = 'O(N+M log(M)) for N members looked at and M in the result.'

function readSpec(name: string, since: string, summary: string, args: readonly ArgumentSpec[]): CommandSpec {
  const details = {summary, complexity: COST, args: [NUMKEYS, KEYS, ...args]}
  return keyed(name, -3, [...READ, 'movablekeys'], countedKeys(1, 'RO', 'access'), since, details)
}

function storeSpec(name: string, since: string, summary: string, args: readonly ArgumentSpec[]): CommandSpec {
  const keys: KeySpec = {...READS_KEY, countAt: 2, flagsOfEach: [['OW', 'update']]}
  const details = {summary, complexity: COST, args: [key('destination'), NUMKEYS, KEYS, ...args]}
  return keyed(name, -4, [...GROW, 'movablekeys'], keys, since, details)
}

export const COMBINE_SPECS: readonly CommandSpec[] = [
  readSpec('zunion', '6.2.0', 'Returns the members of several sorted sets together.', [WEIGHTS, AGGREGATE, WITHSCORES]),
  readSpec('zinter', '6.2.0', 'Returns the members that several sorted sets share.', [WEIGHTS, AGGREGATE, WITHSCORES]),
  readSpec('zdiff', '6.2.0', 'Returns the members of a sorted set that others do not have.', [WITHSCORES]),
  readSpec('zintercard', '7.0.0', 'Counts the members that several sorted sets share.', [
    optional(integer('limit', 'LIMIT')),
  ]),
  storeSpec('zunionstore', '2.0.0', 'Stores the union of sorted sets.', [WEIGHTS, AGGREGATE]),
  storeSpec('zinterstore', '2.0.0', 'Stores the members that several sorted sets share.', [WEIGHTS, AGGREGATE]),
  storeSpec('zdiffstore', '6.2.0', 'Stores the members of a sorted set that others do not have.', []),
]
