import {existsSync} from 'node:fs'
import {Args, Flags} from '@oclif/core'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {LineOutput} from '../../src/cli/output/line-output.ts'
import {bucketsOf, timeOf} from '../../src/cli/log/log-flags.ts'
import {JsonLines, PersonLines} from '../../src/cli/log/log-lines.ts'
import {accessFlags, wholeNumber} from '../../src/cli/framework/flags.ts'
import {readAccess, type AccessFlags} from '../../src/cli/connection/connect.ts'
import {requireAddress} from '../../src/tools/text/addresses.ts'
import {RemoteLog} from '../../src/cli/log/remote-log.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {showTail} from '../../src/cli/log/show-tail.ts'
import {typedList} from '../../src/tools/text/pasted-text.ts'
import {untilInterrupted} from '../../src/tools/cluster/wait.ts'
import {DATABASES_MAX} from '../../src/constants.ts'
import {EXIT, KvError} from '../../src/errors.ts'
import {lastSegments} from '../../src/datalog/segment/last-segments.ts'
import {openLogReader} from '../../src/datalog/reader/log-reader.ts'
import {TAIL_OPS, type TailFilter, type TailSource} from '../../src/datalog/reader/tail.ts'
import type {LogPlace} from '../../src/datalog/types.ts'

export default class LogTail extends BaseCommand {
  static override summary = 'Show the changes in a data log, one per line.'
  static override description = prose`
    Each line shows the time of the change, its bucket, epoch.seq, the operation, the key, the field, the value and the
    expiry. Long values are truncated and unprintable bytes are escaped. --json prints everything, one object per line,
    with base64 for bytes that are not UTF-8.

    Changes to lists, sets, sorted sets and streams appear as part-set, part-delete and part-cut, with the type and
    what changed. A list element has a label that determines its order. Groups and consumers have a number next to
    their name. A change to a JSON document shows the pieces of its text that were written. A Bloom filter keeps no
    items, so its changes show only counts.

    With -f the command prints the last ten lines (see --lines and --since) and then follows the log. It takes no lock,
    so it works on a running log.

    Bucket snapshots are hidden unless you add --snapshots. A snapshot that was needed because of a gap is always
    reported. The output marks the lines of a snapshot with the word "image".
  `
  static override examples = [
    '<%= config.bin %> log tail ./log -f',
    {description: 'From a data-log node:', command: '<%= config.bin %> log tail 10.0.0.9:7379 -f'},
    "<%= config.bin %> log tail ./log --key 'user:*' --since 2026-11-22T09:00:00Z",
    {description: 'Who deletes?', command: '<%= config.bin %> log tail ./log --op delete,clear --json | jq .key'},
  ]
  static override args = {
    log: Args.string({
      required: true,
      ignoreStdin: true,
      description: 'Folder of a data log, or host:port of a data-log node.',
    }),
  }
  static override flags = {
    follow: Flags.boolean({char: 'f', exclusive: ['until'], description: 'Follow the log as it grows.'}),
    lines: wholeNumber({char: 'n', min: 0, max: 1_000_000, description: 'Show only this many lines from the end.'}),
    bucket: Flags.string({helpValue: 'ranges', description: 'Only these buckets, such as 0-99,200.'}),
    db: wholeNumber({min: 0, max: DATABASES_MAX - 1, helpValue: 'number', description: 'Only this database.'}),
    key: Flags.string({
      helpValue: 'glob',
      description: 'Only keys that match. A key of a database matches by its name there, or as {0}name.',
    }),
    op: Flags.string({helpValue: 'op,...', description: `Only these operations: ${TAIL_OPS.join(', ')}.`}),
    since: Flags.string({
      helpValue: 'time',
      description: 'Only changes since this time: ISO (UTC), Unix ms, or an age such as 2h.',
    }),
    until: Flags.string({helpValue: 'time', description: 'Only changes up to this time.'}),
    snapshots: Flags.boolean({description: 'Also show bucket snapshots.'}),
    salvage: Flags.boolean({description: 'Continue past damage in the log (folders only).'}),
    ...accessFlags,
  }

  async run(): Promise<void> {
    const {args, flags} = await this.parse(LogTail)
    const filter: TailFilter = {
      buckets: bucketsOf(flags.bucket),
      key: flags.key === undefined ? undefined : Buffer.from(flags.key),
      db: flags.db,
      ops: requireOps(flags.op),
      since: timeOf('since', flags.since),
      until: timeOf('until', flags.until),
      images: flags.snapshots,
    }
    const log = await openSource(args.log, flags)
    const output = new LineOutput()
    const makeSink = (take: (line: string) => void) =>
      this.jsonEnabled() ? new JsonLines(take) : new PersonLines(take)
    const onDamage = flags.salvage
      ? ({file, offset, words}: {file: string; offset: number; words: string}): void =>
          this.note(`Damage: ${file}, byte ${offset}: ${words}.`)
      : undefined
    try {
      const isInterrupted = await untilInterrupted(async (signal) => {
        await showTail({
          source: log.source,
          recent: () => log.recent(),
          filter,
          output,
          makeSink,
          lines: flags.lines,
          follows: flags.follow,
          onDamage,
          signal,
        })
        return signal.aborted
      })
      if (isInterrupted) this.setExit(EXIT.interrupted)
    } finally {
      await log.close()
    }
  }
}

interface Source {
  readonly source: TailSource
  recent(): Promise<LogPlace | null>
  close(): Promise<void> | void
}

/** A folder, or else a node. Errors: those of both. */
async function openSource(text: string, flags: AccessFlags): Promise<Source> {
  if (text.includes(':') && !existsSync(text)) {
    const source = await RemoteLog.connect(requireAddress(text), readAccess(flags))
    return {source, recent: () => source.recent(), close: () => source.close()}
  }
  const source = await openLogReader(text)
  return {source, recent: () => lastSegments(text), close: () => source.close()}
}

function requireOps(text: string | undefined): ReadonlySet<string> | undefined {
  if (text === undefined) return undefined
  const names = typedList(text).map((word) => word.toLowerCase())
  const strange = names.find((name) => !TAIL_OPS.includes(name))
  if (strange === undefined) return new Set(names)
  throw new KvError('E_USAGE', `There is no op "${strange}".`, `There are ${TAIL_OPS.join(', ')}.`)
}
