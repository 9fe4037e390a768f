import {Flags} from '@oclif/core'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import type {ClusterLink} from '../../src/tools/cluster/cluster-link.ts'
import {withCluster} from '../../src/cli/connection/connect.ts'
import {membersTable, movesText, planTables} from '../../src/cli/cluster/cluster-report.ts'
import {amountOf} from '../../src/cli/framework/flags.ts'
import {Progress} from '../../src/cli/output/progress.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {rebalance, requireCluster, type RebalanceResult} from '../../src/tools/cluster/rebalance.ts'
import {untilInterrupted} from '../../src/tools/cluster/wait.ts'
import {MORE_ROOM} from '../../src/cli/cluster/room.ts'
import {EXIT, KvError} from '../../src/errors.ts'

const UNEVEN = `The nodes stay unbalanced, because some have no memory for their share. ${MORE_ROOM}`

export default class BucketsRebalance extends BaseCommand {
  static override summary = 'Spread masters and replicas evenly over the nodes.'
  static override description = prose`
    The cluster rebalances by itself when nodes join or leave. Use this command after you have moved buckets by hand.
    Clients keep working. The command waits until the rebalance is done; if you interrupt it, the rebalance continues.

    It fills no node above 90% of its memory limit. It exits 7 if the nodes stay unbalanced for that reason.
  `
  static override examples = [
    '<%= config.bin %> buckets rebalance',
    {description: 'What would happen:', command: '<%= config.bin %> buckets rebalance --dry-run'},
  ]
  static override flags = {
    ...clusterFlags,
    'dry-run': Flags.boolean({description: 'Show what would be moved, and move nothing.'}),
    wait: Flags.boolean({
      allowNo: true,
      default: true,
      description: 'Wait until the rebalance is done, not only until it has started.',
    }),
    timeout: Flags.string({default: '30m', helpValue: 'time', description: 'How long to wait.'}),
  }

  async run(): Promise<unknown> {
    const {flags} = await this.parse(BucketsRebalance)
    const timeoutMs = amountOf('milliseconds', 'timeout', flags.timeout)
    return withCluster(flags, async (link) => {
      if (flags['dry-run']) return this.#showPlan(link)
      const startedMs = performance.now()
      const {state, revisions, lacksRoom} = await this.#rebalance(link, timeoutMs, flags.wait)
      if (lacksRoom) this.setExit(EXIT.partial)
      this.print(lacksRoom ? `${UNEVEN}\n` : flags.wait ? 'Balanced.\n' : 'In progress; see kv cluster status.\n')
      this.print(membersTable(state, this.style, this.columns))
      const members = state.members.map(({id, masters, copies}) => ({id, masters, copies}))
      const elapsedMs = Math.round(performance.now() - startedMs)
      return {balanced: !state.isBalancing && !lacksRoom, lacksRoom, revisions, members, elapsedMs}
    })
  }

  async #rebalance(link: ClusterLink, timeoutMs: number, isWaiting: boolean): Promise<RebalanceResult> {
    using progress = new Progress()
    return await untilInterrupted((signal) =>
      rebalance({
        ...{link, timeoutMs, signal, isWaiting},
        onProgress: (state) => progress.update(() => `Balancing: ${movesText(state)}`),
      }),
    )
  }

  async #showPlan(link: ClusterLink): Promise<unknown> {
    const state = await link.state({withPlan: true})
    requireCluster(state)
    if (!state.plan) throw new KvError('E_PROTOCOL', 'The node did not return a rebalance plan.')
    this.print(planTables(state, state.plan, this.style))
    if (state.plan.lacksRoom) this.note(UNEVEN)
    return {dryRun: true, ...state.plan}
  }
}
