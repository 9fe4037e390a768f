import {dirname, resolve} from 'node:path'
import {Flags} from '@oclif/core'
import {starterOfCores} from '../../src/cli/cores/start.ts'
import {amountOf, wholeNumber} from '../../src/cli/framework/flags.ts'
import {nodeBanner} from '../../src/cli/node/banner.ts'
import {NodeCommand} from '../../src/cli/node/node-command.ts'
import {networkOptions, nodeFlags, type NodeFlags} from '../../src/cli/node/node-flags.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {redisFileFlags, refuseRedisSaveFile} from '../../src/cli/transfer/redis-flags.ts'
import {typedList} from '../../src/cli/input/pasted-text.ts'
import {readPasswordLine} from '../../src/cli/input/secret-file.ts'
import {CORES_MAX, DATABASES_MAX, REPLICAS_MAX} from '../../src/constants.ts'
import {KvError} from '../../src/errors.ts'
import {FSYNC_MODES, type FsyncMode} from '../../src/base/fsync-mode.ts'
import {makeFolder} from '../../src/disk/durable-file.ts'
import type {NodeOptions} from '../../src/node/options.ts'

const POLICIES = [
  'noeviction',
  'allkeys-lru',
  'allkeys-lfu',
  'allkeys-random',
  'volatile-lru',
  'volatile-lfu',
  'volatile-random',
  'volatile-ttl',
] as const

export default class NodeStart extends NodeCommand {
  static override summary = 'Start a node and keep it in the foreground.'
  static override description = prose`
    Any Redis client can talk to it at once. Ctrl-C or SIGTERM stops it in good order: clients get the replies they wait
    for, the savefile is written if there is one, and it exits 0. A second signal asks for haste.

    On a terminal it shows where it listens; elsewhere it logs JSON lines to stderr. With --json it prints one event a
    line to stdout: started, stopping, stopped.
  `
  static override examples = [
    '<%= config.bin %> node start',
    {description: 'Keep the data over a crash:', command: '<%= config.bin %> node start --data-dir ./data'},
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
      description: 'Only what a cluster has lost, back into it:',
      command: '<%= config.bin %> node start --port 0 --join 127.0.0.1:7379 --load ./log --accept-loss',
    },
    {
      description: 'As a cache of at most 2 GB:',
      command: '<%= config.bin %> node start --max-memory 2gb --max-memory-policy allkeys-lru',
    },
  ]
  static override flags = {
    'data-dir': Flags.string({
      helpValue: 'dir',
      description:
        'Keeps all that the node has, and is made if missing. Without it a crash of all copies loses the data.',
    }),
    cores: wholeNumber({
      min: 1,
      max: CORES_MAX,
      description: 'Run this many nodes as one, on --port and the ports after it; default 1.',
    }),
    'standalone-port': wholeNumber({
      min: 0,
      max: 65_535,
      helpValue: 'port',
      description: 'A second port, on which the cluster is one Redis server with databases; 0 picks a free one.',
    }),
    'unix-socket': Flags.string({
      helpValue: 'path',
      description: 'The same as that port for programs on this machine, of its user or group.',
    }),
    databases: wholeNumber({
      min: 1,
      max: DATABASES_MAX,
      description: 'How many databases that port has; default 16. Give all nodes the same.',
    }),
    'sentinel-port': wholeNumber({
      min: 0,
      max: 65_535,
      helpValue: 'port',
      dependsOn: ['standalone-port'],
      description: 'A port on which this node is a Redis Sentinel, by convention 26379; 0 picks a free one.',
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
      description: 'Answer SENTINEL on the standalone port without the password; data still needs it.',
    }),
    replicas: wholeNumber({
      min: 0,
      max: REPLICAS_MAX,
      description:
        'Copies besides the master, in a cluster that this node founds; default 1, or as many as its last cluster had.',
    }),
    fsync: Flags.option({
      options: FSYNC_MODES,
      description:
        'When a change is safe on the disks of a cluster that this node founds: before it is acknowledged, within a second (the default), or never.',
    })(),
    'min-replicas': wholeNumber({
      default: 0,
      min: 0,
      max: REPLICAS_MAX,
      description: 'Refuse writes (NOREPLICAS) to buckets with fewer replicas in sync than this.',
    }),
    'voter-only': Flags.boolean({description: 'Vote on changes of the cluster, but hold no data.'}),
    'accept-loss': Flags.boolean({
      description: 'If the only copy of some buckets went with the last process of this node, go on with empty ones.',
    }),
    'save-file': Flags.string({helpValue: 'file', description: 'Read at start if it exists, written on a stop.'}),
    load: Flags.string({
      helpValue: 'path',
      multiple: true,
      description:
        'Create a cluster from this backup, data log, data dir, savefile, RDB or append-only file; of several, the newest copy of each bucket. With --join and --accept-loss: restore only what that cluster has lost.',
    }),
    ...redisFileFlags,
    'allow-open': Flags.boolean({
      dependsOn: ['load'],
      description: 'Serve the loaded data without a password, although it had one or an older log does not say.',
    }),
    'max-memory': Flags.string({
      aliases: ['maxmemory'],
      default: '0',
      helpValue: 'size',
      description: 'Limit for data (512mb, 2gb); 0 = none.',
    }),
    'max-memory-policy': Flags.option({
      options: POLICIES,
      default: 'noeviction' as const,
      aliases: ['maxmemory-policy'],
      description: 'Which keys are evicted at the limit.',
    })(),
    'max-clients': wholeNumber({default: 10_000, min: 1, description: 'Connections at a time.'}),
    'idle-timeout': Flags.string({
      default: '0',
      helpValue: 'time',
      description: 'Close a client that was idle for this long; 0 = never.',
    }),
    'tcp-keepalive': Flags.string({
      default: '5m',
      helpValue: 'time',
      description: 'Ask a client that was silent for this long whether it is still there; 0 = never.',
    }),
    ...nodeFlags,
  }

  async run(): Promise<void> {
    const {flags} = await this.parse(NodeStart)
    refuseRedisSaveFile(flags['save-file'])
    const options = nodeOptions(flags)
    const starter = await starterOfCores(flags.cores, options.dataDir, flags['log-level'])
    if (options.saveFile !== undefined && !starter) await makeFolderOf(options.saveFile)
    await this.keepRunning(options, flags, (node) => nodeBanner(node, options, this.style), starter)
  }
}

/** Without it the node would run, and only find out at its end that it cannot save. Errors: E_USAGE. */
async function makeFolderOf(saveFile: string): Promise<void> {
  try {
    await makeFolder(dirname(saveFile))
  } catch (error) {
    const {code} = error as NodeJS.ErrnoException
    const text = `The folder of --save-file ${saveFile} is missing and cannot be made (${code}).`
    throw new KvError('E_USAGE', text, 'Make it, or name a file in another one.')
  }
}

interface StartFlags extends NodeFlags {
  readonly 'data-dir': string | undefined
  readonly 'save-file': string | undefined
  readonly load: string[] | undefined
  readonly 'allow-open': boolean
  readonly 'cluster-keys': boolean
  readonly 'skip-unsupported': boolean
  readonly 'standalone-port': number | undefined
  readonly 'unix-socket': string | undefined
  readonly databases: number | undefined
  readonly 'sentinel-port': number | undefined
  readonly 'sentinel-password-file': string | undefined
  readonly 'replica-port': number | undefined
  readonly 'sentinel-name': string | undefined
  readonly 'sentinel-open': boolean
  readonly replicas: number | undefined
  readonly fsync: FsyncMode | undefined
  readonly 'min-replicas': number
  readonly 'voter-only': boolean
  readonly 'accept-loss': boolean
  readonly 'max-memory': string
  readonly 'max-memory-policy': (typeof POLICIES)[number]
  readonly 'max-clients': number
  readonly 'idle-timeout': string
  readonly 'tcp-keepalive': string
}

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
  return {
    ...networkOptions(flags),
    ...(flags['data-dir'] !== undefined && {dataDir: flags['data-dir']}),
    ...(flags['save-file'] !== undefined && {saveFile: flags['save-file']}),
    ...(flags.load !== undefined && {load: flags.load, allowsOpen: flags['allow-open']}),
    ...(flags['cluster-keys'] && {hasClusterKeys: true}),
    ...(flags['skip-unsupported'] && {skipsUnsupported: true}),
    ...(flags['standalone-port'] !== undefined && {standalonePort: flags['standalone-port']}),
    ...(flags['unix-socket'] !== undefined && {unixSocket: resolve(flags['unix-socket'])}),
    ...(flags.databases !== undefined && {databases: flags.databases}),
    ...(flags.replicas !== undefined && {replicas: flags.replicas}),
    ...(flags.fsync !== undefined && {fsync: flags.fsync}),
    ...sentinelOptions(flags),
    minReplicas: flags['min-replicas'],
    isVoterOnly: flags['voter-only'],
    acceptsLoss: flags['accept-loss'],
    maxMemoryBytes: amountOf('bytes', 'max-memory', flags['max-memory']),
    maxMemoryPolicy: flags['max-memory-policy'],
    maxClients: flags['max-clients'],
    clientIdleTimeoutS: Math.ceil(amountOf('milliseconds', 'idle-timeout', flags['idle-timeout']) / 1000),
    tcpKeepAliveS: Math.ceil(amountOf('milliseconds', 'tcp-keepalive', flags['tcp-keepalive']) / 1000),
  }
}
