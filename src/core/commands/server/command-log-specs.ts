/** The specs of SLOWLOG and COMMANDLOG. */
import {ANY_STATE, integer, oneOf, optional, specsOf} from '../shared/spec-builders.ts'
import type {CommandFlag} from '../../execution/command/command.ts'

const {spec} = specsOf('server')

export const SLOWLOG_SPEC = spec('slowlog', -2, [], '2.2.12', {
  summary: 'Slow commands.',
  subcommands: [
    spec('get', -2, ['admin', 'loading', 'stale'], '2.2.12', {
      summary: 'Returns the latest slow commands.',
      args: [optional(integer('count'))],
    }),
    spec('len', 2, ['admin', 'loading', 'stale'], '2.2.12', {summary: 'Counts the slow commands.'}),
    spec('reset', 2, ['admin', 'loading', 'stale'], '2.2.12', {summary: 'Forgets the slow commands.'}),
    spec('help', 2, ANY_STATE, '6.2.0', {summary: 'Shows the subcommands.'}),
  ],
})

const TYPE = oneOf('type', 'SLOW', 'LARGE-REQUEST', 'LARGE-REPLY')
const LOG_FLAGS: readonly CommandFlag[] = ['admin', ...ANY_STATE]
const ALL_NODES = 'request_policy:all_nodes'

export const COMMANDLOG_SPEC = spec('commandlog', -2, [], '8.1.0', {
  summary: 'Slow commands, large requests and large replies.',
  subcommands: [
    spec('get', 4, LOG_FLAGS, '8.1.0', {
      summary: 'Returns the latest entries of a log.',
      tips: [ALL_NODES, 'nondeterministic_output'],
      args: [integer('count'), TYPE],
    }),
    spec('len', 3, LOG_FLAGS, '8.1.0', {
      summary: 'Counts the entries of a log.',
      tips: [ALL_NODES, 'response_policy:agg_sum', 'nondeterministic_output'],
      args: [TYPE],
    }),
    spec('reset', 3, LOG_FLAGS, '8.1.0', {
      summary: 'Empties a log.',
      tips: [ALL_NODES, 'response_policy:all_succeeded'],
      args: [TYPE],
    }),
    spec('help', 2, ANY_STATE, '8.1.0', {summary: 'Shows the subcommands.'}),
  ],
})
