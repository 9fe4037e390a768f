/**
 * A node must not be less protected than Redis would be with the same file. Where kv cannot do what a directive asks
 * for, the start stops. open-ports.ts protects the ports that kv opens beyond those of Redis.
 */
import {mayDisable} from '../../protocol/settings.ts'
import {isExposed} from '../../node/security/exposure.ts'
import {configError, onlyArgument, type Directive} from './config-file.ts'
import {closesTcp} from './redis-network.ts'
import type {NodeOptions, Protection} from '../../node/options.ts'
import type {FileValues} from './file-values.ts'

interface Refusal {
  readonly names: readonly string[]
  /** `value`: the arguments in lower case. Absent: every such line is refused. */
  readonly when?: (value: string, options: NodeOptions) => boolean
  readonly text: string
  readonly hint: string
}

const REFUSALS: readonly Refusal[] = [
  {
    names: ['sentinel'],
    text: 'this file is for Redis Sentinel, and kv needs no separate Sentinel',
    hint: 'Use the file of the Redis server, and add sentinel-port 26379 and sentinel-name NAME to it.',
  },
  {
    names: ['replicaof', 'slaveof'],
    when: (value, {join}) => value !== 'no one' && value !== '' && join === undefined,
    text: 'the node would not be a read-only replica, but an empty master that accepts writes',
    hint: 'Replace the line with join HOST:PORT, the cluster port of another kv node. To copy a running Redis, use kv migrate.',
  },
  {
    names: ['tls-protocols'],
    when: (value, {tls}) => !!tls && value !== '' && !value.includes('tlsv1.2'),
    text: 'kv accepts both TLS 1.2 and TLS 1.3',
    hint: 'Remove the line if that is acceptable.',
  },
  {
    names: ['tls-ciphers', 'tls-ciphersuites'],
    when: (value, {tls}) => !!tls && value !== '',
    text: 'kv would also accept ciphers that this line excludes',
    hint: 'Remove the line. Node.js chooses the ciphers, and NODE_OPTIONS=--tls-cipher-list=LIST limits them.',
  },
  {
    names: ['tls-groups'],
    when: (value, {tls}) => !!tls && value !== '',
    text: 'kv would also accept key exchanges that this line excludes',
    hint: 'Remove the line if that is acceptable.',
  },
  {
    names: ['tls-expected-peer-name'],
    when: (value, {tls}) => !!tls && value !== '',
    text: 'kv would also accept nodes whose certificates have other names',
    hint: 'Remove the line, and give the nodes a cluster secret.',
  },
  {
    names: ['tls-alt-cert-file'],
    when: (value, {tls}) => !!tls && value !== '',
    text: 'kv has only one certificate',
    hint: 'Remove the line if all clients accept the certificate of tls-cert-file.',
  },
  {
    names: ['preload-file'],
    when: (value) => value !== '',
    text: 'kv would start without the data of this file',
    hint: 'Remove the line, and give the file to --load at the first start.',
  },
  {
    names: ['tls-replication', 'tls-cluster'],
    when: (value, {tls}) => value === 'yes' && !tls?.isOnly,
    text: 'while a node accepts plain text from clients, it also accepts it from other nodes',
    hint: 'Turn plain text off with port 0 and tls-port, or remove the line. Nodes with certificates prefer TLS.',
  },
  {
    names: ['tls-key-file-pass'],
    when: (value, {tls}) => !!tls && value !== '',
    text: 'kv cannot read an encrypted key',
    hint: 'Decrypt the key with openssl pkey, let only the user of the node read it, and remove the line.',
  },
  {
    names: ['unixsocketgroup'],
    when: (value, {unixSocket}) => value !== '' && unixSocket !== undefined,
    text: "the socket would belong to the node's own group",
    hint: 'Run the node in that group, and remove the line.',
  },
]

/** Stops at a directive that kv cannot honour. Errors: E_CONFIG. */
export function refuseWeaker(values: FileValues, options: NodeOptions): void {
  for (const {names, when, text, hint} of REFUSALS) {
    for (const directive of names.flatMap((name) => values.last(name) ?? [])) {
      const isRefused = when?.(directive.args.join(' ').toLowerCase(), options) ?? true
      if (isRefused) throw configError(directive, `${directive.name}: ${text}`, hint)
    }
  }
  const [user] = values.users
  if (user && options.aclFile !== undefined)
    throw configError(user, 'user directives and an aclfile cannot both define the users', 'Move them to that file.')
}

/** The protections that the node itself enforces, because only it knows its users. Errors: E_CONFIG. */
export function protectionOf(values: FileValues): Protection {
  const debug = values.last('enable-debug-command')
  const allowed = debug ? onlyArgument(debug).toLowerCase() : 'no'
  if (!['yes', 'no', 'local'].includes(allowed)) throw configError(debug!, `${debug!.name} must be yes, no or local`)
  if (allowed === 'local') values.note(debug!, 'kv refuses DEBUG to local clients too. To allow it, write yes.')
  return {
    password: values.password?.origin,
    closedTcp: closesTcp(values)?.origin,
    disabledCommands: [...values.all('rename-command').map(removedBy), ...(allowed === 'yes' ? [] : ['debug'])],
  }
}

/** The new name may be a secret, so no message shows it. Errors: E_CONFIG. */
function removedBy(directive: Directive): string {
  const [name = '', newName] = directive.args.map((arg) => arg.toLowerCase())
  if (newName === '' && mayDisable(name)) return name
  const hint =
    'Replace the line with a rule that denies the command, such as: user default on >PASSWORD ~* &* +@all -config'
  const why = newName === '' ? `kv itself needs ${name.toUpperCase()}` : 'kv can remove a command, but not rename it'
  throw configError(directive, `rename-command: ${why}`, hint)
}

/** Differences that lose no protection, but that would surprise somebody who knows Redis. */
export function noteDifferences(values: FileValues, options: NodeOptions): void {
  const [logFile, daemonize, module] = ['logfile', 'daemonize', 'loadmodule'].map((name) => values.last(name))
  if (logFile?.args[0]) values.note(logFile, 'kv logs to stderr, not to this file.')
  if (daemonize?.args[0]?.toLowerCase() === 'yes') values.note(daemonize, 'kv stays in the foreground.')
  if (module)
    values.note(
      module,
      "kv loads no modules. It has JSON, search and Bloom filters built in, and lacks other modules' commands.",
    )
  if (!values.last('bind', 'host') && !isExposed(options) && !closesTcp(values))
    values.notes.push(`The file has no bind, so kv listens only on ${options.host}. For all addresses, write: bind *`)
}
