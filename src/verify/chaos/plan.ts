/** Turns the flags into a plan of what to run, and rejects invalid combinations before anything starts. */
import {parseAddress, type Address} from '../../base/address.ts'
import {resolve} from 'node:path'
import {isUrl} from '../../client/connection/server-url.ts'
import type {TlsFiles} from './drivers/kv/kv-place.ts'
import {readAccess, wantsTls, type AccessFlags} from '../../cli/connection/connect.ts'
import {requireAddress} from '../../tools/text/addresses.ts'
import {amountOf} from '../../cli/framework/flags.ts'
import {selfCommand, shellQuote} from '../../tools/text/shell-quote.ts'
import {nearest} from '../../base/suggest.ts'
import {typedList} from '../../tools/text/pasted-text.ts'
import {DEFAULT_PORT, VALUE_BYTES_MAX} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {ATTACHED_FAULTS} from './drivers/attached/attached-driver.ts'
import {REDIS_FAULTS} from './drivers/redis/redis-driver.ts'
import {allFaults, FAULT_KINDS, fitFaults, requireNodes} from './faults.ts'
import {durationOf, parseFaults, parseWork, type Settings} from './settings.ts'
import type {FsyncMode} from '../../base/fsync-mode.ts'
import type {FaultKind} from './driver.ts'
import type {Access} from '../../client/connection/access.ts'

export interface ChaosFlags extends AccessFlags {
  readonly hours?: string | undefined
  readonly minutes?: string | undefined
  readonly seconds?: string | undefined
  readonly nodes: number
  readonly replicas: number
  readonly 'log-node': boolean
  readonly standalone?: boolean
  readonly spread?: boolean
  readonly proxy?: boolean
  readonly fsync?: FsyncMode | undefined
  readonly keys: string
  readonly work?: string | undefined
  readonly clients: number
  readonly rate: string
  readonly 'value-size': string
  readonly long?: boolean
  readonly faults: string
  readonly every: string
  readonly seed?: number | undefined
  readonly report: string
  readonly driver: 'kv' | 'sim' | 'redis'
  readonly server?: string | undefined
  readonly attach?: string | undefined
  readonly 'on-fault'?: string | undefined
  readonly seeds?: number | undefined
  readonly 'seed-seconds': number
  readonly plants: readonly string[]
  readonly 'keep-going': boolean
  readonly yes: boolean
}

export type Target =
  | {readonly kind: 'kv'; readonly tls?: TlsFiles}
  | {readonly kind: 'sim'; readonly seeds: number; readonly seedSeconds: number}
  | {readonly kind: 'redis'; readonly server: string}
  | {
      readonly kind: 'attached'
      readonly attach: Address
      readonly onFault: string
      readonly access: Access
    }

export interface ChaosPlan {
  readonly target: Target
  readonly settings: Settings
  readonly folder: string
  readonly endsLeftovers: boolean
  readonly command: string
  readonly kvVersion: string
}

const DEFAULT_MS = 60_000
const EVERY_MS_MIN = 500
/** Errors: E_USAGE. `random`: for a seed, if none is given. */
export function planChaos(flags: ChaosFlags, kvVersion: string, random: () => number = Math.random): ChaosPlan {
  const target = targetOf(flags)
  const seed = flags.seed ?? Math.floor(random() * 1_000_000)
  const isSim = target.kind === 'sim'
  const durationMs = durationOf(
    flags.hours,
    flags.minutes,
    flags.seconds,
    isSim && flags.seeds !== undefined ? Infinity : DEFAULT_MS,
  )
  const wanted = isSim ? [] : faultsOf(flags, target)
  // What is named is wanted, however long it takes.
  const {faults, leftOut} = isForAll(flags) ? fitFaults(wanted, durationMs) : {faults: wanted, leftOut: []}
  const settings: Settings = {
    nodes: flags.nodes,
    replicas: flags.replicas,
    hasLogNode: flags['log-node'],
    ...(flags.standalone && {isStandalone: true}),
    ...(flags.spread && {isStandalone: true, isSpread: true}),
    ...(flags.proxy && {isStandalone: true, hasProxies: true}),
    fsync: flags.fsync,
    keys: positive('keys', amountOf('count', 'keys', flags.keys)),
    ...(flags.work !== undefined && {work: parseWork(flags.work)}),
    clients: flags.clients,
    rate: positive('rate', amountOf('count', 'rate', flags.rate)),
    valueBytes: valueBytes(flags['value-size']),
    ...(flags.long && {isLong: true}),
    durationMs,
    everyMs: every(flags.every),
    faults,
    leftOut,
    seed,
    plants: injectedBugsOf(flags.plants, target),
    keepsGoing: flags['keep-going'],
    prefix: target.kind === 'attached' ? `kv-chaos:${seed}:${Date.now()}:` : 'chaos:',
  }
  const {report: folder, yes: endsLeftovers} = flags
  return {target, settings, folder, endsLeftovers, command: commandOf(flags, seed), kvVersion}
}

/** Its own nodes, and its clients, all get this one certificate. */
function tlsFilesOf(flags: ChaosFlags): TlsFiles {
  const {driver, ca, cert, 'cert-key': key} = flags
  if (driver !== 'kv') throw new KvError('E_USAGE', 'TLS is for kv processes, and for --attach.', 'Leave out --driver.')
  if (ca === undefined || cert === undefined || key === undefined) {
    const hint = 'Add --ca, --cert and --cert-key, of a certificate for IP:127.0.0.1.'
    throw new KvError('E_USAGE', 'The nodes that the tester starts need a certificate for TLS.', hint)
  }
  return {ca: resolve(ca), cert: resolve(cert), 'cert-key': resolve(key)}
}

function targetOf(flags: ChaosFlags): Target {
  const {driver, attach, 'on-fault': onFault, 'password-file': passwordFile, server, seeds} = flags
  if ((flags.standalone || flags.proxy || flags.spread) && (driver !== 'kv' || attach !== undefined))
    throw new KvError(
      'E_USAGE',
      `--${flags.proxy ? 'proxy' : flags.spread ? 'spread' : 'standalone'} is for kv processes that the tester starts.`,
      'Leave out --driver and --attach.',
    )
  if (attach !== undefined) {
    if (onFault === undefined) {
      throw new KvError(
        'E_USAGE',
        '--attach wants --on-fault: the nodes of a cluster that runs already are yours to stop and start.',
        'Give a command; it is called with the fault, begin or end, and host:port.',
      )
    }
    const address = isUrl(attach) ? requireAddress(attach) : parseAddress(attach, DEFAULT_PORT)
    if (!address) throw new KvError('E_USAGE', `"${attach}" is not an address.`, 'Write host:port.')
    if (driver !== 'kv') throw new KvError('E_USAGE', '--attach and --driver exclude each other.')
    return {kind: 'attached', attach: address, onFault, access: readAccess(flags)}
  }
  if (onFault !== undefined) throw new KvError('E_USAGE', '--on-fault is for --attach.')
  if (passwordFile !== undefined) throw new KvError('E_USAGE', '--password-file is for --attach.')
  if (flags.proxy && wantsTls(flags))
    throw new KvError(
      'E_USAGE',
      'The tester starts its proxies without TLS.',
      'Leave out --proxy, or the flags of TLS.',
    )
  if (wantsTls(flags)) return {kind: 'kv', tls: tlsFilesOf(flags)}
  if (server !== undefined && driver !== 'redis') throw new KvError('E_USAGE', '--server is for --driver redis.')
  if (seeds !== undefined && driver !== 'sim')
    throw new KvError('E_USAGE', '--seeds is for --driver sim.', 'A run of processes has one seed: --seed.')
  if (driver === 'redis') return {kind: 'redis', server: server ?? 'redis-server'}
  return driver === 'sim' ? {kind: 'sim', seeds: seeds ?? Infinity, seedSeconds: flags['seed-seconds']} : {kind: 'kv'}
}

function namesOf({faults}: ChaosFlags): string[] {
  return typedList(faults.toLowerCase())
}

function isForAll(flags: ChaosFlags): boolean {
  return namesOf(flags).includes('all')
}

function faultsOf(flags: ChaosFlags, target: Target): FaultKind[] {
  const {nodes, replicas, 'log-node': hasLogNode} = flags
  if (target.kind === 'attached') return parseFaults(flags.faults, ATTACHED_FAULTS, 'a cluster that is attached')
  if (target.kind === 'redis') return parseFaults(flags.faults, REDIS_FAULTS, '--driver redis')
  // "All" are those that this cluster can have; what is named must be possible.
  const known = isForAll(flags) ? allFaults(hasLogNode, namesOf(flags)) : FAULT_KINDS
  const faults = parseFaults(flags.faults, known, 'a kv cluster')
  const problem = requireNodes(faults, nodes, replicas, hasLogNode)
  if (problem !== null) throw new KvError('E_USAGE', problem, 'Change --nodes, --replicas or --faults.')
  if (flags.fsync !== 'no') return faults
  if (namesOf(flags).includes('power'))
    throw new KvError('E_USAGE', 'The fault power loses data with --fsync no.', 'Write --fsync everysec or always.')
  return faults.filter((kind) => kind !== 'power')
}

/** Names of planted bugs are the nodes' to know; here it is only seen to it that nobody plants them where it has no effect. */
function injectedBugsOf(names: readonly string[], target: Target): readonly string[] {
  if (names.length === 0 || target.kind === 'kv' || target.kind === 'sim') return names
  throw new KvError('E_USAGE', '--plant is for clusters of kv, real or simulated.')
}

function valueBytes(text: string): number {
  const bytes = positive('value-size', amountOf('bytes', 'value-size', text))
  if (bytes <= VALUE_BYTES_MAX) return bytes
  throw new KvError('E_USAGE', `--value-size can be at most ${VALUE_BYTES_MAX} bytes.`)
}

function every(text: string): number {
  const ms = amountOf('milliseconds', 'every', text)
  if (ms >= EVERY_MS_MIN) return ms
  throw new KvError('E_USAGE', `--every must be ${EVERY_MS_MIN} ms or more.`)
}

function positive(flag: string, value: number): number {
  if (value > 0) return value
  throw new KvError('E_USAGE', `--${flag} must be more than 0.`)
}

const REPEATED: readonly (keyof ChaosFlags)[] = [
  ...([
    'driver',
    'server',
    'attach',
    'on-fault',
    ...(['user', 'password-file', 'tls', 'ca', 'cert', 'cert-key'] as const),
    'seeds',
    'seed-seconds',
    'hours',
    'minutes',
    'seconds',
  ] as const),
  ...([
    'nodes',
    'replicas',
    'log-node',
    'standalone',
    'spread',
    'proxy',
    'fsync',
    'keys',
    'work',
    'clients',
    'rate',
    'value-size',
    'long',
    'faults',
    'every',
    'report',
  ] as const),
  'keep-going',
]
/** Say nothing to simulated clusters, whose seeds decide. */
const ONLY_SIM: ReadonlySet<string> = new Set([
  'fsync',
  'work',
  'driver',
  'seeds',
  'seed-seconds',
  'hours',
  'minutes',
  'seconds',
  'report',
])

/** What to type to have the same again: every flag that was given, defaulted or drawn. */
function commandOf(flags: ChaosFlags, seed: number): string {
  const isSim = flags.driver === 'sim'
  const words = REPEATED.flatMap((name) => {
    const value = flags[name]
    if (value === undefined || value === false || (isSim ? !ONLY_SIM.has(name) : name === 'seed-seconds')) return []
    return value === true ? [`--${name}`] : [`--${name}`, shellQuote(String(value))]
  })
  const plants = flags.plants.flatMap((name) => ['--plant', shellQuote(name)])
  return [selfCommand(), 'chaos', ...words, '--seed', String(seed), ...plants].join(' ')
}

/** For the message about a bug that nobody knows. Errors: E_USAGE. */
export function requireInjectedBugs(names: readonly string[], known: readonly string[]): void {
  for (const name of names) {
    if (known.includes(name)) continue
    const near = nearest(name, known)
    throw new KvError(
      'E_USAGE',
      `There is no planted bug "${name}".`,
      near === undefined ? `There are ${known.join(', ')}.` : `Did you mean ${near}?`,
    )
  }
}
