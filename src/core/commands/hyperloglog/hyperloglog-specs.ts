/** The specs of the commands on HyperLogLogs. */
import {
  allKeys,
  GROW,
  GROW_FAST,
  key,
  KEY,
  keyRange,
  KEYS,
  many,
  oneKey,
  optional,
  READ,
  specsOf,
  text,
} from '../shared/spec-builders.ts'
import type {CommandSpec} from '../../execution/command/command.ts'

const {spec, keyed} = specsOf('hyperloglog')

export const HYPERLOGLOG_SPECS: readonly CommandSpec[] = [
  keyed('pfadd', -2, GROW_FAST, oneKey('RW', 'insert'), '2.8.9', {
    summary: 'Counts elements in a HyperLogLog, which is made if it is missing.',
    complexity: 'O(1) for each element.',
    args: [KEY, optional(many(text('element')))],
  }),
  keyed('pfcount', -2, READ, allKeys('RW', 'access'), '2.8.9', {
    summary: 'Estimates how many different elements some HyperLogLogs have seen together.',
    complexity: 'O(1) for each key.',
    args: [KEYS],
  }),
  keyed('pfmerge', -2, GROW, {...allKeys('RO', 'access'), flagsOfEach: [['RW', 'access', 'insert']]}, '2.8.9', {
    summary: 'Adds to a HyperLogLog all that others have seen.',
    complexity: 'O(1) for each key.',
    args: [key('destkey'), optional(many(key('sourcekey')))],
  }),
  keyed('pfdebug', 3, ['write', 'denyoom', 'admin'], keyRange(2, 2, 'RW', 'access'), '2.8.9', {
    summary: 'Shows or changes how a HyperLogLog is kept: ENCODING, DECODE, GETREG or TODENSE.',
    complexity: 'O(1)',
    args: [text('subcommand'), KEY],
  }),
  spec('pfselftest', 1, ['admin'], '2.8.9', {
    summary: 'Checks the encodings and estimates of HyperLogLogs.',
    complexity: 'O(1)',
  }),
]
