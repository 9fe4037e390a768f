import {Flags} from '@oclif/core'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../../src/cli/connection/connect.ts'
import {confirm} from '../../src/cli/input/confirm.ts'
import {amountOf} from '../../src/cli/framework/flags.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {alreadyText, levelsOf, raiseLevel, requireLevel} from '../../src/cli/cluster/upgrade.ts'
import {requireCluster} from '../../src/tools/cluster/rebalance.ts'
import {untilInterrupted} from '../../src/tools/cluster/wait.ts'

export default class ClusterUpgrade extends BaseCommand {
  static override summary = 'Enable the features of a new version in the cluster.'
  static override description = prose`
    Raises the cluster's feature level. Run it after you have restarted every node, including data-log nodes, with the
    new version of kv. Until then the nodes do nothing that the old version cannot understand, so you can roll any of
    them back. Afterwards the old version can neither join the cluster nor open its files.

    The command asks for confirmation; in a script, use --yes. If a node is still too old, it names that node and
    changes nothing.
  `
  static override examples = [
    '<%= config.bin %> cluster upgrade',
    {description: 'See which nodes are too old:', command: '<%= config.bin %> cluster upgrade --dry-run'},
  ]
  static override flags = {
    ...clusterFlags,
    'dry-run': Flags.boolean({description: 'Show what would happen, and change nothing.'}),
    yes: Flags.boolean({char: 'y', description: 'Do not ask for confirmation.'}),
    timeout: Flags.string({default: '30s', helpValue: 'time', description: 'How long to wait.'}),
  }

  async run(): Promise<unknown> {
    const {flags} = await this.parse(ClusterUpgrade)
    const timeoutMs = amountOf('milliseconds', 'timeout', flags.timeout)
    return withCluster(flags, async (link) => {
      const state = await link.state()
      requireCluster(state)
      const levels = levelsOf(state)
      requireLevel(levels)
      const {now: before, newest: level} = levels
      const isRaised = level > before
      const what = `feature level ${level}`
      if (!isRaised) this.print(alreadyText(level))
      else if (flags['dry-run']) this.print(`Every node supports ${what}; the cluster is at ${before}.`)
      else {
        const text = `This raises the cluster to ${what}. Versions of kv that do not support it can no longer join.`
        await confirm({text, isGiven: flags.yes})
        await untilInterrupted((signal) => raiseLevel({link, level, timeoutMs, signal}))
        this.print(`The cluster is at ${what}.`)
      }
      return {level: flags['dry-run'] ? before : level, before, newest: level}
    })
  }
}
