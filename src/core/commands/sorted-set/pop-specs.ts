/** The specs of the commands that pop from the first of several sorted sets, including the blocking ones. */
import {KEY, spec} from './spec.ts'
import type {ArgumentSpec, CommandFlag, CommandSpec, KeyFlag, KeySpec} from '../../execution/command/command.ts'

const KEYS: ArgumentSpec = {...KEY, multiple: true}
const COUNT_OF_KEYS: ArgumentSpec = {name: 'numkeys', type: 'integer'}
const TIMEOUT: ArgumentSpec = {name: 'timeout', type: 'double'}
const WHERE: ArgumentSpec = {
  name: 'where',
  type: 'oneof',
  args: [
    {name: 'min', type: 'pure-token', token: 'MIN'},
    {name: 'max', type: 'pure-token', token: 'MAX'},
  ],
}
const COUNT: ArgumentSpec = {name: 'count', type: 'integer', token: 'COUNT', optional: true}
const TAKE: readonly KeyFlag[] = ['RW', 'access', 'delete']
const WAIT: readonly CommandFlag[] = ['write', 'noscript', 'blocking', 'fast']
const COST = 'O(K)+O(M*log(N)) for K keys, and M members taken of N.'

function popSpec(
  name: string,
  arity: number,
  flags: readonly CommandFlag[],
  keys: Omit<KeySpec, 'flags' | 'step'>,
  since: string,
  summary: string,
  args: readonly ArgumentSpec[],
): CommandSpec {
  return {
    ...spec(name, arity, flags, [], since, summary, [], {complexity: COST}),
    keys: {...keys, step: 1, flags: TAKE},
    args,
  }
}

const ALL_BUT_LAST = {first: 1, last: -2}

export const POP_SPECS: readonly CommandSpec[] = [
  popSpec(
    'zmpop',
    -4,
    ['write', 'movablekeys'],
    {first: 2, last: 2, countAt: 1},
    '7.0.0',
    'Pops members from the first key that has some.',
    [COUNT_OF_KEYS, KEYS, WHERE, COUNT],
  ),
  popSpec(
    'bzpopmin',
    -3,
    WAIT,
    ALL_BUT_LAST,
    '5.0.0',
    'Pops the member with the lowest score from the first key that has some, and blocks until there is one.',
    [KEYS, TIMEOUT],
  ),
  popSpec(
    'bzpopmax',
    -3,
    WAIT,
    ALL_BUT_LAST,
    '5.0.0',
    'Pops the member with the highest score from the first key that has some, and blocks until there is one.',
    [KEYS, TIMEOUT],
  ),
  popSpec(
    'bzmpop',
    -5,
    ['write', 'blocking', 'movablekeys'],
    {first: 3, last: 3, countAt: 2},
    '7.0.0',
    'As ZMPOP, but blocks until there are members.',
    [TIMEOUT, COUNT_OF_KEYS, KEYS, WHERE, COUNT],
  ),
]
