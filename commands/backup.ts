import {resolve} from 'node:path'
import {Args, Flags} from '@oclif/core'
import {
  PAUSE_MS_MIN,
  takeBackup,
  type BackupOptions,
  type BackupProgress,
  type BackupResult,
} from '../src/cli/backup/take-backup.ts'
import {untilInterrupted} from '../src/cli/cluster/wait.ts'
import {clusterFlags} from '../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../src/cli/connection/cluster-link.ts'
import {reportEvent} from '../src/cli/events/history.ts'
import {BaseCommand} from '../src/cli/framework/base-command.ts'
import {amountOf} from '../src/cli/framework/flags.ts'
import {prose} from '../src/cli/framework/help-text.ts'
import {counted, formatBytes, formatCount} from '../src/cli/input/units.ts'
import {Progress} from '../src/cli/output/progress.ts'
import {shellQuote} from '../src/cli/output/shell-quote.ts'
import {BUCKET_COUNT} from '../src/constants.ts'
import {KvError} from '../src/errors.ts'
import {HOLD_MS_MAX} from '../src/record/backup-talk.ts'

export default class Backup extends BaseCommand {
  static override summary = 'Write a consistent backup of a running cluster to one file.'
  static override description = prose`
    The file holds all keys as of one moment, with users, functions, scripts and databases. Clients keep working; their
    writes pause for a few milliseconds at the end. Bucket moves and failovers during the backup only make it take
    longer.

    The file is compressed, verified before it gets its final name, and readable only by you. It never overwrites an
    existing file. To restore it: kv node start --load FILE.
  `
  static override examples = [
    '<%= config.bin %> backup kv.backup',
    {description: 'Back up another cluster:', command: '<%= config.bin %> backup --context prod /backups/monday'},
  ]
  static override args = {
    file: Args.string({required: true, ignoreStdin: true, description: 'The file to write; it must not exist.'}),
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
    this.print(
      `${path}: ${counted(keys, 'key')}, ${counted(users, 'user')} and ${counted(functions, 'function')} as of ${asOf}.`,
    )
    this.print(
      `${formatBytes(bytes)} in ${(elapsedMs / 1000).toFixed(1)} s. Writes waited at most ${longestPauseMs} ms.`,
    )
    const password = catalog.needsPassword ? ' --password-file FILE' : ''
    this.print(`To restore it: kv node start --data-dir DIR --load ${shellQuote(path)}${password}`)
    return {file: path, clusterId, asOf, keys, users, libraries, bytes, elapsedMs, longestPauseMs}
  }
}

/** Takes the backup, and adds its outcome to the cluster's history. */
async function backUpAndReport(options: BackupOptions): Promise<BackupResult> {
  const beganMs = performance.now()
  const report = (outcome: string): Promise<boolean> =>
    reportEvent(options.link, 'backup', `Backup ${resolve(options.path)} ${outcome}`, performance.now() - beganMs)
  const result = await takeBackup(options).catch(async (error: unknown) => {
    if (error instanceof KvError && options.link.isConnected) await report(`failed: ${error.message}`)
    throw error
  })
  await report(`was written: ${counted(result.keys, 'key')}, ${formatBytes(result.bytes)}`)
  return result
}

function progressLine({phase, buckets, bytes}: BackupProgress): string {
  if (phase === 'check') return `Checking the file: ${formatBytes(bytes)}`
  return `Copying: ${formatCount(buckets)} of ${formatCount(BUCKET_COUNT)} buckets, ${formatBytes(bytes)}`
}
