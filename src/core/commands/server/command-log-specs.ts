/** The specs of SLOWLOG and COMMANDLOG. */
import type {ArgumentSpec, CommandSpec} from '../../execution/command/command.ts'

export const SLOWLOG_SPEC: CommandSpec = {
  name: 'slowlog',
  arity: -2,
  flags: [],
  group: 'server',
  since: '2.2.12',
  summary: 'Slow commands.',
  subcommands: [
    {
      name: 'get',
      arity: -2,
      flags: ['admin', 'loading', 'stale'],
      group: 'server',
      since: '2.2.12',
      summary: 'Returns the latest slow commands.',
      args: [{name: 'count', type: 'integer', optional: true}],
    },
    {
      name: 'len',
      arity: 2,
      flags: ['admin', 'loading', 'stale'],
      group: 'server',
      since: '2.2.12',
      summary: 'Counts the slow commands.',
    },
    {
      name: 'reset',
      arity: 2,
      flags: ['admin', 'loading', 'stale'],
      group: 'server',
      since: '2.2.12',
      summary: 'Forgets the slow commands.',
    },
    {
      name: 'help',
      arity: 2,
      flags: ['loading', 'stale'],
      group: 'server',
      since: '6.2.0',
      summary: 'Shows the subcommands.',
    },
  ],
}

const TYPE: ArgumentSpec = {
  name: 'type',
  type: 'oneof',
  args: ['slow', 'large-request', 'large-reply'].map((name) => ({name, type: 'pure-token', token: name.toUpperCase()})),
}
const COMMON = {flags: ['admin', 'loading', 'stale'], group: 'server', since: '8.1.0'} as const
const ALL_NODES = 'request_policy:all_nodes'

export const COMMANDLOG_SPEC: CommandSpec = {
  ...COMMON,
  name: 'commandlog',
  arity: -2,
  flags: [],
  summary: 'Slow commands, large requests and large replies.',
  subcommands: [
    {
      ...COMMON,
      name: 'get',
      arity: 4,
      tips: [ALL_NODES, 'nondeterministic_output'],
      summary: 'Returns the latest entries of a log.',
      args: [{name: 'count', type: 'integer'}, TYPE],
    },
    {
      ...COMMON,
      name: 'len',
      arity: 3,
      tips: [ALL_NODES, 'response_policy:agg_sum', 'nondeterministic_output'],
      summary: 'Counts the entries of a log.',
      args: [TYPE],
    },
    {
      ...COMMON,
      name: 'reset',
      arity: 3,
      tips: [ALL_NODES, 'response_policy:all_succeeded'],
      summary: 'Empties a log.',
      args: [TYPE],
    },
    {...COMMON, name: 'help', arity: 2, flags: ['loading', 'stale'], summary: 'Shows the subcommands.'},
  ],
}
