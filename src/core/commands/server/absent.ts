/** MODULE, for a server without modules. Dashboards call it when they connect. Subcommands that would load a module are refused with the reason. */
import {helpReply} from '../shared/help.ts'
import {withSubcommands} from '../../execution/handlers.ts'
import type {CommandSpec} from '../../execution/command/command.ts'

const HELP: CommandSpec = {
  name: 'help',
  arity: 2,
  flags: ['loading', 'stale'],
  group: 'server',
  since: '5.0.0',
  summary: 'Shows the subcommands.',
}

const MODULE_SPEC: CommandSpec = {
  name: 'module',
  arity: -2,
  flags: [],
  group: 'server',
  since: '4.0.0',
  summary: 'Modules, of which kv has none.',
  subcommands: [
    {
      name: 'list',
      arity: 2,
      flags: ['admin', 'noscript'],
      group: 'server',
      since: '4.0.0',
      summary: 'Returns an empty list.',
    },
    HELP,
  ],
}

export const ABSENT_COMMANDS: readonly CommandSpec[] = [
  withSubcommands(MODULE_SPEC, {list: (c) => c.out.array(0), help: (c) => helpReply(c, MODULE_SPEC)}),
]
