import {Flags} from '@oclif/core'
import {untilInterrupted} from '../../src/tools/cluster/wait.ts'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {amountOf} from '../../src/cli/framework/flags.ts'
import {confirm} from '../../src/cli/input/confirm.ts'
import {counted} from '../../src/tools/text/units.ts'
import {cutOver} from '../../src/tools/migrate/cutover.ts'
import {liftCommand} from '../../src/tools/migrate/fence.ts'
import {removeFolder} from '../../src/tools/migrate/folder.ts'
import {sourceOf} from '../../src/tools/migrate/source-login.ts'
import {sourceFlags} from '../../src/cli/migrate/source-flags.ts'
import {takeOver} from '../../src/tools/migrate/takeover.ts'
import {withTarget} from '../../src/cli/migrate/with-target.ts'

export default class MigrateCutover extends BaseCommand {
  static override summary = 'Fence the old server, wait for its last write, and take over.'
  static override description = prose`
    Clients of kv's standalone port see a short pause and no error. It asks first if clients still use the old server directly,
    because their writes fail from then on.

    If it cannot finish, it lifts the fence, and kv goes on following. If it is killed, run it again, or kv migrate abort.
  `
  static override examples = ['<%= config.bin %> migrate cutover']
  static override flags = {
    ...clusterFlags,
    'max-pause': Flags.string({
      default: '3s',
      helpValue: 'time',
      description: 'Give up after holding requests for this long. A request that has waited 5s gets an error.',
    }),
    'no-fence': Flags.boolean({
      description: 'For a server that forbids CONFIG. Writes that it takes afterwards are lost.',
    }),
    'use-copy': Flags.boolean({
      description:
        "The old server is dead or has lost its data: take over with kv's copy, which may lack the last writes.",
    }),
    yes: Flags.boolean({
      char: 'y',
      description: 'Do not ask about direct clients, wider permissions, refused requests or lost writes.',
    }),
    ...sourceFlags,
  }

  async run(): Promise<unknown> {
    const {flags} = await this.parse(MigrateCutover)
    const options = {
      maxPauseMs: amountOf('milliseconds', 'max-pause', flags['max-pause']),
      fences: !flags['no-fence'],
      confirm: (text: string) => confirm({text, isGiven: flags.yes}),
    }
    const {pauseMs, fenced, disconnected, notes} = await withTarget(flags, async (target) => {
      const last = target.state.migration
      const migration = last?.phase === 'done' ? last : await target.activeMigration()
      const source = sourceOf(migration, flags)
      const finish = flags['use-copy'] ? takeOver : cutOver
      const cutting = untilInterrupted((signal) => finish({...options, target, source, migration, signal}))
      const result = await cutting.finally(() => source.close())
      await removeFolder(migration.dir)
      return result
    })
    const liftCommands = fenced.map(liftCommand)
    this.print(pauseMs === null ? 'kv has taken over already.' : `kv has taken over, after a pause of ${pauseMs} ms.`)
    if (disconnected > 0) this.print(`Closed ${counted(disconnected, 'connection')} of the old servers.`)
    if (fenced.length === 0) this.print('The old server is not fenced. Stop it, so that nothing writes to it.')
    else
      this.print('The old servers refuse writes, and can be stopped. To use them for something else, lift the fence:')
    for (const command of liftCommands) this.print(`  ${command}`)
    for (const note of notes) this.note(note)
    return {phase: 'done', pauseMs, disconnected, liftCommands, notes}
  }
}
