/** Turns the flags into a plan of what to run, and rejects invalid combinations before anything starts. */
import {parseAddress, type Address} from '../../base/address.ts'
import {resolve} from 'node:path'
import {isUrl} from '../../client/connection/server-url.ts'
import type {TlsFiles} from './drivers/kv/kv-place.ts'
import {readAccess, wantsTls} from '../../cli/connection/connect.ts'
import {requireAddress} from '../../tools/text/addresses.ts'
import {amountOf} from '../../cli/framework/flags.ts'
import {nearest} from '../../base/suggest.ts'
import {typedList} from '../../tools/text/pasted-text.ts'
import {DEFAULT_PORT, VALUE_BYTES_MAX} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {ATTACHED_FAULTS} from './drivers/attached/attached-driver.ts'
import {REDIS_FAULTS} from './drivers/redis/redis-driver.ts'
import {allFaults, FAULT_KINDS, fitFaults, requireNodes} from './faults.ts'
import {durationOf, parseFaults, parseWork, type Settings} from './settings.ts'
import {commandOf, type ChaosFlags} from './flags.ts'
import {FULL_SIZE, sizeFor, type RunSize} from './machine.ts'
import {readSavedRun} from './sittings/saved-run.ts'
import {INJECTED_BUGS, isInjectedBug, type InjectedBug} from '../../base/injected-bugs.ts'
import type {SittingPlan} from './sittings/sitting.ts'
import type {FaultKind} from './driver.ts'
import type {Access} from '../../client/connection/access.ts'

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
  /** The machine's free cores, if the tester has measured them to choose the run's size. */
  readonly cores?: number | undefined
  /** Undefined if the run cannot be paused. */
  readonly sitting?: SittingPlan | undefined
}

const DEFAULT_MS = 60_000
const EVERY_MS_MIN = 500
/** Ctrl-C pauses a run that is planned for longer, and ends any other. */
const PAUSED_MS_MIN = 10 * 60_000
/** These belong to one sitting. All other flags belong to the run. */
const OF_SITTING: ReadonlySet<string> = new Set(['pause-after', 'yes', 'json'])

/** The flags, with a size that the user or the tester has chosen. A repeated run chooses its rate again. */
type SizedFlags = ChaosFlags & {readonly nodes: number; readonly clients: number; readonly keys: string}

export interface Surroundings {
  readonly kvVersion: string
  /** The machine's free cores. Without them, a run has its full size. */
  readonly cores?: number | undefined
  /** Draws the seed if the flags have none. */
  readonly random?: () => number
}

/** Errors: E_USAGE. */
export function planChaos(typed: ChaosFlags, {kvVersion, cores, random = Math.random}: Surroundings): ChaosPlan {
  const size = cores === undefined ? FULL_SIZE : sizeFor(cores, typed)
  const flags = withSize(typed, size)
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
  // Faults that the user named are never left out, even if the run is short.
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
    ...parseWork(flags.work ?? 'all', target.kind === 'kv'),
    clients: flags.clients,
    rate: flags.rate === undefined ? size.rate : positive('rate', amountOf('count', 'rate', flags.rate)),
    ...(flags.rate === undefined && target.kind === 'kv' && {slowsDown: true}),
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
  const sitting = sittingOf({...flags, seed}, target, durationMs)
  return {target, settings, folder, endsLeftovers, command: commandOf(flags, seed), kvVersion, cores, sitting}
}

function withSize(flags: ChaosFlags, {nodes, clients, keys}: RunSize): SizedFlags {
  return {...flags, nodes: flags.nodes ?? nodes, clients: flags.clients ?? clients, keys: flags.keys ?? String(keys)}
}

/** `given`: the flags that were typed. Errors: those of `readSavedRun`; E_USAGE. */
export function planResumed(folder: string, given: Partial<ChaosFlags>, around: Surroundings): ChaosPlan {
  const saved = readSavedRun(folder, around.kvVersion)
  const own = {...saved.flags, report: folder}
  for (const [name, value] of Object.entries(given)) {
    if (OF_SITTING.has(name) || JSON.stringify(value) === JSON.stringify(own[name as keyof ChaosFlags])) continue
    const flag = name === 'plants' ? 'plant' : name
    const message = `The run in ${folder} was not started with this --${flag}, and --resume cannot change it.`
    throw new KvError('E_USAGE', message, `Leave it out. The run was started with: ${saved.record.command}`)
  }
  const flags = {...own, 'pause-after': given['pause-after'], yes: given.yes ?? false}
  return {...planChaos(flags, around), sitting: {flags, pauseAfterMs: pauseAfterMs(flags), saved}}
}

function sittingOf(flags: ChaosFlags, target: Target, durationMs: number): SittingPlan | undefined {
  const isAsked = flags['pause-after'] !== undefined
  if (target.kind === 'kv' && flags.fsync !== 'no')
    return isAsked || durationMs > PAUSED_MS_MIN
      ? {flags, pauseAfterMs: pauseAfterMs(flags), saved: undefined}
      : undefined
  if (!isAsked) return undefined
  const message = '--pause-after is for kv processes that the tester starts, and that keep their data on disk.'
  throw new KvError('E_USAGE', message, 'Leave out --driver, --attach and --fsync no.')
}

function pauseAfterMs({'pause-after': text}: ChaosFlags): number {
  return text === undefined ? Infinity : positive('pause-after', amountOf('milliseconds', 'pause-after', text))
}

/** The nodes that the tester starts and its clients all use this one certificate. */
function tlsFilesOf(flags: ChaosFlags): TlsFiles {
  const {driver, ca, cert, 'cert-key': key} = flags
  if (driver !== 'kv') throw new KvError('E_USAGE', 'TLS is for kv processes, and for --attach.', 'Leave out --driver.')
  if (ca === undefined || cert === undefined || key === undefined) {
    const hint = 'Add --ca, --cert and --cert-key, with a certificate for IP:127.0.0.1.'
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
  if (server !== undefined && driver !== 'redis') throw new KvError('E_USAGE', '--server is for --driver redis.')
  if (seeds !== undefined && driver !== 'sim')
    throw new KvError('E_USAGE', '--seeds is for --driver sim.', 'A run of processes has one seed: --seed.')
  if (attach !== undefined) {
    if (onFault === undefined) {
      throw new KvError(
        'E_USAGE',
        '--attach needs --on-fault, because the tester cannot stop and start the nodes of your cluster by itself.',
        'Add --on-fault CMD. The tester calls it as CMD stop|kill|pause begin|end HOST:PORT.',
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
    throw new KvError('E_USAGE', 'The tester starts its proxies without TLS.', 'Leave out --proxy, or the TLS flags.')
  if (wantsTls(flags)) return {kind: 'kv', tls: tlsFilesOf(flags)}
  if (driver === 'redis') return {kind: 'redis', server: server ?? 'redis-server'}
  return driver === 'sim' ? {kind: 'sim', seeds: seeds ?? Infinity, seedSeconds: flags['seed-seconds']} : {kind: 'kv'}
}

function namesOf({faults}: ChaosFlags): string[] {
  return typedList(faults.toLowerCase())
}

function isForAll(flags: ChaosFlags): boolean {
  return namesOf(flags).includes('all')
}

function faultsOf(flags: SizedFlags, target: Target): FaultKind[] {
  const {nodes, replicas, 'log-node': hasLogNode} = flags
  if (target.kind === 'attached') return parseFaults(flags.faults, ATTACHED_FAULTS, '--attach')
  if (target.kind === 'redis') return parseFaults(flags.faults, REDIS_FAULTS, '--driver redis')
  // `all` selects the faults that this cluster can have. A fault that the user named must be possible.
  const known = isForAll(flags) ? allFaults(hasLogNode, namesOf(flags)) : FAULT_KINDS
  const faults = parseFaults(flags.faults, known, 'a kv cluster')
  const problem = requireNodes(faults, nodes, replicas, hasLogNode)
  if (problem !== null)
    throw new KvError('E_USAGE', problem, 'Change --faults, or the cluster: --nodes, --replicas, --log-node.')
  if (flags.fsync !== 'no') return faults
  if (namesOf(flags).includes('power'))
    throw new KvError('E_USAGE', 'The fault power loses data with --fsync no.', 'Write --fsync everysec or always.')
  return faults.filter((kind) => kind !== 'power')
}

/** Rejects --plant for targets on which it has no effect, and suggests the nearest name for an unknown one. */
function injectedBugsOf(names: readonly string[], target: Target): InjectedBug[] {
  if (names.length > 0 && target.kind !== 'kv' && target.kind !== 'sim')
    throw new KvError('E_USAGE', '--plant is for clusters of kv, real or simulated.')
  return names.map((name) => {
    if (isInjectedBug(name)) return name
    const known = Object.keys(INJECTED_BUGS)
    const near = nearest(name, known)
    const hint = near === undefined ? `Choose from ${known.join(', ')}.` : `Did you mean ${near}?`
    throw new KvError('E_USAGE', `There is no planted bug "${name}".`, hint)
  })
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
