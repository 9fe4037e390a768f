/** The flags of `kv node start`, and the node options that they set. `kv start` takes some of them too. */
import {resolve} from 'node:path'
import {Flags, type Interfaces} from '@oclif/core'
import {FSYNC_MODES} from '../../base/fsync-mode.ts'
import {CORES_MAX, DATABASES_DEFAULT, DATABASES_MAX, REDIRECT_MS, REPLICAS_MAX} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {AVAILABILITY, LIMITS} from '../../settings/table.ts'
import {typedList} from '../../tools/text/pasted-text.ts'
import {readPasswordLine} from '../../tools/text/secret-file.ts'
import {RDB_PROGRAM} from '../../tools/transfer/rdb-program.ts'
import {amountOf, wholeNumber} from '../framework/flags.ts'
import {redisFileFlags} from '../transfer/redis-flags.ts'
import {networkOptions, nodeFlags} from './node-flags.ts'
import {settingFlags, settingOptions} from './setting-flags.ts'
import {requireConsistent, socketMode} from './start-values.ts'
import type {NodeOptions} from '../../node/options.ts'

export const startFlags = {
  config: Flags.string({helpValue: 'file', description: 'A configuration file in the syntax of redis.conf.'}),
  'check-config': Flags.boolean({
    description: 'Check the configuration, print each value with its origin, and exit without starting.',
  }),
  'data-dir': Flags.string({
    helpValue: 'dir',
    description: 'The folder for the data and identity of the node; created if missing. Default: ./kv-data-PORT.',
  }),
  'memory-only': Flags.boolean({
    exclusive: ['data-dir', 'save-file'],
    description: 'Keep nothing on disk. Keys are lost when the last node that has them stops or crashes.',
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
      'When a write reaches the disks: before its reply, within a second (the default), or never. A cluster with a less safe mode takes this one.',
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
  'ignore-dump': Flags.boolean({
    description: 'At the first start, do not load the dump.rdb or append-only file that is in the folder.',
  }),
  ...settingFlags(LIMITS),
  'redirect-time': Flags.string({
    default: `${REDIRECT_MS / 1000}s`,
    helpValue: 'time',
    description: 'At a stop, keep redirecting connected cluster clients for this long after the handover.',
  }),
  ...nodeFlags,
}

export type StartFlags = Interfaces.InferredFlags<typeof startFlags>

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

/** Errors: E_USAGE. */
export function nodeOptions(flags: StartFlags): NodeOptions {
  return requireConsistent({
    ...networkOptions(flags),
    rdbProgram: RDB_PROGRAM,
    ...(flags['data-dir'] !== undefined && {dataDir: flags['data-dir']}),
    ...(flags['save-file'] !== undefined && {saveFile: flags['save-file']}),
    ...(flags.load !== undefined && {load: flags.load}),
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
