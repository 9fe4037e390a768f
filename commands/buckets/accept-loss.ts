import {Args, Flags} from '@oclif/core'
import {formatBuckets} from '../../src/base/bucket-ranges.ts'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../../src/cli/connection/connect.ts'
import {findMember, memberName, requireBuckets} from '../../src/tools/cluster/cluster-state.ts'
import {confirm} from '../../src/cli/input/confirm.ts'
import {amountOf} from '../../src/cli/framework/flags.ts'
import {requireTarget} from '../../src/cli/buckets/move.ts'
import {findStale} from '../../src/cli/buckets/stale-copies.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {acceptLoss, emptiestMember, lostAmong} from '../../src/cli/node/remove.ts'
import {formatCount} from '../../src/tools/text/units.ts'
import {untilInterrupted} from '../../src/tools/cluster/wait.ts'

export default class BucketsAcceptLoss extends BaseCommand {
  static override summary = 'Give up the data of lost buckets, and serve them again empty.'
  static override description = prose`
    A bucket is lost when no running process has all its data. kv does not serve it as if it were empty: clients get
    CLUSTERDOWN until you decide. This command declares the data gone. It affects only lost buckets.

    If a node with the data is still running somewhere, or a savefile or log has the data, restore from that instead.
    If a node has an older copy, see \`kv buckets use-stale\`.
  `
  static override examples = [
    '<%= config.bin %> buckets accept-loss 0-99,200',
    {description: 'In a script:', command: '<%= config.bin %> buckets accept-loss 0-16383 --yes'},
  ]
  static override args = {
    ranges: Args.string({required: true, ignoreStdin: true, description: 'Buckets, such as 0-99,200.'}),
  }
  static override flags = {
    ...clusterFlags,
    to: Flags.string({
      helpValue: 'node',
      description: 'The node that gets them. Default: the node with the fewest buckets.',
    }),
    yes: Flags.boolean({char: 'y', description: 'Do not ask for confirmation.'}),
    timeout: Flags.string({default: '30s', helpValue: 'time', description: 'How long to wait until they are served.'}),
  }

  async run(): Promise<unknown> {
    const {args, flags} = await this.parse(BucketsAcceptLoss)
    const wanted = requireBuckets(args.ranges)
    const timeoutMs = amountOf('milliseconds', 'timeout', flags.timeout)
    return withCluster(flags, async (link) => {
      const state = await link.state()
      const buckets = lostAmong(state, wanted)
      if (buckets.length === 0) {
        this.print('None of them is lost; nothing was done.')
        return {accepted: 0, buckets: '', to: null}
      }
      const to = flags.to === undefined ? emptiestMember(state) : requireTarget(state, findMember(state, flags.to).id)
      const count = buckets.length === 1 ? '1 bucket' : `${formatCount(buckets.length)} buckets`
      const text = formatBuckets(buckets)
      const hasStale = (await findStale(state, buckets, link.access)).length > 0
      const better = hasStale ? ' Some have stale copies, which `kv buckets use-stale` would keep.' : ''
      await confirm({text: `The data of ${count} will be lost permanently.${better}`, isGiven: flags.yes})
      await untilInterrupted((signal) => acceptLoss(link, {buckets, text, nodeId: to.id}, {timeoutMs, signal}))
      this.print(`${count} started again on ${memberName(to)}, empty.`)
      return {accepted: buckets.length, buckets: text, to: to.id}
    })
  }
}
