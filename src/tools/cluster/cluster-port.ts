/** Commands that manage a cluster need its cluster port, because a standalone port hides the cluster. */
import {formatAddress, type Address} from '../../base/address.ts'
import {saysStandalone} from '../../client/routing/slot-map.ts'
import {DEFAULT_PORT} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {isError, type Reply} from '../../client/protocol/reply.ts'
import {clusterPortIn} from '../../protocol/cluster-port.ts'

/** The cluster port to which a standalone port or a proxy refers in this reply, or null. */
export function referral(reply: Reply, asked: Address): Address | null {
  return isError(reply) ? clusterPortIn(reply.text, asked) : null
}

/** Returns the reply to a CLUSTER command unchanged. Errors: E_USAGE if it came from a standalone port. */
export function fromClusterPort(reply: Reply, address: Address): Reply {
  if (!saysStandalone(reply)) return reply
  const named = referral(reply, address)
  throw new KvError(
    'E_USAGE',
    `${formatAddress(address)} is a standalone port, and this command needs the cluster port of a kv node.`,
    named
      ? `The node that answered there is ${formatAddress(named)}.`
      : `Name the node's --port, which is ${DEFAULT_PORT} by default. Nodes before kv 0.9 do not tell it on this port, or through a proxy.`,
  )
}
