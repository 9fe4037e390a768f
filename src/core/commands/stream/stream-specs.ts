/** The specs of the commands on streams. The handlers are in stream-commands.ts. */
import {
  after,
  allKeys,
  ANY_STATE,
  block,
  COUNT,
  GROW,
  GROW_FAST,
  integer,
  KEY,
  keyRange,
  KEYS,
  many,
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
  UPDATES_KEY,
  VALUE,
  word,
  WRITE,
  WRITE_FAST,
} from '../shared/spec-builders.ts'
import type {ArgumentSpec, CommandFlag, CommandSpec, KeyFlag} from '../../execution/command/command.ts'

const GROUP = text('group')
const CONSUMER = text('consumer')
const ID = text('id')
const IDS = many(text('id'))
const START = text('start')
const END = text('end')
const READ_LIMITS = [optional(integer('maxcount', 'MAXCOUNT')), optional(integer('maxsize', 'MAXSIZE'))]
const BLOCK = optional(integer('milliseconds', 'BLOCK'))
const MIN_IDLE = text('min-idle-time')
const JUSTID = optional('JUSTID')
const ENTRIES_READ = optional(integer('entries-read', 'ENTRIESREAD'))

const TRIM = block(
  'trim',
  oneOf('strategy', 'MAXLEN', 'MINID'),
  optional(oneOf('operator', word('=', 'equal'), word('~', 'approximately'))),
  text('threshold'),
  optional(integer('count', 'LIMIT')),
)
const NEW_ID = oneOf('id-selector', word('*', 'auto-id'), ID)
const GROUP_ID = oneOf('id-selector', ID, word('$', 'new-id'))
const REFERENCES = optional(oneOf('condition', 'KEEPREF', 'DELREF', 'ACKED'))
const COUNTED_IDS = after('IDS', block('ids', integer('numids'), IDS))
const FIELDS = many(block('data', text('field'), VALUE))
const GROUP_KEYS = {...keyRange(4, -1, 'RO', 'access'), after: 'STREAMS', operands: new Map([['GROUP', 2]])}
const STREAMS = after('STREAMS', block('streams', KEYS, IDS))

const EACH = 'O(log(N)) for each entry, where N is the number of entries of the stream.'
const RANGE = 'O(log(N)+M) where M is the number of entries given.'

const {spec, keyed} = specsOf('stream', {complexity: EACH})

/** The spec of a subcommand, whose key follows its name. */
function sub(
  name: string,
  arity: number,
  flags: readonly CommandFlag[],
  keys: readonly KeyFlag[],
  since: string,
  summary: string,
  args: readonly ArgumentSpec[],
  more: Pick<CommandSpec, 'tips'> = {},
): CommandSpec {
  return keyed(name, arity, flags, keyRange(2, 2, ...keys), since, {
    summary,
    complexity: 'O(1)',
    ...more,
    args: [KEY, ...args],
  })
}

function help(): CommandSpec {
  return spec('help', 2, ANY_STATE, '5.0.0', {
    summary: 'Returns helpful text about the subcommands.',
    complexity: 'O(1)',
  })
}

export const XGROUP_SPEC = spec('xgroup', -2, [], '5.0.0', {
  summary: 'A container for commands on consumer groups.',
  complexity: 'Depends on subcommand.',
  subcommands: [
    sub('create', -5, GROW, ['RW', 'insert'], '5.0.0', 'Creates a consumer group.', [
      GROUP,
      GROUP_ID,
      optional('MKSTREAM'),
      ENTRIES_READ,
    ]),
    sub('createconsumer', 5, GROW, ['RW', 'insert'], '6.2.0', 'Creates a consumer in a group.', [GROUP, CONSUMER]),
    sub('delconsumer', 5, WRITE, ['RW', 'delete'], '5.0.0', 'Deletes a consumer, with all that is pending of it.', [
      GROUP,
      CONSUMER,
    ]),
    sub('destroy', 4, WRITE, ['RW', 'delete'], '5.0.0', 'Deletes a consumer group.', [GROUP]),
    sub('setid', -5, WRITE, ['RW', 'update'], '5.0.0', 'Sets the last entry that a group was given.', [
      GROUP,
      GROUP_ID,
      ENTRIES_READ,
    ]),
    help(),
  ],
})

export const XINFO_SPEC = spec('xinfo', -2, [], '5.0.0', {
  summary: 'A container for commands that describe streams.',
  complexity: 'Depends on subcommand.',
  subcommands: [
    sub('consumers', 4, READ, ['RO', 'access'], '5.0.0', 'Describes the consumers of a group.', [GROUP], {
      tips: RANDOM,
    }),
    sub('groups', 3, READ, ['RO', 'access'], '5.0.0', 'Describes the consumer groups of a stream.', []),
    sub('stream', -3, READ, ['RO', 'access'], '5.0.0', 'Describes a stream.', [
      optional(block('full-block', 'FULL', COUNT)),
    ]),
    help(),
  ],
})

export const STREAM_SPECS: readonly CommandSpec[] = [
  keyed('xack', -4, WRITE_FAST, UPDATES_KEY, '5.0.0', {
    summary: 'Acknowledges entries: they are pending no more.',
    args: [KEY, GROUP, IDS],
  }),
  keyed('xackdel', -6, WRITE_FAST, oneKey('RW', 'delete'), '8.2.0', {
    summary: 'Acknowledges entries and deletes them.',
    args: [KEY, GROUP, REFERENCES, COUNTED_IDS],
  }),
  keyed('xnack', -7, WRITE_FAST, UPDATES_KEY, '8.8.0', {
    summary: 'Gives pending entries back, so that any consumer can claim them at once.',
    args: [
      KEY,
      GROUP,
      oneOf('mode', 'SILENT', 'FAIL', 'FATAL'),
      COUNTED_IDS,
      optional(integer('count', 'RETRYCOUNT')),
      optional('FORCE'),
    ],
  }),
  keyed('xadd', -5, GROW_FAST, UPDATES_KEY, '5.0.0', {
    summary: 'Appends an entry to a stream.',
    tips: RANDOM,
    complexity: 'O(1) for the entry, O(N) for N entries that are trimmed.',
    args: [KEY, optional('NOMKSTREAM'), REFERENCES, optional(TRIM), NEW_ID, FIELDS],
  }),
  keyed('xautoclaim', -6, WRITE_FAST, oneKey('RW', 'delete'), '6.2.0', {
    summary: 'Transfers entries that have been pending for long to a consumer.',
    tips: RANDOM,
    args: [KEY, GROUP, CONSUMER, MIN_IDLE, START, COUNT, JUSTID],
  }),
  keyed('xclaim', -6, WRITE_FAST, UPDATES_KEY, '5.0.0', {
    summary: 'Transfers pending entries to a consumer.',
    tips: RANDOM,
    args: [
      KEY,
      GROUP,
      CONSUMER,
      MIN_IDLE,
      IDS,
      optional(integer('ms', 'IDLE')),
      optional(unixTime('unix-time-milliseconds', 'TIME')),
      optional(integer('count', 'RETRYCOUNT')),
      optional('FORCE'),
      JUSTID,
      optional(text('lastid', 'LASTID')),
    ],
  }),
  keyed('xdel', -3, WRITE_FAST, oneKey('RW', 'delete'), '5.0.0', {summary: 'Deletes entries.', args: [KEY, IDS]}),
  keyed('xdelex', -5, WRITE_FAST, oneKey('RW', 'delete'), '8.2.0', {
    summary: 'Deletes entries, with a choice of what happens to pending ones.',
    args: [KEY, REFERENCES, COUNTED_IDS],
  }),
  keyed('xlen', 2, READ_FAST, oneKey('RO'), '5.0.0', {
    summary: 'Returns the number of entries.',
    complexity: 'O(1)',
    args: [KEY],
  }),
  keyed('xpending', -3, READ, READS_KEY, '5.0.0', {
    summary: 'Lists entries that were delivered to consumers and not acknowledged.',
    tips: RANDOM,
    complexity: RANGE,
    args: [
      KEY,
      GROUP,
      optional(
        block('filters', optional(integer('min-idle-time', 'IDLE')), START, END, integer('count'), optional(CONSUMER)),
      ),
    ],
  }),
  keyed('xrange', -4, READ, READS_KEY, '5.0.0', {
    summary: 'Returns the entries between two ids.',
    complexity: RANGE,
    args: [KEY, START, END, COUNT],
  }),
  keyed('xread', -4, ['readonly', 'blocking', 'movablekeys'], {...allKeys('RO', 'access'), after: 'STREAMS'}, '5.0.0', {
    summary: 'Returns the entries after an id, from one or more streams; can block.',
    complexity: RANGE,
    args: [COUNT, ...READ_LIMITS, BLOCK, STREAMS],
  }),
  keyed('xreadgroup', -7, ['write', 'blocking', 'movablekeys'], GROUP_KEYS, '5.0.0', {
    summary: 'Delivers new or pending entries to a consumer of a group; can block.',
    complexity: RANGE,
    args: [
      after('GROUP', block('group-block', GROUP, CONSUMER)),
      COUNT,
      ...READ_LIMITS,
      BLOCK,
      optional(integer('min-idle-time', 'CLAIM')),
      optional('NOACK'),
      STREAMS,
    ],
  }),
  keyed('xrevrange', -4, READ, READS_KEY, '5.0.0', {
    summary: 'Returns the entries between two ids, the last one first.',
    args: [KEY, END, START, COUNT],
  }),
  keyed('xsetid', -3, GROW_FAST, UPDATES_KEY, '5.0.0', {
    summary: 'Sets the last id of a stream.',
    complexity: 'O(1)',
    args: [
      KEY,
      text('last-id'),
      optional(integer('entries-added', 'ENTRIESADDED')),
      optional(text('max-deleted-id', 'MAXDELETEDID')),
    ],
  }),
  keyed('xtrim', -4, WRITE, oneKey('RW', 'delete'), '5.0.0', {
    summary: 'Deletes the first entries of a stream.',
    complexity: 'O(N) where N is the number of entries that go.',
    args: [KEY, TRIM, REFERENCES],
  }),
]
