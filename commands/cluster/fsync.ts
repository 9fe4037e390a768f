import {Args, Flags} from '@oclif/core'
import {FSYNC_MODES} from '../../src/base/fsync-mode.ts'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../../src/cli/connection/cluster-link.ts'
import {amountOf} from '../../src/cli/framework/flags.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {requireCluster} from '../../src/cli/buckets/rebalance.ts'
import {FSYNC_WORDS, requireFsync, setFsync} from '../../src/cli/cluster/fsync.ts'
import {untilInterrupted} from '../../src/cli/cluster/wait.ts'

export default class ClusterFsync extends BaseCommand {
  static override summary = 'Say, or change, when a change is safe on disk.'
  static override description = prose`
    It is one setting for the whole cluster. The command returns when every node's log has all its data. With always nothing that was acknowledged is lost, whatever
    dies together. With everysec nothing is lost while one copy of it lives; if all die at once, at most the last second.
    With no a node that starts anew has nothing.
  `
  static override examples = [
    '<%= config.bin %> cluster fsync',
    {description: 'Lose nothing in a power cut:', command: '<%= config.bin %> cluster fsync always'},
  ]
  static override args = {
    mode: Args.string({ignoreStdin: true, options: FSYNC_MODES, description: 'Without it the present one is shown.'}),
  }
  static override flags = {
    ...clusterFlags,
    timeout: Flags.string({default: '10m', helpValue: 'time', description: 'Longest wait.'}),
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
        if (mode !== before) requireFsync(state)
        state = await untilInterrupted((signal) => setFsync({link, mode, timeoutMs, signal}))
      }
      const now = state.fsync ?? 'no'
      this.print(`${now}: ${FSYNC_WORDS[now]}.`)
      return {fsync: now, before}
    })
  }
}
