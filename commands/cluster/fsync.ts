import {Args, Flags} from '@oclif/core'
import {FSYNC_MODES} from '../../src/base/fsync-mode.ts'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../../src/cli/connection/connect.ts'
import {amountOf} from '../../src/cli/framework/flags.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {requireCluster} from '../../src/tools/cluster/rebalance.ts'
import {FSYNC_WORDS, setFsync} from '../../src/cli/cluster/fsync.ts'
import {untilInterrupted} from '../../src/tools/cluster/wait.ts'

export default class ClusterFsync extends BaseCommand {
  static override summary = 'Show or set when writes reach the disk.'
  static override description = prose`
    The mode applies to the whole cluster. The command returns when every node's journal has all its data. With always, no acknowledged write is lost, even
    if all nodes fail together. With everysec, none is lost while one copy survives; if all fail at once, at most the last second. With no, a node
    restarts empty.
  `
  static override examples = [
    '<%= config.bin %> cluster fsync',
    {description: 'Lose nothing in a power cut:', command: '<%= config.bin %> cluster fsync always'},
  ]
  static override args = {
    mode: Args.string({
      ignoreStdin: true,
      options: FSYNC_MODES,
      description: 'The new mode. Omit it to show the current one.',
    }),
  }
  static override flags = {
    ...clusterFlags,
    timeout: Flags.string({default: '10m', helpValue: 'time', description: 'How long to wait.'}),
  }

  async run(): Promise<unknown> {
    const {args, flags} = await this.parse(ClusterFsync)
    const timeoutMs = amountOf('milliseconds', 'timeout', flags.timeout)
    const mode = FSYNC_MODES.find((known) => known === args.mode)
    return withCluster(flags, async (link) => {
      let state = await link.state()
      requireCluster(state)
      const before = state.fsync ?? 'no'
      if (mode !== undefined) {
        state = await untilInterrupted((signal) => setFsync({link, mode, timeoutMs, signal}))
      }
      const now = state.fsync ?? 'no'
      this.print(`${now}: ${FSYNC_WORDS[now]}.`)
      return {fsync: now, before}
    })
  }
}
