/** The specs of DEBUG. The handlers are in debug.ts. */
import type {ArgumentSpec, CommandSpec} from '../../execution/command/command.ts'

function debugSpec(name: string, summary: string, ...args: readonly ArgumentSpec[]): CommandSpec {
  const isMany = args.some(({multiple}) => multiple)
  return {
    name,
    arity: isMany ? -(args.length + 2) : args.length + 2,
    flags: ['admin', 'noscript', 'loading', 'stale'],
    group: 'server',
    since: '1.0.0',
    summary,
    args,
  }
}

export const DEBUG_SPEC: CommandSpec = {
  name: 'debug',
  arity: -2,
  flags: [],
  group: 'server',
  since: '1.0.0',
  summary: 'For tests of clients and servers.',
  subcommands: [
    debugSpec('sleep', 'Holds data commands for some seconds, then answers.', {name: 'seconds', type: 'double'}),
    {
      ...debugSpec('reload', 'Writes the savefile, if the node has a place for one. The keys stay in memory.'),
      arity: -2,
      flags: ['admin', 'noscript', 'no_multi'],
    },
    debugSpec('jmap', 'Accepted and does nothing.'),
    debugSpec('object', 'Describes how a key is kept.', {name: 'key', type: 'string'}),
    debugSpec('digest-value', 'Returns a digest of what each key holds.', {
      name: 'key',
      type: 'string',
      multiple: true,
    }),
    debugSpec('protocol', 'Returns a reply of this type, as the protocol has it.', {name: 'type', type: 'string'}),
    debugSpec('set-active-expire', 'Turns active expiry on or off.', {name: 'enabled', type: 'integer'}),
    debugSpec('set-disable-deny-scripts', 'Allows or forbids DEBUG in scripts.', {name: 'enabled', type: 'integer'}),
    debugSpec('pause-cron', 'Accepted and does nothing: limits are kept all the time.', {
      name: 'paused',
      type: 'integer',
    }),
    debugSpec(
      'quicklist-packed-threshold',
      'Accepted and does nothing: a long element always has a block of its own.',
      {name: 'size', type: 'string'},
    ),
    {
      name: 'help',
      arity: 2,
      flags: ['loading', 'stale'],
      group: 'server',
      since: '1.0.0',
      summary: 'Shows the subcommands.',
    },
  ],
}
