/**
 * A name in `--join` may stand for several nodes, as the name of a headless service or of a scaled Compose service
 * does.
 */
import {lookup} from 'node:dns/promises'
import {isIP} from 'node:net'
import type {Address} from '../../base/address.ts'

export interface Target extends Address {
  /** The name that `host` came from. The node's certificate must have it. */
  readonly name?: string
}

/**
 * Replaces each name that has several addresses with those addresses. A name with both IPv4 and IPv6 addresses lists
 * each node twice, so only the family of `ownHost` counts. Never rejects: a name that does not resolve stays, and fails
 * when it is dialled.
 */
export async function resolveAll(addresses: readonly Address[], ownHost: string): Promise<Target[]> {
  const ownFamily = isIP(ownHost) || 4
  const resolve = async (address: Address): Promise<Target[]> => {
    const all = isIP(address.host) === 0 ? await lookup(address.host, {all: true}).catch(() => []) : []
    const usable = all.some(({family}) => family === ownFamily) ? all.filter(({family}) => family === ownFamily) : all
    const hosts = [...new Set(usable.map((one) => one.address))].sort()
    return hosts.length > 1 ? hosts.map((host) => ({host, port: address.port, name: address.host})) : [address]
  }
  return (await Promise.all(addresses.map(resolve))).flat()
}
