/** `redis://:password@host:port/db`, as hosts of databases and configuration files have it. */
import {parseAddress, type Address} from '../base/address.ts'
import {DEFAULT_PORT} from '../constants.ts'
import {ClientError} from './errors.ts'

export interface ServerUrl {
  readonly address: Address
  readonly password: string | undefined
  readonly db?: number | undefined
}

/** Where to connect, and what the URLs among the addresses say. */
export interface Servers extends Omit<ServerUrl, 'address'> {
  readonly addresses: readonly Address[]
}

const URL_PARTS = /^([a-z][a-z0-9+.-]*):\/\/(?:(.*)@)?([^@/?#]*)([/?#].*)?$/i
const FORM = 'Write redis://:password@host:port.'

export function isUrl(text: string): boolean {
  return /^[a-z][a-z0-9+.-]*:\/\//i.test(text)
}

/** Without a port it is kv's own. Errors: E_USAGE for whatever it asks for and kv does not have. */
export function parseServerUrl(text: string): ServerUrl {
  const [, scheme = '', login = '', host = '', rest = ''] = URL_PARTS.exec(text) ?? []
  const kind = scheme.toLowerCase()
  if (kind === 'rediss' || kind === 'valkeys')
    throw usage(
      `${kind}:// asks for TLS, which kv does not speak.`,
      'Write redis://, and protect the way there by other means.',
    )
  if (kind !== 'redis' && kind !== 'valkey') throw usage(`${kind}:// is no address of a kv node.`, FORM)
  if (!/^(\/\d{0,9})?$/.test(rest))
    throw usage(`The address ends with "${rest}", which is no number of a database.`, 'Write redis://host:port/3.')
  const colon = login.indexOf(':')
  const user = colon < 0 ? login : login.slice(0, colon)
  if (user !== '' && user !== 'default') throw usage('kv has one user, "default"; the address names another one.', FORM)
  const address = parseAddress(host, DEFAULT_PORT)
  if (!address) throw usage(`"${host}" is not an address.`, FORM)
  const password = colon < 0 ? '' : decoded(login.slice(colon + 1))
  return {
    address,
    password: password === '' ? undefined : password,
    db: rest.length > 1 ? Number(rest.slice(1)) : undefined,
  }
}

/** Errors: E_USAGE if they contradict each other. */
export function serversOf(servers: readonly ServerUrl[]): Servers {
  const passwords = new Set(servers.flatMap(({password}) => password ?? []))
  if (passwords.size > 1) throw usage('The addresses have different passwords.', 'Nodes of a cluster have one.')
  const dbs = new Set(servers.flatMap(({db}) => db ?? []))
  if (dbs.size > 1) throw usage('The addresses name different databases.', 'Name one.')
  return {addresses: servers.map(({address}) => address), password: [...passwords][0], db: [...dbs][0]}
}

/** An option goes before an URL. `/0` chooses nothing: it is what a port has without SELECT, and on a cluster port that is the whole cluster. */
export function chosenDatabase(option: number | undefined, {db}: Servers): number | undefined {
  return option ?? (db === 0 ? undefined : db)
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    throw usage('The password in the address has a % that stands for nothing.', 'Write %25 for it.')
  }
}

function usage(message: string, hint: string): ClientError {
  return new ClientError('E_USAGE', 'none', message, hint)
}
