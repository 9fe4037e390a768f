/** The specs of SORT and SORT_RO. */
import type {ArgumentSpec, CommandSpec, KeySpec} from '../../../execution/command/command.ts'

/** Below it other nodes know no records of lists. */
const LEVEL = 5
const KEYS: KeySpec = {first: 1, last: 1, step: 1, flags: ['RO', 'access']}
const OPERANDS = new Map(Object.entries({BY: 1, GET: 1, LIMIT: 2}))
const ARGS: readonly ArgumentSpec[] = [
  {name: 'key', type: 'key'},
  {name: 'by-pattern', type: 'pattern', token: 'BY', optional: true},
  {
    name: 'limit',
    type: 'block',
    token: 'LIMIT',
    optional: true,
    args: [
      {name: 'offset', type: 'integer'},
      {name: 'count', type: 'integer'},
    ],
  },
  {name: 'get-pattern', type: 'pattern', token: 'GET', optional: true, multiple: true, multipleToken: true},
  {
    name: 'order',
    type: 'oneof',
    optional: true,
    args: [
      {name: 'asc', type: 'pure-token', token: 'ASC'},
      {name: 'desc', type: 'pure-token', token: 'DESC'},
    ],
  },
  {name: 'sorting', type: 'pure-token', token: 'ALPHA', optional: true},
]
const BOTH = {arity: -2, formsKeys: true, group: 'generic', complexity: 'O(N*log(N)) for N elements.'} as const

export const SORT_SPECS: readonly CommandSpec[] = [
  {
    ...BOTH,
    name: 'sort',
    flags: ['write', 'denyoom', 'movablekeys'],
    keys: {...KEYS, destination: {from: 2, words: ['STORE'], operands: OPERANDS}},
    level: LEVEL,
    since: '1.0.0',
    summary: 'Returns or stores the elements of a list, set or sorted set in order.',
    args: [...ARGS, {name: 'destination', type: 'key', token: 'STORE', optional: true}],
  },
  {
    ...BOTH,
    name: 'sort_ro',
    flags: ['readonly', 'movablekeys'],
    keys: KEYS,
    since: '7.0.0',
    summary: 'Returns the elements of a list, set or sorted set in order.',
    args: ARGS,
  },
]
