/** The specs of the server commands. The handlers are in server.ts. */
import {ADMIN, ANY_STATE, integer, many, optional, READ_FAST, specsOf, text} from '../shared/spec-builders.ts'
import type {CommandSpec} from '../../execution/command/command.ts'

const {spec} = specsOf('server')

export const SERVER_SPECS: readonly CommandSpec[] = [
  spec('info', -1, ANY_STATE, '1.0.0', {
    summary: 'Describes the server, by sections.',
    args: [optional(many(text('section')))],
  }),
  spec('time', 1, ['loading', 'stale', 'fast'], '2.6.0', {summary: 'Returns the time: Unix seconds and microseconds.'}),
  spec('role', 1, ['noscript', 'loading', 'stale', 'fast'], '2.8.12', {summary: 'Says whether this node is a master.'}),
  spec('wait', 3, ['blocking'], '3.0.0', {
    summary: 'Waits until replicas have what was written.',
    group: 'generic',
    args: [integer('numreplicas'), integer('timeout')],
  }),
  spec('waitaof', 4, ['blocking'], '7.2.0', {
    summary: 'Waits until what was written is on the disks of the master and its replicas.',
    group: 'generic',
    tips: ['request_policy:all_shards', 'response_policy:agg_min'],
    args: [integer('numlocal'), integer('numreplicas'), integer('timeout')],
  }),
  spec('lolwut', -1, READ_FAST, '5.0.0', {
    summary: 'Shows a picture and the version.',
    args: [optional(integer('version', 'VERSION'))],
  }),
  spec('save', 1, ['admin', 'noscript', 'no_async_loading', 'no_multi'], '1.0.0', {
    summary: 'Writes the savefile and answers when it is done.',
  }),
  spec('bgsave', -1, ['admin', 'noscript', 'no_async_loading'], '1.0.0', {
    summary: 'Writes the savefile in the background.',
    args: [optional('SCHEDULE')],
  }),
  spec('bgrewriteaof', 1, ['admin', 'noscript', 'no_async_loading'], '1.0.0', {
    summary: "Replaces the files of this node's journal by snapshots, in the background.",
  }),
  spec('lastsave', 1, ['loading', 'stale', 'fast'], '1.0.0', {summary: 'Returns the Unix time of the last save.'}),
  spec('shutdown', -1, ['admin', 'noscript', 'loading', 'stale', 'no_multi', 'allow_busy'], '1.0.0', {
    summary: 'Stops this node gracefully.',
    args: [
      optional(text('save-selector')),
      optional('NOW'),
      optional('FORCE'),
      optional('RESTART'),
      optional('CLUSTER'),
      optional('REPORT'),
      optional('RESPAWN'),
    ],
  }),
  spec('monitor', 1, ADMIN, '1.0.0', {summary: 'Shows every command as it is executed.'}),
]
