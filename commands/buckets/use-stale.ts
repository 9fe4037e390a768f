import {Args, Flags} from '@oclif/core'
import {formatBuckets, parseBuckets} from '../../src/base/bucket-ranges.ts'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {findStale, serveStale} from '../../src/cli/buckets/stale-copies.ts'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {readAccess, withCluster} from '../../src/cli/connection/connect.ts'
import {memberName, requireBuckets} from '../../src/tools/cluster/cluster-state.ts'
import {untilInterrupted} from '../../src/tools/cluster/wait.ts'
import {amountOf} from '../../src/cli/framework/flags.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {confirm} from '../../src/cli/input/confirm.ts'
import {counted} from '../../src/tools/text/units.ts'
import {lostAmong} from '../../src/cli/node/remove.ts'
import {EXIT, KvError} from '../../src/errors.ts'

export default class BucketsUseStale extends BaseCommand {
  static override summary = 'Serve lost buckets again from their stale copies.'
  static override description = prose`
    A node that was away keeps its old copy of a bucket while the bucket has too few others. If those are lost, kv does not
    serve the old copy by itself, because it lacks the later writes. This command accepts the loss of those writes.

    It affects only lost buckets, and takes the newest copy of each. It exits 7 if some of them have no stale copy.
  `
  static override examples = [
    '<%= config.bin %> buckets use-stale',
    {description: 'Only some, in a script:', command: '<%= config.bin %> buckets use-stale 0-99 --yes'},
  ]
  static override args = {
    ranges: Args.string({ignoreStdin: true, description: 'Buckets, such as 0-99,200. Default: all that are lost.'}),
  }
  static override flags = {
    ...clusterFlags,
    yes: Flags.boolean({char: 'y', description: 'Do not ask for confirmation.'}),
    timeout: Flags.string({default: '10m', helpValue: 'time', description: 'How long to wait until they are served.'}),
  }

  async run(): Promise<unknown> {
    const {args, flags} = await this.parse(BucketsUseStale)
    const wanted = args.ranges === undefined ? null : requireBuckets(args.ranges)
    const timeoutMs = amountOf('milliseconds', 'timeout', flags.timeout)
    const state = await withCluster(flags, (link) => link.state())
    const lost = wanted ? lostAmong(state, wanted) : parseBuckets(state.lost)!
    if (lost.length === 0) {
      this.print(
        'No such bucket is lost; nothing was done. A bucket whose node is down is lost after `kv node remove`.',
      )
      return {served: [], lost: ''}
    }
    const holders = await findStale(state, lost, readAccess(flags))
    const found = new Set(holders.flatMap(({buckets}) => buckets))
    if (found.size === 0) {
      const hint = 'Start the nodes that had these buckets, with their data dirs. Or see `kv cluster check`.'
      throw new KvError('E_NOT_FOUND', 'No running node has a stale copy of a lost bucket.', hint)
    }
    const text = `The latest writes to ${counted(found.size, 'bucket')} will be lost permanently.`
    await confirm({text, isGiven: flags.yes})
    for (const holder of holders) {
      await untilInterrupted((signal) => serveStale(flags, holder, {timeoutMs, signal}))
      this.print(
        `${memberName(holder.member)} serves ${counted(holder.buckets.length, 'bucket')} from its stale copies.`,
      )
    }
    const rest = lost.filter((bucket) => !found.has(bucket))
    if (rest.length > 0) this.note(`Without a stale copy, and still lost: ${counted(rest.length, 'bucket')}.`)
    if (rest.length > 0) process.exitCode = EXIT.partial
    const served = holders.map(({member, buckets}) => ({node: member.id, buckets: formatBuckets(buckets)}))
    return {served, lost: formatBuckets(rest)}
  }
}
