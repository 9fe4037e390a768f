/** The specs of the commands that pop from the first of several sorted sets, or move members to another one. */
import {keyed} from './spec.ts'
import {
  after,
  block,
  COUNT,
  countedKeys,
  double,
  GROW,
  integer,
  key,
  keyRange,
  KEYS,
  many,
  MEMBER,
  NUMKEYS,
  oneOf,
  optional,
  TIMEOUT,
  twoKeys,
} from '../shared/spec-builders.ts'
import type {CommandFlag, CommandSpec, KeyFlag} from '../../execution/command/command.ts'

const WHERE = oneOf('where', 'MIN', 'MAX')
const TAKE: readonly KeyFlag[] = ['RW', 'access', 'delete']
const BOTH_KEYS = [key('source'), key('destination')]
const FROM_AND_TO = twoKeys(TAKE, ['RW', 'update'])
const SCORES = block('range', double('score-min'), double('score-max'))
const MEMBERS = block('members', integer('num-members'), many(MEMBER))
const WAIT: readonly CommandFlag[] = ['write', 'noscript', 'blocking', 'fast']
const COST = 'O(K)+O(M*log(N)) for K keys, and M members taken of N.'

function blockingPop(name: string, end: string): CommandSpec {
  return keyed(name, -3, WAIT, keyRange(1, -2, ...TAKE), '5.0.0', {
    summary: `Pops the member with the ${end} score from the first key that has some, and blocks until there is one.`,
    complexity: COST,
    args: [KEYS, TIMEOUT],
  })
}

export const POP_SPECS: readonly CommandSpec[] = [
  keyed('zmpop', -4, ['write', 'movablekeys'], countedKeys(1, ...TAKE), '7.0.0', {
    summary: 'Pops members from the first key that has some.',
    complexity: COST,
    args: [NUMKEYS, KEYS, WHERE, COUNT],
  }),
  blockingPop('bzpopmin', 'lowest'),
  blockingPop('bzpopmax', 'highest'),
  keyed('bzmpop', -5, ['write', 'blocking', 'movablekeys'], countedKeys(2, ...TAKE), '7.0.0', {
    summary: 'As ZMPOP, but blocks until there are members.',
    complexity: COST,
    args: [TIMEOUT, NUMKEYS, KEYS, WHERE, COUNT],
  }),
  keyed('zmove', -4, GROW, FROM_AND_TO, '8.12.0', {
    summary: 'Moves the members with the lowest or highest scores, or a range of scores, to another sorted set.',
    args: [...BOTH_KEYS, oneOf('where', 'MIN', 'MAX', after('BYSCORE', SCORES)), COUNT],
  }),
  keyed('bzmove', -5, [...GROW, 'blocking'], FROM_AND_TO, '8.12.0', {
    summary: 'As ZMOVE with MIN or MAX, but blocks until there are members.',
    args: [...BOTH_KEYS, WHERE, TIMEOUT, COUNT],
  }),
  keyed('zmovemember', -6, GROW, FROM_AND_TO, '8.12.0', {
    summary: 'Moves these members to another sorted set.',
    args: [...BOTH_KEYS, optional(oneOf('condition', 'NX', 'XX')), after('MEMBERS', MEMBERS)],
  }),
]
