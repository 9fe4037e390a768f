/** Commands that manage a cluster need its cluster port, because a standalone port hides the cluster. */
import {formatAddress, type Address} from '../../base/address.ts'
import {saysStandalone} from '../../client/routing/slot-map.ts'
import {DEFAULT_PORT} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import type {Reply} from '../../client/protocol/reply.ts'

/** Gives back the reply to a CLUSTER command. Errors: E_USAGE if it is that of a standalone port. */
export function fromClusterPort(reply: Reply, address: Address): Reply {
  if (!saysStandalone(reply)) return reply
  throw new KvError(
    'E_USAGE',
    `${formatAddress(address)} is a standalone port, and this command needs the cluster port of a kv node.`,
    `Name the node's --port, which is ${DEFAULT_PORT} by default.`,
  )
}
