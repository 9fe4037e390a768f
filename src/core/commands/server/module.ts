/** MODULE. It lists the modules that kv has built in. Subcommands that would load one are refused with the reason. */
import {helpReply} from '../shared/help.ts'
import {withSubcommands} from '../../execution/handlers.ts'
import {writeModules} from '../shared/module-list.ts'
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
  summary: 'Modules. kv has some built in, and loads none.',
  subcommands: [
    {
      name: 'list',
      arity: 2,
      flags: ['admin', 'noscript'],
      group: 'server',
      since: '4.0.0',
      summary: 'Lists the modules of Redis whose commands kv has.',
    },
    HELP,
  ],
}

export const MODULE_COMMANDS: readonly CommandSpec[] = [
  withSubcommands(MODULE_SPEC, {list: (c) => writeModules(c.out), help: (c) => helpReply(c, MODULE_SPEC)}),
]
