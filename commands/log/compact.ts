import {Args} from '@oclif/core'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {shortRanges} from '../../src/tools/text/ranges.ts'
import {injectedBugsOf} from '../../src/cli/node/node-flags.ts'
import {Progress, progressBar} from '../../src/cli/output/progress.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {counted, formatBytes, formatCount} from '../../src/tools/text/units.ts'
import {untilInterrupted} from '../../src/tools/cluster/wait.ts'
import {compactLog, type LogSize} from '../../src/datalog/rebuild/compact.ts'
import {formatBuckets} from '../../src/base/bucket-ranges.ts'

export default class LogCompact extends BaseCommand {
  static override summary = 'Keep only the last state of each key in a data log.'
  static override description = prose`
    Appends a snapshot of every bucket, as of the end of the log, in new segments, and then deletes the older segments.
    A log node can continue from the result. The history is lost: kv log replay --until and kv log tail cannot go back
    past this point.

    It is safe to kill the command at any time. The log keeps the same data, and the next run cleans up the partial
    work. The disk needs room for both the old and the new segments. The command refuses a log that a running node is
    writing.
  `
  static override examples = ['<%= config.bin %> log compact ./log']
  static override args = {
    dir: Args.string({required: true, ignoreStdin: true, description: 'Folder of the data log.'}),
  }

  async run(): Promise<unknown> {
    const {args} = await this.parse(LogCompact)
    using progress = new Progress()
    const words = {read: 'Reading', write: 'Writing, keys', check: 'Checking, entries'}
    const report = await untilInterrupted((signal) =>
      compactLog(args.dir, {
        signal,
        dropsTombstones: injectedBugsOf(process.env).has('compact-drops-tombstone'),
        onProgress: (phase, done) =>
          progress.update(() => `${words[phase]}: ${phase === 'read' ? progressBar(done, 1) : formatCount(done)}`),
      }),
    )
    progress.done()
    const {before, after, buckets, keys, recordsBefore, recordsAfter, unfinished} = report
    if (unfinished.length > 0) {
      this.note(
        `${formatCount(unfinished.length)} buckets keep an older state, because their last snapshot was never finished: ${shortRanges(formatBuckets(unfinished))}.`,
      )
    }
    this.print(`${sizeText(before)} before, ${sizeText(after)} after.`)
    this.print(
      `${counted(keys, 'key')} of ${counted(buckets, 'bucket')}; ${formatCount(recordsAfter)} of ${counted(recordsBefore, 'record')} left.`,
    )
    return {...report, unfinished: formatBuckets(unfinished)}
  }
}

function sizeText({segments, bytes}: LogSize): string {
  return `${formatBytes(bytes)} in ${segments === 1 ? '1 segment' : `${formatCount(segments)} segments`}`
}
