/** The specs of the commands for scripts and functions. None has Redis' tip to send it to all nodes, because one node is enough in kv. */
import type {ArgumentSpec, CommandFlag, CommandSpec} from '../../execution/command/command.ts'

const RUNS: readonly CommandFlag[] = ['noscript', 'stale', 'skip_monitor', 'no_mandatory_keys', 'movablekeys']

function word(token: string): ArgumentSpec {
  return {name: token.toLowerCase(), type: 'pure-token', token}
}

function text(name: string): ArgumentSpec {
  return {name, type: 'string'}
}

const FLUSH_MODE: ArgumentSpec = {name: 'flush-type', type: 'oneof', optional: true, args: ['ASYNC', 'SYNC'].map(word)}

/** The command and its twin that only reads. */
function runs(name: string, what: string, since: string, summary: string): CommandSpec[] {
  const keys = {first: 3, last: 3, step: 1, countAt: 2}
  const common = {
    arity: -3,
    group: 'scripting',
    formsKeys: true,
    complexity: 'That of the script.',
    args: [
      text(what),
      {name: 'numkeys', type: 'integer'},
      {name: 'key', type: 'key', optional: true, multiple: true},
      {...text('arg'), optional: true, multiple: true},
    ],
  } as const
  return [
    {...common, name, since, summary, flags: RUNS, keys: {...keys, flags: ['RW', 'access', 'update']}},
    {
      ...common,
      name: `${name}_ro`,
      since: '7.0.0',
      summary: `As ${name.toUpperCase()}, without writes.`,
      flags: ['readonly', ...RUNS],
      keys: {...keys, flags: ['RO', 'access']},
    },
  ]
}

export const EVAL_SPECS = [
  ...runs('eval', 'script', '2.6.0', 'Runs a Lua script.'),
  ...runs('evalsha', 'sha1', '2.6.0', 'Runs the Lua script with this SHA-1.'),
]

export const FCALL_SPECS = runs('fcall', 'function', '7.0.0', 'Calls a function of a library.')

type Subcommand = readonly [
  name: string,
  arity: number,
  flags: readonly CommandFlag[],
  summary: string,
  ...args: ArgumentSpec[],
]

function container(name: string, since: string, summary: string, lines: readonly Subcommand[]): CommandSpec {
  const help: Subcommand = ['help', 2, ['loading', 'stale'], 'Shows the subcommands.']
  const subcommands = [...lines, help].map(([name, arity, flags, summary, ...args]): CommandSpec => ({
    name,
    arity,
    flags,
    summary,
    args,
    since,
    group: 'scripting',
  }))
  return {name, arity: -2, flags: [], group: 'scripting', since, summary, subcommands}
}

const KILL: Subcommand = [
  'kill',
  2,
  ['noscript', 'allow_busy'],
  'Kills what has run for longer than busy-reply-threshold, and undoes its writes.',
]
const ADDS: readonly CommandFlag[] = ['write', 'denyoom', 'noscript']

export const SCRIPT_SPEC = container('script', '2.6.0', 'The scripts that the cluster knows.', [
  ['debug', 3, ['noscript'], 'Takes only NO: there is no debugger.', word('NO')],
  ['exists', -3, ['noscript'], 'Says which of these scripts are known.', {...text('sha1'), multiple: true}],
  ['flush', -2, ['noscript'], 'Forgets all scripts, on every node.', FLUSH_MODE],
  KILL,
  ['load', 3, ['noscript', 'stale'], 'Makes a script known to every node, and returns its SHA-1.', text('script')],
  ['show', 3, ['noscript'], 'Returns the source of a script.', text('sha1')],
])

export const FUNCTION_SPEC = container('function', '7.0.0', 'The libraries of functions that the cluster has.', [
  ['delete', 3, ['write', 'noscript'], 'Deletes a library, on every node.', text('library-name')],
  ['dump', 2, ['noscript'], 'Returns all libraries, for FUNCTION RESTORE.'],
  ['flush', -2, ['write', 'noscript'], 'Deletes all libraries, on every node.', FLUSH_MODE],
  KILL,
  [
    'list',
    -2,
    ['noscript'],
    'Returns libraries and their functions.',
    {...text('library-name-pattern'), token: 'LIBRARYNAME', optional: true},
    {...word('WITHCODE'), optional: true},
  ],
  ['load', -3, ADDS, 'Adds a library, on every node.', {...word('REPLACE'), optional: true}, text('function-code')],
  [
    'restore',
    -3,
    ADDS,
    'Adds the libraries of a FUNCTION DUMP.',
    text('serialized-value'),
    {name: 'policy', type: 'oneof', optional: true, args: ['FLUSH', 'APPEND', 'REPLACE'].map(word)},
  ],
  ['stats', 2, ['noscript', 'allow_busy'], 'Counts libraries and functions.'],
])
