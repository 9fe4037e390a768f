/** A standalone port refuses CLUSTER as Redis does. For kv's own subcommands, the error also names the cluster port. */
import {formatAddress, isLoopback, type Address} from '../base/address.ts'

const OF_KV = /^cluster\|(state|peers|events|recover|change|report)$/
const NAMED = /cluster support disabled on this port\. Its cluster port is \[?(\S+?)\]?:(\d+)$/

export function namesClusterPort(command: string): boolean {
  return OF_KV.test(command)
}

/** The text that is appended to Redis' error message. */
export function clusterPortText(address: Address): string {
  return ` on this port. Its cluster port is ${formatAddress(address)}`
}

/** Returns the cluster port that the error names, or null. A loopback host is replaced by the host of `asked`. */
export function clusterPortIn(error: string, asked: Address): Address | null {
  const [, host, port] = NAMED.exec(error) ?? []
  return host === undefined ? null : {host: isLoopback(host) ? asked.host : host, port: Number(port)}
}
