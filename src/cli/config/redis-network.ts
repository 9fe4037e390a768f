/** Redis' directives about ports and addresses, as kv's flags. */
import {isIP} from 'node:net'
import {networkInterfaces} from 'node:os'
import {formatAddress} from '../../base/address.ts'
import {isLoopback} from '../../base/address.ts'
import {REDIS_PORT} from '../../constants.ts'
import {configError, isYes, onlyArgument, type Directive} from './config-file.ts'
import type {FileValues} from './file-values.ts'

const WILDCARDS: Readonly<Record<string, string>> = {'*': '0.0.0.0', '::*': '::'}

/** Errors: E_CONFIG. */
export function readNetwork(values: FileValues): void {
  readPorts(values)
  if (!closesTcp(values)) readBind(values)
  readAnnouncedPort(values)
  // Redis asks TLS clients for a certificate by default, and kv's flags do not.
  const certificate = values.last('tls-cert-file')
  if (certificate && values.flags.has('tls-cert')) values.imply('tls-auth-clients', 'yes', certificate)
  const field = values.last('tls-auth-clients-user')
  if (field && onlyArgument(field).toLowerCase() === 'cn') values.imply('tls-cert-user', 'yes', field)
  else if (field) values.unused.add(field.name)
}

/** The line with which the file turns TCP off, if it does. */
export function closesTcp(values: FileValues): Directive | undefined {
  const [port, bind] = [values.last('port'), values.last('bind')]
  if (bind?.args.length === 1 && bind.args[0] === '') return bind
  return port && !isOpen(port) && !isOpen(values.last('tls-port')) ? port : undefined
}

function isOpen(port: Directive | undefined): port is Directive {
  return port !== undefined && onlyArgument(port) !== '0'
}

function readPorts(values: FileValues): void {
  const [port, tlsPort, mode] = [values.last('port'), values.last('tls-port'), values.last('cluster-enabled')]
  const isCluster = mode !== undefined && isYes(mode)
  if (closesTcp(values)) return
  const hasOwn = values.flags.has('standalone-port')
  if (port && hasOwn && !isCluster) {
    const hint = 'Add cluster-enabled yes, which makes port the cluster port.'
    throw configError(port, 'port and standalone-port both set the standalone port', hint)
  }
  const [plain, secure] = isCluster ? ['port', 'tls-port'] : ['standalone-port', 'standalone-tls-port']
  if (port && onlyArgument(port) === '0') {
    values.imply(plain, onlyArgument(tlsPort!), tlsPort!)
    return values.imply('tls-only', 'yes', port)
  }
  if (port) values.imply(plain, onlyArgument(port), port)
  else if (!hasOwn) values.imply(plain, String(REDIS_PORT), {origin: "Redis' default for port"})
  if (isOpen(tlsPort)) values.imply(secure, onlyArgument(tlsPort), tlsPort)
}

/** The first address is also the one for other nodes, so one that other machines reach goes first. */
function readBind(values: FileValues): void {
  const bind = values.last('bind')
  if (!bind) return
  if (bind.args.length === 0 || bind.args.some((arg) => arg.startsWith('#')))
    throw configError(bind, 'bind takes one or more addresses', 'A comment needs a line of its own.')
  const wanted = bind.args.flatMap((arg) => {
    const word = arg.replace(/^-/, '')
    const host = Object.hasOwn(WILDCARDS, word) ? WILDCARDS[word]! : word
    return arg.startsWith('-') && !isAvailable(host) ? [] : [host]
  })
  const isCovered = (host: string): boolean =>
    ['0.0.0.0', '::'].some((all) => all !== host && wanted.includes(all) && isIP(all) === isIP(host))
  const rank = (host: string): number => (host === '::' ? 2 : isLoopback(host) ? 1 : 0)
  const hosts = [...new Set(wanted)].filter((host) => !isCovered(host)).sort((a, b) => rank(a) - rank(b))
  if (hosts.length === 0) throw configError(bind, 'this machine has none of these addresses')
  if (hosts[0] === '::')
    throw configError(bind, 'on all IPv6 addresses kv would accept IPv4 too', 'Name an address, or write: bind * ::*')
  values.imply('host', hosts.join(), bind)
}

function isAvailable(host: string): boolean {
  if (isIP(host) === 0 || host === '0.0.0.0' || host.startsWith('127.')) return true
  const own = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? [])
  return own.some(({address, family}) => (host === '::' ? family === 'IPv6' : address === host.toLowerCase()))
}

function readAnnouncedPort(values: FileValues): void {
  const [port, given] = [values.last('cluster-announce-port'), values.flags.get('announce')]
  if (!port) return
  if (!isOpen(port) || !given || values.last('announce')) return void values.unused.add(port.name)
  const address = formatAddress({host: given.values[0]!, port: Number(onlyArgument(port))})
  values.flags.set('announce', {values: [address], origin: port.origin})
}
