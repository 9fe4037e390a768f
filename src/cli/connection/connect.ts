/** Opens a connection from the flags: address, credentials and trusted CAs. Its errors quote what the user typed. */
import {secureContextOf} from '../../client/connection/tls.ts'
import {readPem, type PemKind} from '../../disk/pem-file.ts'
import {KvError} from '../../errors.ts'
import {readPasswordLine} from '../../tools/text/secret-file.ts'
import {ClusterLink} from '../../tools/cluster/cluster-link.ts'
import {nodeAddresses} from '../../tools/text/addresses.ts'
import type {Access} from '../../client/connection/access.ts'

export interface AccessFlags {
  readonly user?: string | undefined
  readonly 'password-file'?: string | undefined
  readonly tls?: boolean | undefined
  readonly ca?: string | undefined
  readonly cert?: string | undefined
  readonly 'cert-key'?: string | undefined
}

export interface ConnectFlags extends AccessFlags {
  readonly node: string
  /** The name of a context (contexts.ts). If the context is used, `node` already has its address. */
  readonly context?: string | undefined
}

/**
 * The password: first line of the file, else KV_PASSWORD, else none. It is never a flag's value: those are seen by
 * every user of the machine. Errors: E_USAGE if the file cannot be read, is no text, or its first line is empty.
 */
export function readPassword(file: string | undefined): string | undefined {
  if (file !== undefined) return readPasswordLine(file)
  // $(cat FILE) leaves the carriage return of a Windows file.
  return process.env['KV_PASSWORD']?.replace(/[\r\n]+$/, '') || undefined
}

/** Any certificate flag implies TLS. */
export function wantsTls({tls, ca, cert, 'cert-key': key}: AccessFlags): boolean {
  return tls === true || (ca ?? cert ?? key) !== undefined
}

/** Errors: E_USAGE, E_TLS. */
export function readAccess(flags: AccessFlags): Access {
  const login = {user: flags.user, password: readPassword(flags['password-file'])}
  if (!wantsTls(flags)) return login
  if ((flags.cert === undefined) !== (flags['cert-key'] === undefined))
    throw new KvError('E_USAGE', '--cert and --cert-key go together.', 'Name both; it may be the same file.')
  const read = (flag: 'ca' | 'cert' | 'cert-key', kind: PemKind): string | undefined =>
    flags[flag] === undefined ? undefined : readPem(`--${flag}`, flags[flag], kind).join('')
  const tls = {ca: read('ca', 'certificate'), cert: read('cert', 'certificate'), key: read('cert-key', 'key')}
  secureContextOf(tls)
  return {...login, tls}
}

/** Passes the credentials to a child kv command as environment variables. The child treats an empty one as unset. */
export function accessEnv(
  {user = '', password = '', tls}: Access,
  flags: AccessFlags,
): Readonly<Record<string, string>> {
  const {ca = '', cert = '', 'cert-key': key = ''} = flags
  return {KV_USER: user, KV_PASSWORD: password, KV_TLS: tls ? 'true' : '', KV_CA: ca, KV_CERT: cert, KV_CERT_KEY: key}
}

/** `timeoutMs`: as for `ClusterLink`. Errors: E_USAGE, E_TLS. */
export function linkTo(flags: ConnectFlags, timeoutMs?: number): ClusterLink {
  const access = readAccess(flags)
  return new ClusterLink(nodeAddresses(flags.node), access, timeoutMs)
}

/** Runs `work` with a link that is closed afterwards, whatever happens. Errors: those of `work`, E_USAGE. */
export async function withCluster<T>(flags: ConnectFlags, work: (link: ClusterLink) => Promise<T>): Promise<T> {
  using link = linkTo(flags)
  return await work(link)
}
