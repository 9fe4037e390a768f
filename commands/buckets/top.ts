import {Flags} from '@oclif/core'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {BucketSampler, silenceText, topJson, topTable, TOP_METRICS} from '../../src/cli/buckets/top.ts'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../../src/cli/connection/connect.ts'
import {isAlone} from '../../src/tools/cluster/cluster-state.ts'
import {amountOf, wholeNumber} from '../../src/cli/framework/flags.ts'
import {Progress} from '../../src/cli/output/progress.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {BUCKET_COUNT} from '../../src/constants.ts'
import {EXIT} from '../../src/errors.ts'

export default class BucketsTop extends BaseCommand {
  static override summary = 'Show the busiest buckets of the cluster.'
  static override description = prose`
    Samples the bucket statistics of every node twice, one interval apart, and lists the buckets with the most traffic
    in between, or with the most keys. Each line shows the master and one key of the bucket, to help you identify a hot
    key. Bytes are request bytes (in) and reply bytes (out).

    Buckets with nothing to report are left out. If a node does not answer, its buckets are missing and the command
    exits 7.
  `
  static override examples = [
    '<%= config.bin %> buckets top',
    {
      description: 'The three that move most bytes, over ten seconds:',
      command: '<%= config.bin %> buckets top --by bytes --limit 3 --interval 10s',
    },
    {description: 'Numbers only:', command: "<%= config.bin %> buckets top --json | jq -r '.buckets[].bucket'"},
  ]
  static override flags = {
    ...clusterFlags,
    by: Flags.option({options: TOP_METRICS, default: 'ops' as const, description: 'What to rank buckets by.'})(),
    limit: wholeNumber({default: 10, min: 1, max: BUCKET_COUNT, description: 'Maximum number of lines.'}),
    interval: Flags.string({default: '1s', helpValue: 'time', description: 'Time between the two samples.'}),
  }

  async run(): Promise<unknown> {
    const {flags} = await this.parse(BucketsTop)
    const intervalMs = Math.max(1, amountOf('milliseconds', 'interval', flags.interval))
    return withCluster(flags, async (link) => {
      const state = await link.state()
      const sampler = await BucketSampler.open(state, link.access, isAlone(state) ? link.address : null)
      const progress = new Progress()
      try {
        progress.update(() => `Counting for ${flags.interval}`)
        const rows = await sampler.top(intervalMs, flags.by, flags.limit)
        const keys = await sampler.sampleKeys(rows.map(({bucket}) => bucket))
        progress.done()
        this.print(rows.length > 0 ? topTable(rows, keys, sampler, this.style) : NOTHING[flags.by])
        for (const one of sampler.silent) this.note(`${this.errorStyle.yellow('kv:')} ${silenceText(one)}`)
        if (sampler.silent.length > 0) this.setExit(EXIT.partial)
        return {revision: state.revision, by: flags.by, intervalMs, buckets: topJson(rows, keys, sampler)}
      } finally {
        progress.done()
        sampler.close()
      }
    })
  }
}

const NOTHING = {
  ops: 'No bucket was used in this time.',
  bytes: 'No bucket was used in this time.',
  keys: 'There are no keys.',
} as const
