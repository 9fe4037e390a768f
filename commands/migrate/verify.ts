import {untilInterrupted} from '../../src/tools/cluster/wait.ts'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {counted, formatBytes} from '../../src/tools/text/units.ts'
import {sourceOf} from '../../src/tools/migrate/source-login.ts'
import {sourceFlags} from '../../src/cli/migrate/source-flags.ts'
import {withTarget} from '../../src/cli/migrate/with-target.ts'
import {verifyMigration, type VerifyOptions} from '../../src/tools/migrate/verify.ts'
import {Progress, progressBar} from '../../src/cli/output/progress.ts'
import {EXIT} from '../../src/errors.ts'

export default class MigrateVerify extends BaseCommand {
  static override summary = 'Compare the values and expiries in kv with those of the old server.'
  static override description = prose`
    It takes a second snapshot of the old server, and compares each key at that snapshot's offset, so applications can go on writing.
    The follower applies nothing beyond that offset meanwhile, and catches up afterwards. It exits 8 if keys differ.
  `
  static override examples = ['<%= config.bin %> migrate verify']
  static override flags = {...clusterFlags, ...sourceFlags}

  async run(): Promise<unknown> {
    const {flags} = await this.parse(MigrateVerify)
    const progress = new Progress()
    const onProgress: VerifyOptions['onProgress'] = (step, done, total) =>
      progress.update(() => `${step} ${total === 0 ? formatBytes(done) : progressBar(done, total)}`)
    const verdict = await withTarget(flags, async (target) => {
      const migration = await target.activeMigration()
      const source = sourceOf(migration, flags)
      return untilInterrupted((signal) => verifyMigration({target, source, migration, signal, onProgress})).finally(
        () => source.close(),
      )
    }).finally(() => progress.done())
    const {keys, differences, examples, deliveryDifferences} = verdict
    this.print(
      `Compared ${counted(keys, 'key')}: ${differences === 0 ? 'no differences' : counted(differences, 'difference')}.`,
    )
    for (const line of examples) this.print(`  ${line}`)
    if (deliveryDifferences > 0) {
      const streams = counted(deliveryDifferences, 'stream')
      this.note(
        `Delivery counts or idle consumers differ in ${streams}. The old server does not replicate them exactly.`,
      )
    }
    if (differences > 0) this.setExit(EXIT.violation)
    return {ok: differences === 0, ...verdict}
  }
}
