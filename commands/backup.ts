import {resolve} from 'node:path'
import {Args, Flags} from '@oclif/core'
import {
  PAUSE_MS_MIN,
  STDOUT,
  takeBackup,
  type BackupOptions,
  type BackupProgress,
  type BackupResult,
} from '../src/tools/backup/take-backup.ts'
import {untilInterrupted} from '../src/tools/cluster/wait.ts'
import {clusterFlags} from '../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../src/cli/connection/connect.ts'
import {reportEvent} from '../src/tools/cluster/history.ts'
import {BaseCommand} from '../src/cli/framework/base-command.ts'
import {amountOf} from '../src/cli/framework/flags.ts'
import {prose} from '../src/cli/framework/help-text.ts'
import {counted, formatBytes, formatCount} from '../src/tools/text/units.ts'
import {outliveReader} from '../src/cli/output/closed-pipe.ts'
import {Progress} from '../src/cli/output/progress.ts'
import {shellQuote} from '../src/tools/text/shell-quote.ts'
import {BUCKET_COUNT} from '../src/constants.ts'
import {KvError} from '../src/errors.ts'
import {HOLD_MS_MAX, WAS_WRITTEN} from '../src/protocol/backup.ts'

/** The path in an event is cut to this length, so that the outcome still fits the event's text. */
const NAME_CHARS_MAX = 200

export default class Backup extends BaseCommand {
  static override summary = 'Write a consistent backup of a running cluster to one file.'
  static override description = prose`
    The file holds all keys as of one moment, with users, functions, scripts, databases and settings. Clients keep working; their
    writes pause for a few milliseconds at the end. Bucket moves and failovers during the backup only make it take
    longer.

    The file is compressed, verified before it gets its final name, and readable only by you. It never overwrites an
    existing file. To restore it: kv restore FILE.

    With - as the file, the backup goes to standard output and is not read back. If the command fails, what it has
    written is incomplete, and kv restore refuses it.
  `
  static override examples = [
    '<%= config.bin %> backup kv.backup',
    {description: 'Back up another cluster:', command: '<%= config.bin %> backup --context prod /backups/monday'},
    {description: 'To an object store:', command: '<%= config.bin %> backup - | aws s3 cp - s3://backups/monday'},
  ]
  static override args = {
    file: Args.string({
      required: true,
      ignoreStdin: true,
      description: 'The file to write, which must not exist; or - for standard output.',
    }),
  }
  static override flags = {
    ...clusterFlags,
    'max-pause': Flags.string({
      default: '100ms',
      helpValue: 'time',
      description: 'The limit on how long writes are paused.',
    }),
    timeout: Flags.string({
      default: '60s',
      helpValue: 'time',
      description: 'Give up after this long without progress.',
    }),
  }

  async run(): Promise<unknown> {
    const {args, flags} = await this.parse(Backup)
    const maxPauseMs = Math.floor(amountOf('milliseconds', 'max-pause', flags['max-pause']))
    if (maxPauseMs < PAUSE_MS_MIN || maxPauseMs > HOLD_MS_MAX)
      throw new KvError('E_USAGE', `--max-pause must be from ${PAUSE_MS_MIN} to ${HOLD_MS_MAX} ms.`)
    const timeoutMs = amountOf('milliseconds', 'timeout', flags.timeout) || Infinity
    const path = args.file
    refuseUrl(path)
    if (path === STDOUT) this.#preparePipe()
    const say = (line: string): void => (path === STDOUT ? this.note(line) : this.print(line))
    const progress = new Progress()
    const onProgress = (now: BackupProgress): void => progress.update(() => progressLine(now))
    const beganMs = performance.now()
    const {clusterId, cutUnixMs, keys, bytes, catalog, longestPauseMs} = await withCluster(flags, (link) =>
      untilInterrupted((signal) => backUpAndReport({link, path, maxPauseMs, timeoutMs, signal, onProgress})),
    ).finally(() => progress.done())
    const elapsedMs = Math.round(performance.now() - beganMs)
    const asOf = new Date(cutUnixMs).toISOString()
    const [users, libraries] = [catalog.users?.length ?? 0, catalog.libraries.length]
    const functions = catalog.libraries.reduce((sum, library) => sum + library.functions.length, 0)
    say(
      `${path === STDOUT ? 'Standard output' : path}: ${counted(keys, 'key')}, ${counted(users, 'user')} and ${counted(functions, 'function')} as of ${asOf}.`,
    )
    say(`${formatBytes(bytes)} in ${(elapsedMs / 1000).toFixed(1)} s. Writes waited at most ${longestPauseMs} ms.`)
    say(`To restore it into an empty cluster: kv restore ${shellQuote(path)}`)
    return {file: path, clusterId, asOf, keys, users, libraries, bytes, elapsedMs, longestPauseMs}
  }

  /** Errors: E_USAGE. */
  #preparePipe(): void {
    if (this.jsonEnabled()) throw new KvError('E_USAGE', 'The backup and --json cannot both go to standard output.')
    if (process.stdout.isTTY)
      throw new KvError('E_USAGE', 'Standard output is a terminal.', 'Pipe the backup into a command, or name a file.')
    // A reader that leaves early is a failure here.
    outliveReader()
  }
}

/** Takes the backup, and adds its outcome to the cluster's history. */
async function backUpAndReport(options: BackupOptions): Promise<BackupResult> {
  const beganMs = performance.now()
  const name = options.path === STDOUT ? 'to standard output' : resolve(options.path).slice(-NAME_CHARS_MAX)
  const report = (outcome: string): Promise<boolean> =>
    reportEvent(options.link, 'backup', `Backup ${name}${outcome}`, performance.now() - beganMs)
  const result = await takeBackup(options).catch(async (error: unknown) => {
    if (error instanceof KvError && options.link.isConnected) await report(` failed: ${error.message}`)
    throw error
  })
  await report(`${WAS_WRITTEN}${counted(result.keys, 'key')}, ${formatBytes(result.bytes)}`)
  return result
}

function progressLine({phase, buckets, bytes}: BackupProgress): string {
  if (phase === 'check') return `Checking the file: ${formatBytes(bytes)}`
  return `Copying: ${formatCount(buckets)} of ${formatCount(BUCKET_COUNT)} buckets, ${formatBytes(bytes)}`
}

/** The command that copies standard input to an object store, by the scheme of its URLs. */
const UPLOADS: Readonly<Record<string, string>> = {
  s3: 'aws s3 cp -',
  gs: 'gcloud storage cp -',
  https: 'curl --fail --upload-file -',
}

function refuseUrl(path: string): void {
  const scheme = /^([a-z][a-z0-9+]+):\/\//i.exec(path)?.[1]?.toLowerCase()
  if (scheme === undefined) return
  const upload = Object.hasOwn(UPLOADS, scheme) ? `${UPLOADS[scheme]} ${shellQuote(path)}` : 'rclone rcat REMOTE:PATH'
  throw new KvError(
    'E_USAGE',
    'kv backup writes to a file or a pipe, not to a URL.',
    `Pipe it there: kv backup - | ${upload}`,
  )
}
