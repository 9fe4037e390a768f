/** The specs of the commands of publish and subscribe. The handlers are in pubsub-commands.ts. */
import {allKeys, ANY_STATE, many, oneKey, optional, pattern, specsOf, text} from '../shared/spec-builders.ts'
import type {CommandFlag, CommandSpec} from '../../execution/command/command.ts'

const {spec, keyed} = specsOf('pubsub')

const SUBSCRIBER: readonly CommandFlag[] = ['pubsub', 'noscript', 'loading', 'stale']
const PUBLISHER: readonly CommandFlag[] = ['pubsub', 'loading', 'stale', 'fast']
const LOOKING: readonly CommandFlag[] = ['pubsub', 'loading', 'stale']
/** Not keys, but they belong to buckets as keys do. */
const SHARD_CHANNELS = allKeys('not_key')

export const PUBSUB_SPECS: readonly CommandSpec[] = [
  spec('subscribe', -2, SUBSCRIBER, '2.0.0', {
    summary: 'Subscribes to channels.',
    complexity: 'O(N) where N is the number of channels',
    args: [many(text('channel'))],
  }),
  spec('unsubscribe', -1, SUBSCRIBER, '2.0.0', {
    summary: 'Unsubscribes from these channels, or from all.',
    complexity: 'O(N) where N is the number of channels',
    args: [optional(many(text('channel')))],
  }),
  spec('psubscribe', -2, SUBSCRIBER, '2.0.0', {
    summary: 'Subscribes to all channels whose names match the patterns.',
    complexity: 'O(N) where N is the number of patterns',
    args: [many(pattern('pattern'))],
  }),
  spec('punsubscribe', -1, SUBSCRIBER, '2.0.0', {
    summary: 'Unsubscribes from these patterns, or from all.',
    complexity: 'O(N) where N is the number of patterns',
    args: [optional(many(pattern('pattern')))],
  }),
  keyed('ssubscribe', -2, SUBSCRIBER, SHARD_CHANNELS, '7.0.0', {
    summary: 'Subscribes to sharded channels, at the master of their bucket.',
    complexity: 'O(N) where N is the number of channels',
    args: [many(text('shardchannel'))],
  }),
  keyed('sunsubscribe', -1, SUBSCRIBER, SHARD_CHANNELS, '7.0.0', {
    summary: 'Unsubscribes from these sharded channels, or from all.',
    complexity: 'O(N) where N is the number of channels',
    args: [optional(many(text('shardchannel')))],
  }),
  spec('publish', 3, PUBLISHER, '2.0.0', {
    summary: 'Sends a message to the subscribers of a channel at every node; answers how many there are at this one.',
    complexity: 'O(N+M) where N is the number of subscribers and M the number of patterns',
    args: [text('channel'), text('message')],
  }),
  keyed('spublish', 3, PUBLISHER, oneKey('not_key'), '7.0.0', {
    summary: 'Sends a message to the subscribers of a sharded channel, at the master of its bucket.',
    complexity: 'O(N) where N is the number of subscribers',
    args: [text('shardchannel'), text('message')],
  }),
]

export const PUBSUB_SPEC = spec('pubsub', -2, [], '2.8.0', {
  summary: 'Describes the subscriptions on this node.',
  subcommands: [
    spec('channels', -2, LOOKING, '2.8.0', {
      summary: 'Lists the channels that have subscribers.',
      args: [optional(pattern('pattern'))],
    }),
    spec('numsub', -2, LOOKING, '2.8.0', {
      summary: 'Counts the subscribers of channels.',
      args: [optional(many(text('channel')))],
    }),
    spec('numpat', 2, LOOKING, '2.8.0', {summary: 'Counts the patterns that have subscribers.'}),
    spec('shardchannels', -2, LOOKING, '7.0.0', {
      summary: 'Lists the sharded channels that have subscribers.',
      args: [optional(pattern('pattern'))],
    }),
    spec('shardnumsub', -2, LOOKING, '7.0.0', {
      summary: 'Counts the subscribers of sharded channels.',
      args: [optional(many(text('shardchannel')))],
    }),
    spec('help', 2, ANY_STATE, '6.2.0', {summary: 'Shows the subcommands.'}),
  ],
})
