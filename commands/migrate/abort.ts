import {Flags} from '@oclif/core'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {confirm} from '../../src/cli/input/confirm.ts'
import {abortMigration, refuseCutover} from '../../src/tools/migrate/abort.ts'
import {liftCommand} from '../../src/tools/migrate/fence.ts'
import {removeFolder} from '../../src/tools/migrate/folder.ts'
import {sourceOf} from '../../src/tools/migrate/source-login.ts'
import {sourceFlags} from '../../src/cli/migrate/source-flags.ts'
import {withTarget} from '../../src/cli/migrate/with-target.ts'
import {EXIT} from '../../src/errors.ts'

export default class MigrateAbort extends BaseCommand {
  static override summary = 'End a migration before its cutover, and stay with the old server.'
  static override description = prose`
    It lifts the fence of a cutover that has not finished, stops the follower, and deletes the copied keys from kv.
    Move applications back to the old server's address first. The command asks for confirmation if some still use kv.
  `
  static override examples = ['<%= config.bin %> migrate abort']
  static override flags = {
    ...clusterFlags,
    yes: Flags.boolean({char: 'y', description: 'Do not ask for confirmation.'}),
    ...sourceFlags,
  }

  async run(): Promise<unknown> {
    const {flags} = await this.parse(MigrateAbort)
    const fenced = await withTarget(flags, async (target) => {
      if (target.state.migration?.phase === 'done') refuseCutover(target.state.migration)
      const migration = await target.activeMigration()
      const source = sourceOf(migration, flags)
      const ask = (text: string): Promise<void> => confirm({text, isGiven: flags.yes})
      const left = await abortMigration({target, source, migration, confirm: ask}).finally(() => source.close())
      await removeFolder(migration.dir)
      return left
    })
    const liftCommands = fenced.map(liftCommand)
    this.print('The migration is aborted, and kv has deleted its copy.')
    this.print(
      fenced.length === 0 ? 'The old server is as it was.' : 'Some old servers may still be fenced. To lift that:',
    )
    for (const command of liftCommands) this.print(`  ${command}`)
    if (fenced.length > 0) this.setExit(EXIT.partial)
    return {phase: 'aborted', liftCommands}
  }
}
