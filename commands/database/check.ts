import {Flags} from '@oclif/core'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../../src/cli/connection/connect.ts'
import {databaseArg, requireDatabase} from '../../src/cli/database/database-arg.ts'
import {checkJson, checkText, watchTraffic} from '../../src/cli/database/database-check.ts'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {amountOf} from '../../src/cli/framework/flags.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {Progress} from '../../src/cli/output/progress.ts'
import {EXIT} from '../../src/errors.ts'
import {untilInterrupted} from '../../src/tools/cluster/wait.ts'
import {counted} from '../../src/tools/text/units.ts'

export default class DatabaseCheck extends BaseCommand {
  static override summary = 'Watch a database, and list the requests that would be slower or differ if it were spread.'
  static override description = prose`
    It uses MONITOR, which slows the database down, and it sees only what clients send meanwhile. So run it while the application does all its
    kinds of work. Ctrl-C ends it early, with the result so far. It exits 1 if a request would be refused.
  `
  static override examples = ['<%= config.bin %> database check 0', '<%= config.bin %> database check 0 --for 10m']
  static override args = databaseArg
  static override flags = {
    ...clusterFlags,
    for: Flags.string({default: '30s', helpValue: 'time', description: 'How long to watch.'}),
  }

  async run(): Promise<unknown> {
    const {args, flags} = await this.parse(DatabaseCheck)
    const database = requireDatabase(args.database)
    const ms = amountOf('milliseconds', 'for', flags.for)
    const progress = new Progress()
    const onProgress = (requests: number): void => progress.update(() => `Watching: ${counted(requests, 'request')}`)
    const traffic = await withCluster(flags, (link) =>
      untilInterrupted((signal) => watchTraffic({link, database, ms, signal, onProgress})),
    ).finally(() => progress.done())
    this.print(checkText(database, traffic, this.style, this.columns))
    if (traffic.findings.some(({effect}) => effect === 'refused')) this.setExit(EXIT.failed)
    return checkJson(database, traffic)
  }
}
