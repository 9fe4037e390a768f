/** The specs of the JSON commands. `since` is the version of RedisJSON. */
import {
  GROW,
  KEY,
  KEYS,
  READ,
  READS_KEY,
  VALUE,
  WRITE,
  allKeys,
  block,
  double,
  integer,
  keyRange,
  many,
  oneKey,
  oneOf,
  optional,
  specsOf,
  text,
} from '../shared/spec-builders.ts'
import type {CommandSpec} from '../../execution/command/command.ts'

const {spec, keyed} = specsOf('json', {
  complexity: 'O(N) where N is the size of what the path visits and the command changes',
})
const PATH = text('path')
const ANY_PATH = optional(PATH)
/** A path's filter can test any value, so every write needs permission to read too, as in Redis. */
const EDITS_KEY = oneKey('RW', 'access', 'update')
const LAYOUT = ['indent', 'newline', 'space'].map((name) => optional(text(name, name.toUpperCase())))

export const JSON_SPECS: readonly CommandSpec[] = [
  keyed('json.get', -2, READ, READS_KEY, '1.0.0', {
    summary: 'Returns the values at one or more paths, as JSON.',
    args: [KEY, ...LAYOUT, optional(many(PATH))],
  }),
  keyed('json.set', -4, GROW, EDITS_KEY, '1.0.0', {
    summary: 'Sets a document, or the values at a path.',
    args: [KEY, PATH, VALUE, optional(oneOf('condition', 'NX', 'XX'))],
  }),
  keyed('json.mget', -3, READ, keyRange(1, -2, 'RO', 'access'), '1.0.0', {
    summary: 'Returns the values at one path of several documents.',
    args: [KEYS, PATH],
  }),
  keyed('json.mset', -4, GROW, {...allKeys('RW', 'access', 'update'), step: 3}, '2.6.0', {
    summary: 'Sets values in several documents.',
    args: [many(block('triple', KEY, PATH, VALUE))],
  }),
  keyed('json.merge', 4, GROW, EDITS_KEY, '2.6.0', {
    summary: 'Merges a patch into the values at a path. A null member deletes.',
    args: [KEY, PATH, VALUE],
  }),
  keyed('json.del', -2, WRITE, EDITS_KEY, '1.0.0', {
    summary: 'Deletes the values at a path, or the document.',
    args: [KEY, ANY_PATH],
  }),
  keyed('json.forget', -2, WRITE, EDITS_KEY, '1.0.0', {
    summary: 'The same as JSON.DEL.',
    args: [KEY, ANY_PATH],
  }),
  keyed('json.clear', -2, WRITE, EDITS_KEY, '2.0.0', {
    summary: 'Empties arrays and objects, and sets numbers to 0.',
    args: [KEY, ANY_PATH],
  }),
  keyed('json.type', -2, READ, READS_KEY, '1.0.0', {
    summary: 'Returns the types of the values at a path.',
    args: [KEY, ANY_PATH],
  }),
  keyed('json.toggle', 3, GROW, EDITS_KEY, '2.0.0', {
    summary: 'Turns true into false, and false into true.',
    args: [KEY, PATH],
  }),
  keyed('json.numincrby', 4, GROW, EDITS_KEY, '1.0.0', {
    summary: 'Adds to the numbers at a path.',
    args: [KEY, PATH, double('number')],
  }),
  keyed('json.nummultby', 4, GROW, EDITS_KEY, '1.0.0', {
    summary: 'Multiplies the numbers at a path.',
    args: [KEY, PATH, double('number')],
  }),
  keyed('json.strappend', -3, GROW, EDITS_KEY, '1.0.0', {
    summary: 'Appends a JSON string to the strings at a path.',
    args: [KEY, ANY_PATH, VALUE],
  }),
  keyed('json.strlen', -2, READ, READS_KEY, '1.0.0', {
    summary: 'Returns the lengths of the strings at a path, in bytes.',
    args: [KEY, ANY_PATH],
  }),
  keyed('json.arrappend', -4, GROW, EDITS_KEY, '1.0.0', {
    summary: 'Appends values to the arrays at a path.',
    args: [KEY, PATH, many(VALUE)],
  }),
  keyed('json.arrindex', -4, READ, READS_KEY, '1.0.0', {
    summary: 'Returns where the arrays at a path first have a value, or -1.',
    args: [KEY, PATH, VALUE, optional(block('range', integer('start'), optional(integer('stop'))))],
  }),
  keyed('json.arrinsert', -5, GROW, EDITS_KEY, '1.0.0', {
    summary: 'Inserts values before an index of the arrays at a path.',
    args: [KEY, PATH, integer('index'), many(VALUE)],
  }),
  keyed('json.arrlen', -2, READ, READS_KEY, '1.0.0', {
    summary: 'Returns the lengths of the arrays at a path.',
    args: [KEY, ANY_PATH],
  }),
  keyed('json.arrpop', -2, WRITE, EDITS_KEY, '1.0.0', {
    summary: 'Removes and returns an element of the arrays at a path, by default the last.',
    args: [KEY, optional(block('place', PATH, optional(integer('index'))))],
  }),
  keyed('json.arrtrim', 5, WRITE, EDITS_KEY, '1.0.0', {
    summary: 'Keeps only a range of the arrays at a path.',
    args: [KEY, PATH, integer('start'), integer('stop')],
  }),
  keyed('json.objkeys', -2, READ, READS_KEY, '1.0.0', {
    summary: 'Returns the names in the objects at a path.',
    args: [KEY, ANY_PATH],
  }),
  keyed('json.objlen', -2, READ, READS_KEY, '1.0.0', {
    summary: 'Counts the members of the objects at a path.',
    args: [KEY, ANY_PATH],
  }),
  keyed('json.resp', -2, READ, READS_KEY, '1.0.0', {
    summary: 'Returns the values at a path as nested replies.',
    args: [KEY, ANY_PATH],
  }),
]

export const JSON_DEBUG_SPEC = spec('json.debug', -2, [], '1.0.0', {
  summary: 'A container for commands that look at how a document is kept.',
  subcommands: [
    keyed('memory', -3, READ, keyRange(2, 2, 'RO', 'access'), '1.0.0', {
      summary: 'Returns the bytes that the values at a path take.',
      args: [KEY, ANY_PATH],
    }),
    spec('help', 2, [], '1.0.0', {summary: 'Shows the subcommands.', complexity: 'O(1)'}),
  ],
})
