import {Flags} from '@oclif/core'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {amountOf} from '../../src/cli/framework/flags.ts'
import {WatchCommand, watchFlags, type View} from '../../src/cli/framework/watch-command.ts'
import {sourceFlags} from '../../src/cli/migrate/source-flags.ts'
import {statusLines, statusOf, type Status} from '../../src/cli/migrate/status.ts'
import {Target} from '../../src/tools/migrate/target.ts'
import {withTarget} from '../../src/cli/migrate/with-target.ts'
import {pollUntil} from '../../src/tools/cluster/wait.ts'
import {personalHint} from '../../src/tools/text/shell-quote.ts'
import {EXIT} from '../../src/errors.ts'

const TIMEOUT = '10m'

export default class MigrateStatus extends WatchCommand {
  static override summary = 'Show the phase, progress and lag of a migration, and who still uses the old server.'
  static override description = prose`
    It exits 3 if the follower has stopped or is waiting, or if a cutover has not finished, and 4 if no migration was ever started.
    With --wait it waits until kv is ready for the cutover, and exits 124 on timeout.
  `
  static override examples = [
    '<%= config.bin %> migrate status',
    {description: 'Until the full copy is done:', command: '<%= config.bin %> migrate status --wait'},
  ]
  static override flags = {
    ...clusterFlags,
    ...watchFlags,
    wait: Flags.boolean({
      exclusive: ['watch'],
      description: 'Wait until kv follows the old server, or has taken over.',
    }),
    timeout: Flags.string({
      helpValue: 'time',
      dependsOn: ['wait'],
      description: `How long --wait waits. Default: ${TIMEOUT}.`,
    }),
    ...sourceFlags,
  }

  async run(): Promise<unknown> {
    const {flags} = await this.parse(MigrateStatus)
    if (!flags.wait) {
      return this.show(flags, async (link) => {
        const target = await Target.over(link)
        return viewOf(await statusOf(target, flags).finally(() => target.close()))
      })
    }
    const timeoutMs = amountOf('milliseconds', 'timeout', flags.timeout ?? TIMEOUT)
    return withTarget(flags, async (target) => {
      const read = (): Promise<Status> => target.refresh().then(() => statusOf(target, flags))
      const status = await pollUntil(read, isReady, {timeoutMs, pauseMs: () => 250})
      return this.showOnce({...viewOf(status), ...(!isReady(status) && {exit: EXIT.timeout})})
    })
  }
}

function isReady({phase, masters, problems}: Status): boolean {
  const isCurrent = phase === 'following' && masters.every(({step}) => step === 'streaming')
  return (phase === 'done' || isCurrent) && problems.length === 0
}

function viewOf(status: Status): View {
  const exit = status.phase === 'none' ? EXIT.notFound : status.problems.length > 0 ? EXIT.unhealthy : EXIT.ok
  return {text: personalHint(statusLines(status).join('\n')), document: status, notes: status.notes, exit}
}
