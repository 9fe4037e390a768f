/** Checks a node's own certificate for problems that would make clients or peers refuse it. */
import {createPrivateKey, X509Certificate} from 'node:crypto'
import {isIP} from 'node:net'
import {KvError} from '../../errors.ts'
import type {TlsSettings} from '../options.ts'

const SERVER_AUTH = '1.3.6.1.5.5.7.3.1'
const CLIENT_AUTH = '1.3.6.1.5.5.7.3.2'

export interface Pems {
  readonly ca: readonly string[]
  /** The certificate chain, with the node's own certificate first. */
  readonly cert: readonly string[]
  readonly key: string
}

/** The node that presents the certificate: its announced host, and whether it has a cluster secret. */
export interface Bearer {
  readonly host: string
  readonly hasSecret: boolean
}

/**
 * True for a node's certificate, which is a server certificate with host names or IP addresses. Clients have
 * certificates from the same CA, and must not be able to join with them.
 */
export function isOfNode(certificate: X509Certificate): boolean {
  return /(^|, )(DNS|IP Address):/.test(certificate.subjectAltName ?? '') && isFor(certificate, SERVER_AUTH)
}

function isFor({keyUsage}: X509Certificate, purpose: string): boolean {
  return (keyUsage as string[] | undefined)?.includes(purpose) ?? true
}

/**
 * Checks the certificate, and returns the earliest expiry in its chain, in Unix ms. `bearer` is null for a proxy, which
 * does not know its own host name. Errors: E_TLS.
 */
export function requireUsable(pems: Pems, files: TlsSettings, bearer: Bearer | null, now: number): number {
  const refuse = (why: string, hint: string): KvError => new KvError('E_TLS', `--tls-cert ${files.cert} ${why}.`, hint)
  const [own, ...between] = pems.cert.map((pem) => new X509Certificate(pem)) as [X509Certificate, ...X509Certificate[]]
  if (!fits(own, pems.key))
    throw refuse(`does not go with --tls-key ${files.key}`, 'Name the key for which the certificate was made.')
  const authorities = pems.ca.map((pem) => new X509Certificate(pem))
  // Try the CA that expires last first: the file may have both versions of a root that was renewed with the same key.
  const chain = chainOf(
    own,
    between,
    authorities.sort((a, b) => +b.validToDate - +a.validToDate),
  )
  if (chain === null) {
    const why = `is signed by ${oneLine(own.issuer)}, from which no chain leads to a root in --tls-ca ${files.ca}`
    throw refuse(why, 'Put the root into that file, and intermediate certificates after that of the node.')
  }
  for (const {validFromDate: from, validToDate: to, subject} of chain) {
    const whose = subject === own.subject ? '' : `depends on ${oneLine(subject)}, which `
    if (now > +to) throw refuse(`${whose}expired on ${to.toISOString()}`, 'Get a new one. Is the clock here right?')
    if (now < +from) throw refuse(`${whose}is valid only from ${from.toISOString()}`, 'Is the clock here right?')
  }
  const expiresAt = Math.min(...chain.map(({validToDate}) => +validToDate))
  if (bearer === null) return expiresAt
  const {host, hasSecret} = bearer
  if (!isOfNode(own) || !(isIP(host) ? own.checkIP(host) : own.checkHost(host, {subject: 'never'}))) {
    const wanted = `subjectAltName=${isIP(host) ? 'IP' : 'DNS'}:${host}`
    if (!isFor(own, SERVER_AUTH))
      throw refuse('is not for servers', 'Get one with extendedKeyUsage=serverAuth,clientAuth.')
    const why = `is for ${own.subjectAltName ?? 'no host'}, and others know this node as ${host}`
    throw refuse(why, `Start it with --announce and a name of the certificate, or get one with ${wanted}.`)
  }
  if (!isFor(own, CLIENT_AUTH) && (!hasSecret || files.authClients !== 'no')) {
    const other = files.authClients === 'no' ? ', or give all nodes a --secret-file' : ''
    throw refuse('cannot be shown to other nodes', `Get one with extendedKeyUsage=serverAuth,clientAuth${other}.`)
  }
  return expiresAt
}

function fits(certificate: X509Certificate, key: string): boolean {
  try {
    return certificate.checkPrivateKey(createPrivateKey(key))
  } catch {
    return false
  }
}

/** Returns the chain from `first` to a root in `authorities`, or null if there is none. */
function chainOf(
  first: X509Certificate,
  between: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
): X509Certificate[] | null {
  const signs = (issuer: X509Certificate): boolean => first.issuer === issuer.subject && first.verify(issuer.publicKey)
  if (signs(first)) return authorities.some(({raw}) => raw.equals(first.raw)) ? [first] : null
  const next = [...authorities, ...between].find(signs)
  const without = (all: readonly X509Certificate[]): X509Certificate[] => all.filter((one) => one !== first)
  const rest = next && chainOf(next, without(between), without(authorities))
  return rest ? [first, ...rest] : null
}

function oneLine(name: string): string {
  return name.replaceAll('\n', ', ')
}
