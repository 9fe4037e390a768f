import {dirname, resolve} from 'node:path'
import {Flags, type Interfaces} from '@oclif/core'
import {checkStart, configText, reportConfig} from '../../src/cli/config/check-config.ts'
import {StartSources, unrelated} from '../../src/cli/config/start-sources.ts'
import {starterOfCores} from '../../src/supervisor/start.ts'
import {amountOf, wholeNumber} from '../../src/cli/framework/flags.ts'
import {nodeBanner} from '../../src/cli/node/banner.ts'
import {grouped} from '../../src/cli/node/flag-groups.ts'
import {NodeCommand} from '../../src/cli/node/node-command.ts'
import {networkOptions, nodeFlags} from '../../src/cli/node/node-flags.ts'
import {settingFlags, settingOptions} from '../../src/cli/node/setting-flags.ts'
import {requireConsistent, socketMode} from '../../src/cli/node/start-values.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {RDB_PROGRAM} from '../../src/tools/transfer/rdb-program.ts'
import {redisFileFlags, refuseRedisSaveFile} from '../../src/cli/transfer/redis-flags.ts'
import {typedList} from '../../src/tools/text/pasted-text.ts'
import {readPasswordLine} from '../../src/tools/text/secret-file.ts'
import {CORES_MAX, DATABASES_DEFAULT, DATABASES_MAX, REDIRECT_MS, REPLICAS_MAX} from '../../src/constants.ts'
import {KvError} from '../../src/errors.ts'
import {FSYNC_MODES} from '../../src/base/fsync-mode.ts'
import {AVAILABILITY, LIMITS} from '../../src/settings/table.ts'
import {makeFolder} from '../../src/disk/durable-file.ts'
import type {NodeLog} from '../../src/node/log.ts'
import type {NodeOptions} from '../../src/node/options.ts'

export default class NodeStart extends NodeCommand {
  static override summary = 'Start a node and keep it in the foreground.'
  static override description = prose`
    Redis clients can connect as soon as it has started. Ctrl-C or SIGTERM stops it gracefully: it hands its buckets to other
    nodes, sends the replies that it owes, writes its savefile if it has one, and exits 0. A second signal skips the handover.
    With --on-stop restart it hands over only its masters, and keeps its copies for its return.

    Each flag is also an environment variable (--max-memory is KV_MAX_MEMORY) and a directive of the --config file. Flags win
    over variables, and variables win over the file.

    On a terminal it logs sentences. Elsewhere, and with --json, it logs JSON lines to stderr. With --json it also prints
    the events started, stopping and stopped to stdout, one on each line.
  `
  static override usage = 'node start [FLAGS]'
  static override examples = [
    '<%= config.bin %> node start',
    {description: 'With the file of a Redis server:', command: '<%= config.bin %> node start --config redis.conf'},
    {
      description: 'The same line on three machines, which form one cluster:',
      command: '<%= config.bin %> node start --config kv.conf --bootstrap-expect 3 --join kv1,kv2,kv3',
    },
    {description: 'Keep the data after a crash:', command: '<%= config.bin %> node start --data-dir ./data'},
    {description: 'On four cores:', command: '<%= config.bin %> node start --cores 4 --data-dir ./data'},
    {
      description: 'Restore a backup, as the first node of a new cluster:',
      command: '<%= config.bin %> node start --data-dir ./new --load kv.backup',
    },
    {
      description: 'The same from the data dirs of three nodes:',
      command: '<%= config.bin %> node start --data-dir ./new --load ./n1 ./n2 ./n3',
    },
    {
      description: 'Restore only the buckets that a running cluster has lost:',
      command: '<%= config.bin %> node start --port 0 --join 127.0.0.1:7379 --load ./log --accept-loss',
    },
    {
      description: 'As a cache of at most 2 GB:',
      command: '<%= config.bin %> node start --max-memory 2gb --max-memory-policy allkeys-lru',
    },
  ]
  static override flags = grouped({
    config: Flags.string({helpValue: 'file', description: 'A configuration file in the syntax of redis.conf.'}),
    'check-config': Flags.boolean({
      description: 'Check the configuration, print each value with its origin, and exit without starting.',
    }),
    'data-dir': Flags.string({
      helpValue: 'dir',
      description:
        'The folder for the data and identity of the node; created if missing. Without it, data is lost when all its copies crash.',
    }),
    cores: wholeNumber({
      min: 1,
      max: CORES_MAX,
      description: 'Run this many nodes under one supervisor, on --port and the ports after it. Default: 1.',
    }),
    'standalone-port': wholeNumber({
      min: 0,
      max: 65_535,
      helpValue: 'port',
      description: 'A port on which the cluster looks like one Redis server with databases; 0 picks a free one.',
    }),
    'standalone-tls-port': wholeNumber({
      min: 1,
      max: 65_535,
      helpValue: 'port',
      dependsOn: ['standalone-port', 'tls-cert'],
      description: 'A second standalone port that accepts only TLS.',
    }),
    'unix-socket': Flags.string({
      helpValue: 'path',
      description: 'A Unix socket that works like the standalone port.',
    }),
    'unix-socket-mode': Flags.string({
      helpValue: 'octal',
      description: 'The permissions of that socket. Default: 660, for the user and group of the node.',
    }),
    databases: wholeNumber({
      min: 1,
      max: DATABASES_MAX,
      description: 'The number of databases on the standalone port. Give all nodes the same. Default: 16.',
    }),
    spread: wholeNumber({
      min: 0,
      max: DATABASES_MAX - 1,
      helpValue: 'database',
      description: 'In a new cluster, spread this database over all nodes. Later, use kv database spread.',
    }),
    'sentinel-port': wholeNumber({
      min: 0,
      max: 65_535,
      helpValue: 'port',
      dependsOn: ['standalone-port'],
      description: 'A port on which the node acts as a Redis Sentinel, usually 26379; 0 picks a free one.',
    }),
    'sentinel-password-file': Flags.string({
      helpValue: 'file',
      dependsOn: ['sentinel-port'],
      description: 'The password of the sentinel port (first line). Without it that port needs none.',
    }),
    'replica-port': wholeNumber({
      min: 0,
      max: 65_535,
      helpValue: 'port',
      dependsOn: ['standalone-port'],
      description: 'The port that sentinels list as a replica. With --sentinel-port the default is 0, a free one.',
    }),
    'sentinel-name': Flags.string({
      helpValue: 'name,...',
      dependsOn: ['standalone-port'],
      description: 'Master names that Sentinel clients may use besides mymaster.',
    }),
    'sentinel-open': Flags.boolean({
      dependsOn: ['standalone-port'],
      description: 'Answer SENTINEL on the standalone port without a password. Other commands still need it.',
    }),
    'bootstrap-expect': wholeNumber({
      min: 1,
      helpValue: 'count',
      description:
        'The number of nodes that start together with the same --join. The node joins if one of them has a cluster. ' +
        'Otherwise they create a cluster when all of them answer.',
    }),
    replicas: wholeNumber({
      min: 0,
      max: REPLICAS_MAX,
      description:
        'Replicas of each bucket, if this node creates the cluster. Default: 1, or the number that its last cluster had.',
    }),
    fsync: Flags.option({
      options: FSYNC_MODES,
      description:
        'When a write reaches the disks, if this node creates the cluster: before its reply, within a second (the default), or never.',
    })(),
    ...settingFlags(AVAILABILITY),
    'voter-only': Flags.boolean({description: 'Vote in the cluster, but hold no data.'}),
    'accept-loss': Flags.boolean({
      description: 'If this node had the only copy of some buckets and lost it, continue with those buckets empty.',
    }),
    'save-file': Flags.string({
      helpValue: 'file',
      description: 'A savefile. The node loads it at startup if it exists, and writes it when it stops.',
    }),
    load: Flags.string({
      helpValue: 'path',
      multiple: true,
      description:
        'Create a cluster from this backup, data log, data dir, savefile, RDB or append-only file. If you name ' +
        'several, kv takes the newest copy of each bucket. With --join and --accept-loss, kv restores only the ' +
        'buckets that the cluster has lost.',
    }),
    ...redisFileFlags,
    'allow-open': Flags.boolean({
      dependsOn: ['load'],
      description:
        'Serve the loaded data without a password, although it had one. A node that other machines can reach also ' +
        'needs this flag for an older log that does not record whether there was a password.',
    }),
    ...settingFlags(LIMITS),
    'redirect-time': Flags.string({
      default: `${REDIRECT_MS / 1000}s`,
      helpValue: 'time',
      description: 'At a stop, keep redirecting connected cluster clients for this long after the handover.',
    }),
    ...nodeFlags,
  })

  async run(): Promise<unknown> {
    const typed = await this.parse({flags: unrelated(NodeStart.flags), enableJsonFlag: true})
    const names = new Set(typed.raw.flatMap((token) => (token.type === 'flag' ? [token.flag] : [])))
    const sources = await StartSources.read(NodeStart.flags, names, typed.flags.config, process.env)
    try {
      return await this.#start(sources)
    } catch (error) {
      throw sources.explain(error, this.id)
    }
  }

  async #start(sources: StartSources): Promise<unknown> {
    const {flags} = await this.parse(NodeStart, [...sources.argv, ...this.argv])
    refuseRedisSaveFile(flags['save-file'])
    const options = await sources.complete(nodeOptions(flags))
    const starter = await starterOfCores(flags.cores, options.dataDir, flags['log-level'], this.jsonEnabled())
    if (flags['check-config']) {
      await checkStart(options, flags.cores ?? 1)
      const report = reportConfig(sources, flags)
      this.print(configText(report, this.style))
      return report
    }
    if (options.saveFile !== undefined && !starter) await makeFolderOf(options.saveFile)
    const logFirst = (log: NodeLog): void => sources.logNotes(log)
    await this.keepRunning(options, flags, (node) => nodeBanner(node, options, this.style), {starter, logFirst})
    return undefined
  }
}

/** Otherwise the node would find out only when it stops that it cannot save. Errors: E_USAGE. */
async function makeFolderOf(saveFile: string): Promise<void> {
  try {
    await makeFolder(dirname(saveFile))
  } catch (error) {
    const {code} = error as NodeJS.ErrnoException
    const text = `The folder of --save-file ${saveFile} is missing and cannot be made (${code}).`
    throw new KvError('E_USAGE', text, 'Make it, or name a file in another one.')
  }
}

type StartFlags = Interfaces.InferredFlags<typeof NodeStart.flags>

/** Errors: E_USAGE. */
function sentinelOptions(flags: StartFlags): Partial<NodeOptions> {
  const {'sentinel-port': sentinelPort, 'sentinel-password-file': passwordFile, 'sentinel-name': names} = flags
  const replicaPort = flags['replica-port'] ?? (sentinelPort === undefined ? undefined : 0)
  return {
    ...(sentinelPort !== undefined && {sentinelPort}),
    ...(replicaPort !== undefined && {replicaPort}),
    ...(passwordFile !== undefined && {sentinelPassword: readPasswordLine(passwordFile)}),
    ...(names !== undefined && {sentinelNames: typedList(names)}),
    isSentinelOpen: flags['sentinel-open'],
  }
}

function nodeOptions(flags: StartFlags): NodeOptions {
  return requireConsistent({
    ...networkOptions(flags),
    rdbProgram: RDB_PROGRAM,
    ...(flags['data-dir'] !== undefined && {dataDir: flags['data-dir']}),
    ...(flags['save-file'] !== undefined && {saveFile: flags['save-file']}),
    ...(flags.load !== undefined && {load: flags.load, allowsOpen: flags['allow-open']}),
    ...(flags['cluster-keys'] && {hasClusterKeys: true}),
    ...(flags['skip-unsupported'] && {skipsUnsupported: true}),
    ...(flags['standalone-port'] !== undefined && {standalonePort: flags['standalone-port']}),
    ...(flags['unix-socket'] !== undefined && {unixSocket: resolve(flags['unix-socket'])}),
    ...(flags['unix-socket-mode'] !== undefined && {unixSocketMode: socketMode(flags['unix-socket-mode'])}),
    ...(flags['standalone-tls-port'] !== undefined && {standaloneTlsPort: flags['standalone-tls-port']}),
    ...(flags['bootstrap-expect'] !== undefined && {bootstrapExpect: flags['bootstrap-expect']}),
    ...(flags.databases !== undefined && {databases: flags.databases}),
    ...(flags.spread !== undefined && {spread: spreadIndex(flags.spread, flags.databases)}),
    ...(flags.replicas !== undefined && {replicas: flags.replicas}),
    ...(flags.fsync !== undefined && {fsync: flags.fsync}),
    ...sentinelOptions(flags),
    ...settingOptions(flags),
    isVoterOnly: flags['voter-only'],
    acceptsLoss: flags['accept-loss'],
    redirectMs: amountOf('milliseconds', 'redirect-time', flags['redirect-time']),
  })
}

/** Errors: E_USAGE. */
function spreadIndex(index: number, databases = DATABASES_DEFAULT): number {
  if (index < databases) return index
  throw new KvError(
    'E_USAGE',
    `--spread names database ${index}, and the last one is ${databases - 1}.`,
    'Name a lower database, or raise --databases.',
  )
}
