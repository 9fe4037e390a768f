/** Checks a client's certificate: whether the client may connect, and as which user. */
import {CERTIFICATE_WANTED} from '../../base/tls-words.ts'
import {isOfNode} from '../tls/certificate-checks.ts'
import type {X509Certificate} from 'node:crypto'
import type {Users} from '../../core/execution/acl/users.ts'
import type {Session} from '../../core/execution/session/session.ts'
import type {TlsSettings} from '../options.ts'

/** The result of `certificateOf`: a trusted certificate, the reason why it is not trusted, or null if there is none. */
type Shown = X509Certificate | string | null

/** Returns the reason to reject the client, or null to accept it. */
export function certificateRefusal(shown: Shown, {authClients}: TlsSettings): string | null {
  if (shown === null) return authClients === 'yes' ? `${CERTIFICATE_WANTED}, and none was shown` : null
  return typeof shown === 'string' && authClients !== 'no' ? `${CERTIFICATE_WANTED}, and this one ${shown}` : null
}

/**
 * Logs the session in as the user that its certificate names. An unknown or disabled user leaves the login unchanged.
 * The Sentinel port has no users.
 */
export function identify(session: Session, shown: Shown, {isNameUser}: TlsSettings, users: Users): void {
  if (shown === null || typeof shown === 'string' || session.isOfSentinelPort) return
  session.hasNodeCertificate = isOfNode(shown)
  const name: unknown = isNameUser ? shown.toLegacyObject().subject?.CN : undefined
  const user = typeof name === 'string' ? users.named(Buffer.from(name).toString('latin1')) : undefined
  if (!user?.rules.isOn) return
  session.user = user
  session.isAuthenticated = true
}
