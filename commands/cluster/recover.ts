import {Flags} from '@oclif/core'
import {formatAddress} from '../../src/base/address.ts'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {clusterFlags, problemsFor} from '../../src/cli/connection/cluster-flags.ts'
import {problemLines} from '../../src/cli/cluster/cluster-report.ts'
import {confirm} from '../../src/cli/input/confirm.ts'
import {readAccess, withCluster} from '../../src/cli/connection/connect.ts'
import {nodeAddresses} from '../../src/tools/text/addresses.ts'
import {amountOf} from '../../src/cli/framework/flags.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {
  orderRecovery,
  planLines,
  planRecovery,
  untilRecovered,
  type RecoveryPlan,
} from '../../src/cli/cluster/recover.ts'
import {survey} from '../../src/cli/cluster/recover-survey.ts'
import {untilInterrupted} from '../../src/tools/cluster/wait.ts'
import {KvError} from '../../src/errors.ts'

export default class ClusterRecover extends BaseCommand {
  static override summary = 'Recover a cluster that has permanently lost its majority.'
  static override description = prose`
    A cluster serves nothing while half or more of its voters are down. If their disks still exist, start those nodes
    instead, and nothing is lost. Use this command only when the disks are gone. The surviving nodes keep their ids and
    data and continue as a cluster of their own. Nodes that do not answer are removed.

    Start every node that still has its data dir, then run this command against one of them. It lists the nodes it will
    remove and the buckets that are lost or may be stale, and asks for confirmation; in a script, use --yes. It refuses
    if the cluster has a majority, or if another node can still reach a node that it would remove.

    The command cannot tell a dead node from a partitioned one. Make sure that the nodes it removes are down, or they
    could continue as the old cluster.
  `
  static override examples = [
    '<%= config.bin %> cluster recover --node 10.0.0.7:7379',
    {description: 'What would be lost?', command: '<%= config.bin %> cluster recover --dry-run'},
  ]
  static override flags = {
    ...clusterFlags,
    'dry-run': Flags.boolean({description: 'Show what would happen, and change nothing.'}),
    yes: Flags.boolean({char: 'y', description: 'Do not ask for confirmation.'}),
    timeout: Flags.string({
      default: '60s',
      helpValue: 'time',
      description: 'How long to wait until the nodes serve again.',
    }),
  }

  async run(): Promise<unknown> {
    const {flags} = await this.parse(ClusterRecover)
    const timeoutMs = amountOf('milliseconds', 'timeout', flags.timeout)
    const access = readAccess(flags)
    const look = async (): Promise<RecoveryPlan> => planRecovery(await survey(nodeAddresses(flags.node), access))
    const plan = await look()
    const document = documentOf(plan)
    for (const line of planLines(plan)) this.print(line)
    if (flags['dry-run']) return {...document, recovered: false}
    await confirm({text: 'This cannot be undone.', isGiven: flags.yes})
    // A node may have come back while the prompt waited for an answer.
    if (!flags.yes && JSON.stringify(documentOf(await look())) !== JSON.stringify(document))
      throw new KvError('E_REFUSED', 'The cluster has changed in the meantime; nothing was done.', 'Run this again.')
    await orderRecovery(plan, access)
    const node = formatAddress(plan.from.address)
    const state = await withCluster({...flags, node}, (link) =>
      untilInterrupted((signal) => untilRecovered(link, plan, {timeoutMs, signal})),
    )
    this.print('\nThe cluster is running again. Remaining problems:')
    this.print(problemLines(problemsFor(state, {...flags, node}, plan.from.address), this.style))
    return {...document, recovered: true}
  }
}

function documentOf({from, survivors, givenUp, kept, older, lost}: RecoveryPlan): object {
  const ids = (members: RecoveryPlan['survivors']): string[] => members.map(({id}) => id)
  return {by: from.self, survivors: ids(survivors), givenUp: ids(givenUp), kept, older, lost}
}
