import {Flags} from '@oclif/core'
import {formatAddress} from '../../src/base/address.ts'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {clusterFlags, problemsFor} from '../../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../../src/cli/connection/cluster-link.ts'
import {problemLines} from '../../src/cli/cluster/cluster-report.ts'
import {confirm} from '../../src/cli/input/confirm.ts'
import {nodeAddresses, readAccess} from '../../src/cli/connection/connect.ts'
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
import {untilInterrupted} from '../../src/cli/cluster/wait.ts'
import {KvError} from '../../src/errors.ts'

export default class ClusterRecover extends BaseCommand {
  static override summary = 'Go on without most of the nodes, when their disks are gone for good.'
  static override description = prose`
    A cluster serves nothing while half of its voters or more are away. If their machines still have their disks, start
    them: nothing is lost then. This is for disks that are gone. The nodes that are left keep their ids and their data, and
    go on as a cluster of their own; those that do not answer are given up.

    Start every node that still has its data dir, then run this against one of them. It says first who is given up, and
    which buckets are lost or may be old, and asks; a script says --yes. It refuses while there is a majority, or while a
    node that it would give up is still reached by another.

    It cannot see who is only cut off. Make sure that those that it gives up are down: they could go on as the old cluster.
  `
  static override examples = [
    '<%= config.bin %> cluster recover --node 10.0.0.7:7379',
    {description: 'What would be lost?', command: '<%= config.bin %> cluster recover --dry-run'},
  ]
  static override flags = {
    ...clusterFlags,
    'dry-run': Flags.boolean({description: 'Say what would happen, and change nothing.'}),
    yes: Flags.boolean({char: 'y', description: 'Do not ask.'}),
    timeout: Flags.string({
      default: '60s',
      helpValue: 'time',
      description: 'Longest wait until the nodes serve again.',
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
    await confirm({text: 'This cannot be taken back.', isGiven: flags.yes})
    // Somebody may have come back while a person thought about it.
    if (!flags.yes && JSON.stringify(documentOf(await look())) !== JSON.stringify(document))
      throw new KvError('E_REFUSED', 'It is not as it was any more; nothing was done.', 'Run this again.')
    await orderRecovery(plan, access)
    const node = formatAddress(plan.from.address)
    const state = await withCluster({...flags, node}, (link) =>
      untilInterrupted((signal) => untilRecovered(link, plan, {timeoutMs, signal})),
    )
    this.print('\nThe cluster goes on. What it lacks:')
    this.print(problemLines(problemsFor(state, {...flags, node}, plan.from.address), this.style))
    return {...document, recovered: true}
  }
}

function documentOf({from, survivors, givenUp, kept, older, lost}: RecoveryPlan): object {
  const ids = (members: RecoveryPlan['survivors']): string[] => members.map(({id}) => id)
  return {by: from.self, survivors: ids(survivors), givenUp: ids(givenUp), kept, older, lost}
}
