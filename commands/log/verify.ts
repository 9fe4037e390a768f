import {Args} from '@oclif/core'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {reportLines, reportJson} from '../../src/cli/log/log-report.ts'
import {Progress} from '../../src/cli/output/progress.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {formatBytes} from '../../src/tools/text/units.ts'
import {EXIT} from '../../src/errors.ts'
import {verifySources} from '../../src/datalog/rebuild/verify-sources.ts'

export default class LogVerify extends BaseCommand {
  static override summary = 'Check a backup, log or savefile, and say what it can restore.'
  static override description = prose`
    Reads every byte. For a log, it checks that no change to any bucket is missing, and reports damaged bytes and
    missing changes (epoch.seq, by bucket). It then counts the buckets that --load would restore from all the paths
    together. It changes nothing, and works on a running log.

    Exits 0 if all buckets can be restored, 3 if a log is damaged, buckets are missing or savefiles are of different
    moments, and 1 if a path cannot be read or a backup or savefile is damaged.
  `
  static override examples = [
    '<%= config.bin %> log verify /var/lib/kv-log',
    {description: 'The data dirs of three nodes:', command: '<%= config.bin %> log verify ./n1 ./n2 ./n3'},
    {description: 'In a script:', command: '<%= config.bin %> log verify /var/lib/kv-log --json || notify-someone'},
  ]
  static override args = {
    path: Args.string({
      description: 'Backups, data logs, data dirs or savefiles of one cluster.',
      multiple: true,
      required: true,
      ignoreStdin: true,
    }),
  }

  async run(): Promise<unknown> {
    const {args} = await this.parse(LogVerify)
    const progress = new Progress()
    const report = await verifySources(args.path, {
      onProgress: ({bytes, totalBytes}) =>
        progress.update(() => `verifying: ${formatBytes(bytes)} of ${formatBytes(totalBytes)}`),
    }).finally(() => progress.done())
    this.print(reportLines(report, this.style))
    const json = reportJson(report)
    if (!json.ok) this.setExit(EXIT.unhealthy)
    return json
  }
}
