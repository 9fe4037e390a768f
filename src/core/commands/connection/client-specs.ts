/** The specs of CLIENT. The handlers are in client.ts. */
import {
  ADMIN,
  ANY_STATE,
  integer,
  many,
  NO_SCRIPT,
  optional,
  repeated,
  specsOf,
  text,
  VALUE,
} from '../shared/spec-builders.ts'

const {spec} = specsOf('connection')

export const CLIENT_SPEC = spec('client', -2, [], '2.4.0', {
  summary: 'Inspects and manages connections.',
  subcommands: [
    spec('id', 2, NO_SCRIPT, '5.0.0', {summary: 'Returns the id of this connection.'}),
    spec('info', 2, NO_SCRIPT, '6.2.0', {summary: 'Describes this connection.'}),
    spec('list', -2, ADMIN, '2.4.0', {summary: 'Lists connections.', args: [optional(text('filter'))]}),
    spec('kill', -3, ADMIN, '2.4.0', {summary: 'Closes connections.', args: [text('filter')]}),
    spec('setname', 3, NO_SCRIPT, '2.6.9', {summary: 'Names this connection.', args: [text('connection-name')]}),
    spec('getname', 2, NO_SCRIPT, '2.6.9', {summary: 'Returns the name of this connection.'}),
    spec('setinfo', 4, NO_SCRIPT, '7.2.0', {
      summary: 'Says which library this client uses.',
      args: [text('attr'), VALUE],
    }),
    // Not in MULTI: suppressed replies would leave holes in EXEC's array, whose length is already sent.
    spec('reply', 3, ['noscript', 'loading', 'stale', 'no_multi'], '3.2.0', {
      summary: 'Turns replies on or off.',
      args: [text('mode')],
    }),
    spec('pause', -3, ADMIN, '3.0.0', {
      summary: 'Pauses data commands for a time.',
      args: [integer('timeout'), optional(text('mode'))],
    }),
    spec('unpause', 2, ADMIN, '6.2.0', {summary: 'Ends a pause.'}),
    spec('unblock', -3, ADMIN, '5.0.0', {summary: 'Unblocks a blocked client.', args: [integer('client-id')]}),
    spec('tracking', -3, NO_SCRIPT, '6.0.0', {
      summary: 'Turns client-side caching on or off.',
      args: [
        text('status'),
        optional(integer('client-id', 'REDIRECT')),
        optional(repeated(text('prefix', 'PREFIX'))),
        optional('BCAST'),
        optional('OPTIN'),
        optional('OPTOUT'),
        optional('NOLOOP'),
      ],
    }),
    spec('caching', 3, NO_SCRIPT, '6.0.0', {
      summary: 'Says whether the next command is to be tracked.',
      args: [text('mode')],
    }),
    spec('trackinginfo', 2, NO_SCRIPT, '6.2.0', {summary: 'Describes client-side caching of this connection.'}),
    spec('getredir', 2, NO_SCRIPT, '6.0.0', {summary: 'Returns the client that invalidations go to.'}),
    spec('no-evict', 3, ADMIN, '7.0.0', {
      summary: 'Protects this connection from being closed for memory.',
      args: [text('enabled')],
    }),
    spec('no-touch', 3, NO_SCRIPT, '7.2.0', {
      summary: 'Commands of this connection do not make keys look used.',
      args: [text('enabled')],
    }),
    spec('capa', -3, NO_SCRIPT, '8.0.0', {
      summary: 'Says what this client understands.',
      args: [many(text('capability'))],
    }),
    spec('maint_notifications', -3, NO_SCRIPT, '8.0.0', {
      summary: 'Asks for pushes when buckets change their node.',
      args: [text('enabled'), optional(many(text('parameter')))],
    }),
    spec('help', 2, ANY_STATE, '5.0.0', {summary: 'Shows the subcommands.'}),
  ],
})
