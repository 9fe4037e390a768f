/** The specs of DEBUG. The handlers are in debug.ts. */
import {ADMIN, ANY_STATE, double, integer, many, specsOf, text} from '../shared/spec-builders.ts'
import type {ArgumentSpec, CommandSpec} from '../../execution/command/command.ts'

const {spec} = specsOf('server')

function debugSpec(name: string, summary: string, ...args: readonly ArgumentSpec[]): CommandSpec {
  const isMany = args.some(({multiple}) => multiple)
  return spec(name, isMany ? -(args.length + 2) : args.length + 2, ADMIN, '1.0.0', {summary, args})
}

export const DEBUG_SPEC = spec('debug', -2, [], '1.0.0', {
  summary: 'For tests of clients and servers.',
  subcommands: [
    debugSpec('sleep', 'Holds data commands for some seconds, then answers.', double('seconds')),
    {
      ...debugSpec('reload', 'Writes the savefile, if the node has a place for one. The keys stay in memory.'),
      arity: -2,
      flags: ['admin', 'noscript', 'no_multi'],
    },
    debugSpec('jmap', 'Accepted and does nothing.'),
    debugSpec('object', 'Describes how a key is kept.', text('key')),
    debugSpec('digest-value', 'Returns a digest of what each key holds.', many(text('key'))),
    debugSpec('protocol', 'Returns a reply of this type, as the protocol has it.', text('type')),
    debugSpec('set-active-expire', 'Turns active expiry on or off.', integer('enabled')),
    debugSpec('set-disable-deny-scripts', 'Allows or forbids DEBUG in scripts.', integer('enabled')),
    debugSpec('pause-cron', 'Accepted and does nothing: limits are kept all the time.', integer('paused')),
    debugSpec(
      'quicklist-packed-threshold',
      'Accepted and does nothing: a long element always has a block of its own.',
      text('size'),
    ),
    spec('help', 2, ANY_STATE, '1.0.0', {summary: 'Shows the subcommands.'}),
  ],
})
