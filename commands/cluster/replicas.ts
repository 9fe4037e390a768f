import {Args, Flags} from '@oclif/core'
import {movesText} from '../../src/cli/cluster/cluster-report.ts'
import {replicasText, requireMinReplicas, setReplicas} from '../../src/cli/cluster/replicas.ts'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../../src/cli/connection/connect.ts'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {amountOf} from '../../src/cli/framework/flags.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {confirm} from '../../src/cli/input/confirm.ts'
import {Progress} from '../../src/cli/output/progress.ts'
import {REPLICAS_MAX} from '../../src/constants.ts'
import {EXIT} from '../../src/errors.ts'
import {requireCluster} from '../../src/tools/cluster/rebalance.ts'
import {untilInterrupted} from '../../src/tools/cluster/wait.ts'
import {counted} from '../../src/tools/text/units.ts'

export default class ClusterReplicas extends BaseCommand {
  static override summary = 'Show or set how many replicas each bucket has.'
  static override description = prose`
    Clients keep working while the cluster adds or drops replicas. The command waits until that is done; if you interrupt
    it, the cluster continues. It asks before it lowers the number, and refuses one below --min-replicas.

    It exits 7 if the cluster has too few nodes or too little memory for the new number. The missing replicas are then made
    as soon as they fit.
  `
  static override examples = [
    '<%= config.bin %> cluster replicas',
    {description: 'Survive two crashes at once:', command: '<%= config.bin %> cluster replicas 2'},
  ]
  static override args = {
    count: Args.string({
      ignoreStdin: true,
      options: Array.from({length: REPLICAS_MAX + 1}, (_, count) => String(count)),
      description: 'The new number. Omit it to show the current one.',
    }),
  }
  static override flags = {
    ...clusterFlags,
    yes: Flags.boolean({char: 'y', description: 'Do not ask for confirmation.'}),
    timeout: Flags.string({default: '30m', helpValue: 'time', description: 'How long to wait.'}),
  }

  async run(): Promise<unknown> {
    const {args, flags} = await this.parse(ClusterReplicas)
    const timeoutMs = amountOf('milliseconds', 'timeout', flags.timeout)
    return withCluster(flags, async (link) => {
      let state = await link.state()
      requireCluster(state)
      const before = state.replicas
      if (args.count !== undefined) {
        const count = Number(args.count)
        if (count < before) {
          await requireMinReplicas(link, state, count)
          const risk = count === 0 ? 'so the loss of a disk loses data' : 'so it survives fewer crashes'
          await confirm({
            text: `Each bucket will have ${counted(count, 'replica')} instead of ${before}, ${risk}.`,
            isGiven: flags.yes,
          })
        }
        const progress = new Progress()
        state = await untilInterrupted((signal) =>
          setReplicas({link, count, timeoutMs, signal, onProgress: (now) => progress.update(() => movesText(now))}),
        ).finally(() => progress.done())
      }
      const isComplete = state.wantedCopies > state.replicas && state.underReplicated === ''
      if (args.count !== undefined && !isComplete) this.setExit(EXIT.partial)
      this.print(replicasText(state))
      return {replicas: state.replicas, before, complete: isComplete}
    })
  }
}
