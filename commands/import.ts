import {Args, Flags} from '@oclif/core'
import {untilInterrupted} from '../src/tools/cluster/wait.ts'
import {clusterFlags} from '../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../src/cli/connection/connect.ts'
import {BaseCommand} from '../src/cli/framework/base-command.ts'
import {prose} from '../src/cli/framework/help-text.ts'
import {counted, formatBytes} from '../src/tools/text/units.ts'
import {Progress, progressBar} from '../src/cli/output/progress.ts'
import {importFiles, type ImportOptions, type ImportResult} from '../src/tools/transfer/import.ts'
import {redisFileFlags} from '../src/cli/transfer/redis-flags.ts'
import {added, byDatabase, keysAndLibraries, listed} from '../src/cli/transfer/summary.ts'
import {EXIT} from '../src/errors.ts'

export default class Import extends BaseCommand {
  static override summary = 'Load RDB or append-only files of Redis or Valkey into a running cluster.'
  static override description = prose`
    It reads files of Redis 2 to 8.8 and Valkey 7.2 to 9.1, also gzipped: all core types, expiries, functions and databases.

    It first checks the whole file, and whether the nodes have room, and writes nothing if something is wrong. Keys that
    exist are kept. Each key appears complete or not at all, so after an interruption you can run the same command again.
    If the cluster evicts keys meanwhile, the command says so and exits 7.
  `
  static override examples = [
    '<%= config.bin %> import dump.rdb',
    {description: 'An append-only folder:', command: '<%= config.bin %> import /var/lib/redis/appendonlydir'},
    {description: 'From a running server:', command: 'redis-cli -h old --rdb - | <%= config.bin %> import -'},
    {
      description: 'The masters of a Redis cluster:',
      command: '<%= config.bin %> import --cluster-keys a.rdb b.rdb c.rdb',
    },
  ]
  static override args = {
    files: Args.string({
      required: true,
      multiple: true,
      ignoreStdin: true,
      description: 'An RDB file, an append-only file or folder, or - for standard input.',
    }),
  }
  static override flags = {
    ...clusterFlags,
    replace: Flags.boolean({description: 'Replace keys and libraries that exist.'}),
    ...redisFileFlags,
    'dry-run': Flags.boolean({description: 'Only check, and say what would be written.'}),
  }

  async run(): Promise<unknown> {
    const {args, flags} = await this.parse(Import)
    const [progress, beganMs] = [new Progress(), performance.now()]
    const options = {
      paths: args.files,
      isOfCluster: flags['cluster-keys'],
      replaces: flags.replace,
      skipsUnsupported: flags['skip-unsupported'],
      isDryRun: flags['dry-run'],
      onProgress: ((phase, done, total) =>
        progress.update(
          () => `${phase === 'check' ? 'Checking' : 'Writing'} ${progressBar(done, total)} of ${formatBytes(total)}`,
        )) satisfies ImportOptions['onProgress'],
    }
    const result = await withCluster(flags, (link) =>
      untilInterrupted((signal) => importFiles({...options, link, signal})),
    ).finally(() => progress.done())
    return this.#report(result, options, Math.round(performance.now() - beganMs))
  }

  #report(
    result: ImportResult,
    {isDryRun, isOfCluster}: Pick<ImportOptions, 'isDryRun' | 'isOfCluster'>,
    elapsedMs: number,
  ) {
    const {findings, kept, keptLibraries, evicted, bytes, memoryBytes, remarks} = result
    const {keys = 0, expired = 0} = added(...findings.map(({keys, expired}) => ({keys, expired})))
    const libraries = new Set(findings.flatMap((one) => one.libraries.map((source) => source.toString('latin1')))).size
    const types = added(...findings.map((one) => one.types))
    const databases = isOfCluster ? {} : byDatabase(...findings.map((one) => one.databases))
    const skipped = findings.flatMap((one) => one.unsupportedLines())
    const written = keysAndLibraries(keys - kept, libraries - keptLibraries)
    this.print(
      isDryRun
        ? `Would import ${written}, which take at least ${formatBytes(memoryBytes)} in each copy.`
        : `Imported ${written} from ${formatBytes(bytes)} in ${(elapsedMs / 1000).toFixed(1)} s.`,
    )
    for (const counts of [types, databases]) if (Object.keys(counts).length > 0) this.print(`  ${listed(counts)}`)
    if (expired > 0) this.print(`${counted(expired, 'key')} had expired.`)
    if (kept + keptLibraries > 0)
      this.note(`Kept ${keysAndLibraries(kept, keptLibraries)} that existed. --replace overwrites them.`)
    for (const line of [...skipped.map((one) => `Skipped ${one}.`), ...remarks]) this.note(line)
    if (evicted > 0) {
      this.note(`The cluster ran out of memory, and evicted ${counted(evicted, 'key')} meanwhile.`)
      this.setExit(EXIT.partial)
    }
    const counts = {keys, written: isDryRun ? 0 : keys - kept, kept, expired, libraries, keptLibraries, evicted}
    return {...counts, types, databases, skipped, remarks, bytes, memoryBytes, isDryRun, elapsedMs}
  }
}
