/** Tells whether other machines can reach a node, and warns of each protection that it then lacks. */
import {isLoopback} from '../../base/address.ts'
import type {Users} from '../../core/execution/acl/users.ts'
import type {NodeLog} from '../log.ts'
import type {NodeOptions} from '../options.ts'

/** True if other machines can reach a port that is bound to `host`. An empty host means all addresses. */
export function isBeyond(host: string): boolean {
  return !isLoopback(host)
}

/** True if other machines can reach any of the node's addresses. */
export function isExposed({host, moreHosts = []}: Pick<NodeOptions, 'host' | 'moreHosts'>): boolean {
  return [host, ...moreHosts].some(isBeyond)
}

export function warnOfExposure(log: NodeLog, options: NodeOptions, users: Users, port: number): void {
  const {host, password, secret, tls, sentinelPort, sentinelPassword} = options
  if (password !== undefined && users.storedDefault && !users.storedDefault.hasNodePassword)
    log.info({}, "the passwords of the user 'default' are the cluster's, not this node's: see kv user list")
  if (!isExposed(options)) return
  if (!tls?.isOnly)
    log.warn(
      {host, port},
      `plain text is accepted: anyone on the network path can read data and passwords. Start every node with ${tls ? '' : '--tls-cert, and then with '}--tls-only`,
    )
  if (users.isOpen)
    log.warn(
      {host, port},
      'no password: anyone who can reach this port can read and change all data. Start every node with --password-file FILE',
    )
  if (sentinelPort !== undefined && sentinelPassword === undefined)
    log.warn(
      {host},
      'the sentinel port has no password: anyone who can reach it can list the nodes and start a failover. Start every node with --sentinel-password-file FILE',
    )
  if (secret === undefined && !tls?.isOnly)
    log.warn(
      {host},
      'no secret: anyone who can reach the peer port can join and get a copy of the data. Start every node with --secret-file FILE',
    )
}
