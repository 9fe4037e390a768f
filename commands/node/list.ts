import {Flags} from '@oclif/core'
import {hiddenProblems} from '../../src/cli/check/cluster-check.ts'
import {clusterFlags, problemsFor} from '../../src/cli/connection/cluster-flags.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {listNodes} from '../../src/cli/node/info-fields.ts'
import {shownCommand} from '../../src/cli/cluster/cluster-report.ts'
import {nodeJson, nodesTable} from '../../src/cli/node/node-report.ts'
import {WatchCommand, watchFlags} from '../../src/cli/framework/watch-command.ts'
import {EXIT} from '../../src/errors.ts'

export default class NodeList extends WatchCommand {
  static override summary = 'Show all nodes of the cluster in one table.'
  static override description = prose`
    Every member, whichever node is asked, with its part in the cluster and its own figures: keys of the buckets of which
    it is master, memory of its data, requests a second, clients. A terminal shows the columns that it has room for, the
    most important ones; --wide, a pipe and --json have them all.

    Nodes that are all up may still lose data if one stops now: while buckets have too few copies, or none, it says so
    below the table and what to type.

    A node that does not answer has dashes instead, and the command exits 7. One that the cluster knows to be down is not
    asked.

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
    wide: Flags.boolean({description: 'All columns, also on a terminal that is too narrow for them.'}),
  }

  async run(): Promise<unknown> {
    const {flags} = await this.parse(NodeList)
    return this.show(flags, async (link) => {
      const state = await link.allowRedis().state()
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
