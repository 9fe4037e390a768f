/** The specs of CLUSTER. The handlers are in cluster.ts. */
import {ANY_STATE, integer, many, optional, specsOf, text} from '../shared/spec-builders.ts'

const {spec} = specsOf('cluster')

export const CLUSTER_SPEC = spec('cluster', -2, [], '3.0.0', {
  summary: 'The cluster and its slots.',
  subcommands: [
    spec('slots', 2, ['stale'], '3.0.0', {summary: 'Lists which node serves which range of slots.'}),
    spec('shards', 2, ANY_STATE, '7.0.0', {summary: 'Lists the shards: their slots and nodes.'}),
    spec('nodes', 2, ANY_STATE, '3.0.0', {summary: 'Lists the nodes as text.'}),
    spec('info', 2, ANY_STATE, '3.0.0', {summary: 'Describes the state of the cluster.'}),
    spec('myid', 2, ANY_STATE, '3.0.0', {summary: 'Returns the id of this node.'}),
    spec('myshardid', 2, ANY_STATE, '7.2.0', {summary: 'Returns the id of the shard of this node.'}),
    spec('keyslot', 3, ANY_STATE, '3.0.0', {summary: 'Returns the slot of a key.', args: [text('key')]}),
    spec('countkeysinslot', 3, ['stale'], '3.0.0', {summary: 'Counts the keys in a slot.', args: [integer('slot')]}),
    spec('getkeysinslot', 4, ['stale'], '3.0.0', {
      summary: 'Lists keys of a slot.',
      args: [integer('slot'), integer('count')],
    }),
    spec('replicas', 3, ['admin', 'stale'], '5.0.0', {
      summary: 'Lists the replicas of a node.',
      args: [text('node-id')],
    }),
    spec('slaves', 3, ['admin', 'stale'], '3.0.0', {summary: 'The old name of REPLICAS.', args: [text('node-id')]}),
    spec('links', 2, ['stale'], '7.0.0', {summary: 'Lists the links to other nodes.'}),
    spec('slot-stats', -4, ANY_STATE, '8.0.0', {
      summary: 'Returns statistics for slots.',
      args: [many(text('arguments'))],
    }),
    spec('failover', -2, ['admin', 'stale'], '3.0.0', {
      summary: 'Makes this replica the master.',
      args: [optional(text('option'))],
    }),
    spec('forget', 3, ['admin', 'stale'], '3.0.0', {summary: 'Forgets a node.', args: [text('node-id')]}),
    spec('meet', -4, ['admin', 'stale', 'no_multi'], '3.0.0', {
      summary: 'Joins the cluster of the node at an address.',
      args: [text('ip'), integer('port')],
    }),
    spec('count-failure-reports', 3, ['admin', 'stale'], '3.0.0', {
      summary: 'Counts the reports that a node failed.',
      args: [text('node-id')],
    }),
    spec('peers', 2, ANY_STATE, '7.2.4', {
      summary: 'Lists the members as JSON. Internal: what a node that wants to join asks first.',
    }),
    spec('state', -2, ['admin', 'loading', 'stale', 'no_multi'], '7.2.4', {
      summary:
        'Describes the cluster as JSON, with PLAN also what a rebalance would do, with ROOM what fits the memory limits. Internal: for kv cluster status.',
      args: [optional('PLAN')],
    }),
    spec('settings', -2, ['admin', 'stale', 'no_multi'], '7.2.4', {
      summary:
        "Lists this node's settings as JSON; with SET or UNSET, changes them on all nodes. Internal: for kv config.",
      args: [optional(many(text('change')))],
    }),
    spec('change', 3, ['admin', 'stale'], '7.2.4', {
      summary: 'Proposes an entry of the cluster map, as JSON. Internal: for kv buckets move and related commands.',
      args: [text('entry')],
    }),
    spec('recover', -2, ['admin', 'stale', 'no_multi'], '7.2.4', {
      summary:
        "Returns this node's state in a cluster without a majority, as JSON; with an entry, continues without the other nodes. Internal: for kv cluster recover.",
      args: [optional(text('entry'))],
    }),
    spec('copyhash', 4, ['admin', 'stale'], '7.2.4', {
      summary: "Gives epoch, seq and a digest of the data of this node's buckets. Internal: for kv chaos.",
      complexity: 'O(N) where N is the number of bytes in these buckets',
      args: [integer('first'), integer('last')],
    }),
    spec('events', -2, ['admin', 'loading', 'stale', 'no_multi'], '7.2.4', {
      summary: 'Lists the history of the cluster as JSON. Internal: for kv events.',
      args: [optional(integer('after-id'))],
    }),
    spec('report', -4, ['admin', 'stale', 'no_multi'], '7.2.4', {
      summary: 'Adds a backup to the history of the cluster. Internal: for kv backup.',
      args: [text('kind'), text('text'), optional(integer('duration-ms'))],
    }),
    spec('keystats', 4, ['admin', 'stale', 'no_multi', 'noscript'], '7.2.4', {
      summary: 'Sums up the keys of some buckets as JSON, in the background. Internal: for kv keys.',
      complexity: 'O(N) where N is the number of keys in these buckets',
      args: [text('buckets'), text('query')],
    }),
    spec('hotkeys', 4, ['admin', 'stale', 'no_multi', 'noscript'], '7.2.4', {
      summary: 'Counts requests by key for a while, and lists the busiest keys as JSON. Internal: for kv keys.',
      args: [integer('milliseconds'), text('query')],
    }),
    spec('help', 2, ANY_STATE, '5.0.0', {summary: 'Shows the subcommands.'}),
  ],
})
