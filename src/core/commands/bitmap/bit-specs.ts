/** The specs of the commands on bits. The handlers are in bit-commands.ts and bit-field.ts. */
import {
  after,
  block,
  GROW,
  integer,
  key,
  KEY,
  keyRange,
  KEYS,
  many,
  oneKey,
  oneOf,
  optional,
  READ,
  READ_FAST,
  READS_KEY,
  repeated,
  specsOf,
  text,
} from '../shared/spec-builders.ts'
import type {CommandSpec, KeySpec} from '../../execution/command/command.ts'

const {keyed} = specsOf('bitmap', {complexity: 'O(1)'})

const OFFSET = integer('offset')
const UNIT = optional(oneOf('unit', 'BYTE', 'BIT'))
const ENCODING = text('encoding')
const GET = after('GET', block('get-block', ENCODING, OFFSET))
const OVERFLOW = optional(after('OVERFLOW', oneOf('overflow-block', 'WRAP', 'SAT', 'FAIL')))
const WRITE_OPERATION = oneOf(
  'write-operation',
  after('SET', block('set-block', ENCODING, OFFSET, integer('value'))),
  after('INCRBY', block('incrby-block', ENCODING, OFFSET, integer('increment'))),
)
const FIELD_KEY: KeySpec = {
  ...oneKey('RW', 'access', 'update', 'variable_flags'),
  flagsFor: (words) =>
    words.includes('SET', 1) || words.includes('INCRBY', 1) ? ['RW', 'access', 'update'] : ['RO', 'access'],
}
const RANGE = optional(block('range', integer('start'), optional(block('end-unit-block', integer('end'), UNIT))))
const WHOLE = 'O(N) where N is the length of the string.'
const EACH = 'O(1) for each number.'

export const BIT_SPECS: readonly CommandSpec[] = [
  keyed('setbit', 4, GROW, oneKey('RW', 'access', 'update'), '2.2.0', {
    summary: 'Sets or clears a bit of a string.',
    args: [KEY, OFFSET, integer('value')],
  }),
  keyed('getbit', 3, READ_FAST, READS_KEY, '2.2.0', {summary: 'Returns a bit of a string.', args: [KEY, OFFSET]}),
  keyed('bitcount', -2, READ, READS_KEY, '2.6.0', {
    summary: 'Counts the bits that are set in a string, or in a range of it.',
    complexity: WHOLE,
    args: [KEY, RANGE],
  }),
  keyed('bitpos', -3, READ, READS_KEY, '2.8.7', {
    summary: 'Finds the first bit that is set, or that is clear, in a string.',
    complexity: WHOLE,
    args: [KEY, integer('bit'), RANGE],
  }),
  keyed('bitop', -4, GROW, {...keyRange(2, -1, 'RO', 'access'), flagsOfEach: [['OW', 'update']]}, '2.6.0', {
    summary: 'Stores the result of a bitwise operation on strings.',
    complexity: 'O(N) where N is the length of all strings.',
    args: [oneOf('operation', 'AND', 'OR', 'XOR', 'NOT', 'DIFF', 'DIFF1', 'ANDOR', 'ONE'), key('destkey'), KEYS],
  }),
  keyed('bitfield', -2, GROW, FIELD_KEY, '3.2.0', {
    summary: 'Reads, sets and counts up numbers of some bits in a string.',
    complexity: EACH,
    args: [KEY, optional(many(oneOf('operation', GET, block('write', OVERFLOW, WRITE_OPERATION))))],
  }),
  keyed('bitfield_ro', -2, READ_FAST, READS_KEY, '6.0.0', {
    summary: 'Reads numbers of some bits in a string.',
    complexity: EACH,
    args: [KEY, optional(repeated(GET))],
  }),
]
