/** The specs of SORT and SORT_RO. */
import {
  GROW,
  key,
  KEY,
  LIMIT,
  oneOf,
  optional,
  pattern,
  READ,
  READS_KEY,
  repeated,
  specsOf,
  word,
} from '../../shared/spec-builders.ts'
import type {CommandSpec} from '../../../execution/command/command.ts'

const {keyed} = specsOf('generic', {complexity: 'O(N*log(N)) for N elements.'})

const OPERANDS = new Map(Object.entries({BY: 1, GET: 1, LIMIT: 2}))
const ARGS = [
  KEY,
  optional(pattern('by-pattern', 'BY')),
  LIMIT,
  optional(repeated(pattern('get-pattern', 'GET'))),
  optional(oneOf('order', 'ASC', 'DESC')),
  optional(word('ALPHA', 'sorting')),
]
const SORT_KEYS = {...READS_KEY, destination: {from: 2, words: ['STORE'], operands: OPERANDS}}

export const SORT_SPECS: readonly CommandSpec[] = [
  keyed('sort', -2, [...GROW, 'movablekeys'], SORT_KEYS, '1.0.0', {
    summary: 'Returns or stores the elements of a list, set or sorted set in order.',
    formsKeys: true,
    args: [...ARGS, optional(key('destination', 'STORE'))],
  }),
  keyed('sort_ro', -2, [...READ, 'movablekeys'], READS_KEY, '7.0.0', {
    summary: 'Returns the elements of a list, set or sorted set in order.',
    formsKeys: true,
    args: ARGS,
  }),
]
