/** The specs of the commands on sets. The handlers are in set-commands.ts and its neighbours. */
import {
  after,
  allKeys,
  block,
  COUNT,
  countedKeys,
  EXPIRATION_KEEP,
  EXPIRE_CONDITION,
  GROW,
  GROW_FAST,
  integer,
  key,
  KEY,
  KEYS,
  many,
  MATCH,
  MEMBER,
  NUMKEYS,
  oneKey,
  oneOf,
  optional,
  RANDOM,
  READ,
  READ_FAST,
  READS_KEY,
  specsOf,
  twoKeys,
  unixTime,
  UNORDERED,
  UPDATES_KEY,
  WRITE_FAST,
} from '../shared/spec-builders.ts'
import type {ArgumentSpec, CommandSpec, KeySpec} from '../../execution/command/command.ts'

const MEMBERS = many(MEMBER)
const BARE_COUNT = optional(integer('count'))
const DESTINATION = key('destination')

const EACH_MEMBER = 'O(N) where N is the number of members given.'
const WHOLE_SET = 'O(N) where N is the number of members of the set.'
const ALL_SETS = 'O(N) where N is the number of members of all sets.'
const SMALLEST = 'O(N*M) where N is the number of members of the smallest set and M the number of sets.'

const {keyed} = specsOf('set', {complexity: 'O(1)'})

const ALL_KEYS = allKeys('RO', 'access')
const STORED_KEYS: KeySpec = {...ALL_KEYS, flagsOfEach: [['OW', 'update']]}

const SINGLE_SPECS: readonly CommandSpec[] = [
  keyed('sadd', -3, GROW_FAST, oneKey('RW', 'insert'), '1.0.0', {
    summary: 'Adds members to a set.',
    complexity: EACH_MEMBER,
    args: [KEY, MEMBERS],
  }),
  keyed('srem', -3, WRITE_FAST, oneKey('RW', 'delete'), '1.0.0', {
    summary: 'Removes members; the set goes with its last one.',
    complexity: EACH_MEMBER,
    args: [KEY, MEMBERS],
  }),
  keyed('sismember', 3, READ_FAST, oneKey('RO'), '1.0.0', {
    summary: 'Says whether a set has a member.',
    args: [KEY, MEMBER],
  }),
  keyed('smismember', -3, READ_FAST, READS_KEY, '6.2.0', {
    summary: 'Says which of these members a set has.',
    complexity: EACH_MEMBER,
    args: [KEY, MEMBERS],
  }),
  keyed('scard', 2, READ_FAST, oneKey('RO'), '1.0.0', {summary: 'Counts the members of a set.', args: [KEY]}),
  keyed('smembers', 2, READ, READS_KEY, '1.0.0', {
    summary: 'Returns all members of a set.',
    complexity: WHOLE_SET,
    tips: UNORDERED,
    args: [KEY],
  }),
  keyed('spop', -2, WRITE_FAST, oneKey('RW', 'access', 'delete'), '1.0.0', {
    summary: 'Returns random members of a set and removes them.',
    complexity: 'O(N) where N is the count; of more than 1,000, the number of members.',
    tips: RANDOM,
    args: [KEY, BARE_COUNT],
  }),
  keyed('srandmember', -2, READ, READS_KEY, '1.0.0', {
    summary: 'Returns random members of a set; with a negative count some may come more than once.',
    complexity: 'O(N) where N is the count.',
    tips: RANDOM,
    args: [KEY, BARE_COUNT],
  }),
  keyed('smove', 4, WRITE_FAST, twoKeys(['RW', 'access', 'delete'], ['RW', 'insert']), '1.0.0', {
    summary: 'Moves a member from one set to another.',
    args: [key('source'), DESTINATION, MEMBER],
  }),
  keyed('sscan', -3, READ, READS_KEY, '2.8.0', {
    summary: 'Iterates over the members of a set, some with each call.',
    complexity: 'O(1) for each call, O(N) for all N members.',
    tips: RANDOM,
    args: [KEY, integer('cursor'), MATCH, COUNT],
  }),
]

const SEVERAL_SPECS: readonly CommandSpec[] = [
  keyed('sunion', -2, READ, ALL_KEYS, '1.0.0', {
    summary: 'Returns what is in any of the sets.',
    complexity: ALL_SETS,
    tips: UNORDERED,
    args: [KEYS],
  }),
  keyed('sinter', -2, READ, ALL_KEYS, '1.0.0', {
    summary: 'Returns what is in all of the sets.',
    complexity: SMALLEST,
    tips: UNORDERED,
    args: [KEYS],
  }),
  keyed('sdiff', -2, READ, ALL_KEYS, '1.0.0', {
    summary: 'Returns what is in the first set and in no other.',
    complexity: ALL_SETS,
    tips: UNORDERED,
    args: [KEYS],
  }),
  keyed('sunionstore', -3, GROW, STORED_KEYS, '1.0.0', {
    summary: 'Stores the union of sets.',
    complexity: ALL_SETS,
    args: [DESTINATION, KEYS],
  }),
  keyed('sinterstore', -3, GROW, STORED_KEYS, '1.0.0', {
    summary: 'Stores the intersection of sets.',
    complexity: SMALLEST,
    args: [DESTINATION, KEYS],
  }),
  keyed('sdiffstore', -3, GROW, STORED_KEYS, '1.0.0', {
    summary: 'Stores the difference between the first set and the others.',
    complexity: ALL_SETS,
    args: [DESTINATION, KEYS],
  }),
  keyed('sintercard', -3, ['readonly', 'movablekeys'], countedKeys(1, 'RO', 'access'), '7.0.0', {
    summary: 'Counts what is in all of the sets, up to a limit.',
    complexity: SMALLEST,
    args: [NUMKEYS, KEYS, optional(integer('limit', 'LIMIT'))],
  }),
  keyed('sunioncard', -3, ['readonly', 'movablekeys'], countedKeys(1, 'RO', 'access'), '8.10.0', {
    summary: 'Counts what is in any of the sets, up to a limit.',
    complexity: ALL_SETS,
    args: [NUMKEYS, KEYS, optional('APPROX'), optional(integer('limit', 'LIMIT'))],
  }),
  keyed('sdiffcard', -3, ['readonly', 'movablekeys'], countedKeys(1, 'RO', 'access'), '8.10.0', {
    summary: 'Counts what is in the first set and in no other, up to a limit.',
    complexity: ALL_SETS,
    args: [NUMKEYS, KEYS, optional(integer('limit', 'LIMIT'))],
  }),
]

const COUNTED_MEMBERS = after('MEMBERS', block('members', integer('nummembers'), MEMBERS))

function expireSpec(name: string, time: ArgumentSpec, summary: string): CommandSpec {
  const args = [KEY, time, EXPIRE_CONDITION, COUNTED_MEMBERS]
  return keyed(name, -6, WRITE_FAST, UPDATES_KEY, '8.12.0', {summary, complexity: EACH_MEMBER, args})
}

function timeSpec(name: string, summary: string, tips: readonly string[] = []): CommandSpec {
  const details = {summary, complexity: EACH_MEMBER, tips, args: [KEY, COUNTED_MEMBERS]}
  return keyed(name, -5, READ_FAST, READS_KEY, '8.12.0', details)
}

const EXPIRY_SPECS: readonly CommandSpec[] = [
  keyed('saddex', -5, GROW_FAST, UPDATES_KEY, '8.12.0', {
    summary: 'Adds members to a set, and sets when they expire.',
    complexity: EACH_MEMBER,
    args: [KEY, optional(oneOf('condition', 'MNX', 'MXX')), EXPIRATION_KEEP, COUNTED_MEMBERS],
  }),
  expireSpec('sexpire', integer('seconds'), 'Lets members expire after some seconds.'),
  expireSpec('spexpire', integer('milliseconds'), 'Lets members expire after some milliseconds.'),
  expireSpec('sexpireat', unixTime('unix-time-seconds'), 'Lets members expire at a time in seconds.'),
  expireSpec('spexpireat', unixTime('unix-time-milliseconds'), 'Lets members expire at a time in milliseconds.'),
  keyed('spersist', -5, WRITE_FAST, UPDATES_KEY, '8.12.0', {
    summary: 'Removes the expiry of members.',
    complexity: EACH_MEMBER,
    args: [KEY, COUNTED_MEMBERS],
  }),
  timeSpec('sttl', 'Returns the seconds until members expire.', RANDOM),
  timeSpec('spttl', 'Returns the milliseconds until members expire.', RANDOM),
  timeSpec('sexpiretime', 'Returns when members expire, in seconds.'),
  timeSpec('spexpiretime', 'Returns when members expire, in milliseconds.'),
]

export const SET_SPECS: readonly CommandSpec[] = [...SINGLE_SPECS, ...SEVERAL_SPECS, ...EXPIRY_SPECS]
