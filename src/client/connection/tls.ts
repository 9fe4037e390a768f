/** The connecting side of TLS, for clients and for nodes that dial each other. */
import {isIP, type Socket, type TcpNetConnectOpts} from 'node:net'
import {checkServerIdentity, connect, createSecureContext, type PeerCertificate, type SecureContext} from 'node:tls'
import {ClientError} from '../errors.ts'
import type {TlsOptions} from './access.ts'

/** A cache, because creating a context takes longer than a handshake. */
const contexts = new WeakMap<TlsOptions, SecureContext>()

/** Errors: E_TLS. */
export function secureContextOf(options: TlsOptions): SecureContext {
  const known = contexts.get(options)
  if (known) return known
  const [ca, cert, key] = [options.ca, options.cert, options.key].map((pem) => pem && Buffer.from(pem))
  const refuse = (why: string, hint: string): ClientError => new ClientError('E_TLS', 'none', why, hint)
  if ([ca, cert, key].some((pem) => pem !== undefined && !pem.includes('-----BEGIN ')))
    throw refuse('A certificate or key is not in PEM.', 'Pass the contents of the file, not its path.')
  if ((cert === undefined) !== (key === undefined))
    throw refuse('A certificate and its key go together.', 'Give both, or neither.')
  try {
    contexts.set(options, createSecureContext({ca, cert, key}))
    return contexts.get(options)!
  } catch (error) {
    const {code, message} = error as NodeJS.ErrnoException
    const why = code?.includes('MISMATCH') ? 'The key is not that of the certificate.' : `${message}.`
    throw refuse(why, 'Give the two files that were made together.')
  }
}

/** The socket emits `secureConnect` once the peer's certificate is verified for `name`. Errors: E_TLS. */
export function connectSecurely(to: TcpNetConnectOpts, name: string, options: TlsOptions): Socket {
  const wanted = options.servername ?? name
  return connect({
    ...to,
    secureContext: secureContextOf(options),
    // Always verify, even if NODE_TLS_REJECT_UNAUTHORIZED is 0.
    rejectUnauthorized: true,
    ...(isIP(wanted) === 0 && {servername: wanted}),
    checkServerIdentity: (_host, certificate) => checkServerIdentity(wanted, certificate),
  })
}

export interface TlsProblem {
  /** The cause, as a clause about the peer: "it does not speak TLS". */
  readonly why: string
  readonly hint: string
  /** True if the peer answered in plain text. */
  readonly isPlain: boolean
}

type TlsError = NodeJS.ErrnoException & {
  readonly reason?: string
  readonly host?: string
  readonly cert?: PeerCertificate
}

/** Explains a TLS error. Null for a network error that has nothing to do with TLS. */
export function tlsProblem({code = '', reason, host, cert, message}: TlsError): TlsProblem | null {
  const problem = (why: string, hint: string, isPlain = false): TlsProblem => ({why, hint, isPlain})
  if (/WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG/.test(code) || /wrong version number/.test(message))
    return problem('it does not speak TLS', 'Connect without TLS, or start the node with --tls-cert.', true)
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') {
    const names = cert?.subjectaltname ?? `CN ${String(cert?.subject.CN)}`
    return problem(`its certificate is for ${names}, not for ${host}`, 'Connect by one of those names.')
  }
  const why = untrustedBecause(code)
  if (why !== null) {
    const hint = /SIGNED|ISSUER|SIGNATURE/.test(code)
      ? 'Name the certificate of its CA: --ca FILE, or the option tls.ca.'
      : 'Replace the files of its --tls-cert and --tls-key: it reads them by itself. Is the clock here right?'
    return problem(`its certificate ${why}`, hint)
  }
  return /^ERR_(SSL|TLS)_/.test(code) ? problem(`the handshake failed (${reason ?? code})`, 'See its log.') : null
}

/** Explains an OpenSSL code that rejects a certificate. Null for any other code. */
export function untrustedBecause(code: string): string | null {
  if (code === 'CERT_HAS_EXPIRED') return 'has expired'
  if (code === 'CERT_NOT_YET_VALID') return 'is not valid yet'
  if (code === 'INVALID_PURPOSE') return 'is made for another purpose (extendedKeyUsage)'
  if (/SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY)|CERT_SIGNATURE/.test(code)) return 'is not signed by a trusted CA'
  return /^(CERT_|INVALID_CA|PATH_LENGTH)/.test(code) ? `is not trusted (${code})` : null
}
