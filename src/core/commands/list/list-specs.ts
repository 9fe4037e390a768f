/** The specs of the commands on lists. The handlers are in list-commands.ts and its neighbours. */
import type {ArgumentSpec, CommandFlag, CommandSpec, KeyFlag, KeySpec} from '../../execution/command/command.ts'

/** Feature level from which on nodes know lists. */
const LEVEL = 5

const KEY: ArgumentSpec = {name: 'key', type: 'key'}
const KEYS: ArgumentSpec = {name: 'key', type: 'key', multiple: true}
const COUNT_OF_KEYS: ArgumentSpec = {name: 'numkeys', type: 'integer'}
const ELEMENT: ArgumentSpec = {name: 'element', type: 'string'}
const ELEMENTS: ArgumentSpec = {name: 'element', type: 'string', multiple: true}
const INDEX: ArgumentSpec = {name: 'index', type: 'integer'}
const START: ArgumentSpec = {name: 'start', type: 'integer'}
const STOP: ArgumentSpec = {name: 'stop', type: 'integer'}
const TIMEOUT: ArgumentSpec = {name: 'timeout', type: 'double'}
const SOURCE: ArgumentSpec = {name: 'source', type: 'key'}
const DESTINATION: ArgumentSpec = {name: 'destination', type: 'key'}
const SOME: ArgumentSpec = {name: 'count', type: 'integer', token: 'COUNT', optional: true}

function end(name: string): ArgumentSpec {
  const args: readonly ArgumentSpec[] = [
    {name: 'left', type: 'pure-token', token: 'LEFT'},
    {name: 'right', type: 'pure-token', token: 'RIGHT'},
  ]
  return {name, type: 'oneof', args}
}

const READ: readonly CommandFlag[] = ['readonly']
const READ_FAST: readonly CommandFlag[] = ['readonly', 'fast']
const WRITE: readonly CommandFlag[] = ['write']
const WRITE_FAST: readonly CommandFlag[] = ['write', 'fast']
const GROW: readonly CommandFlag[] = ['write', 'denyoom']
const GROW_FAST: readonly CommandFlag[] = ['write', 'denyoom', 'fast']
const WAIT: readonly CommandFlag[] = ['write', 'noscript', 'blocking']
const WAIT_GROW: readonly CommandFlag[] = ['write', 'denyoom', 'noscript', 'blocking']

const INSERT: readonly KeyFlag[] = ['RW', 'insert']
const TAKE: readonly KeyFlag[] = ['RW', 'access', 'delete']

const EACH = 'O(N) where N is the number of elements given.'
const RETURNED = 'O(N) where N is the number of elements returned.'
const SEARCHED = 'O(N) where N is the number of elements that are looked at.'
const MOVED = 'O(1)'

function spec(
  name: string,
  arity: number,
  flags: readonly CommandFlag[],
  keys: readonly KeyFlag[] | KeySpec,
  since: string,
  summary: string,
  args: readonly ArgumentSpec[],
  complexity = 'O(1)',
): CommandSpec {
  const keySpec = 'first' in keys ? keys : {first: 1, last: 1, step: 1, flags: keys}
  const isWrite = flags.includes('write')
  return {
    name,
    arity,
    flags,
    keys: keySpec,
    group: 'list',
    since,
    ...(isWrite ? {level: LEVEL} : {}),
    summary,
    args,
    complexity,
  }
}

/** All arguments but the last are keys. */
const ALL_BUT_LAST: KeySpec = {first: 1, last: -2, step: 1, flags: TAKE}
const FROM_AND_TO: KeySpec = {first: 1, last: 2, step: 1, flags: TAKE, flagsOfEach: [TAKE, INSERT]}

/** Keys whose number is argument `countAt`. */
function counted(countAt: number): KeySpec {
  return {first: countAt + 1, last: countAt + 1, step: 1, countAt, flags: TAKE}
}

const END_SPECS: readonly CommandSpec[] = [
  spec('lpush', -3, GROW_FAST, INSERT, '1.0.0', 'Prepends elements to a list.', [KEY, ELEMENTS], EACH),
  spec('rpush', -3, GROW_FAST, INSERT, '1.0.0', 'Appends elements to a list.', [KEY, ELEMENTS], EACH),
  spec('lpushx', -3, GROW_FAST, INSERT, '2.2.0', 'As LPUSH, if the list exists.', [KEY, ELEMENTS], EACH),
  spec('rpushx', -3, GROW_FAST, INSERT, '2.2.0', 'As RPUSH, if the list exists.', [KEY, ELEMENTS], EACH),
  spec(
    'lpop',
    -2,
    WRITE_FAST,
    TAKE,
    '1.0.0',
    'Pops the first elements of a list.',
    [KEY, {name: 'count', type: 'integer', optional: true}],
    RETURNED,
  ),
  spec(
    'rpop',
    -2,
    WRITE_FAST,
    TAKE,
    '1.0.0',
    'Pops the last elements of a list.',
    [KEY, {name: 'count', type: 'integer', optional: true}],
    RETURNED,
  ),
]

const PLACE_SPECS: readonly CommandSpec[] = [
  spec('llen', 2, READ_FAST, ['RO'], '1.0.0', 'Counts the elements of a list.', [KEY]),
  spec('lindex', 3, READ, ['RO', 'access'], '1.0.0', 'Returns the list element at an index.', [KEY, INDEX], SEARCHED),
  spec(
    'lset',
    4,
    GROW,
    ['RW', 'update'],
    '1.0.0',
    'Sets the element at a place of a list.',
    [KEY, INDEX, ELEMENT],
    SEARCHED,
  ),
  spec(
    'lrange',
    4,
    READ,
    ['RO', 'access'],
    '1.0.0',
    'Returns the list elements between two indexes.',
    [KEY, START, STOP],
    RETURNED,
  ),
  spec(
    'ltrim',
    4,
    WRITE,
    ['RW', 'delete'],
    '1.0.0',
    'Keeps the elements between two places of a list, and deletes the others.',
    [KEY, START, STOP],
    'O(N) where N is the number of elements deleted.',
  ),
]

const SEARCH_SPECS: readonly CommandSpec[] = [
  spec(
    'lrem',
    4,
    WRITE,
    ['RW', 'delete'],
    '1.0.0',
    'Deletes elements that have this value.',
    [KEY, {name: 'count', type: 'integer'}, ELEMENT],
    SEARCHED,
  ),
  spec(
    'linsert',
    5,
    GROW,
    INSERT,
    '2.2.0',
    'Inserts an element before or after another one.',
    [
      KEY,
      {
        name: 'where',
        type: 'oneof',
        args: [
          {name: 'before', type: 'pure-token', token: 'BEFORE'},
          {name: 'after', type: 'pure-token', token: 'AFTER'},
        ],
      },
      {name: 'pivot', type: 'string'},
      ELEMENT,
    ],
    SEARCHED,
  ),
  spec(
    'lpos',
    -3,
    READ,
    ['RO', 'access'],
    '6.0.6',
    'Returns the indexes of matching elements.',
    [
      KEY,
      ELEMENT,
      {name: 'rank', type: 'integer', token: 'RANK', optional: true},
      {name: 'num-matches', type: 'integer', token: 'COUNT', optional: true},
      {name: 'len', type: 'integer', token: 'MAXLEN', optional: true},
    ],
    SEARCHED,
  ),
]

const MOVE_SPECS: readonly CommandSpec[] = [
  spec(
    'lmove',
    5,
    GROW,
    FROM_AND_TO,
    '6.2.0',
    'Moves an element from an end of a list to an end of another, and returns it.',
    [SOURCE, DESTINATION, end('wherefrom'), end('whereto')],
    MOVED,
  ),
  spec(
    'rpoplpush',
    3,
    GROW,
    FROM_AND_TO,
    '1.2.0',
    'Moves the last element of a list to the front of another, and returns it; the old form of LMOVE.',
    [SOURCE, DESTINATION],
    MOVED,
  ),
  spec(
    'lmpop',
    -4,
    ['write', 'movablekeys'],
    counted(1),
    '7.0.0',
    'Pops elements from the first of several lists that has some.',
    [COUNT_OF_KEYS, KEYS, end('where'), SOME],
    RETURNED,
  ),
]

const WAIT_SPECS: readonly CommandSpec[] = [
  spec(
    'blpop',
    -3,
    WAIT,
    ALL_BUT_LAST,
    '2.0.0',
    'Pops the first element of the first list that has one, and blocks until there is one.',
    [KEYS, TIMEOUT],
    'O(N) where N is the number of keys.',
  ),
  spec(
    'brpop',
    -3,
    WAIT,
    ALL_BUT_LAST,
    '2.0.0',
    'Pops the last element of the first list that has one, and blocks until there is one.',
    [KEYS, TIMEOUT],
    'O(N) where N is the number of keys.',
  ),
  spec(
    'blmove',
    6,
    WAIT_GROW,
    FROM_AND_TO,
    '6.2.0',
    'As LMOVE, but blocks until there is an element.',
    [SOURCE, DESTINATION, end('wherefrom'), end('whereto'), TIMEOUT],
    MOVED,
  ),
  spec(
    'brpoplpush',
    4,
    WAIT_GROW,
    FROM_AND_TO,
    '2.2.0',
    'As RPOPLPUSH, but blocks until there is an element; the old form of BLMOVE.',
    [SOURCE, DESTINATION, TIMEOUT],
    MOVED,
  ),
  spec(
    'blmpop',
    -5,
    ['write', 'blocking', 'movablekeys'],
    counted(2),
    '7.0.0',
    'As LMPOP, but blocks until there are elements.',
    [TIMEOUT, COUNT_OF_KEYS, KEYS, end('where'), SOME],
    RETURNED,
  ),
]

export const LIST_SPECS: readonly CommandSpec[] = [
  ...END_SPECS,
  ...PLACE_SPECS,
  ...SEARCH_SPECS,
  ...MOVE_SPECS,
  ...WAIT_SPECS,
]
