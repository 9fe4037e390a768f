/**
 * Parses server URLs as hosting providers and configuration files write them: `redis://user:password@host:port/db`,
 * `rediss://` for TLS, and `unix:///path?db=3`.
 */
import {parseAddress, type Address} from '../../base/address.ts'
import {DEFAULT_USER} from '../../base/user-names.ts'
import {DEFAULT_PORT} from '../../constants.ts'
import {ClientError} from '../errors.ts'

export interface ServerUrl {
  readonly address: Address
  readonly user?: string | undefined
  readonly password: string | undefined
  readonly db?: number | undefined
  /** Undefined if the URL does not ask for TLS. */
  readonly isTls?: true | undefined
}

/** The addresses to connect to, and the login, database and TLS setting from the URLs among them. */
export interface Servers extends Omit<ServerUrl, 'address'> {
  readonly addresses: readonly Address[]
}

const URL_PARTS = /^([a-z][a-z0-9+.-]*):\/\/(?:(.*)@)?([^@/?#]*)([/?#].*)?$/i
const FORM = 'Write redis://user:password@host:port, or rediss:// for TLS.'

export function isUrl(text: string): boolean {
  return /^[a-z][a-z0-9+.-]*:\/\//i.test(text)
}

/**
 * The port defaults to kv's default port. Errors: E_USAGE if the URL is malformed or asks for something that kv does
 * not support.
 */
export function parseServerUrl(text: string): ServerUrl {
  const [, scheme = '', login = '', host = '', rest = ''] = URL_PARTS.exec(text) ?? []
  const kind = scheme.toLowerCase()
  if (kind === 'unix') return {...socketOf(host, rest), ...loginOf(login)}
  if (!/^(redis|valkey)s?$/.test(kind)) throw usage(`${kind}:// is not the address of a kv node.`, FORM)
  if (!/^(\/\d{0,9})?$/.test(rest)) {
    const end = rest.replace(/(password=)[^&]*/i, '$1...')
    throw usage(`The address ends with "${end}", which is not a database number.`, 'Write redis://host:port/3.')
  }
  const address = parseAddress(host, DEFAULT_PORT)
  if (!address) throw usage(`"${host}" is not an address.`, FORM)
  const db = rest.length > 1 ? Number(rest.slice(1)) : undefined
  return {address, ...loginOf(login), db, isTls: kind === 'rediss' || kind === 'valkeys' || undefined}
}

function socketOf(host: string, rest: string): Pick<ServerUrl, 'address' | 'db'> {
  const [, path, db] = /^(\/[^?]+)(?:\?db=(\d{1,9}))?$/.exec(rest) ?? []
  if (host !== '' || path === undefined)
    throw usage('A Unix socket needs an absolute path.', 'Write unix:///run/kv/kv.sock, with ?db=3 for a database.')
  return {address: {host: path, port: 0}, db: db === undefined ? undefined : Number(db)}
}

function loginOf(login: string): Pick<ServerUrl, 'user' | 'password'> {
  const colon = login.indexOf(':')
  const [user, password] = (colon < 0 ? [login] : [login.slice(0, colon), login.slice(colon + 1)]).map(decoded)
  return {user: user === '' || user === DEFAULT_USER ? undefined : user, password: password || undefined}
}

/** Merges the settings of several URLs. Errors: E_USAGE if they contradict each other. */
export function serversOf(servers: readonly ServerUrl[]): Servers {
  const only = <T>(what: string, values: readonly (T | undefined)[]): T | undefined => {
    const [first, ...others] = new Set(values.filter((value) => value !== undefined))
    if (others.length > 0) throw usage(`The addresses ${what}.`, 'Name one.')
    return first
  }
  return {
    addresses: servers.map(({address}) => address),
    user: only(
      'name different users',
      servers.map(({user}) => user),
    ),
    password: only(
      'have different passwords',
      servers.map(({password}) => password),
    ),
    db: only(
      'name different databases',
      servers.map(({db}) => db),
    ),
    isTls: servers.some(({isTls}) => isTls) || undefined,
  }
}

/**
 * The option takes precedence over a URL. `/0` selects nothing: the client then uses the port without SELECT, which on
 * a cluster port means the whole cluster.
 */
export function chosenDatabase(option: number | undefined, {db}: Servers): number | undefined {
  return option ?? (db === 0 ? undefined : db)
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    throw usage('The password in the address has an invalid % escape.', 'Write %25 for it.')
  }
}

function usage(message: string, hint: string): ClientError {
  return new ClientError('E_USAGE', 'none', message, hint)
}
