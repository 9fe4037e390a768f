/**
 * The specs of the commands for scripts and functions. None has Redis' tip to send it to all nodes, because one node is
 * enough in kv.
 */
import {
  ANY_STATE,
  countedKeys,
  FLUSH_TYPE,
  KEYS,
  many,
  NUMKEYS,
  oneOf,
  optional,
  specsOf,
  text,
  word,
} from '../shared/spec-builders.ts'
import type {ArgumentSpec, CommandFlag, CommandSpec} from '../../execution/command/command.ts'

const {spec, keyed} = specsOf('scripting')

const RUNS: readonly CommandFlag[] = ['noscript', 'stale', 'skip_monitor', 'no_mandatory_keys', 'movablekeys']

/** The command and its twin that only reads. */
function runs(name: string, what: string, since: string, summary: string): CommandSpec[] {
  const args = [text(what), NUMKEYS, optional(KEYS), optional(many(text('arg')))]
  const common = {formsKeys: true, complexity: 'That of the script.', args}
  return [
    keyed(name, -3, RUNS, countedKeys(2, 'RW', 'access', 'update'), since, {summary, ...common}),
    keyed(`${name}_ro`, -3, ['readonly', ...RUNS], countedKeys(2, 'RO', 'access'), '7.0.0', {
      summary: `As ${name.toUpperCase()}, without writes.`,
      ...common,
    }),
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
  const help: Subcommand = ['help', 2, ANY_STATE, 'Shows the subcommands.']
  const subcommands = [...lines, help].map(([name, arity, flags, summary, ...args]) =>
    spec(name, arity, flags, since, {summary, args}),
  )
  return spec(name, -2, [], since, {summary, subcommands})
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
  ['exists', -3, ['noscript'], 'Says which of these scripts are known.', many(text('sha1'))],
  ['flush', -2, ['noscript'], 'Forgets all scripts, on every node.', FLUSH_TYPE],
  KILL,
  ['load', 3, ['noscript', 'stale'], 'Makes a script known to every node, and returns its SHA-1.', text('script')],
  ['show', 3, ['noscript'], 'Returns the source of a script.', text('sha1')],
])

export const FUNCTION_SPEC = container('function', '7.0.0', 'The libraries of functions that the cluster has.', [
  ['delete', 3, ['write', 'noscript'], 'Deletes a library, on every node.', text('library-name')],
  ['dump', 2, ['noscript'], 'Returns all libraries, for FUNCTION RESTORE.'],
  ['flush', -2, ['write', 'noscript'], 'Deletes all libraries, on every node.', FLUSH_TYPE],
  KILL,
  [
    'list',
    -2,
    ['noscript'],
    'Returns libraries and their functions.',
    optional(text('library-name-pattern', 'LIBRARYNAME')),
    optional('WITHCODE'),
  ],
  ['load', -3, ADDS, 'Adds a library, on every node.', optional('REPLACE'), text('function-code')],
  [
    'restore',
    -3,
    ADDS,
    'Adds the libraries of a FUNCTION DUMP.',
    text('serialized-value'),
    optional(oneOf('policy', 'FLUSH', 'APPEND', 'REPLACE')),
  ],
  ['stats', 2, ['noscript', 'allow_busy'], 'Counts libraries and functions.'],
])
