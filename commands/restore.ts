import {Args, Flags} from '@oclif/core'
import {parsePosition} from '../src/record/log-position.ts'
import {untilInterrupted} from '../src/tools/cluster/wait.ts'
import {clusterFlags, localLogDir} from '../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../src/cli/connection/connect.ts'
import {BaseCommand} from '../src/cli/framework/base-command.ts'
import {amountOf, wholeNumber} from '../src/cli/framework/flags.ts'
import {prose} from '../src/cli/framework/help-text.ts'
import {requireFixedTime} from '../src/cli/log/log-flags.ts'
import {Progress} from '../src/cli/output/progress.ts'
import {flushEvent} from '../src/tools/restore/flush-event.ts'
import {
  progressLine,
  restoreJson,
  restoreLines,
  restoreRemarks,
  undoJson,
  undoLine,
  undoPlanLines,
} from '../src/cli/restore/restore-report.ts'
import {abortRestore, restore, type Replacing, type RestoreOptions} from '../src/tools/restore/restore.ts'
import {DATABASES_MAX} from '../src/constants.ts'
import {KvError} from '../src/errors.ts'
import {restoreInWords} from '../src/protocol/restore.ts'
import {setFsync} from '../src/cli/cluster/fsync.ts'
import {memoryOfDatabases} from '../src/cli/database/database-list.ts'
import {confirm, confirmOnTerminal} from '../src/cli/input/confirm.ts'
import {undoFlush, type UndoOptions} from '../src/tools/restore/undo.ts'
import {counted} from '../src/tools/text/units.ts'
import type {CutChoice} from '../src/datalog/rebuild/cuts.ts'
import type {TargetOptions} from '../src/tools/restore/restore-target.ts'

const NO_LOG = 'An undo needs the folder of a data log.'
const NO_LOG_HINT =
  'Name it: kv restore LOG-DIR --undo ID. `kv start` has a data log from --nodes 2 on. Without one, restore a backup.'
const DATABASE = {min: 0, max: DATABASES_MAX - 1, helpValue: 'number'}

export default class Restore extends BaseCommand {
  static override summary = 'Restore a backup or a log into a running cluster, or undo a flush.'
  static override description = prose`
    The cluster must be empty, and may have any number of nodes. It gets the keys, databases, users, functions, settings
    and fsync mode of the file. It keeps its own memory limit, its password and the users that it already has.

    The command checks first that the data fits. Clients get TRYAGAIN until every bucket is
    written and verified. After a failure or Ctrl-C, run the same command again to continue, or use --abort.

    With --db, only the keys of that database are restored, into a cluster that keeps serving. The database must be
    empty, unless you add --replace. A data log can give the keys as of an earlier time.

    With --undo, a data log brings back the keys and search indexes that a FLUSHDB, FLUSHALL or FT.DROPINDEX DD
    has deleted. All databases keep serving, and keys that were written or deleted since stay as they are. The data log of
    kv start need not be named.
  `
  static override examples = [
    '<%= config.bin %> restore kv.backup',
    {description: 'From an object store:', command: 'aws s3 cp s3://backups/monday - | <%= config.bin %> restore -'},
    {description: 'Undo the flush that `kv events` lists as 42:', command: '<%= config.bin %> restore ./log --undo 42'},
    {description: 'Take database 0 back to a backup:', command: '<%= config.bin %> restore kv.backup --db 0 --replace'},
    {
      description: 'Database 0 as it was before that flush, into database 9:',
      command: '<%= config.bin %> restore ./log --db 0 --before-event 42 --into 9',
    },
  ]
  static override strict = false
  static override args = {
    file: Args.string({
      ignoreStdin: true,
      description: 'A backup, or - for standard input; or one or more logs, data dirs or savefiles of one cluster.',
    }),
  }
  static override flags = {
    ...clusterFlags,
    undo: wholeNumber({
      min: 1,
      helpValue: 'id',
      exclusive: ['db', 'into', 'replace', 'until', 'before-event', 'before-record', 'abort'],
      description: 'Undo this FLUSHDB, FLUSHALL or FT.DROPINDEX DD in place; see kv events.',
    }),
    db: wholeNumber({...DATABASE, description: 'Restore only this database of the file.'}),
    into: wholeNumber({...DATABASE, description: 'The database that gets its keys. Default: the same number.'}),
    replace: Flags.boolean({description: 'First delete the keys that the database has. It keeps its kind.'}),
    until: Flags.string({helpValue: 'time', description: 'Restore a log as of this time: ISO (UTC) or Unix ms.'}),
    'before-event': wholeNumber({
      min: 1,
      helpValue: 'id',
      exclusive: ['until'],
      description: 'Restore a database from a log as it was just before this flush; see kv events.',
    }),
    'before-record': Flags.string({
      helpValue: 'bucket:epoch.seq',
      exclusive: ['until', 'before-event'],
      dependsOn: ['db'],
      description: 'Like --before-event, but for any change that kv log tail shows.',
    }),
    'accept-loss': Flags.boolean({
      description: 'Go on if the files lack buckets, which stay empty, or if a data log has missed changes.',
    }),
    'allow-open': Flags.boolean({description: 'Restore protected data into a cluster that needs no password.'}),
    'dry-run': Flags.boolean({description: 'Check the file and the cluster, and write no key.'}),
    yes: Flags.boolean({char: 'y', description: 'Do not ask for confirmation.'}),
    abort: Flags.boolean({
      exclusive: ['db', 'into', 'replace', 'until', 'before-event', 'before-record', 'dry-run'],
      description: 'End an unfinished restore, and delete the keys that it has written.',
    }),
    timeout: Flags.string({
      default: '2m',
      helpValue: 'time',
      description: 'How long to wait for the cluster at each step.',
    }),
  }
  readonly #progress = new Progress()
  readonly #onProgress: RestoreOptions['onProgress'] = (...now) => this.#progress.update(() => progressLine(...now))

  async run(): Promise<unknown> {
    const {argv, flags} = await this.parse(Restore)
    const {'before-event': event, 'dry-run': isDryRun} = flags
    const isFromLog = [flags.undo, event, flags.until, flags['before-record']].some((given) => given !== undefined)
    const logDir = isFromLog && argv.length === 0 ? localLogDir(flags) : undefined
    const paths = logDir === undefined ? (argv as string[]) : [logDir]
    if (flags.undo !== undefined && paths.length === 0) throw new KvError('E_USAGE', NO_LOG, NO_LOG_HINT)
    if (flags.abort ? paths.length > 0 : paths.length === 0)
      throw new KvError('E_USAGE', flags.abort ? '--abort takes no file.' : 'Name the backup or log to restore.')
    if ((flags.into !== undefined || flags.replace) && flags.db === undefined && event === undefined)
      throw new KvError(
        'E_USAGE',
        `--${flags.replace ? 'replace' : 'into'} needs --db, the database of the file that is to be restored.`,
      )
    const timeoutMs = amountOf('milliseconds', 'timeout', flags.timeout) || Infinity
    const until = flags.until === undefined ? undefined : requireFixedTime('until', flags.until)
    const before = positionOf(flags['before-record'])
    const allowed = {acceptsLoss: flags['accept-loss'], allowsOpen: flags['allow-open']}
    return withCluster(flags, (link) =>
      untilInterrupted(async (signal) => {
        if (flags.abort) {
          const aborted = await abortRestore({link, timeoutMs, signal})
          this.print(`The restore of ${restoreInWords(aborted)} is aborted, and its keys are deleted.`)
          return {aborted: aborted.name}
        }
        const common = {link, timeoutMs, signal, paths, isDryRun, ...allowed, onProgress: this.#onProgress}
        if (flags.undo !== undefined) return this.#undo({...common, event: flags.undo}, flags.yes)
        const replacing = flags.replace ? this.#replacing(common, flags.yes) : undefined
        const moment =
          event === undefined ? {database: flags.db, until, before} : await flushEvent(link, event, flags.db)
        return this.#restore({...common, into: flags.into, replacing, setFsync, ...moment})
      }),
    ).finally(() => this.#progress.done())
  }

  async #undo(options: Omit<UndoOptions, 'announce'>, isConfirmed: boolean): Promise<unknown> {
    const {isDryRun} = options
    const result = await undoFlush({
      ...options,
      announce: (plan) => {
        this.#progress.done()
        for (const line of undoPlanLines(plan)) this.note(line)
        return confirmOnTerminal(isConfirmed || isDryRun || plan.keys === 0)
      },
    })
    this.#progress.done()
    this.print(undoLine(result, isDryRun))
    return {dryRun: isDryRun, ...undoJson(result)}
  }

  #replacing({link, signal}: TargetOptions, isConfirmed: boolean): Replacing {
    return {
      measure: async (database) => (await memoryOfDatabases(link, this.#progress, signal)).get(database) ?? 0,
      confirm: (database, oldKeys, newKeys) => {
        this.#progress.done()
        const text = `This deletes ${counted(oldKeys, 'key')} of database ${database}, and restores ${counted(newKeys, 'key')}. Its clients get TRYAGAIN meanwhile.`
        return confirm({text, isGiven: isConfirmed || oldKeys === 0})
      },
    }
  }

  async #restore(options: RestoreOptions): Promise<unknown> {
    const {into = options.database, isDryRun} = options
    const beganMs = performance.now()
    const result = await restore(options)
    this.#progress.done()
    for (const line of restoreLines(result, into, isDryRun)) this.print(line)
    for (const line of restoreRemarks(result)) this.note(line)
    const elapsedMs = Math.round(performance.now() - beganMs)
    return {dryRun: isDryRun, into: into ?? null, ...restoreJson(result), elapsedMs}
  }
}

function positionOf(text: string | undefined): CutChoice | undefined {
  const position = text === undefined ? undefined : parsePosition(text)
  if (position !== null) return position && {positions: [position]}
  throw new KvError(
    'E_USAGE',
    `--before-record wants a bucket, an epoch and a seq such as 13907:2.1042, not "${text}".`,
  )
}
