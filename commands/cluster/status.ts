import {clusterFlags, problemsFor} from '../../src/cli/connection/cluster-flags.ts'
import {healthOf, membersTable, problemLines, summaryLines} from '../../src/cli/cluster/cluster-report.ts'
import {databasesTable, listDatabases} from '../../src/cli/cluster/databases.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {WatchCommand, watchFlags} from '../../src/cli/framework/watch-command.ts'
import {EXIT} from '../../src/errors.ts'
import {askRedisCluster} from '../../src/cli/cluster/redis-state.ts'

export default class ClusterStatus extends WatchCommand {
  static override summary = 'Show the status of the cluster.'
  static override description = prose`
    Shows health, the leader, the members and operations in progress, as one node sees them. You can ask any node: they
    agree on everything except the LINK column, which shows that node's own connections. If a node has a standalone
    port, databases are shown too.

    Exits 3 if clients cannot reach some of their data. Each problem is listed with the command that fixes it. kv
    cluster check goes further, and queries every node.

    It also works on a Redis or Valkey cluster.
  `
  static override examples = [
    '<%= config.bin %> cluster status',
    {description: 'Live, until Ctrl-C:', command: '<%= config.bin %> cluster status --watch --interval 1s'},
    {
      description: 'From another node, for a script:',
      command: '<%= config.bin %> cluster status -n 10.0.0.7:7379 --json',
    },
  ]
  static override flags = {...clusterFlags, ...watchFlags}

  async run(): Promise<unknown> {
    const {flags} = await this.parse(ClusterStatus)
    return this.show(flags, async (link) => {
      const state = await link.allowRedis(askRedisCluster).state()
      const problems = problemsFor(state, flags, link.address)
      const health = healthOf(problems)
      const parts = [summaryLines(state, problems, this.style), membersTable(state, this.style, this.columns)]
      const databases = await listDatabases(state, link)
      if (databases) parts.push(databasesTable(state, databases, this.style, this.columns))
      if (problems.length > 0) parts.push(problemLines(problems, this.style))
      const document = {health, problems, ...state, ...(databases && {databases})}
      return {text: parts.join('\n\n'), document, ...(health === 'unhealthy' && {exit: EXIT.unhealthy})}
    })
  }
}
