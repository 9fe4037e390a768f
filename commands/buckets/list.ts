import {Args, Flags} from '@oclif/core'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {bucketsByNode, bucketsTable, rangesTable} from '../../src/cli/cluster/cluster-report.ts'
import {databasesTable, listDatabases, requireDatabases} from '../../src/cli/cluster/databases.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {WatchCommand, watchFlags} from '../../src/cli/framework/watch-command.ts'
import {askRedisCluster} from '../../src/cli/cluster/redis-state.ts'

export default class BucketsList extends WatchCommand {
  static override summary = 'Show which node has which buckets.'
  static override description = prose`
    Prints one line per node, with the buckets it is master of. --wide prints one line per range of buckets with the
    same master and replicas. --json always includes everything.

    If a node has a standalone port, the output also lists the databases that have keys, or all databases with --wide.

    It also works on a Redis or Valkey cluster.
  `
  static override examples = [
    '<%= config.bin %> buckets list',
    {description: 'With replicas, range by range:', command: '<%= config.bin %> buckets list --wide'},
    {description: 'Where a database is:', command: '<%= config.bin %> buckets list db0'},
  ]
  static override args = {
    databases: Args.string({ignoreStdin: true, description: 'Only these databases, such as db0,db3.'}),
  }
  static override flags = {
    ...clusterFlags,
    ...watchFlags,
    wide: Flags.boolean({description: 'One line for each range, with replicas.'}),
  }

  async run(): Promise<unknown> {
    const {args, flags} = await this.parse(BucketsList)
    const wanted = args.databases === undefined ? undefined : requireDatabases(args.databases)
    return this.show(flags, async (link) => {
      const state = await link.allowRedis(askRedisCluster).state()
      const databases = await listDatabases(state, link, wanted)
      const table = databases && databasesTable(state, databases, this.style, this.columns, flags.wide || !!wanted)
      if (wanted && table) return {text: table, document: {revision: state.revision, databases}}
      const text = flags.wide ? rangesTable(state, this.style) : bucketsTable(state, this.style, this.columns)
      const idOf = (slot: number): string | null => state.members.find((member) => member.slot === slot)?.id ?? null
      const document = {
        revision: state.revision,
        nodes: bucketsByNode(state).map(({member, masters, replicas}) => ({
          ...{id: member.id, host: member.host, port: member.port, masters, replicas},
        })),
        ...(databases && {databases}),
        lost: state.lost,
        ranges: state.ranges.map(([first, last, master, replicas]) => ({
          ...{first, last, master: idOf(master), replicas: replicas.map(idOf)},
        })),
      }
      return {text: table ? `${text}\n\n${table}` : text, document}
    })
  }
}
