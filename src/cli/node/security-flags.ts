/** The flags for a node's passwords, users and TLS. */
import {resolve} from 'node:path'
import {Flags} from '@oclif/core'
import {KvError} from '../../errors.ts'
import {readPassword} from '../connection/connect.ts'
import {wholeNumber} from '../framework/flags.ts'
import {readPasswordLine, readSecretLine} from '../../tools/text/secret-file.ts'
import type {NodeOptions, TlsSettings} from '../../node/options.ts'

const helpGroup = 'SECURITY'
const AUTH_CLIENTS = ['no', 'optional', 'yes'] as const

function file(description: string) {
  return Flags.string({helpValue: 'file', helpGroup, description})
}

export const securityFlags = {
  'secret-file': file('The cluster secret (first line), with which nodes authenticate each other.'),
  'password-file': file('The password of the user default (first line). KV_PASSWORD does the same.'),
  'allow-open': Flags.boolean({
    helpGroup,
    description: 'Serve without a password, although other machines can reach the node or the loaded data had one.',
  }),
  'allow-open-peers': Flags.boolean({
    helpGroup,
    description: 'Run without a secret, although anybody who reaches the peer port can then join and copy the data.',
  }),
  'tls-cert': file(
    'The certificate of the node, in PEM. Every port then also accepts TLS. The node reloads it when it changes.',
  ),
  'tls-key': file('The private key of that certificate.'),
  'tls-ca': file('The CA that signed the certificates of nodes and clients.'),
  'tls-only': Flags.boolean({helpGroup, description: 'Refuse plain text on every port.'}),
  'tls-port': wholeNumber({
    min: 0,
    max: 65_535,
    helpValue: 'port',
    helpGroup,
    description: 'A second cluster port that accepts only TLS; 0 picks a free one.',
  }),
  'tls-auth-clients': Flags.option({
    options: AUTH_CLIENTS,
    helpGroup,
    description: 'Whether TLS clients need a certificate. Default: no.',
  })(),
  'tls-cert-user': Flags.boolean({
    helpGroup,
    description: 'Log a client in as the user in the common name of its certificate.',
  }),
  'acl-file': file(
    'The file for ACL LOAD and ACL SAVE. A new cluster starts with its users, and a later start applies its edits.',
  ),
  'rescue-password-file': file(
    'Use this if no user can log in. With this password, the user kv-rescue may do everything on this node.',
  ),
}

type FileFlag =
  'secret-file' | 'password-file' | 'tls-cert' | 'tls-key' | 'tls-ca' | 'acl-file' | 'rescue-password-file'

export interface SecurityFlags extends Readonly<Record<FileFlag, string | undefined>> {
  readonly 'allow-open': boolean
  readonly 'allow-open-peers': boolean
  readonly 'tls-only': boolean
  readonly 'tls-port': number | undefined
  readonly 'tls-auth-clients': (typeof AUTH_CLIENTS)[number] | undefined
  readonly 'tls-cert-user': boolean
}

export type SecurityOptions = Pick<
  NodeOptions,
  'password' | 'secret' | 'tls' | 'tlsPort' | 'aclFile' | 'rescuePassword' | 'allowsOpen'
>

/** Errors: E_USAGE. */
export function securityOptions(flags: SecurityFlags): SecurityOptions {
  const {
    'secret-file': secretFile,
    'acl-file': aclFile,
    'rescue-password-file': rescueFile,
    'tls-port': tlsPort,
  } = flags
  const password = readPassword(flags['password-file'])
  const tls = tlsSettings(flags)
  return {
    ...(password !== undefined && {password}),
    ...(secretFile !== undefined && {secret: readSecretLine(secretFile)}),
    ...(flags['allow-open'] && {allowsOpen: true}),
    ...(tls && {tls}),
    ...(tlsPort !== undefined && {tlsPort}),
    ...(aclFile !== undefined && {aclFile: resolve(aclFile)}),
    ...(rescueFile !== undefined && {rescuePassword: readPasswordLine(rescueFile)}),
  }
}

/** Errors: E_USAGE. */
export function tlsSettings(flags: Partial<SecurityFlags>): TlsSettings | null {
  const {'tls-cert': cert, 'tls-key': key, 'tls-ca': ca, 'tls-auth-clients': authClients = 'no'} = flags
  if (cert !== undefined && key !== undefined && ca !== undefined) {
    const [isOnly, isNameUser] = [flags['tls-only'] === true, flags['tls-cert-user'] === true]
    return {cert: resolve(cert), key: resolve(key), ca: resolve(ca), isOnly, authClients, isNameUser}
  }
  const given = Object.entries(flags).find(
    ([name, value]) => name.startsWith('tls-') && value !== undefined && value !== false,
  )
  if (given === undefined) return null
  const missing = Object.entries({cert, key, ca}).flatMap(([name, path]) => (path ? [] : [`--tls-${name} FILE`]))
  const self = ca === undefined ? ' A self-signed certificate is its own --tls-ca.' : ''
  throw new KvError(
    'E_USAGE',
    `--${given[0]} needs a certificate, its key and its CA.`,
    `Add ${missing.join(' ')}.${self}`,
  )
}
