/** The specs of the commands that work on keys of any type. The handlers are in key.ts and its neighbours. */
import {
  allKeys,
  ANY_STATE,
  COUNT,
  EXPIRE_CONDITION,
  FLUSH_TYPE,
  GROW,
  integer,
  key,
  KEY,
  keyRange,
  KEYS,
  MATCH,
  oneKey,
  optional,
  pattern,
  RANDOM,
  READ,
  READ_FAST,
  READS_KEY,
  specsOf,
  text,
  twoKeys,
  unixTime,
  UPDATES_KEY,
  WRITE,
  WRITE_FAST,
} from '../shared/spec-builders.ts'
import type {ArgumentSpec, CommandFlag, CommandSpec} from '../../execution/command/command.ts'

const {spec, keyed} = specsOf('generic')

const NEW_KEY = key('newkey')
const REPLACE = optional('REPLACE')
const SUM_OF_SHARDS = ['request_policy:multi_shard', 'response_policy:agg_sum']
const ALL_SHARDS_SUCCEED = ['request_policy:all_shards', 'response_policy:all_succeeded']
const EACH_KEY = 'O(N) where N is the number of keys.'

function expireSpec(name: string, since: string, time: ArgumentSpec, summary: string): CommandSpec {
  return keyed(name, -3, WRITE_FAST, UPDATES_KEY, since, {
    summary,
    complexity: 'O(1)',
    args: [KEY, time, EXPIRE_CONDITION],
  })
}

function timeSpec(name: string, since: string, summary: string, tips: readonly string[]): CommandSpec {
  return keyed(name, 2, READ_FAST, READS_KEY, since, {summary, complexity: 'O(1)', tips, args: [KEY]})
}

function countSpec(name: string, since: string, flags: readonly CommandFlag[], summary: string): CommandSpec {
  return keyed(name, -2, flags, flags.includes('write') ? allKeys('RM', 'delete') : allKeys('RO'), since, {
    summary,
    complexity: EACH_KEY,
    tips: SUM_OF_SHARDS,
    args: [KEYS],
  })
}

function objectSpec(name: string, since: string, summary: string): CommandSpec {
  return keyed(name, 3, READ, keyRange(2, 2, 'RO'), since, {summary, complexity: 'O(1)', tips: RANDOM, args: [KEY]})
}

function flushSpec(name: string, summary: string): CommandSpec {
  return spec(name, -1, WRITE, '1.0.0', {
    summary,
    group: 'server',
    complexity: 'O(1) for each bucket; the keys are freed afterwards, in steps.',
    tips: ALL_SHARDS_SUCCEED,
    args: [FLUSH_TYPE],
  })
}

export const OBJECT_SPECS: readonly CommandSpec[] = [
  objectSpec('encoding', '2.2.3', 'Says how the value of a key is kept.'),
  objectSpec('freq', '4.0.0', 'Returns the access frequency of a key, under an LFU eviction policy.'),
  objectSpec('idletime', '2.2.3', 'Returns the seconds since a key was last used.'),
  objectSpec('refcount', '2.2.3', 'Returns the number of references to the value of a key.'),
  spec('help', 2, ANY_STATE, '6.2.0', {summary: 'Returns helpful text about the subcommands.', complexity: 'O(1)'}),
]

export const KEY_SPECS: readonly CommandSpec[] = [
  countSpec('del', '1.0.0', WRITE, 'Deletes keys.'),
  countSpec('unlink', '4.0.0', WRITE_FAST, 'Deletes keys; what they held is freed afterwards.'),
  countSpec('exists', '1.0.0', READ_FAST, 'Counts which of the keys exist.'),
  countSpec('touch', '3.2.1', READ_FAST, 'Counts which of the keys exist and marks them as used.'),
  expireSpec('expire', '1.0.0', integer('seconds'), 'Makes a key expire in seconds.'),
  expireSpec('pexpire', '2.6.0', integer('milliseconds'), 'Makes a key expire in milliseconds.'),
  expireSpec('expireat', '1.2.0', unixTime('unix-time-seconds'), 'Makes a key expire at a Unix time in seconds.'),
  expireSpec(
    'pexpireat',
    '2.6.0',
    unixTime('unix-time-milliseconds'),
    'Makes a key expire at a Unix time in milliseconds.',
  ),
  timeSpec('ttl', '1.0.0', 'Returns the seconds until a key expires.', RANDOM),
  timeSpec('pttl', '2.6.0', 'Returns the milliseconds until a key expires.', RANDOM),
  timeSpec('expiretime', '7.0.0', 'Returns the Unix time in seconds at which a key expires.', []),
  timeSpec('pexpiretime', '7.0.0', 'Returns the Unix time in milliseconds at which a key expires.', []),
  keyed('persist', 2, WRITE_FAST, UPDATES_KEY, '2.2.0', {
    summary: 'Removes the expiry of a key.',
    complexity: 'O(1)',
    args: [KEY],
  }),
  keyed('type', 2, READ_FAST, oneKey('RO'), '1.0.0', {
    summary: 'Says what type the value of a key has.',
    complexity: 'O(1)',
    args: [KEY],
  }),
  keyed('rename', 3, WRITE, twoKeys(['RW', 'access', 'delete'], ['OW', 'update']), '1.0.0', {
    summary: 'Renames a key, replacing any key of the new name.',
    complexity: 'O(1), and O(N) for a hash of N fields that is replicated.',
    args: [KEY, NEW_KEY],
  }),
  keyed('renamenx', 3, WRITE_FAST, twoKeys(['RW', 'access', 'delete'], ['OW', 'insert']), '1.0.0', {
    summary: 'Renames a key, unless the new name exists.',
    complexity: 'O(1), and O(N) for a hash of N fields that is replicated.',
    args: [KEY, NEW_KEY],
  }),
  keyed('copy', -3, GROW, twoKeys(['RO', 'access'], ['OW', 'update']), '6.2.0', {
    summary: 'Copies the value and expiry of a key to another key.',
    complexity: 'O(N) for a hash of N fields, O(1) for a string.',
    args: [key('source'), key('destination'), optional(integer('destination-db', 'DB')), REPLACE],
  }),
  spec('keys', 2, READ, '1.0.0', {
    summary: 'Returns all names of keys that match a pattern.',
    complexity: 'O(N) where N is the number of keys on the node.',
    tips: ['request_policy:all_shards', 'nondeterministic_output_order'],
    args: [pattern('pattern')],
  }),
  spec('scan', -2, READ, '2.8.0', {
    summary: 'Returns some names of keys and a cursor for the next call.',
    complexity: 'O(1) for every call; O(N) for a whole iteration over N keys.',
    tips: ['nondeterministic_output', 'request_policy:special'],
    args: [integer('cursor'), MATCH, COUNT, optional(text('type', 'TYPE'))],
  }),
  spec('randomkey', 1, READ, '1.0.0', {
    summary: 'Returns the name of a random key.',
    complexity: 'O(1)',
    tips: ['request_policy:all_shards', 'nondeterministic_output'],
  }),
  spec('dbsize', 1, READ_FAST, '1.0.0', {
    summary: 'Counts the keys of the node.',
    group: 'server',
    complexity: 'O(1)',
    tips: ['request_policy:all_shards', 'response_policy:agg_sum'],
  }),
  flushSpec('flushall', 'Deletes all keys of the node; on the standalone port, of all databases.'),
  flushSpec(
    'flushdb',
    'Deletes the keys of the selected database; on the cluster port, those of database 0 on the node.',
  ),
]
