import {Args, Flags} from '@oclif/core'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {dataTarget, typedServers} from '../../src/cli/connection/data-target.ts'
import {amountOf, accessFlags, wholeNumber} from '../../src/cli/framework/flags.ts'
import {bucketsOf, keyMatcher, requireFixedTime} from '../../src/cli/log/log-flags.ts'
import {Progress, progressBar} from '../../src/cli/output/progress.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {replayExit, replayJson, replayLines, replayRemarks} from '../../src/cli/log/replay-report.ts'
import {formatCount, formatRate} from '../../src/tools/text/units.ts'
import {untilInterrupted} from '../../src/tools/cluster/wait.ts'
import {DATABASES_MAX} from '../../src/constants.ts'
import {KvError} from '../../src/errors.ts'
import {openContent, type Content} from '../../src/datalog/rebuild/open-content.ts'
import {rebuildDatabase} from '../../src/tools/replay/database.ts'
import {ReplayTarget} from '../../src/tools/replay/target.ts'
import {replay, type ReplayMode, type ReplayOptions} from '../../src/tools/replay/replay.ts'

const MODES = ['into-empty', 'overwrite', 'if-newer'] as const

export default class LogReplay extends BaseCommand {
  static override summary = 'Write the data of a backup, log or savefile to a cluster or server.'
  static override description = prose`
    Writes the data as of the end of the log, or of --until, key by key with ordinary commands. The target is a kv
    cluster or any Redis or Valkey (6.2 or later), with or without cluster mode. Transactions are never cut in half,
    and expired data is skipped. The command then reads everything back and compares it.

    Replay is idempotent. After Ctrl-C, a crash or a failure of the target, run the same command again to resume.
    Progress is kept in a small file next to the log; the message names it.

    The target must be empty, unless you give --mode overwrite: keys from the log then replace those in the target, and
    its other keys stay. --mode if-newer is refused, because no server reports when a key was last written. If the
    target cannot expire hash fields (Redis before 7.4, Valkey before 9), fields with an expiry are skipped and listed.

    With --db, the keys of that database are written without their tag to the same database of a standalone server, or
    to the one that --to redis://host:port/5 names. Without --db, the command refuses if the keys of a database would
    get other names or land in another database. For a kv cluster, kv restore also brings users and settings.

    Exits 0 if everything was written, 7 if something could not be written or the target evicted keys, and 8 if the data read back differs.
  `
  static override examples = [
    '<%= config.bin %> log replay ./log --to 127.0.0.1:7379',
    {
      description: 'Only the user keys, as they were before a mistake:',
      command: "<%= config.bin %> log replay ./log --to 10.0.0.3:7379 --until 2026-11-22T09:59:00Z --key 'user:*'",
    },
    {
      description: 'A dry run of a savefile into a Redis cluster:',
      command: '<%= config.bin %> log replay ./data/kv.save --to 10.0.0.5:6379,10.0.0.6:6379 --dry-run',
    },
  ]
  static override args = {
    source: Args.string({
      required: true,
      ignoreStdin: true,
      description: 'A backup, the folder of a log, or a savefile.',
    }),
  }
  static override flags = {
    to: Flags.string({
      required: true,
      helpValue: 'host:port,...',
      description: 'The target. If you list several nodes, kv uses the first that answers.',
    }),
    mode: Flags.option({
      options: MODES,
      default: 'into-empty' as const,
      description: 'What to do with keys that already exist in the target.',
    })(),
    until: Flags.string({helpValue: 'time', description: 'Replay up to this time: ISO (UTC) or Unix ms.'}),
    bucket: Flags.string({
      helpValue: 'ranges',
      description: 'Only these buckets, such as 0-99,200.',
    }),
    db: wholeNumber({
      min: 0,
      max: DATABASES_MAX - 1,
      exclusive: ['bucket'],
      helpValue: 'number',
      description: 'Only this database, with keys as its clients name them.',
    }),
    'cluster-keys': Flags.boolean({
      exclusive: ['db'],
      description: 'Write all keys under their stored names, so that {1}name is not taken for a key of database 1.',
    }),
    key: Flags.string({helpValue: 'glob', description: 'Only keys that match this pattern.'}),
    rate: Flags.string({default: '0', helpValue: 'keys/s', description: 'Maximum keys per second; 0 = no limit.'}),
    'dry-run': Flags.boolean({description: 'Count what would be written, and write nothing.'}),
    salvage: Flags.boolean({description: 'Continue past damage in the log, and report what is missing.'}),
    ...accessFlags,
  }

  async run(): Promise<unknown> {
    const {args, flags} = await this.parse(LogReplay)
    const mode = requireMode(flags.mode)
    const {db: into = flags.db} = typedServers(flags.to)
    const until = flags.until === undefined ? undefined : requireFixedTime('until', flags.until)
    const choice = {until, buckets: bucketsOf(flags.bucket)}
    const rate = amountOf('count', 'rate', flags.rate)
    const content = await openContent(args.source)
    const progress = new Progress()
    try {
      const report = await untilInterrupted((signal) => {
        const onDamage = flags.salvage ? this.#damage : undefined
        const rebuild: ReplayOptions['rebuild'] = (end) =>
          rebuildDatabase(content, flags.db, {
            ...choice,
            end: end ?? undefined,
            onDamage,
            signal,
            onProgress: (share) => showReading(progress, share),
          })
        return replay({
          identity: identityOf(content, {...flags, until}, mode),
          rebuild,
          connect: async () => {
            const {seeds, access, db} = await dataTarget({
              ...flags,
              node: flags.to,
              db: flags.db === undefined ? undefined : into,
            })
            return ReplayTarget.connect(seeds, {access, db, signal})
          },
          mode,
          matches: keyMatcher(flags.key),
          keepsNames: flags['cluster-keys'],
          rate,
          isDryRun: flags['dry-run'],
          signal,
          onProgress: showWriting(progress),
        })
      })
      progress.done()
      for (const line of replayRemarks(report)) this.note(line)
      for (const line of replayLines(report)) this.print(line)
      if (!report.isDryRun) this.setExit(replayExit(report))
      return replayJson(report)
    } finally {
      progress.done()
      await content.close()
    }
  }

  readonly #damage: NonNullable<Parameters<Content['rebuild']>[0]['onDamage']> = ({file, offset, words}) =>
    this.note(`Damage: ${file}, byte ${offset}: ${words}.`)
}

function requireMode(mode: (typeof MODES)[number]): ReplayMode {
  if (mode !== 'if-newer') return mode
  throw new KvError(
    'E_USAGE',
    'No server reports when a key was last written, so "newer" cannot be decided; nothing was written.',
    'Use --mode overwrite, with --key or --bucket to choose, or an empty target.',
  )
}

interface Choice {
  readonly to: string
  readonly until: number | undefined
  readonly bucket: string | undefined
  readonly key: string | undefined
  readonly db: number | undefined
}

function identityOf(
  {path, source}: Content,
  {to, until, bucket, key, db}: Choice,
  mode: string,
): ReplayOptions['identity'] {
  return {path, source, to, until, buckets: bucket ?? '', key: key ?? '', mode, db}
}

function showReading(progress: Progress, share: number): void {
  progress.update(() => `Reading ${progressBar(share, 1)}`)
}

/** The rate is of this phase alone. */
function showWriting(progress: Progress): ReplayOptions['onProgress'] {
  const words = {count: 'Counting', write: 'Writing', verify: 'Reading back'}
  let [shown, startedMs] = ['', 0]
  return ({phase, done, total, keys}) => {
    if (phase !== shown) [shown, startedMs] = [phase, performance.now()]
    const elapsedMs = performance.now() - startedMs
    progress.update(() => `${words[phase]}: ${formatCount(keys)} keys; records ${formatRate(done, total, elapsedMs)}`)
  }
}
