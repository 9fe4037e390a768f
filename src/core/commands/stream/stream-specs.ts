/** The specs of the commands on streams. The handlers are in stream-commands.ts. */
import type {ArgumentSpec, CommandFlag, CommandSpec, KeyFlag, KeySpec} from '../../execution/command/command.ts'

/** Below it other nodes know no records of streams. */
const LEVEL = 5

const KEY: ArgumentSpec = {name: 'key', type: 'key'}
const GROUP: ArgumentSpec = {name: 'group', type: 'string'}
const CONSUMER: ArgumentSpec = {name: 'consumer', type: 'string'}
const ID: ArgumentSpec = {name: 'id', type: 'string'}
const IDS: ArgumentSpec = {name: 'id', type: 'string', multiple: true}
const START: ArgumentSpec = {name: 'start', type: 'string'}
const END: ArgumentSpec = {name: 'end', type: 'string'}
const COUNT: ArgumentSpec = {name: 'count', type: 'integer', token: 'COUNT', optional: true}
const BLOCK: ArgumentSpec = {name: 'milliseconds', type: 'integer', token: 'BLOCK', optional: true}
const MIN_IDLE: ArgumentSpec = {name: 'min-idle-time', type: 'string'}
const JUSTID = flag('JUSTID')
const ENTRIES_READ: ArgumentSpec = {name: 'entries-read', type: 'integer', token: 'ENTRIESREAD', optional: true}

function flag(token: string): ArgumentSpec {
  return {name: token.toLowerCase(), type: 'pure-token', token, optional: true}
}

function oneOf(name: string, args: readonly ArgumentSpec[], isOptional = false): ArgumentSpec {
  return {name, type: 'oneof', args, ...(isOptional ? {optional: true} : {})}
}

function trim(isOptional: boolean): ArgumentSpec {
  const args: readonly ArgumentSpec[] = [
    oneOf('strategy', [
      {name: 'maxlen', type: 'pure-token', token: 'MAXLEN'},
      {name: 'minid', type: 'pure-token', token: 'MINID'},
    ]),
    oneOf(
      'operator',
      [
        {name: 'equal', type: 'pure-token', token: '='},
        {name: 'approximately', type: 'pure-token', token: '~'},
      ],
      true,
    ),
    {name: 'threshold', type: 'string'},
    {name: 'count', type: 'integer', token: 'LIMIT', optional: true},
  ]
  return {name: 'trim', type: 'block', args, ...(isOptional ? {optional: true} : {})}
}

const NEW_ID = oneOf('id-selector', [{name: 'auto-id', type: 'pure-token', token: '*'}, ID])
const GROUP_ID = oneOf('id-selector', [ID, {name: 'new-id', type: 'pure-token', token: '$'}])
const REFERENCES = oneOf(
  'condition',
  ['KEEPREF', 'DELREF', 'ACKED'].map((token) => ({name: token.toLowerCase(), type: 'pure-token', token})),
  true,
)
const COUNTED_IDS: ArgumentSpec = {
  name: 'ids',
  type: 'block',
  token: 'IDS',
  args: [{name: 'numids', type: 'integer'}, IDS],
}
const FIELDS: ArgumentSpec = {
  name: 'data',
  type: 'block',
  multiple: true,
  args: [
    {name: 'field', type: 'string'},
    {name: 'value', type: 'string'},
  ],
}
const STREAMS: ArgumentSpec = {
  name: 'streams',
  type: 'block',
  token: 'STREAMS',
  args: [{...KEY, multiple: true}, IDS],
}

const READ: readonly CommandFlag[] = ['readonly']
const READ_FAST: readonly CommandFlag[] = ['readonly', 'fast']
const WRITE: readonly CommandFlag[] = ['write']
const WRITE_FAST: readonly CommandFlag[] = ['write', 'fast']
const GROW: readonly CommandFlag[] = ['write', 'denyoom']
const GROW_FAST: readonly CommandFlag[] = ['write', 'denyoom', 'fast']

const ACCESS: readonly KeyFlag[] = ['RO', 'access']
const UPDATE: readonly KeyFlag[] = ['RW', 'update']
const INSERT: readonly KeyFlag[] = ['RW', 'insert']
const DELETE: readonly KeyFlag[] = ['RW', 'delete']

const BY_TIME = ['nondeterministic_output'] as const
const EACH = 'O(log(N)) for each entry, where N is the number of entries of the stream.'
const RANGE = 'O(log(N)+M) where M is the number of entries given.'

interface More {
  readonly tips?: readonly string[]
  readonly complexity?: string
}

function spec(
  name: string,
  arity: number,
  flags: readonly CommandFlag[],
  keys: readonly KeyFlag[] | KeySpec,
  since: string,
  summary: string,
  args: readonly ArgumentSpec[],
  {tips, complexity = EACH}: More = {},
): CommandSpec {
  return {
    name,
    arity,
    flags,
    keys: 'first' in keys ? keys : {first: 1, last: 1, step: 1, flags: keys},
    group: 'stream',
    since,
    ...(flags.includes('write') ? {level: LEVEL} : {}),
    summary,
    complexity,
    ...(tips ? {tips} : {}),
    args,
  }
}

/** Of a container: its key stands behind the subcommand. */
function sub(
  name: string,
  arity: number,
  flags: readonly CommandFlag[],
  keys: readonly KeyFlag[],
  since: string,
  summary: string,
  args: readonly ArgumentSpec[],
  more: More = {complexity: 'O(1)'},
): CommandSpec {
  return spec(name, arity, flags, {first: 2, last: 2, step: 1, flags: keys}, since, summary, [KEY, ...args], more)
}

function help(): CommandSpec {
  return {
    name: 'help',
    arity: 2,
    flags: ['loading', 'stale'],
    group: 'stream',
    since: '5.0.0',
    complexity: 'O(1)',
    summary: 'Returns helpful text about the subcommands.',
  }
}

export const XGROUP_SPEC: CommandSpec = {
  name: 'xgroup',
  arity: -2,
  flags: [],
  group: 'stream',
  since: '5.0.0',
  complexity: 'Depends on subcommand.',
  summary: 'A container for commands on consumer groups.',
  subcommands: [
    sub('create', -5, GROW, INSERT, '5.0.0', 'Creates a consumer group.', [
      GROUP,
      GROUP_ID,
      flag('MKSTREAM'),
      ENTRIES_READ,
    ]),
    sub('createconsumer', 5, GROW, INSERT, '6.2.0', 'Creates a consumer in a group.', [GROUP, CONSUMER]),
    sub('delconsumer', 5, WRITE, DELETE, '5.0.0', 'Deletes a consumer, with all that is pending of it.', [
      GROUP,
      CONSUMER,
    ]),
    sub('destroy', 4, WRITE, DELETE, '5.0.0', 'Deletes a consumer group.', [GROUP]),
    sub('setid', -5, WRITE, UPDATE, '5.0.0', 'Sets the last entry that a group was given.', [
      GROUP,
      GROUP_ID,
      ENTRIES_READ,
    ]),
    help(),
  ],
}

export const XINFO_SPEC: CommandSpec = {
  name: 'xinfo',
  arity: -2,
  flags: [],
  group: 'stream',
  since: '5.0.0',
  complexity: 'Depends on subcommand.',
  summary: 'A container for commands that tell of streams.',
  subcommands: [
    sub('consumers', 4, READ, ACCESS, '5.0.0', 'Describes the consumers of a group.', [GROUP], {
      tips: BY_TIME,
      complexity: 'O(1)',
    }),
    sub('groups', 3, READ, ACCESS, '5.0.0', 'Describes the consumer groups of a stream.', []),
    sub('stream', -3, READ, ACCESS, '5.0.0', 'Describes a stream.', [
      {
        name: 'full-block',
        type: 'block',
        optional: true,
        args: [{name: 'full', type: 'pure-token', token: 'FULL'}, COUNT],
      },
    ]),
    help(),
  ],
}

export const STREAM_SPECS: readonly CommandSpec[] = [
  spec('xack', -4, WRITE_FAST, UPDATE, '5.0.0', 'Acknowledges entries: they are pending no more.', [KEY, GROUP, IDS]),
  spec('xackdel', -6, WRITE_FAST, DELETE, '8.2.0', 'Acknowledges entries and deletes them.', [
    KEY,
    GROUP,
    REFERENCES,
    COUNTED_IDS,
  ]),
  spec(
    'xadd',
    -5,
    GROW_FAST,
    UPDATE,
    '5.0.0',
    'Appends an entry to a stream.',
    [KEY, flag('NOMKSTREAM'), REFERENCES, trim(true), NEW_ID, FIELDS],
    {tips: BY_TIME, complexity: 'O(1) for the entry, O(N) for N entries that are trimmed.'},
  ),
  spec(
    'xautoclaim',
    -6,
    WRITE_FAST,
    ['RW', 'delete'],
    '6.2.0',
    'Transfers entries that have been pending for long to a consumer.',
    [KEY, GROUP, CONSUMER, MIN_IDLE, START, COUNT, JUSTID],
    {tips: BY_TIME},
  ),
  spec(
    'xclaim',
    -6,
    WRITE_FAST,
    UPDATE,
    '5.0.0',
    'Transfers pending entries to a consumer.',
    [
      KEY,
      GROUP,
      CONSUMER,
      MIN_IDLE,
      IDS,
      {name: 'ms', type: 'integer', token: 'IDLE', optional: true},
      {name: 'unix-time-milliseconds', type: 'unix-time', token: 'TIME', optional: true},
      {name: 'count', type: 'integer', token: 'RETRYCOUNT', optional: true},
      flag('FORCE'),
      JUSTID,
      {name: 'lastid', type: 'string', token: 'LASTID', optional: true},
    ],
    {tips: BY_TIME},
  ),
  spec('xdel', -3, WRITE_FAST, DELETE, '5.0.0', 'Deletes entries.', [KEY, IDS]),
  spec('xdelex', -5, WRITE_FAST, DELETE, '8.2.0', 'Deletes entries, and minds what is pending of them.', [
    KEY,
    REFERENCES,
    COUNTED_IDS,
  ]),
  spec('xlen', 2, READ_FAST, ['RO'], '5.0.0', 'Returns the number of entries.', [KEY], {complexity: 'O(1)'}),
  spec(
    'xpending',
    -3,
    READ,
    ACCESS,
    '5.0.0',
    'Lists entries that were delivered to consumers and not acknowledged.',
    [
      KEY,
      GROUP,
      {
        name: 'filters',
        type: 'block',
        optional: true,
        args: [
          {name: 'min-idle-time', type: 'integer', token: 'IDLE', optional: true},
          START,
          END,
          {name: 'count', type: 'integer'},
          {...CONSUMER, optional: true},
        ],
      },
    ],
    {tips: BY_TIME, complexity: RANGE},
  ),
  spec('xrange', -4, READ, ACCESS, '5.0.0', 'Returns the entries between two ids.', [KEY, START, END, COUNT], {
    complexity: RANGE,
  }),
  spec(
    'xread',
    -4,
    ['readonly', 'blocking', 'movablekeys'],
    {first: 1, last: -1, step: 1, after: 'STREAMS', flags: ACCESS},
    '5.0.0',
    'Returns the entries after an id, from one or more streams; can block.',
    [COUNT, BLOCK, STREAMS],
    {complexity: RANGE},
  ),
  spec(
    'xreadgroup',
    -7,
    ['write', 'blocking', 'movablekeys'],
    {first: 4, last: -1, step: 1, after: 'STREAMS', operands: new Map([['GROUP', 2]]), flags: ACCESS},
    '5.0.0',
    'Delivers new or pending entries to a consumer of a group; can block.',
    [
      {name: 'group-block', type: 'block', token: 'GROUP', args: [GROUP, CONSUMER]},
      COUNT,
      BLOCK,
      {name: 'min-idle-time', type: 'integer', token: 'CLAIM', optional: true},
      flag('NOACK'),
      STREAMS,
    ],
    {complexity: RANGE},
  ),
  spec('xrevrange', -4, READ, ACCESS, '5.0.0', 'Returns the entries between two ids, the last one first.', [
    KEY,
    END,
    START,
    COUNT,
  ]),
  spec(
    'xsetid',
    -3,
    GROW_FAST,
    UPDATE,
    '5.0.0',
    'Sets the last id of a stream.',
    [
      KEY,
      {name: 'last-id', type: 'string'},
      {name: 'entries-added', type: 'integer', token: 'ENTRIESADDED', optional: true},
      {name: 'max-deleted-id', type: 'string', token: 'MAXDELETEDID', optional: true},
    ],
    {complexity: 'O(1)'},
  ),
  spec('xtrim', -4, WRITE, DELETE, '5.0.0', 'Deletes the first entries of a stream.', [KEY, trim(false), REFERENCES], {
    complexity: 'O(N) where N is the number of entries that go.',
  }),
]
