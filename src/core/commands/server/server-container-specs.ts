/** The specs of the server commands with subcommands. */
import {
  ADMIN,
  ANY_STATE,
  integer,
  KEY,
  keyRange,
  many,
  optional,
  READ,
  specsOf,
  text,
  VALUE,
} from '../shared/spec-builders.ts'

const {spec, keyed} = specsOf('server')

export const COMMAND_SPEC = spec('command', -2, ANY_STATE, '2.8.13', {
  summary: 'The commands of this server.',
  subcommands: [
    spec('count', 2, ANY_STATE, '2.8.13', {summary: 'Counts the commands.'}),
    spec('info', -2, ANY_STATE, '2.8.13', {
      summary: 'Describes commands.',
      args: [optional(many(text('command-name')))],
    }),
    spec('docs', -2, ANY_STATE, '7.0.0', {
      summary: 'Documents commands.',
      args: [optional(many(text('command-name')))],
    }),
    spec('list', -2, ANY_STATE, '7.0.0', {summary: 'Lists the names of commands.', args: [optional(text('filterby'))]}),
    spec('getkeys', -3, ANY_STATE, '2.8.13', {
      summary: 'Finds the keys in a command.',
      args: [text('command'), optional(many(text('arg')))],
    }),
    spec('getkeysandflags', -3, ANY_STATE, '7.0.0', {
      summary: 'Finds the keys in a command and how they are used.',
      args: [text('command'), optional(many(text('arg')))],
    }),
    spec('help', 2, ANY_STATE, '5.0.0', {summary: 'Shows the subcommands.'}),
  ],
})

export const CONFIG_SPEC = spec('config', -2, [], '2.0.0', {
  summary: 'Settings of this server.',
  subcommands: [
    spec('get', -3, ADMIN, '2.0.0', {summary: 'Returns settings by pattern.', args: [many(text('parameter'))]}),
    spec('set', -4, ADMIN, '2.0.0', {summary: 'Changes settings.', args: [text('parameter'), VALUE]}),
    spec('resetstat', 2, ADMIN, '2.0.0', {summary: 'Sets the counters of INFO to zero.'}),
    spec('rewrite', 2, ADMIN, '2.0.0', {summary: 'Refused: kv never rewrites a configuration file.'}),
    spec('help', 2, ANY_STATE, '5.0.0', {summary: 'Shows the subcommands.'}),
  ],
})

export const LATENCY_SPEC = spec('latency', -2, [], '2.8.13', {
  summary: 'Latency events.',
  subcommands: [
    spec('latest', 2, ADMIN, '2.8.13', {summary: 'Returns the latest event of each kind.'}),
    spec('history', 3, ADMIN, '2.8.13', {summary: 'Returns the events of a kind.', args: [text('event')]}),
    spec('reset', -2, ADMIN, '2.8.13', {summary: 'Forgets events.', args: [optional(many(text('event')))]}),
    spec('graph', 3, ADMIN, '2.8.13', {summary: 'Draws the events of a kind.', args: [text('event')]}),
    spec('doctor', 2, ADMIN, '2.8.13', {summary: 'Says what the events mean.'}),
    spec('histogram', -2, ADMIN, '7.0.0', {
      summary: 'Returns latencies by command.',
      args: [optional(many(text('command')))],
    }),
    spec('help', 2, ANY_STATE, '2.8.13', {summary: 'Shows the subcommands.'}),
  ],
})

export const MEMORY_SPEC = spec('memory', -2, [], '4.0.0', {
  summary: 'Memory of keys and server.',
  subcommands: [
    keyed('usage', -3, READ, keyRange(2, 2, 'RO'), '4.0.0', {
      summary: 'Returns the bytes that a key takes.',
      args: [KEY, optional(integer('count', 'SAMPLES'))],
    }),
    spec('stats', 2, [], '4.0.0', {summary: 'Returns memory statistics.'}),
    spec('doctor', 2, [], '4.0.0', {summary: 'Explains the memory statistics.'}),
    spec('purge', 2, [], '4.0.0', {summary: 'Releases unused memory to the system.'}),
    spec('malloc-stats', 2, [], '4.0.0', {summary: 'Returns allocator statistics.'}),
    spec('help', 2, ANY_STATE, '4.0.0', {summary: 'Shows the subcommands.'}),
  ],
})
