import {Args} from '@oclif/core'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {segmentTable, totalsLine, totalsOf} from '../../src/cli/log/log-report.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {listLog} from '../../src/datalog/reader/log-list.ts'

export default class LogList extends BaseCommand {
  static override summary = 'Show the segments of a data log.'
  static override description = prose`
    Prints one line per segment, oldest first: its size on disk, the times of its first and last entry, and how many
    changes (records) and bucket snapshots it holds. A gap is a snapshot that was needed because changes were lost on
    their way to the log. The last segment is open while the log is being written. The command takes no lock, so it
    works on a running log.
  `
  static override examples = ['<%= config.bin %> log list /var/lib/kv-log']
  static override args = {
    dir: Args.string({description: 'The folder of the log.', required: true, ignoreStdin: true}),
  }

  async run(): Promise<unknown> {
    const {args} = await this.parse(LogList)
    const {identity, segments} = await listLog(args.dir)
    const totals = totalsOf(segments)
    this.print(segmentTable(segments, this.style))
    this.print(totalsLine(totals))
    return {clusterId: identity?.clusterId ?? null, nodeId: identity?.nodeId ?? null, segments, totals}
  }
}
