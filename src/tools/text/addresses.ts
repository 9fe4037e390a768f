/** Parses addresses as users type them, or paste them from other programs. */
import {formatAddress, parseAddress, type Address} from '../../base/address.ts'
import {DEFAULT_PORT} from '../../constants.ts'
import {isUrl, parseServerUrl} from '../../client/connection/server-url.ts'
import {KvError} from '../../errors.ts'
import {cleanTyped, typedList} from './pasted-text.ts'

const EXAMPLE = 'Write host:port, for example 127.0.0.1:7379.'

/**
 * Parses an address argument; a bare host gets the default port, a bare number is a port of this machine, and a URL
 * (`redis://host:port/`) is accepted if it has no password or database. Errors: E_USAGE.
 */
export function requireAddress(text: string): Address {
  const typed = cleanTyped(text).replace(/\/+$/, '')
  if (isUrl(typed)) return addressOfUrl(typed)
  const address = parseAddress(/^\d+$/.test(typed) ? `:${typed}` : typed, DEFAULT_PORT)
  if (address) return address
  throw new KvError('E_USAGE', `"${text}" is not an address.`, EXAMPLE)
}

function addressOfUrl(text: string): Address {
  const {address, password, db} = parseServerUrl(text)
  if (db)
    throw new KvError(
      'E_USAGE',
      `The address names database ${db}, but this command needs a node.`,
      'Write host:port, with the cluster port of the node.',
    )
  if (password === undefined) return address
  const hint = 'Write host:port, and the password into a file (--password-file) or KV_PASSWORD.'
  throw new KvError('E_USAGE', 'An address with a password in it can be read by every user of the machine.', hint)
}

/** The addresses of a flag: one, or several with commas between them. Errors: E_USAGE, also if there is none. */
export function nodeAddresses(text: string): Address[] {
  const parts = typedList(text)
  if (parts.length === 0) throw new KvError('E_USAGE', 'No node is named.', EXAMPLE)
  return parts.map(requireAddress)
}

/** An address to listen on, without a port. Errors: E_USAGE. */
export function requireHost(flag: string, text: string): string {
  const typed = cleanTyped(text)
  const everywhere = 'Write 127.0.0.1 for this machine alone, 0.0.0.0 for every address that it has.'
  if (typed === '' || typed === '*') throw new KvError('E_USAGE', `--${flag} "${text}" names no address.`, everywhere)
  const withPort = parseAddress(typed)
  if (withPort) {
    const port = flag === 'host' ? '--port' : '--admin-port'
    const hint = `Write --${flag} ${withPort.host} ${port} ${withPort.port}.`
    throw new KvError('E_USAGE', `--${flag} ${formatAddress(withPort)} has a port in it.`, hint)
  }
  const address = parseAddress(typed, DEFAULT_PORT)
  if (address) return address.host
  throw new KvError('E_USAGE', `--${flag} "${text}" is not an address.`, everywhere)
}
