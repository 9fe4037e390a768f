/**
 * `host:port` as people type it and as the wire writes it. IPv6 addresses are typed in brackets (`[::1]:7379`), while
 * `MOVED` writes them bare (`::1:7379`), so the port is what follows the last colon, unless that is within an address.
 */

/** Where a node listens. */
export interface Address {
  readonly host: string
  readonly port: number
}

const PORT_MAX = 65_535
const V6 = /^[0-9a-f]*:[0-9a-f:.]*:[0-9a-f.]*(%[\w.-]+)?$/i

/**
 * Parses `host:port`, `[v6]:port`, `v6:port` or, given a default port, `host`, `v6` or `:port`; undefined if it is none
 * of these.
 */
export function parseAddress(text: string, defaultPort?: number): Address | undefined {
  const colon = text.lastIndexOf(':')
  const isBareHost = colon < 0 || text.endsWith(']') || isWholeV6(text, colon)
  if (isBareHost) return defaultPort === undefined ? undefined : makeAddress(text, String(defaultPort))
  const host = text.slice(0, colon)
  if (host === '') return defaultPort === undefined ? undefined : makeAddress('127.0.0.1', text.slice(colon + 1))
  return makeAddress(host, text.slice(colon + 1))
}

/** True for `::1` or `fe80::1%eth0`: the text before the last colon is not an address, so no port follows. */
function isWholeV6(text: string, colon: number): boolean {
  if (!V6.test(text)) return false
  const before = text.slice(0, colon)
  return (before.endsWith(':') && !before.endsWith('::')) || (!before.includes('::') && before.split(':').length === 7)
}

function makeAddress(host: string, portText: string): Address | undefined {
  const bare = host.startsWith('[') && host.endsWith(']') ? host.slice(1, -1) : host
  const isName = !/[\s[\]/@:]/.test(bare)
  if (bare === '' || (!isName && !V6.test(bare)) || !/^\d{1,5}$/.test(portText)) return undefined
  const port = Number(portText)
  return port >= 1 && port <= PORT_MAX ? {host: bare, port} : undefined
}

/** An `Address` represents a Unix socket as its path in `host`, with port 0. */
export function isSocketPath({host}: Address): boolean {
  return host.startsWith('/')
}

/** `host:port`, with brackets around an IPv6 host; what `parseAddress` reads back. */
export function formatAddress(address: Address): string {
  if (isSocketPath(address)) return `unix://${address.host}`
  return address.host.includes(':') ? `[${address.host}]:${address.port}` : `${address.host}:${address.port}`
}

export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || unmapped(host).startsWith('127.')
}

/** Turns an IPv4-mapped IPv6 address into plain IPv4. */
export function unmapped(address: string): string {
  return address.replace(/^::ffff:/, '')
}
