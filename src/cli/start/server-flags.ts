/** The flags of `kv start`, and the cluster that they describe. */
import {randomBytes} from 'node:crypto'
import {Flags, type Interfaces} from '@oclif/core'
import {DEFAULT_PORT, LOCAL_NODES_MAX, REDIS_PORT} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {LOG_LEVELS} from '../../node/logger.ts'
import {isExposed} from '../../node/security/exposure.ts'
import {LIMITS} from '../../settings/table.ts'
import {hasRunBefore} from '../config/found-dump.ts'
import {DEFAULT_DATA_DIR} from '../connection/local-server.ts'
import {amountOf, wholeNumber} from '../framework/flags.ts'
import {settingFlags} from '../node/setting-flags.ts'
import {nodeOptions, startFlags, type StartFlags} from '../node/start-flags.ts'
import type {StartSources} from '../config/start-sources.ts'
import type {Blueprint} from './seats.ts'

const {config, fsync, databases} = startFlags
const maxMemoryBytes = {...LIMITS.maxMemoryBytes, help: `For all nodes together. ${LIMITS.maxMemoryBytes.help}`}

export const serverFlags = {
  port: wholeNumber({
    default: REDIS_PORT,
    min: 0,
    max: 65_535,
    description: 'The port for applications; 0 picks a free one.',
  }),
  nodes: wholeNumber({
    min: 1,
    max: LOCAL_NODES_MAX,
    description: 'How many nodes. Several get a proxy and a data log. Default: as many as last time, at first 1.',
  }),
  'data-dir': Flags.string({
    helpValue: 'dir',
    description: `The folder for all data; created if missing. Default: ./${DEFAULT_DATA_DIR}.`,
  }),
  temporary: Flags.boolean({exclusive: ['data-dir'], description: 'Start empty, and delete all data at the end.'}),
  host: Flags.string({
    default: '127.0.0.1',
    helpValue: 'host,...',
    description: 'Addresses to listen on, or 0.0.0.0 for all. Other machines need a password.',
  }),
  'password-file': startFlags['password-file'],
  'acl-file': startFlags['acl-file'],
  'allow-open': startFlags['allow-open'],
  'secret-file': Flags.string({helpValue: 'file', description: 'The cluster secret, if other nodes are to join.'}),
  config,
  ...settingFlags({...LIMITS, maxMemoryBytes}),
  fsync,
  databases,
  'unix-socket': Flags.string({helpValue: 'path', description: 'A Unix socket for applications.'}),
  'unix-socket-mode': startFlags['unix-socket-mode'],
  load: Flags.string({
    helpValue: 'path',
    multiple: true,
    description: 'At the first start, load this backup, RDB file or append-only file.',
  }),
  'accept-loss': Flags.boolean({description: 'Load the files although some of their data is missing or doubled.'}),
  'ignore-dump': startFlags['ignore-dump'],
  'skip-unsupported': startFlags['skip-unsupported'],
  'data-log-size': Flags.string({
    default: '1gb',
    helpValue: 'size',
    description: 'The data log of several nodes forgets its oldest changes at this size, or at three times the data.',
  }),
  'log-level': Flags.option({options: LOG_LEVELS, default: 'warn' as const, description: 'How much to log.'})(),
}

export type ServerFlags = Interfaces.InferredFlags<typeof serverFlags>

/** The options that all nodes share. Errors: E_USAGE, E_CONFIG. */
export async function serverOptions(
  flags: ServerFlags,
  dataDir: string,
  sources: StartSources,
): Promise<Blueprint['server']> {
  const defaults = Object.entries(startFlags).map(([name, flag]) => [name, flag.default] as const)
  const ofNode = {
    ...Object.fromEntries(defaults),
    ...flags,
    port: 0,
    'standalone-port': flags.port,
    'data-dir': dataDir,
  }
  const ofFlags = nodeOptions(ofNode as unknown as StartFlags)
  // No other node is to join without --secret-file, so the peer ports need none of the usual checks.
  const choices = {'ignore-dump': flags['ignore-dump'] || flags.temporary, 'allow-open-peers': true}
  const options = await sources.complete(ofFlags, choices)
  if (flags.load !== undefined && (await hasRunBefore(options))) {
    const text = `${dataDir} already has data, and --load is for a first start.`
    throw new KvError(
      'E_USAGE',
      text,
      'Leave --load out and use kv import or kv restore, or name an empty folder with --data-dir.',
    )
  }
  const {password, aclFile, configuration, secret = randomBytes(32).toString('hex')} = options
  const isOpen = password === undefined && aclFile === undefined && configuration!.users.length === 0
  const isLocal = !isExposed(options) && options.secret === undefined
  return {
    ...options,
    dataDir,
    standalonePort: flags.port,
    ...(!(isOpen && isLocal) && {secret}),
    // Without a journal, a restart has no data to wait for.
    acceptsLoss: options.fsync === 'no',
  }
}

/** Errors: E_USAGE. */
export function blueprintOf(server: Blueprint['server'], count: number, flags: ServerFlags): Blueprint {
  const logBytes = amountOf('bytes', 'data-log-size', flags['data-log-size'])
  if (count > 1 && server.fsync === 'no')
    throw new KvError(
      'E_USAGE',
      'Several nodes need their journals, and --fsync no turns those off.',
      'Leave it out, or use --temporary.',
    )
  const portsOf = (index: number) => ({port: flags.port === REDIS_PORT ? DEFAULT_PORT + index : 0})
  const shared = {server, count, portsOf, ...(flags['accept-loss'] && {loading: {acceptsLoss: true}})}
  if (count === 1) return {...shared, hasProxy: false, replicas: 0, logBytes: null}
  return {...shared, hasProxy: true, replicas: 1, logBytes}
}
