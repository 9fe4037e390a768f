import {Args, Flags} from '@oclif/core'
import {untilInterrupted} from '../src/tools/cluster/wait.ts'
import {clusterFlags} from '../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../src/cli/connection/connect.ts'
import {BaseCommand} from '../src/cli/framework/base-command.ts'
import {wholeNumber} from '../src/cli/framework/flags.ts'
import {prose} from '../src/cli/framework/help-text.ts'
import {counted, formatBytes} from '../src/tools/text/units.ts'
import {requireFixedTime} from '../src/cli/log/log-flags.ts'
import {Progress, progressBar} from '../src/cli/output/progress.ts'
import {exportCluster, exportFile, type ExportResult, type SourceOptions} from '../src/tools/transfer/export.ts'
import {redisFileFlags} from '../src/cli/transfer/redis-flags.ts'
import {byDatabase, keysAndLibraries, listed} from '../src/cli/transfer/summary.ts'
import {BUCKET_COUNT, DATABASES_MAX} from '../src/constants.ts'
import {requireNoFile} from '../src/datalog/rebuild/export-rdb.ts'
import {writeIndexCommands} from '../src/tools/transfer/index-commands.ts'

const NEEDS_MODULES =
  'The file has JSON documents, Bloom filters or suggestions. Only a server with their modules, such as Redis Stack, can load it.'
const READERS = {redis: 'Redis 7.4 or later', valkey: 'Valkey 9 or later', drop: 'Redis 7.0 or later, and Valkey'}
/** The number of databases that Redis has by default. */
const USUAL_DATABASES = 16

export default class Export extends BaseCommand {
  static override summary = 'Write a running cluster, a backup or a log as an RDB file for Redis or Valkey.'
  static override description = prose`
    The file has all keys as of one moment, with expiries, databases and functions, but no users. Redis 7.0 or later and
    Valkey load it. Clients keep working, as during kv backup.

    Redis and Valkey use different formats for hashes whose fields expire. If you have such hashes, choose the format
    with --field-expiry.
    The command needs memory for the largest database, and room in TMPDIR for the data. It never replaces a file.
  `
  static override examples = [
    '<%= config.bin %> export dump.rdb',
    {description: 'From a backup:', command: '<%= config.bin %> export dump.rdb --from kv.backup'},
    {
      description: 'Convert a file of Redis 8.8 for Valkey:',
      command: '<%= config.bin %> export valkey.rdb --from redis.rdb --field-expiry valkey',
    },
  ]
  static override args = {
    file: Args.string({required: true, ignoreStdin: true, description: 'Where the RDB goes; it must not exist.'}),
  }
  static override flags = {
    ...clusterFlags,
    from: Flags.string({
      helpValue: 'path',
      description: 'Instead of a running cluster: a backup, data log, savefile, RDB or append-only file.',
    }),
    until: Flags.string({
      helpValue: 'time',
      dependsOn: ['from'],
      description: "A log's content at this time: ISO (UTC) or Unix ms.",
    }),
    'field-expiry': Flags.option({
      options: ['redis', 'valkey', 'drop'] as const,
      description: 'The format for hashes whose fields expire. With drop, the fields lose their expiries.',
    })(),
    'cluster-keys': Flags.boolean({
      description: 'Write all keys into database 0 under their stored names, such as {1}name for a key of database 1.',
    }),
    databases: wholeNumber({
      min: 0,
      max: DATABASES_MAX,
      helpValue: 'count',
      dependsOn: ['from'],
      exclusive: ['cluster-keys'],
      description: 'How many databases the cluster had, if the file does not say. 0 if it had no standalone port.',
    }),
    'skip-unsupported': redisFileFlags['skip-unsupported'],
  }

  async run(): Promise<unknown> {
    const {args, flags} = await this.parse(Export)
    const [progress, beganMs, remarks] = [new Progress(), performance.now(), [] as string[]]
    const options: SourceOptions = {
      path: args.file,
      until: flags.until === undefined ? undefined : requireFixedTime('until', flags.until),
      fieldExpiry: flags['field-expiry'],
      isOfCluster: flags['cluster-keys'],
      databases: flags.databases,
      skipsUnsupported: flags['skip-unsupported'],
      onFindings: (found) =>
        remarks.push(...found.unsupportedLines().map((line) => `Skipped ${line}.`), ...found.notes),
      onProgress: (keys, bytes) => progress.update(() => `Writing: ${counted(keys, 'key')}, ${formatBytes(bytes)}`),
    }
    const onProgress = ({buckets}: {buckets: number}): void =>
      progress.update(() => `Copying ${progressBar(buckets, BUCKET_COUNT)}`)
    await requireNoFile(args.file)
    const result = await untilInterrupted((signal) =>
      flags.from === undefined
        ? withCluster(flags, (link) => exportCluster({link, signal, onProgress}, {...options, signal}))
        : exportFile(flags.from, {...options, signal}),
    ).finally(() => progress.done())
    const {keys, libraries, bytes, format} = result
    const [asOf, databases] = [new Date(result.asOf).toISOString(), byDatabase(result.databases)]
    this.print(`${args.file}: ${keysAndLibraries(keys, libraries)} as of ${asOf}, ${formatBytes(bytes)}.`)
    if (keys > 0) this.print(`  ${listed(databases)}`)
    if (result.moduleKeys === 0) this.print(`${READERS[flags['field-expiry'] ?? 'drop']} can load it.`)
    else remarks.push(NEEDS_MODULES)
    remarks.push(...remarksOn(result), ...(await writeIndexCommands(args.file, result.indexCommands)))
    for (const line of remarks) this.note(line)
    const elapsedMs = Math.round(performance.now() - beganMs)
    return {file: args.file, format, asOf, keys, databases, libraries, bytes, remarks, elapsedMs}
  }
}

function remarksOn({keys, untagged, droppedExpiries, databases: {length}}: ExportResult): string[] {
  const mixed = `${counted(untagged, 'key')} of the cluster port went into database 0, beside the keys of the databases.`
  return [
    ...(untagged > 0 && untagged < keys ? [mixed] : []),
    ...(droppedExpiries > 0 ? [`The fields of ${counted(droppedExpiries, 'key')} have lost their expiries.`] : []),
    ...(length > USUAL_DATABASES ? [`The server that loads it needs the setting: databases ${length}`] : []),
  ]
}
