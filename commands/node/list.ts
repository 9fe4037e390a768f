import {Flags} from '@oclif/core'
import {hiddenProblems} from '../../src/cli/check/cluster-check.ts'
import {clusterFlags, problemsFor} from '../../src/cli/connection/cluster-flags.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {listNodes} from '../../src/cli/node/info-fields.ts'
import {shownCommand} from '../../src/cli/cluster/cluster-report.ts'
import {nodeJson, nodesTable} from '../../src/cli/node/node-report.ts'
import {WatchCommand, watchFlags} from '../../src/cli/framework/watch-command.ts'
import {EXIT} from '../../src/errors.ts'
import {askRedisCluster} from '../../src/cli/cluster/redis-state.ts'

export default class NodeList extends WatchCommand {
  static override summary = 'Show all nodes of the cluster in one table.'
  static override description = prose`
    Lists every member with its role and statistics: keys in the buckets it is master of, data memory, requests per
    second and clients. A terminal shows the most important columns that fit; --wide, a pipe and --json show all of
    them.

    Stopping a node can lose data even when all nodes are up. If buckets have too few copies, or none, a note below the
    table says so and names the command to run.

    A node that does not answer is shown with dashes, and the command exits 7. Nodes that the cluster knows to be down
    are not queried.

    It also works on a Redis or Valkey cluster.
  `
  static override examples = [
    '<%= config.bin %> node list',
    {description: 'Live, until Ctrl-C:', command: '<%= config.bin %> node list --watch'},
    {description: 'Addresses only:', command: "<%= config.bin %> node list --json | jq -r '.nodes[].address'"},
  ]
  static override flags = {
    ...clusterFlags,
    ...watchFlags,
    wide: Flags.boolean({description: 'Show all columns, even if the terminal is too narrow.'}),
  }

  async run(): Promise<unknown> {
    const {flags} = await this.parse(NodeList)
    return this.show(flags, async (link) => {
      const state = await link.allowRedis(askRedisCluster).state()
      const rows = await listNodes(state, link.access, link.address)
      const silent = rows.flatMap(({error}) => (error ? [error.message] : []))
      const problems = hiddenProblems(problemsFor(state, flags, link.address))
      const notes = [...silent, ...problems.map(({text, command}) => `${text} ${shownCommand(command)}`)]
      return {
        text: nodesTable(state, rows, this.style, flags.wide ? Infinity : this.columns),
        document: {revision: state.revision, nodes: rows.map((row) => nodeJson(state, row)), problems},
        notes,
        ...(silent.length > 0 && {exit: EXIT.partial}),
      }
    })
  }
}
