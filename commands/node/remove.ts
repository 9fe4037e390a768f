import {Args, Flags} from '@oclif/core'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../../src/cli/connection/connect.ts'
import {confirm} from '../../src/cli/input/confirm.ts'
import {amountOf} from '../../src/cli/framework/flags.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {planRemoval, removeNode} from '../../src/cli/node/remove.ts'
import {untilInterrupted} from '../../src/tools/cluster/wait.ts'

export default class NodeRemove extends BaseCommand {
  static override summary = 'Remove a permanently failed node from the cluster.'
  static override description = prose`
    Removes a node that is down from the cluster map. Run it against any other node. If the node had the only copy of
    some buckets, their data is lost: the command warns you first and needs confirmation or --yes.

    For a running node, use kv node stop instead. The node then leaves the cluster by itself, and nothing is lost.
  `
  static override examples = [
    '<%= config.bin %> node remove ab12cd34',
    {description: 'In a script:', command: '<%= config.bin %> node remove 10.0.0.3:7379 --yes'},
  ]
  static override args = {
    node: Args.string({
      required: true,
      ignoreStdin: true,
      description: 'The node: id, id prefix or host:port.',
    }),
  }
  static override flags = {
    ...clusterFlags,
    yes: Flags.boolean({char: 'y', description: 'Do not ask for confirmation.'}),
    timeout: Flags.string({
      default: '30s',
      helpValue: 'time',
      description: 'How long to wait for the node to be removed.',
    }),
  }

  async run(): Promise<unknown> {
    const {args, flags} = await this.parse(NodeRemove)
    const timeoutMs = amountOf('milliseconds', 'timeout', flags.timeout)
    return withCluster(flags, async (link) => {
      const {id, name, lostBuckets, text} = planRemoval(await link.state(), args.node)
      await confirm({text, isGiven: flags.yes})
      await untilInterrupted((signal) => removeNode(link, id, {timeoutMs, signal}))
      this.print(`${name} was removed from the cluster.`)
      return {removed: id, lostBuckets}
    })
  }
}
