/** The specs of the commands on lists. The handlers are in list-commands.ts and its neighbours. */
import {
  block,
  COUNT,
  countedKeys,
  GROW,
  GROW_FAST,
  integer,
  key,
  KEY,
  keyRange,
  KEYS,
  many,
  NUMKEYS,
  oneKey,
  oneOf,
  optional,
  READ,
  READ_FAST,
  READS_KEY,
  specsOf,
  text,
  TIMEOUT,
  twoKeys,
  UPDATES_KEY,
  WRITE,
  WRITE_FAST,
} from '../shared/spec-builders.ts'
import type {ArgumentSpec, CommandFlag, CommandSpec, KeyFlag} from '../../execution/command/command.ts'

const {keyed} = specsOf('list', {complexity: 'O(1)'})

const ELEMENT = text('element')
const ELEMENTS = many(text('element'))
const INDEX = integer('index')
const START = integer('start')
const STOP = integer('stop')
const SOURCE = key('source')
const DESTINATION = key('destination')

const end = (name: string): ArgumentSpec => oneOf(name, 'LEFT', 'RIGHT')
const WAIT: readonly CommandFlag[] = ['write', 'noscript', 'blocking']
const WAIT_GROW: readonly CommandFlag[] = ['write', 'denyoom', 'noscript', 'blocking']

const INSERT: readonly KeyFlag[] = ['RW', 'insert']
const TAKE: readonly KeyFlag[] = ['RW', 'access', 'delete']

const EACH = 'O(N) where N is the number of elements given.'
const RETURNED = 'O(N) where N is the number of elements returned.'
const SEARCHED = 'O(N) where N is the number of elements that are looked at.'

/** All arguments but the last are keys. */
const ALL_BUT_LAST = keyRange(1, -2, ...TAKE)
const AMOUNT = optional(
  block(
    'how-many',
    oneOf('selector', integer('count', 'COUNT'), integer('exactly', 'EXACTLY')),
    oneOf('ordering', 'OBO', 'BULK'),
  ),
)
const FROM_AND_TO = twoKeys(TAKE, INSERT)

const END_SPECS: readonly CommandSpec[] = [
  keyed('lpush', -3, GROW_FAST, oneKey(...INSERT), '1.0.0', {
    summary: 'Prepends elements to a list.',
    complexity: EACH,
    args: [KEY, ELEMENTS],
  }),
  keyed('rpush', -3, GROW_FAST, oneKey(...INSERT), '1.0.0', {
    summary: 'Appends elements to a list.',
    complexity: EACH,
    args: [KEY, ELEMENTS],
  }),
  keyed('lpushx', -3, GROW_FAST, oneKey(...INSERT), '2.2.0', {
    summary: 'As LPUSH, if the list exists.',
    complexity: EACH,
    args: [KEY, ELEMENTS],
  }),
  keyed('rpushx', -3, GROW_FAST, oneKey(...INSERT), '2.2.0', {
    summary: 'As RPUSH, if the list exists.',
    complexity: EACH,
    args: [KEY, ELEMENTS],
  }),
  keyed('lpop', -2, WRITE_FAST, oneKey(...TAKE), '1.0.0', {
    summary: 'Pops the first elements of a list.',
    complexity: RETURNED,
    args: [KEY, optional(integer('count'))],
  }),
  keyed('rpop', -2, WRITE_FAST, oneKey(...TAKE), '1.0.0', {
    summary: 'Pops the last elements of a list.',
    complexity: RETURNED,
    args: [KEY, optional(integer('count'))],
  }),
]

const PLACE_SPECS: readonly CommandSpec[] = [
  keyed('llen', 2, READ_FAST, oneKey('RO'), '1.0.0', {summary: 'Counts the elements of a list.', args: [KEY]}),
  keyed('lindex', 3, READ, READS_KEY, '1.0.0', {
    summary: 'Returns the list element at an index.',
    complexity: SEARCHED,
    args: [KEY, INDEX],
  }),
  keyed('lset', 4, GROW, UPDATES_KEY, '1.0.0', {
    summary: 'Sets the element at a place of a list.',
    complexity: SEARCHED,
    args: [KEY, INDEX, ELEMENT],
  }),
  keyed('lrange', 4, READ, READS_KEY, '1.0.0', {
    summary: 'Returns the list elements between two indexes.',
    complexity: RETURNED,
    args: [KEY, START, STOP],
  }),
  keyed('ltrim', 4, WRITE, oneKey('RW', 'delete'), '1.0.0', {
    summary: 'Keeps the elements between two places of a list, and deletes the others.',
    complexity: 'O(N) where N is the number of elements deleted.',
    args: [KEY, START, STOP],
  }),
]

const SEARCH_SPECS: readonly CommandSpec[] = [
  keyed('lrem', 4, WRITE, oneKey('RW', 'delete'), '1.0.0', {
    summary: 'Deletes elements that have this value.',
    complexity: SEARCHED,
    args: [KEY, integer('count'), ELEMENT],
  }),
  keyed('linsert', 5, GROW, oneKey(...INSERT), '2.2.0', {
    summary: 'Inserts an element before or after another one.',
    complexity: SEARCHED,
    args: [KEY, oneOf('where', 'BEFORE', 'AFTER'), text('pivot'), ELEMENT],
  }),
  keyed('lpos', -3, READ, READS_KEY, '6.0.6', {
    summary: 'Returns the indexes of matching elements.',
    complexity: SEARCHED,
    args: [
      KEY,
      ELEMENT,
      optional(integer('rank', 'RANK')),
      optional(integer('num-matches', 'COUNT')),
      optional(integer('len', 'MAXLEN')),
    ],
  }),
]

const MOVE_SPECS: readonly CommandSpec[] = [
  keyed('lmove', 5, GROW, FROM_AND_TO, '6.2.0', {
    summary: 'Moves an element from an end of a list to an end of another, and returns it.',
    args: [SOURCE, DESTINATION, end('wherefrom'), end('whereto')],
  }),
  keyed('rpoplpush', 3, GROW, FROM_AND_TO, '1.2.0', {
    summary: 'Moves the last element of a list to the front of another, and returns it; the old form of LMOVE.',
    args: [SOURCE, DESTINATION],
  }),
  keyed('lmpop', -4, ['write', 'movablekeys'], countedKeys(1, ...TAKE), '7.0.0', {
    summary: 'Pops elements from the first of several lists that has some.',
    complexity: RETURNED,
    args: [NUMKEYS, KEYS, end('where'), COUNT],
  }),
]

const WAIT_SPECS: readonly CommandSpec[] = [
  keyed('blpop', -3, WAIT, ALL_BUT_LAST, '2.0.0', {
    summary: 'Pops the first element of the first list that has one, and blocks until there is one.',
    complexity: 'O(N) where N is the number of keys.',
    args: [KEYS, TIMEOUT],
  }),
  keyed('brpop', -3, WAIT, ALL_BUT_LAST, '2.0.0', {
    summary: 'Pops the last element of the first list that has one, and blocks until there is one.',
    complexity: 'O(N) where N is the number of keys.',
    args: [KEYS, TIMEOUT],
  }),
  keyed('blmove', 6, WAIT_GROW, FROM_AND_TO, '6.2.0', {
    summary: 'As LMOVE, but blocks until there is an element.',
    args: [SOURCE, DESTINATION, end('wherefrom'), end('whereto'), TIMEOUT],
  }),
  keyed('lmovem', -5, GROW, FROM_AND_TO, '8.10.0', {
    summary: 'Moves several elements from one list to another.',
    complexity: RETURNED,
    args: [SOURCE, DESTINATION, end('wherefrom'), end('whereto'), AMOUNT],
  }),
  keyed('blmovem', -6, WAIT_GROW, FROM_AND_TO, '8.10.0', {
    summary: 'As LMOVEM, but blocks until there are enough elements.',
    complexity: RETURNED,
    args: [SOURCE, DESTINATION, end('wherefrom'), end('whereto'), TIMEOUT, AMOUNT],
  }),
  keyed('brpoplpush', 4, WAIT_GROW, FROM_AND_TO, '2.2.0', {
    summary: 'As RPOPLPUSH, but blocks until there is an element; the old form of BLMOVE.',
    args: [SOURCE, DESTINATION, TIMEOUT],
  }),
  keyed('blmpop', -5, ['write', 'blocking', 'movablekeys'], countedKeys(2, ...TAKE), '7.0.0', {
    summary: 'As LMPOP, but blocks until there are elements.',
    complexity: RETURNED,
    args: [TIMEOUT, NUMKEYS, KEYS, end('where'), COUNT],
  }),
]

export const LIST_SPECS: readonly CommandSpec[] = [
  ...END_SPECS,
  ...PLACE_SPECS,
  ...SEARCH_SPECS,
  ...MOVE_SPECS,
  ...WAIT_SPECS,
]
