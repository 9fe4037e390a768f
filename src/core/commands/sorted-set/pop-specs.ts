/** The specs of the commands that pop from the first of several sorted sets, including the blocking ones. */
import {keyed} from './spec.ts'
import {COUNT, countedKeys, keyRange, KEYS, NUMKEYS, oneOf, TIMEOUT} from '../shared/spec-builders.ts'
import type {CommandFlag, CommandSpec, KeyFlag} from '../../execution/command/command.ts'

const WHERE = oneOf('where', 'MIN', 'MAX')
const TAKE: readonly KeyFlag[] = ['RW', 'access', 'delete']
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
]
