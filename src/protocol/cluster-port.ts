/** A standalone port refuses CLUSTER as Redis does. For kv's own subcommands, the error also names the cluster port. */
import {formatAddress, isLoopback, type Address} from '../base/address.ts'

const OF_KV = /^cluster\|(state|peers|events|recover|change|report)$/
const NAMED = /cluster support disabled on this port\. Its cluster port is \[?(\S+?)\]?:(\d+)$/

export function namesClusterPort(command: string): boolean {
  return OF_KV.test(command)
}

/** Follows Redis' words. */
export function clusterPortText(address: Address): string {
  return ` on this port. Its cluster port is ${formatAddress(address)}`
}

/** Null: the error names no cluster port. A node that knows itself only as localhost is on the machine of `asked`. */
export function clusterPortIn(error: string, asked: Address): Address | null {
  const [, host, port] = NAMED.exec(error) ?? []
  return host === undefined ? null : {host: isLoopback(host) ? asked.host : host, port: Number(port)}
}
