/** The flags that all commands that start a node share, and the node options that they set. */
import {Flags} from '@oclif/core'
import {formatAddress, parseAddress, type Address} from '../../base/address.ts'
import {MACHINE_NAME_CHARS_MAX, isZone, shortZone} from '../../base/zone.ts'
import {DEFAULT_PORT} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {nodeAddresses, requireHost} from '../../tools/text/addresses.ts'
import {wholeNumber} from '../framework/flags.ts'
import {LOG_LEVELS, type LogLevel} from '../../node/logger.ts'
import {securityFlags, securityOptions, type SecurityFlags, type SecurityOptions} from './security-flags.ts'
import {cleanTyped} from '../../tools/text/pasted-text.ts'
import type {NodeOptions} from '../../node/options.ts'
import type {InjectedBugs} from '../../base/injected-bugs.ts'

export const nodeFlags = {
  host: Flags.string({
    default: '127.0.0.1',
    helpValue: 'host,...',
    description: 'Addresses to listen on, or 0.0.0.0 for all. Other nodes use the first.',
  }),
  port: wholeNumber({
    default: DEFAULT_PORT,
    min: 0,
    max: 65_535,
    description: 'The port for cluster clients and for kv itself; 0 picks a free one.',
  }),
  announce: Flags.string({
    helpValue: 'host[:port]',
    description: 'The address that clients and other nodes connect to, if it differs from --host.',
  }),
  zone: Flags.string({
    helpValue: 'name',
    description:
      'The rack or availability zone of the node. kv puts the copies of a bucket in different zones. Default: its host.',
  }),
  join: Flags.string({
    helpValue: 'host:port,...',
    description:
      'Join the cluster of the first of these nodes that answers. A node remembers its cluster in its data dir.',
  }),
  'peer-port': wholeNumber({
    min: 1,
    max: 65_535,
    description: 'The port for other nodes. Default: --port + 10000.',
  }),
  'admin-port': wholeNumber({
    min: 0,
    max: 65_535,
    description: 'Serve /metrics, /livez, /readyz and /cluster over HTTP on this port; 0 picks a free one.',
  }),
  'admin-host': Flags.string({
    helpValue: 'host',
    dependsOn: ['admin-port'],
    description: 'The address of the admin port, which needs no password. Default: 127.0.0.1.',
  }),
  'no-watchdog': Flags.boolean({
    description:
      'Turn off the thread that tells other nodes when this one is busy. A stall of 0.8 s then causes a failover.',
  }),
  ...securityFlags,
  'log-level': Flags.option({options: LOG_LEVELS, default: 'info' as const, description: 'How much to log.'})(),
  'stop-with-parent': Flags.boolean({
    hidden: true,
    description: 'Stop when the IPC channel to the parent process closes.',
  }),
}

export interface NodeFlags extends SecurityFlags {
  readonly host: string
  readonly port: number
  readonly announce: string | undefined
  readonly zone: string | undefined
  readonly join: string | undefined
  readonly 'peer-port': number | undefined
  readonly 'admin-port': number | undefined
  readonly 'admin-host': string | undefined
  readonly 'no-watchdog': boolean
  readonly 'log-level': LogLevel
  readonly 'stop-with-parent': boolean
}

type NetworkOptions = Pick<
  NodeOptions,
  | 'host'
  | 'moreHosts'
  | 'port'
  | 'announce'
  | 'zone'
  | 'join'
  | 'peerPort'
  | 'injectedBugs'
  | 'peerVia'
  | 'adminPort'
  | 'adminHost'
  | 'hasWatchdog'
>

/** The node's addresses, the nodes that it joins, and its credentials. Errors: E_USAGE, and those of reading a file. */
export function networkOptions(flags: NodeFlags): NetworkOptions & SecurityOptions {
  const [host, ...moreHosts] = flags.host.split(',').map((text) => requireHost('host', text))
  return {
    host: host!,
    ...(moreHosts.length > 0 && {moreHosts}),
    port: flags.port,
    ...(flags.announce !== undefined && {announce: announcedAddress(flags.announce)}),
    ...(flags.zone !== undefined && {zone: zoneName(flags.zone)}),
    ...securityOptions(flags),
    ...(flags.join !== undefined && {join: nodeAddresses(flags.join)}),
    ...(flags['peer-port'] !== undefined && {peerPort: flags['peer-port']}),
    ...(flags['admin-port'] !== undefined && {adminPort: flags['admin-port']}),
    ...(flags['admin-host'] !== undefined && {adminHost: requireHost('admin-host', flags['admin-host'])}),
    ...(flags['no-watchdog'] && {hasWatchdog: false}),
    injectedBugs: injectedBugsOf(process.env),
    peerVia: peerViaOf(process.env),
  }
}

/**
 * Deliberate bugs, with which the testers are tested. They need a second variable, so that nobody turns them on by
 * accident.
 */
export function injectedBugsOf(env: NodeJS.ProcessEnv): InjectedBugs {
  const names = (env['KV_PLANT'] ?? '').split(',').filter(Boolean)
  if (names.length === 0) return new Set()
  if (env['KV_ALLOW_PLANTS'] !== '1') {
    throw new KvError(
      'E_USAGE',
      'KV_PLANT makes a node lose data on purpose.',
      'Unset it, or set KV_ALLOW_PLANTS=1 too.',
    )
  }
  process.stderr.write(`*** KV_PLANT=${names.join(',')}: this node has bugs on purpose. ***\n`)
  return new Set(names) as InjectedBugs
}

/**
 * KV_PEER_VIA="host:port=host:port,...": the peer at the first address is dialled at the second. Internal: `kv chaos`
 * puts its proxies between its nodes. Errors: E_USAGE.
 */
export function peerViaOf(env: NodeJS.ProcessEnv): ReadonlyMap<string, Address> {
  const pairs = (env['KV_PEER_VIA'] ?? '').split(',').filter(Boolean)
  return new Map(
    pairs.map((pair) => {
      const [peer, via, ...rest] = pair.split('=').map((text) => parseAddress(text))
      if (peer && via && rest.length === 0) return [formatAddress(peer), via]
      throw new KvError('E_USAGE', `KV_PEER_VIA: ${pair} is not a pair of addresses.`, 'Unset it: it is for kv chaos.')
    }),
  )
}

/** Errors: E_USAGE. */
function zoneName(text: string): string {
  const typed = cleanTyped(text)
  const name = typed.length > MACHINE_NAME_CHARS_MAX ? typed : shortZone(typed)
  if (isZone(name)) return name
  const why = typed === '' ? 'is empty' : 'is too long'
  throw new KvError(
    'E_USAGE',
    `The name of --zone ${why}.`,
    `Write at most ${MACHINE_NAME_CHARS_MAX} characters, or leave --zone out.`,
  )
}

/** Checks the address; the node splits it into host and port. Errors: E_USAGE. */
function announcedAddress(text: string): string {
  const typed = cleanTyped(text)
  if (parseAddress(typed, DEFAULT_PORT)) return typed
  throw new KvError(
    'E_USAGE',
    `--announce ${text} is not an address.`,
    'Write host or host:port, as others reach this node.',
  )
}
