/** The specs of the hash commands. The handlers are in hash-commands.ts and its neighbours. */
import {
  after,
  block,
  COUNT,
  double,
  EXPIRATION_KEEP,
  EXPIRATION_PERSIST,
  EXPIRE_CONDITION,
  GROW_FAST,
  integer,
  KEY,
  many,
  MATCH,
  oneKey,
  oneOf,
  optional,
  RANDOM,
  READ,
  READ_FAST,
  READS_KEY,
  specsOf,
  text,
  unixTime,
  UNORDERED,
  UPDATES_KEY,
  VALUE,
  WRITE_FAST,
} from '../shared/spec-builders.ts'
import type {ArgumentSpec, CommandSpec} from '../../execution/command/command.ts'

const {keyed} = specsOf('hash', {complexity: 'O(1)'})

const FIELD = text('field')
const FIELDS = many(text('field'))
const PAIRS = many(block('data', FIELD, VALUE))
const COUNTED_FIELDS = after('FIELDS', block('fields', integer('numfields'), FIELDS))
const COUNTED_PAIRS = after('FIELDS', block('fields', integer('numfields'), PAIRS))
const EACH_FIELD = 'O(N) where N is the number of fields given.'
const WHOLE_HASH = 'O(N) where N is the number of fields of the hash.'

function expireSpec(name: string, time: ArgumentSpec, summary: string): CommandSpec {
  const args = [KEY, time, EXPIRE_CONDITION, COUNTED_FIELDS]
  return keyed(name, -6, GROW_FAST, UPDATES_KEY, '7.4.0', {summary, complexity: EACH_FIELD, args})
}

function timeSpec(name: string, summary: string, tips: readonly string[]): CommandSpec {
  const details = {summary, complexity: EACH_FIELD, tips, args: [KEY, COUNTED_FIELDS]}
  return keyed(name, -5, READ_FAST, READS_KEY, '7.4.0', details)
}

const BASIC_SPECS: readonly CommandSpec[] = [
  keyed('hset', -4, GROW_FAST, UPDATES_KEY, '2.0.0', {
    summary: 'Sets fields of a hash.',
    complexity: EACH_FIELD,
    args: [KEY, PAIRS],
  }),
  keyed('hmset', -4, GROW_FAST, UPDATES_KEY, '2.0.0', {
    summary: 'Sets fields of a hash; the old form of HSET.',
    complexity: EACH_FIELD,
    args: [KEY, PAIRS],
  }),
  keyed('hsetnx', 4, GROW_FAST, oneKey('RW', 'insert'), '2.0.0', {
    summary: 'Sets a field of a hash if it does not exist.',
    args: [KEY, FIELD, VALUE],
  }),
  keyed('hget', 3, READ_FAST, READS_KEY, '2.0.0', {summary: 'Returns the value of a field.', args: [KEY, FIELD]}),
  keyed('hmget', -3, READ_FAST, READS_KEY, '2.0.0', {
    summary: 'Returns the values of several fields.',
    complexity: EACH_FIELD,
    args: [KEY, FIELDS],
  }),
  keyed('hdel', -3, WRITE_FAST, oneKey('RW', 'delete'), '2.0.0', {
    summary: 'Deletes fields; deleting the last one deletes the hash.',
    complexity: EACH_FIELD,
    args: [KEY, FIELDS],
  }),
  keyed('hlen', 2, READ_FAST, oneKey('RO'), '2.0.0', {summary: 'Counts the fields of a hash.', args: [KEY]}),
  keyed('hstrlen', 3, READ_FAST, oneKey('RO'), '3.2.0', {
    summary: 'Returns the length of the value of a field, in bytes.',
    args: [KEY, FIELD],
  }),
  keyed('hexists', 3, READ_FAST, oneKey('RO'), '2.0.0', {summary: 'Says whether a field exists.', args: [KEY, FIELD]}),
  keyed('hincrby', 4, GROW_FAST, oneKey('RW', 'access', 'update'), '2.0.0', {
    summary: 'Adds to the integer of a field.',
    args: [KEY, FIELD, integer('increment')],
  }),
  keyed('hincrbyfloat', 4, GROW_FAST, oneKey('RW', 'access', 'update'), '2.6.0', {
    summary: 'Adds to the decimal number of a field.',
    args: [KEY, FIELD, double('increment')],
  }),
]

const WALK_SPECS: readonly CommandSpec[] = [
  keyed('hgetall', 2, READ, READS_KEY, '2.0.0', {
    summary: 'Returns all fields and values of a hash.',
    complexity: WHOLE_HASH,
    tips: UNORDERED,
    args: [KEY],
  }),
  keyed('hkeys', 2, READ, READS_KEY, '2.0.0', {
    summary: 'Returns the names of all fields of a hash.',
    complexity: WHOLE_HASH,
    tips: UNORDERED,
    args: [KEY],
  }),
  keyed('hvals', 2, READ, READS_KEY, '2.0.0', {
    summary: 'Returns the values of all fields of a hash.',
    complexity: WHOLE_HASH,
    tips: UNORDERED,
    args: [KEY],
  }),
  keyed('hrandfield', -2, READ, READS_KEY, '6.2.0', {
    summary: 'Returns random fields of a hash.',
    complexity: 'O(N) where N is the number of fields given back.',
    tips: RANDOM,
    args: [KEY, optional(block('options', integer('count'), optional('WITHVALUES')))],
  }),
  keyed('hscan', -3, READ, READS_KEY, '2.8.0', {
    summary: 'Returns some fields of a hash and a cursor for the next call.',
    complexity: 'O(1) for every call; O(N) for a whole iteration over N fields.',
    tips: RANDOM,
    args: [KEY, integer('cursor'), MATCH, COUNT, optional('NOVALUES')],
  }),
]

const EXPIRY_SPECS: readonly CommandSpec[] = [
  expireSpec('hexpire', integer('seconds'), 'Makes fields expire in seconds.'),
  expireSpec('hpexpire', integer('milliseconds'), 'Makes fields expire in milliseconds.'),
  expireSpec('hexpireat', unixTime('unix-time-seconds'), 'Makes fields expire at a Unix time in seconds.'),
  expireSpec('hpexpireat', unixTime('unix-time-milliseconds'), 'Makes fields expire at a Unix time in milliseconds.'),
  timeSpec('httl', 'Returns the seconds until fields expire.', RANDOM),
  timeSpec('hpttl', 'Returns the milliseconds until fields expire.', RANDOM),
  timeSpec('hexpiretime', 'Returns the Unix times in seconds at which fields expire.', []),
  timeSpec('hpexpiretime', 'Returns the Unix times in milliseconds at which fields expire.', []),
  keyed('hpersist', -5, WRITE_FAST, UPDATES_KEY, '7.4.0', {
    summary: 'Removes the expiry of fields.',
    complexity: EACH_FIELD,
    args: [KEY, COUNTED_FIELDS],
  }),
  keyed('hgetex', -5, WRITE_FAST, oneKey('RW', 'access', 'update'), '8.0.0', {
    summary: 'Returns the values of fields and sets or removes their expiry.',
    complexity: EACH_FIELD,
    args: [KEY, EXPIRATION_PERSIST, COUNTED_FIELDS],
  }),
  keyed('hsetex', -6, GROW_FAST, UPDATES_KEY, '8.0.0', {
    summary: 'Sets fields, with their expiry, all or none.',
    complexity: EACH_FIELD,
    args: [
      KEY,
      optional(oneOf('key-condition', 'NX', 'XX')),
      optional(oneOf('condition', 'FNX', 'FXX')),
      EXPIRATION_KEEP,
      COUNTED_PAIRS,
    ],
  }),
  keyed('hgetdel', -5, WRITE_FAST, oneKey('RW', 'access', 'delete'), '8.0.0', {
    summary: 'Returns the values of fields and deletes them.',
    complexity: EACH_FIELD,
    args: [KEY, COUNTED_FIELDS],
  }),
]

export const HASH_SPECS: readonly CommandSpec[] = [...BASIC_SPECS, ...WALK_SPECS, ...EXPIRY_SPECS]
